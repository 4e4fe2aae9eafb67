//! When a program is ready, and whether a scenario's times count from the moment at which all are.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    file::{Actor, Program, Scenario},
    values::Span,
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
    /// The pause before each attempt of `http` or `run`. Default: `"500ms"`, or a quarter of the time since its start.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<Span>,
    /// The time limit of one attempt. Default: `"5s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// The run fails if the program needs longer from its first start. Default: `"120s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
}

impl Ready {
    /// The default of `within`.
    pub const WITHIN: Duration = Duration::from_secs(120);

    /// The host, the port and the path of `http`. `None` if it is no such URL.
    pub fn url(&self) -> Option<(&str, u16, &str)> {
        let rest = self.http.as_ref()?.strip_prefix("http://")?;
        let (authority, path) = rest.find('/').map_or((rest, "/"), |at| rest.split_at(at));
        let (host, port) = authority.rsplit_once(':').unwrap_or((authority, "80"));
        let port = port.parse().ok().filter(|it| *it != 0)?;
        rest.chars().all(|it| it.is_ascii_graphic()).then_some((host, port, path))
    }
}

/// Whether a program starts again after it has exited by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RestartPolicy {
    /// Never.
    No,
    /// Unless its exit code is 0.
    OnFailure,
    /// After every exit.
    #[serde(alias = "unless-stopped")]
    Always,
}

impl Program {
    /// `restart`, or its default.
    pub fn restart_policy(&self) -> RestartPolicy {
        self.restart.unwrap_or(if self.job { RestartPolicy::No } else { RestartPolicy::OnFailure })
    }
}

impl Actor {
    /// Whether it is a built-in client, which starts when the stack is ready.
    pub fn is_load(&self) -> bool {
        use Actor::*;
        matches!(self, Producer(_) | Consumer(_) | Processor(_) | ShareConsumer(_) | Admin(_) | HttpClient(_))
    }

    /// Whether it is a program that runs once.
    pub fn is_job(&self) -> bool {
        matches!(self, Actor::Program(it) if it.job)
    }
}

impl Scenario {
    /// Whether load, faults and phases count from the moment at which all programs are ready.
    pub fn waits_for_stack(&self) -> bool {
        self.reads_before_load()
            || self.workload.iter().any(|actor| match actor {
                Actor::Program(it) => {
                    it.ready.is_some() || !it.after.is_empty() || it.job || it.restart.is_some()
                }
                Actor::HttpClient(_) => true,
                _ => false,
            })
    }
}
