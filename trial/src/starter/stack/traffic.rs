//! What drives and judges a stack: the load, and `verify`.

use std::{collections::BTreeMap, path::Path};

use serde_json::{Map, Value, json};
use trial_services::http::Url;

use super::{
    Stack,
    local::{Layout, is_installed},
    member::{Destination, Member, MemberKind, Probe, given},
    services::REGISTRY,
    startable::{Lack, is_shell_script, needs_of},
};
use crate::{report::commands::quoted, starter::programs::words_of};

pub const PRODUCER: MemberKind = MemberKind::BuiltIn("producer");
const CLIENT: MemberKind = MemberKind::BuiltIn("http_client");
/// A consumer with `auto.offset.reset=latest` misses what is sent before its group has formed.
const BEGINS: &str = "8s";

pub(super) fn url_of(option: &str, text: &str) -> Result<Url, String> {
    let whole = if text.contains("://") { text.into() } else { format!("http://{text}") };
    Url::parse(&whole).map_err(|why| format!("{option} speaks plain HTTP: {why}"))
}

pub(super) fn is_local(url: &Url) -> bool {
    ["localhost", "127.0.0.1", "0.0.0.0"].contains(&url.host.as_str())
}

pub(super) fn json_or_text(text: &str) -> Value {
    serde_json::from_str(text).unwrap_or_else(|_| text.into())
}

impl Stack<'_> {
    /// The member that has a host name, or a port on localhost.
    pub(super) fn server_at(&self, url: &Url) -> Option<usize> {
        match is_local(url) {
            true => self.members.iter().position(|it| it.ports.iter().any(|it| it.0 == url.port)),
            false => self.position("", &url.host).ok(),
        }
    }

    /// The URL with the name and the port of its program, which is not ready before that port is open.
    fn aim(&mut self, option: &str, text: &str) -> Result<String, String> {
        let url = url_of(option, text)?;
        let (mut host, mut port, target) = (url.host.clone(), url.port, &url.target);
        if is_local(&url) {
            let may_serve =
                |it: &&Member| it.is_on_host && it.kind == MemberKind::Program && it.probe != Probe::Exit;
            let member = match (
                self.server_at(&url),
                &Vec::from_iter(self.members.iter().filter(may_serve))[..],
            ) {
                (Some(nth), _) => &self.members[nth],
                (None, [only]) => *only,
                (None, []) => {
                    return Err(format!(
                        "{option}: no service publishes port {port}. `--run NAME=COMMAND` adds your application"
                    ));
                }
                (None, [first, ..]) => {
                    return Err(format!(
                        "{option}: several programs may have port {port}. Name one, as in http://{}:{port}",
                        first.name
                    ));
                }
            };
            (host, port) =
                (member.name.clone(), member.ports.iter().find(|it| it.0 == port).map_or(port, |it| it.1));
        }
        let options = self.options;
        let member = self.program(option, &host)?;
        if let Some((_, own)) =
            member.ports.iter().find(|it| it.0 == port && member.ports.iter().all(|it| it.1 != port))
        {
            return Err(format!(
                "{option}: {port} is a port of the host. Write localhost:{port} or {host}:{own}"
            ));
        }
        let is_guess =
            member.probe == Probe::Started || matches!(member.probe, Probe::Port(_)) && option == "--post";
        if is_guess && options.ready.iter().all(|it| it.0 != member.name) {
            member.probe = Probe::Port(port);
        }
        member.listens_at(port);
        Ok(format!("http://{host}:{port}{target}"))
    }

    /// A file of the user's, as the scenario names it.
    fn path(&self, file: &Path) -> String {
        self.folder.inside(file).unwrap_or_else(|| self.folder.absolute(file).to_string_lossy().into())
    }

    fn input(&self, samples: Option<&String>) -> Result<Map<String, Value>, String> {
        let options = self.options;
        let mut input = given(json!({
            "id": options.id,
            "key": options.key,
            "headers": Map::from_iter(options.header.iter().map(|(name, value)| (name.clone(), json!(value)))),
        }));
        input.extend(match samples {
            Some(file) if Path::new(file).exists() => {
                Some(("samples".into(), self.path(file.as_ref()).into()))
            }
            Some(text) if text.contains(['{', '=']) => Some(("value".into(), json_or_text(text))),
            Some(file) => return Err(format!("there is no file {file} with samples")),
            None => None,
        });
        Ok(input)
    }

    pub(super) fn add_load(&mut self, inputs: &[String]) -> Result<(), String> {
        let options = self.options;
        let rate = options.rate.as_deref().unwrap_or("5/s");
        let mut senders = Vec::new();
        if let [url, samples @ ..] = &options.post[..] {
            let (url, input) = (self.aim("--post", url)?, self.input(samples.first())?);
            let method = options.method.as_deref().unwrap_or("POST").to_uppercase();
            let (login, token) = self.login_for(&url)?.unzip();
            let fields = json!({ "method": method, "url": url, "input": input, "id_from": options.id_from, "login": login });
            let token = token.map_or(String::new(), |it| format!(" with {it}"));
            senders.push(("load", CLIENT, format!("{method} {url}{token}"), given(fields)));
        }
        if let [topic, samples @ ..] = &options.feed[..] {
            let mut input = self.input(samples.first())?;
            let [avro, protobuf] = [&options.avro, &options.protobuf].map(|it| Some(self.path(it.as_ref()?)));
            let is_plain =
                (avro.is_some() || protobuf.is_some()) && self.members.iter().all(|it| it.kind != REGISTRY);
            self.notes
                .extend(is_plain.then(|| {
                    "there is no built-in schema registry, so the records have no schema id".into()
                }));
            let keys = options.in_order.then_some(10).filter(|_| options.key.is_none());
            let more = json!({ "avro": avro, "protobuf": protobuf, "message": options.message, "plain": is_plain, "keys": keys });
            input.extend(given(more));
            let fields = Map::from_iter([("topic".into(), json!(topic)), ("input".into(), input.into())]);
            senders.push(("feed", PRODUCER, format!("records to {topic}"), fields));
        }
        for topic in inputs {
            let fields = json!({ "topic": topic, "keys": "any" });
            senders.push(("feed", PRODUCER, format!("records of plain text to {topic}"), given(fields)));
        }
        for (name, kind, what, fields) in senders {
            let mut member = Member {
                fields,
                ..Member::new(&self.free_name(name), kind, format!("sends {what} at {rate}"))
            };
            member.fields.extend(given(json!({ "rate": rate, "from": BEGINS })));
            self.members.push(member);
        }
        Ok(())
    }

    /// A destination on the machine of a program.
    fn on(&mut self, option: &str, name: &str, mut destination: Destination) -> Result<Destination, String> {
        let member = self.program(option, name)?;
        let name = &member.name;
        if member.fields.contains_key("count") {
            return Err(format!("{option}: `{name}` has several instances, each with its own disk"));
        }
        destination.fields.insert("on".into(), json!(name));
        Ok(Destination { on: Some(name.clone()), ..destination })
    }

    /// The database whose client a command line names, with its login and that client.
    fn database_of(&self, line: &str) -> Option<(&Member, &BTreeMap<String, String>, &'static str)> {
        let words: Vec<&str> = line.split(|it: char| !it.is_alphanumeric() && !"-_".contains(it)).collect();
        let databases = self.members.iter().filter_map(|it| {
            let (recipe, login) = it.database.as_ref()?;
            Some((it, login, *recipe.clients.iter().find(|it| words.contains(it))?))
        });
        let is_named = |it: &Member| {
            let mut names =
                it.hosts.iter().chain([&it.name]).cloned().chain(it.ports.iter().map(|it| it.0.to_string()));
            names.any(|it| words.contains(&it.as_str()))
        };
        databases.min_by_key(|it| !is_named(it.0))
    }

    /// Gives each typed command the login of the database whose client it runs, also in a script.
    pub(super) fn log_in_to_databases(&mut self) {
        let layout = Layout::plain(self.folder);
        for nth in 0..self.members.len() {
            let member = &self.members[nth];
            let is_typed =
                nth >= self.services.len() || self.options.run.iter().any(|it| it.0 == member.name);
            if !is_typed || member.kind != MemberKind::Program || member.database.is_some() {
                continue;
            }
            let workdir = member.fields.get("workdir").and_then(Value::as_str).unwrap_or_default();
            let (line, directory) = (member.run.join(" "), self.folder.root.join(workdir));
            let script =
                |word: &str| layout.read(word, &directory).filter(|text| is_shell_script(word, text));
            let text =
                line.split_whitespace().filter_map(script).fold(line.clone(), |all, it| all + " " + &it);
            for (name, value) in self.database_of(&text).map(|it| it.1.clone()).unwrap_or_default() {
                self.members[nth].env.entry(name).or_insert(value);
            }
        }
    }

    /// A command for `verify`. A client of a database gets its login, and runs in the database's image if only that has it.
    fn query(&self, command: &str, verify: &mut Member) -> Destination {
        let here = self.folder.inside(&self.folder.here).filter(|it| !it.is_empty());
        let mut run = words_of(&here.map_or(command.into(), |it| format!("cd {} && {command}", quoted(&it))));
        let mut on = None;
        let database = self.database_of(command);
        let lacks =
            needs_of(&words_of(command), &verify.env, &self.folder.here, &Layout::plain(self.folder)).lacks;
        verify.needs.extend(lacks.into_iter().filter_map(|lack| match lack {
            Lack::Program(word) if database.is_none_or(|it| it.2 != word) => {
                Some(format!("`{word}`. Install it"))
            }
            Lack::File(file) => Some(format!("`{}`. Create it", self.folder.typed(&file))),
            _ => None,
        }));
        if let Some((database, login, client)) = database {
            if !is_installed(client) && database.fields.contains_key("image") {
                (run, on) = (words_of(command), Some(database.name.clone()));
            } else if !is_installed(client) {
                verify.needs.push(format!("`{client}`. Install it"));
            }
            if on.is_none()
                && login.iter().all(|(name, value)| verify.env.get(name).is_none_or(|it| it == value))
            {
                verify.env.extend(login.clone());
            } else {
                run.splice(
                    ..0,
                    ["env".into()].into_iter().chain(login.iter().map(|it| format!("{}={}", it.0, it.1))),
                );
            }
        }
        Destination { run, fields: given(json!({ "on": on })), on }
    }

    pub(super) fn add_verify(&mut self, command: Option<&str>) -> Result<(), String> {
        let options = self.options;
        let mut verify = Member::new("verify", MemberKind::Verify, "");
        verify.is_on_host = command.is_some() || !options.arrives.is_empty();
        let at = |key: &str, value: &str| Destination {
            fields: given(json!({ key: value })),
            ..Destination::default()
        };
        let mut all: Vec<(String, Destination)> = Vec::new();
        all.extend(options.arrives.iter().map(|it| ("this output".into(), self.query(it, &mut verify))));
        for (name, command) in &options.arrives_on {
            let destination = Destination { run: words_of(command), ..Destination::default() };
            all.push((format!("this output on {name}"), self.on("--arrives-on", name, destination)?));
        }
        for (name, path) in &options.arrives_file {
            let service = self.services.iter().find(|it| it.name == *name);
            let is_local = !self.program("--arrives-file", name)?.fields.contains_key("image");
            let moved =
                service.filter(|_| is_local).and_then(|it| Layout::of(it, self.folder).below_workdir(path));
            all.push((
                format!("the file {path} on {name}"),
                self.on("--arrives-file", name, at("file", moved.as_ref().unwrap_or(path)))?,
            ));
        }
        all.extend(options.arrives_topic.iter().map(|it| (format!("the topic {it}"), at("topic", it))));
        for url in &options.arrives_url {
            let url = self.aim("--arrives-url", url)?;
            all.push((url.clone(), at("url", &url)));
        }
        all.append(&mut self.built_in_destinations);
        let texts = options.or_containing.iter().map(|it| json!({ "containing": it }));
        let other_endings =
            Vec::from_iter(texts.chain(options.or_topic.iter().map(|it| json!({ "topic": it }))));
        for (_, destination) in &all {
            for sender in
                self.members.iter().filter(|it| it.kind == CLIENT || it.fields.contains_key("input"))
            {
                let mut destination = destination.clone();
                destination.fields.extend(given(json!({
                    "from": sender.name,
                    "id": options.arrives_id,
                    "containing": options.containing,
                    "or": other_endings,
                    "within": options.within,
                    "exactly_once": options.exactly_once,
                    "in_order": options.in_order,
                })));
                verify.destinations.push(destination);
            }
        }
        let mut rules = Vec::new();
        if let Some(command) = command {
            let Destination { run, on, .. } = self.query(command, &mut verify);
            verify
                .needs
                .extend(on.map(|it| format!("the client of {it}. `--verify` does not run in its image")));
            verify.run = run;
            verify
                .env
                .extend(["BOOTSTRAP", "KAFKA_BOOTSTRAP_SERVERS"].map(|it| (it.into(), self.bootstrap())));
            rules.push("the exit code must be 0".into());
            // The command may read the files of the applications on the host.
            for member in self.members.iter_mut().skip(self.services.len()) {
                member.fields.remove("own_disk");
            }
        }
        if !all.is_empty() {
            let often = if options.exactly_once { "exactly once" } else { "at least once" };
            let order = if options.in_order { " and in order" } else { "" };
            let places = Vec::from_iter(all.into_iter().map(|it| it.0)).join(", and in ");
            let texts = options.or_containing.iter().map(|it| format!(", or with `{it}`"));
            let others: String =
                texts.chain(options.or_topic.iter().map(|it| format!(", or in the topic {it}"))).collect();
            let with = options.containing.as_ref().map_or(String::new(), |it| format!(" with `{it}`"));
            rules.push(format!("each accepted id must arrive {often}{order} in {places}{with}{others}"));
        }
        verify.became = rules.join("; ");
        match rules.is_empty() {
            true => self.notes.push(
                "nothing checks the results of your services: add `--post` or `--feed`, and `--arrives`"
                    .into(),
            ),
            false => self.members.push(verify),
        }
        Ok(())
    }
}
