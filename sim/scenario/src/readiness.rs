//! When a program is ready, and whether a scenario's times count from the moment at which all are.

use std::{borrow::Cow, fmt, str::FromStr, time::Duration};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Visitor};

pub use super::supervision::RestartPolicy;
use super::{
    file::{Actor, Program, Scenario},
    values::{Span, bare_number, in_a_string},
};

/// The probe that shows that a program is ready: one of `port`, `http`, `run` and `log`. A job has only `within`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Ready {
    /// It listens on this TCP port, for other machines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// A GET of this URL of its own machine has a status from 200 to 399: `"http://localhost:8000/health"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub http: Option<String>,
    /// This command exits with 0. It runs on the program's machine, with its variables and placeholders.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<Vec<String>>,
    /// It prints a line that contains this text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log: Option<String>,
    /// The pause before each attempt, which is Docker's `interval`. Default for `http` and `run`: `"500ms"`, or a quarter of
    /// the time since its start. Without it, a `port` counts at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// The time limit of one attempt. Default: `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// After so many failed attempts in a row it is unhealthy. That fails the run if a program waits for it. Default: no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retries: Option<u32>,
    /// Attempts that begin within this time after its start do not count for `retries`. Default: `"0s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_period: Option<Span>,
    /// The pause before each attempt during `start_period`. Default: `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_interval: Option<Span>,
    /// The run fails if the program needs longer from its first start. Default: `"120s"`, or as long as `start_period` and
    /// `retries` allow, up to an hour.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
}

impl Ready {
    /// The least default of `within`.
    pub const WITHIN: Duration = Duration::from_secs(120);
    /// The default of `timeout`.
    pub const TIMEOUT: Span = Span(Duration::from_secs(5));
    /// The default of `start_interval`.
    pub const START_INTERVAL: Span = Span(Duration::from_secs(5));

    /// `within`, or its default.
    pub fn time_limit(&self) -> Duration {
        let attempt = self.every.unwrap_or_default().0 + self.timeout.unwrap_or(Ready::TIMEOUT).0;
        let start = self.start_period.map(|it| it.0 + self.start_interval.unwrap_or(Ready::START_INTERVAL).0);
        let allowed =
            attempt.saturating_mul(self.retries.unwrap_or(0)).saturating_add(start.unwrap_or_default());
        self.within.map_or(allowed.clamp(Ready::WITHIN, Duration::from_hours(1)), |it| it.0)
    }

    /// The host, the port and the path of `http`. `None` if it is no such URL.
    pub fn url(&self) -> Option<(&str, u16, &str)> {
        let rest = self.http.as_ref()?.strip_prefix("http://")?;
        let (authority, path) = rest.find('/').map_or((rest, "/"), |at| rest.split_at(at));
        let (host, port) = authority.rsplit_once(':').unwrap_or((authority, "80"));
        let port = port.parse().ok().filter(|it| *it != 0)?;
        rest.chars().all(|it| it.is_ascii_graphic()).then_some((host, port, path))
    }
}

/// An entry of `after`: `db`, or `db:started`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// The name of the service.
    pub name: String,
    /// Without one, the service must be ready in its own way.
    pub condition: Option<StartCondition>,
}

/// What a program waits for, as in Compose's `depends_on`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartCondition {
    /// The other program has started. It may not serve yet.
    Started,
    /// It has passed its probe.
    Healthy,
    /// It is a job, and has exited with 0.
    Completed,
}

const CONDITIONS: [(&str, StartCondition); 3] = [
    ("started", StartCondition::Started),
    ("healthy", StartCondition::Healthy),
    ("completed", StartCondition::Completed),
];

impl FromStr for Dependency {
    type Err = String;
    fn from_str(text: &str) -> Result<Dependency, String> {
        let Some((name, word)) = text.split_once(':') else {
            return Ok(Dependency { name: text.into(), condition: None });
        };
        match CONDITIONS.iter().find(|(known, _)| *known == word) {
            Some((_, condition)) => Ok(Dependency { name: name.into(), condition: Some(*condition) }),
            None => Err(format!("`{word}` is no start condition: write `started`, `healthy` or `completed`")),
        }
    }
}

impl fmt::Display for Dependency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        let mut own = CONDITIONS.iter().filter(|(_, it)| Some(*it) == self.condition);
        own.try_for_each(|(word, _)| write!(f, ":{word}"))
    }
}

in_a_string!(
    Dependency,
    r"^[^:]*(:(started|healthy|completed))?$",
    "a service, perhaps with a start condition: \"db\", \"db:started\", \"db:healthy\", \"migrate:completed\""
);

impl Program {
    /// Whether its first start waits until this service is ready, and not only started.
    pub fn waits_until_ready(&self, service: &str) -> bool {
        self.after.iter().any(|it| it.name == service && it.condition != Some(StartCondition::Started))
    }
}

impl Scenario {
    /// Gives each program `retry_start`.
    pub fn retry_starts(&mut self) {
        for actor in &mut self.workload {
            if let Actor::Program(it) = actor {
                it.retry_start = true;
            }
        }
    }

    /// Whether load, faults and phases count from the moment at which all programs are ready.
    pub fn waits_for_stack(&self) -> bool {
        self.reads_before_load() || self.workload.iter().any(|it| it.waits_for_stack())
    }
}
