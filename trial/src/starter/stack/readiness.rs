//! When a program is ready, whether it is a job, and which programs it waits for.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use serde_json::{Map, Value, json};
use trial_serve::existing::stack::{ComposeService, DependsOn, HealthCheck};
use trial_services::http::Url;
use trial_sim::scenario::{
    readiness::{Dependency, Ready, StartCondition},
    values::Span,
};

use super::{
    Stack,
    catalog::{ImageName, names_job},
    local::Layout,
    member::{Member, MemberKind, Probe, given},
    services::{base_of, words_in},
    startable::{Lack, needs_of},
    supervision::span,
};

/// Docker's default of `interval` and of `timeout`.
const USUAL_TIME: Duration = Duration::from_secs(30);
const USUAL_RETRIES: u32 = 3;
/// The usual ports of debuggers. They are published, but seldom open.
const OF_DEBUGGERS: [u16; 5] = [2345, 5005, 5678, 9229, 40000];

/// Options of curl and wget that change the request.
const OF_REQUESTS: [&str; 10] =
    ["-u", "-H", "-X", "-d", "--user", "--header", "--request", "--data", "--post", "--http-"];

/// Whether a service runs once. A client on the image of a database usually does.
pub fn is_job(service: &ComposeService, is_client: bool, all: &[ComposeService]) -> bool {
    let line = words_in(service).join(" ");
    let stays = ["sleep infinity", "tail -f", "while true", "while :"].iter().any(|it| line.contains(it))
        || matches!(service.restart.as_deref(), Some("always" | "unless-stopped"))
        || !service.ports.is_empty()
        || service.health.test.is_some();
    let is_named = names_job(&service.name) || names_job(ImageName::of(base_of(service)).name);
    all.iter().any(|it| it.depends_on.get(&service.name) == Some(&DependsOn::Completed))
        || !stays && (is_client || is_named)
}

/// The probe for a health check that only calls curl or wget. It costs no process, and needs neither tool.
fn of_request(test: &[String], name: &str) -> Option<Probe> {
    let line = test.join(" ");
    let line =
        line.trim_start_matches("/bin/").trim_start_matches("sh -c ").trim().trim_end_matches("|| exit 1");
    let words: Vec<&str> = line.split_whitespace().map(|it| it.trim_matches(['"', '\''])).collect();
    let has_more = line.contains(['|', '&', ';', '$', '?', '@'])
        || words.iter().any(|it| OF_REQUESTS.iter().any(|option| it.starts_with(option)));
    let tool = words.first().filter(|it| ["curl", "wget"].contains(it) && !has_more)?;
    let mut urls =
        words.iter().flat_map(|it| Url::parse(&format!("http://{}", it.trim_start_matches("http://"))));
    let url = urls.find(|it| ["localhost", "127.0.0.1", "0.0.0.0", name].contains(&it.host.as_str()))?;
    // Without `--fail`, curl accepts each status.
    let reads_status = *tool == "wget" || words.iter().any(|it| it.starts_with('-') && it.contains('f'));
    Some(match reads_status {
        true => Probe::Http(format!("http://localhost:{}{}", url.port, url.target)),
        false => Probe::Port(url.port),
    })
}

/// The times of a health check as keys of `ready`. A probe that only stands in for it cannot make the service unhealthy, so
/// `retries` becomes a time limit then.
pub fn attempts(health: &HealthCheck, is_own_test: bool) -> Map<String, Value> {
    if health.test.as_ref().is_none_or(Vec::is_empty) {
        return Map::new();
    }
    let time = |it: Duration| span(it).max(Span::millis(10));
    let start_interval = health.start_interval.map_or(Ready::START_INTERVAL, time);
    let mut ready = Ready {
        every: Some(time(health.interval.unwrap_or(USUAL_TIME))),
        timeout: Some(time(health.timeout.unwrap_or(USUAL_TIME))),
        retries: Some(health.retries.unwrap_or(USUAL_RETRIES)),
        start_period: health.start_period.map(time),
        start_interval: health.start_period.map(|_| start_interval),
        ..Ready::default()
    };
    if !is_own_test {
        ready.within = Some(ready.time_limit()).filter(|it| *it > Ready::WITHIN).map(Span);
        ready.retries = None;
    }
    given(json!(ready))
}

impl Stack<'_> {
    /// `exposed` are the ports of the image, and `layout` is that of a local command.
    pub(super) fn choose_probe(
        &mut self,
        service: &ComposeService,
        health: &HealthCheck,
        exposed: &[u16],
        layout: Option<&Layout<'_>>,
        member: &mut Member,
    ) {
        let test = health.test.as_deref().unwrap_or_default();
        let command = layout.map_or(test.to_vec(), |it| it.command(test));
        let lacks = layout.map(|it| needs_of(&command, &member.env, &it.home, it).lacks).unwrap_or_default();
        let missing = lacks.into_iter().find_map(|lack| match lack {
            Lack::Program(word) => Some(word),
            Lack::File(file) | Lack::NotExecutable(file) | Lack::CarriageReturns(file) => {
                Some(self.folder.typed(&file))
            }
            _ => None,
        });
        let is_own_test = missing.is_none() || of_request(test, &service.name).is_some();
        member.patience = attempts(health, is_own_test && member.database.is_none());
        // A database answers its health check already while its init scripts run. Its port opens afterwards.
        if member.database.is_some() && !test.concat().contains("rs.initiate") {
            return;
        }
        member.probe = match of_request(test, &service.name) {
            Some(probe) => probe,
            None if !command.is_empty() && missing.is_none() => Probe::Run(command),
            None => {
                let name = &service.name;
                self.notes.extend(
                    missing.map(|it| format!("{name}: its health check needs `{it}`, and is left out")),
                );
                // A worker often has the image of a server, and opens none of its ports.
                let is_called = |port: &u16| {
                    let mut values = self.services.iter().flat_map(|it| it.environment.values());
                    values.any(|it| it.contains(&format!("{name}:{port}")))
                };
                let own = service.ports.iter().map(|it| it.1).chain(service.exposed.iter().copied());
                let mut ports = own.chain(exposed.iter().copied().filter(is_called));
                ports.find(|it| !OF_DEBUGGERS.contains(it)).map_or(Probe::Started, Probe::Port)
            }
        };
    }

    /// Takes `--ready`.
    pub(super) fn take_readiness(&mut self) -> Result<(), String> {
        for (name, when) in &self.options.ready {
            let member = self.program("--ready", name)?;
            member.patience.retain(|key, _| ["timeout", "within"].contains(&key.as_str()));
            let port = when.parse().ok().or(Url::parse(when).ok().map(|it| it.port));
            member.probe = match (when.as_str(), port) {
                ("exit", _) => Probe::Exit,
                ("start", _) => Probe::Started,
                _ if when.starts_with("http://") => Probe::Http(when.clone()),
                (_, Some(port)) => Probe::Port(port),
                _ => Probe::Log(when.clone()),
            };
            port.into_iter().for_each(|it| member.listens_at(it));
        }
        Ok(())
    }

    /// Fills `after`. A command on the host starts after `docker compose up`, and after the jobs that precede it. A job also
    /// waits for the applications that precede it.
    pub(super) fn order(&mut self) {
        let programs = self.members.iter().filter(|it| it.kind == MemberKind::Program);
        // What each can be waited for, beyond its start.
        let condition = |it: &Member| match it.probe {
            Probe::Started => None,
            Probe::Exit => Some(StartCondition::Completed),
            _ => Some(StartCondition::Healthy),
        };
        let programs: BTreeMap<String, _> = programs.map(|it| (it.name.clone(), condition(it))).collect();
        let (mut earlier, mut applications) = (BTreeSet::new(), BTreeSet::new());
        for member in self.members.iter_mut().filter(|it| it.kind == MemberKind::Program) {
            let service = |name: &String| self.services.iter().find(|it| it.name == *name);
            let own = service(&member.name);
            let mut open: Vec<_> = own.iter().flat_map(|it| &it.depends_on).collect();
            let (mut seen, mut wanted) = (BTreeSet::new(), BTreeMap::new());
            while let Some((name, condition)) = open.pop() {
                if programs.contains_key(name) {
                    let known = wanted.entry(name).or_insert(*condition);
                    *known = (*condition).max(*known);
                } else if seen.insert(name) {
                    open.extend(service(name).into_iter().flat_map(|it| &it.depends_on));
                }
            }
            member.after.extend(wanted.into_iter().map(|(name, wanted)| Dependency {
                name: name.clone(),
                condition: if wanted == DependsOn::Started {
                    Some(StartCondition::Started)
                } else {
                    programs[name]
                },
            }));
            if own.is_none() {
                let awaited =
                    earlier.iter().chain(applications.iter().filter(|_| member.probe == Probe::Exit));
                member.after.extend(awaited.cloned().map(|name| Dependency { name, condition: None }));
            }
            if own.is_some() || member.probe == Probe::Exit {
                earlier.insert(member.name.clone());
            } else {
                applications.insert(member.name.clone());
            }
        }
    }
}
