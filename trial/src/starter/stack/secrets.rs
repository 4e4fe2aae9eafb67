//! Keeps secrets out of a scenario. They go to a file of variables for each program and sender, which git ignores.
//!
//! All that comes from `.env`, `env_file` or the shell goes there, and the text of `--header`. So does a literal of the compose
//! file, of a Dockerfile or of an option that is named like a secret, or stands where a password does.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use trial_serve::existing::stack::{ComposeService, ComposeVolume};
use trial_services::input::map_literals;
use trial_sim::{
    scenario::{placeholders, variables},
    secrets::values::{PublicNames, SCHEMES, SHORTEST, is_secret_name, passwords},
};

use super::{
    SECRETS, Stack,
    member::{Member, MemberKind, Probe},
};

/// A shorter value is found only as a whole word or number, because it would be a part of many.
const SHORTEST_PART: usize = 4;
/// Headers that only describe the format of a message.
const FORMAT_HEADERS: [&str; 5] =
    ["accept", "accept-encoding", "accept-language", "content-encoding", "content-type"];

impl Stack<'_> {
    /// `topics` are those of the compose file. `notes` are all those of the scenario.
    pub(super) fn hide_secrets(&mut self, topics: Vec<String>, notes: &mut [String]) {
        let options = self.options;
        let typed = options.topic.iter().chain(options.feed.first()).chain(&options.arrives_topic);
        let typed = typed.filter_map(|it| it.split(':').next()).map(String::from);
        let hosts = self.members.iter().flat_map(|it| it.hosts.iter().chain([&it.name])).cloned();
        let public = PublicNames::new(typed.chain(hosts).chain(topics));
        let secrets = ProjectSecrets::of(self.services, &public);
        secrets.mask_notes(notes, &public);
        let mut files: BTreeMap<String, VariableFile> = BTreeMap::new();
        for member in &mut self.members {
            let service = self.services.iter().find(|it| it.name == member.name);
            files.insert(member.name.clone(), secrets.take_variables(member, service));
        }
        for member in &mut self.members {
            let service = self.services.iter().find(|it| it.name == member.name);
            let typed = options.run.iter().rfind(|it| it.0 == member.name).map(|it| it.1.as_str());
            if let Some(service) = service {
                escape_variables(member, service, typed.unwrap_or_default());
            }
            for (nth, (machine, words)) in member.commands().into_iter().enumerate() {
                let is_imported = service.is_some() && (typed.is_none() || nth > 0);
                secrets.mask_words(words, service, is_imported, files.entry(machine).or_default());
            }
            let file = files.entry(member.name.clone()).or_default();
            secrets.mask_urls(member, service, file);
            // The commands of a Dockerfile have the values of its arguments.
            if service.is_some_and(|it| it.dockerfile.is_some()) {
                secrets.mask(&mut member.needs, None, &mut VariableFile::default());
            }
            secrets.take_headers(member, file);
        }
        for nth in 0..self.members.len() {
            let Member { name, kind, .. } = &self.members[nth];
            let Some(file) = files.get(name).filter(|it| !it.0.is_empty()) else { continue };
            let is_sender = matches!(kind, MemberKind::BuiltIn(_));
            let path = self.add_file(&format!("{SECRETS}/{name}.env"), &file.text());
            let member = &mut self.members[nth];
            match is_sender {
                true => member.fields.entry("input").or_insert(json!({}))["env_file"] = path.into(),
                false => member.set("env_file", path),
            }
        }
    }
}

/// Keeps a run from taking imported text for a placeholder. What Trial sets, and what the user has `typed`, may have some.
fn escape_variables(member: &mut Member, service: &ComposeService, typed: &str) {
    for (name, value) in &mut member.env {
        let of_image = || service.dockerfile.as_ref()?.environment.get(name);
        let Some(imported) = service.environment.get(name).or_else(of_image) else { continue };
        let is_added = |placeholder: &str| !imported.contains(&format!("{{{placeholder}}}"));
        if !placeholders::named_in(value).any(is_added) && !typed.contains(&format!("{name}={value}")) {
            *value = placeholders::escaped(value);
        }
    }
}

/// The names and values of `build.args`, `ARG` and `ENV`.
fn build_variables(service: &ComposeService) -> impl Iterator<Item = (&String, &String)> {
    service.dockerfile.iter().flat_map(|it| &it.assigned).map(|it| (&it.0, &it.1))
}

/// The content of an `env_file`.
#[derive(Default)]
struct VariableFile(BTreeMap<String, String>);

impl VariableFile {
    /// Adds a value as `name`, or with a number if that is taken. Returns its placeholder.
    fn add(&mut self, name: &str, value: &str) -> String {
        let mut names = (1..).map(|nth| if nth == 1 { name.into() } else { format!("{name}_{nth}") });
        let name: String =
            names.find(|it| self.0.get(it).is_none_or(|known| known == value)).unwrap_or_default();
        let placeholder = format!("{{env:{name}}}");
        self.0.insert(name, value.into());
        placeholder
    }

    /// The same for the value of a variable that the program may not have. It must not act on that, so the name changes.
    fn add_foreign(&mut self, name: &str, value: &str) -> String {
        let is_own = self.0.get(name).is_some_and(|it| it == value);
        self.add(&if is_own { name.into() } else { format!("TRIAL_{name}") }, value)
    }

    fn text(&self) -> String {
        self.0.iter().map(|(name, value)| format!("{name}={}\n", Value::from(value.as_str()))).collect()
    }
}

/// A value that a command must not show.
struct HiddenText<'a> {
    name: &'a str,
    value: &'a str,
    /// Whether Compose has put it into the command. It may then be a part of a word.
    is_interpolated: bool,
}

impl HiddenText<'_> {
    fn position_in(&self, text: &str) -> Option<usize> {
        let continues = |neighbour: Option<char>, own: Option<char>| match self.is_interpolated {
            true if self.value.len() >= SHORTEST_PART => false,
            // `-Xmx512m`
            true if own.is_some_and(char::is_numeric) => neighbour.is_some_and(char::is_numeric),
            _ => neighbour.is_some_and(char::is_alphanumeric),
        };
        text.match_indices(self.value).map(|(at, _)| at).find(|at| {
            let (before, after) = (&text[..*at], &text[at + self.value.len()..]);
            // `mysql -pSECRET`
            (before.ends_with("-p") || !continues(before.chars().next_back(), self.value.chars().next()))
                && !continues(after.chars().next(), self.value.chars().next_back())
        })
    }
}

/// Puts a placeholder in the place of each value of `all`, and adds the value to `file`. The longest value comes first in `all`.
///
/// A placeholder begins with the character 0 instead of `{`. No command has that character, and it is not escaped.
fn with_placeholders(text: &str, all: &[HiddenText<'_>], file: &mut VariableFile) -> String {
    let (mut masked, mut rest) = (String::new(), text);
    while let Some((at, hidden)) =
        all.iter().filter_map(|it| Some((it.position_in(rest)?, it))).min_by_key(|(at, _)| *at)
    {
        let (mut start, mut end) = (at, at + hidden.value.len());
        // Braces around a placeholder would escape it, so they become a part of the value.
        while rest[..start].ends_with('{') && rest[end..].starts_with('}') {
            (start, end) = (start - 1, end + 1);
            file.add_foreign(hidden.name, hidden.value);
        }
        masked += &rest[..start];
        masked += &file.add_foreign(hidden.name, &rest[start..end]).replacen('{', "\0", 1);
        rest = &rest[end..];
    }
    masked + rest
}

struct ProjectSecrets<'a> {
    /// The values that are hidden wherever they stand, each with the name of its variable.
    known: BTreeMap<&'a str, &'a str>,
    /// The names and values of all variables from outside the compose file.
    outside: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> ProjectSecrets<'a> {
    fn of(services: &'a [ComposeService], public: &PublicNames) -> ProjectSecrets<'a> {
        let borrowed = |(name, value): (&'a String, &'a String)| (name.as_str(), value.as_str());
        let outside: BTreeSet<_> = services.iter().flat_map(|it| &it.outside).map(borrowed).collect();
        let all = || {
            let of_compose = services.iter().flat_map(|it| it.outside.iter().chain(&it.environment));
            of_compose.chain(services.iter().flat_map(build_variables)).map(borrowed)
        };
        // A password such as `postgres` is also the name of a user or a host, which the scenario shows anyway.
        let is_name = |name: &str| ["USER", "USERNAME", "DB", "DATABASE"].iter().any(|it| name.ends_with(it));
        let mut names =
            BTreeSet::from(["postgres", "mysql", "redis", "mongo", "root", "password", "true", "false"]);
        names.extend(services.iter().map(|it| it.name.as_str()));
        names.extend(all().filter(|(name, _)| is_name(name)).map(|(_, value)| value));
        let named = all().filter(|(name, value)| {
            is_secret_name(name) && value.len() >= SHORTEST_PART && !names.contains(value)
        });
        let hidden = outside.iter().copied().filter(|(_, value)| !public.is_ordinary(value)).chain(named);
        let known = hidden.filter(|(name, _)| *name != "PWD").map(|(name, value)| (value, name)).collect();
        ProjectSecrets { known, outside }
    }

    fn known(&self) -> impl Iterator<Item = HiddenText<'a>> {
        self.known.iter().map(|(value, name)| HiddenText { name, value, is_interpolated: false })
    }

    fn is_from_outside(&self, value: &str) -> bool {
        self.outside.iter().any(|(_, own)| *own == value)
    }

    /// Takes the secret variables out of `env`.
    fn take_variables(&self, member: &mut Member, service: Option<&ComposeService>) -> VariableFile {
        let is_secret = |(name, value): &(String, String)| {
            let is_private = match service.filter(|it| it.environment.contains_key(name)) {
                Some(service) => service.private.contains(name),
                // Such a variable may be a copy, as in the login for a database.
                None => self.is_from_outside(value),
            };
            let has_one =
                !passwords(value).is_empty() || self.known().any(|it| it.position_in(value).is_some());
            !value.is_empty() && value != "{password}" && (is_private || is_secret_name(name) || has_one)
        };
        let mut file = VariableFile::default();
        (file.0, member.env) = std::mem::take(&mut member.env).into_iter().partition(is_secret);
        let Some(service) = service.filter(|_| member.kind == MemberKind::Program) else { return file };
        // A run hides the values of the file. So it needs those that are only a part of a variable or a config.
        let configs = service.volumes.values().filter_map(|volume| match volume {
            ComposeVolume::Content(text) => Some(text),
            _ => None,
        });
        let texts: Vec<String> = configs.chain(file.0.values()).cloned().collect();
        let parts = service.outside.iter().chain(build_variables(service));
        for (name, value) in parts.filter(|(_, value)| self.known.contains_key(value.as_str())) {
            if texts.iter().any(|it| it.contains(value)) && !file.0.values().any(|it| it == value) {
                file.add_foreign(name, value);
            }
        }
        file
    }

    /// Puts `{env:NAME}` in the place of each secret of a command, and adds its value to `file`.
    fn mask(&self, words: &mut [String], service: Option<&ComposeService>, file: &mut VariableFile) {
        self.mask_words(words, service, false, file);
    }

    /// The same. An imported command gets no other placeholders than these.
    fn mask_words(
        &self,
        words: &mut [String],
        service: Option<&ComposeService>,
        is_imported: bool,
        file: &mut VariableFile,
    ) {
        let (original, line) = (words.to_vec(), words.join(" "));
        let mut all = Vec::new();
        for (name, value) in service.iter().flat_map(|it| &it.in_commands) {
            // Compose splits a command into words after it has put in the values.
            let is_whole = original.iter().any(|word| word.contains(value));
            let pieces = value.split(|it: char| !is_whole && (it.is_whitespace() || "\"'\\".contains(it)));
            all.extend(pieces.map(|value| HiddenText { name, value, is_interpolated: true }));
        }
        all.extend(self.known());
        // `env PGUSER=shop psql`
        let assigned =
            original.iter().filter_map(|it| it.split_once('=')).filter(|_| line.starts_with("env "));
        let copies = assigned.filter(|(_, value)| self.is_from_outside(value));
        let literals = passwords(&line).into_iter().map(|value| ("SECRET", value));
        all.extend(copies.chain(literals).map(|(name, value)| HiddenText {
            name,
            value,
            is_interpolated: false,
        }));
        all.retain(|it| !it.value.is_empty());
        all.sort_by_key(|it| std::cmp::Reverse(it.value.len()));
        for word in words {
            let masked = with_placeholders(word, &all, file);
            *word =
                if is_imported { placeholders::escaped(&masked) } else { masked }.replace("\0env:", "{env:");
        }
    }

    /// A note is a sentence, so it keeps ordinary words. `auth: ...` begins with the name of a service, and has no password.
    fn mask_notes(&self, notes: &mut [String], public: &PublicNames) {
        let mut all = Vec::from_iter(self.known().filter(|it| !public.is_ordinary(it.value)));
        all.sort_by_key(|it| std::cmp::Reverse(it.value.len()));
        for note in notes {
            *note = with_placeholders(note, &all, &mut VariableFile::default()).replace("\0env:", "{env:");
        }
    }

    /// Masks the paths and queries. The scenario needs the hosts and ports.
    fn mask_urls(&self, member: &mut Member, service: Option<&ComposeService>, file: &mut VariableFile) {
        let destinations = member.destinations.iter_mut().map(|it| &mut it.fields);
        let fields =
            destinations.chain([&mut member.fields]).filter_map(|fields| match fields.get_mut("url") {
                Some(Value::String(url)) => Some(url),
                _ => None,
            });
        let probe = if let Probe::Http(url) = &mut member.probe { Some(url) } else { None };
        for url in fields.chain(probe) {
            let Some((start, _)) = url.match_indices('/').nth(2) else { continue };
            let mut masked = url[..start].to_owned();
            masked += &map_literals(&url[start..], |text| {
                let mut words = [text.to_owned()];
                self.mask(&mut words, service, file);
                words.concat()
            });
            member.became = member.became.replace(url.as_str(), &masked);
            *url = masked;
        }
    }

    /// Moves the text of each header to `file`, and adds the values of the project's variables that a sender names.
    fn take_headers(&self, member: &mut Member, file: &mut VariableFile) {
        let mut texts = Vec::from_iter(member.fields.get("url").and_then(Value::as_str).map(String::from));
        let headers = member.fields.get_mut("input").and_then(|it| it.get_mut("headers")?.as_object_mut());
        for (header, value) in headers.into_iter().flatten() {
            let whole = value.as_str().unwrap_or_default().to_owned();
            let name =
                format!("HEADER_{}", header.to_uppercase().replace(|it: char| !it.is_alphanumeric(), "_"));
            let is_format = FORMAT_HEADERS.contains(&header.to_lowercase().as_str());
            let masked = map_literals(&whole, |text| {
                // `Bearer {env:TOKEN}` and `order-{id}` stay as they are.
                let is_label = text != whole
                    && (text.chars().filter(|it| it.is_alphanumeric()).count() < SHORTEST
                        || SCHEMES.iter().any(|it| it.eq_ignore_ascii_case(text.trim())));
                if is_format || is_label || text.is_empty() { text.into() } else { file.add(&name, text) }
            });
            *value = masked.into();
            texts.push(whole);
        }
        for name in texts.iter().flat_map(|it| variables::named_in(it)) {
            match self.outside.iter().find(|(own, _)| *own == name) {
                Some((_, value)) => drop(file.add(name, value)),
                None if file.0.contains_key(name) || variables::value(name).is_some() => {}
                None => member.needs.push(format!("the variable {name}. Set it before a run")),
            }
        }
    }
}
