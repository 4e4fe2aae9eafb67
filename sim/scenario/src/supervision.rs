//! How a program is stopped, and whether it starts again after an exit.

use std::{borrow::Cow, fmt, num::NonZeroU32, str::FromStr, time::Duration};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Visitor};

use super::{
    file::Program,
    values::{bare_number, in_a_string},
};

/// In the order of their numbers.
const SIGNALS: &str = "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP \
    TSTP TTIN TTOU URG XCPU XFSZ VTALRM PROF WINCH IO PWR SYS";
const SIGRTMIN: i32 = 34;
const SIGRTMAX: i32 = 64;

/// Whether a program starts again after it has exited by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartPolicy {
    /// Never.
    No,
    /// Unless its exit code is 0.
    OnFailure,
    /// The same, at most so many times.
    OnFailureUpTo(NonZeroU32),
    /// After every exit.
    Always,
}

impl FromStr for RestartPolicy {
    type Err = String;
    fn from_str(text: &str) -> Result<RestartPolicy, String> {
        Ok(match text {
            "no" => RestartPolicy::No,
            "on-failure" => RestartPolicy::OnFailure,
            "always" | "unless-stopped" => RestartPolicy::Always,
            _ if let Some(Ok(most)) = text.strip_prefix("on-failure:").map(str::parse) => {
                NonZeroU32::new(most).map_or(RestartPolicy::OnFailure, RestartPolicy::OnFailureUpTo)
            }
            _ => {
                return Err(format!(
                    "`{text}` is no restart policy: write `no`, `on-failure`, `on-failure:3` or `always`"
                ));
            }
        })
    }
}

impl fmt::Display for RestartPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RestartPolicy::No => f.write_str("no"),
            RestartPolicy::OnFailure => f.write_str("on-failure"),
            RestartPolicy::OnFailureUpTo(most) => write!(f, "on-failure:{most}"),
            RestartPolicy::Always => f.write_str("always"),
        }
    }
}

in_a_string!(
    RestartPolicy,
    r"^(no|always|unless-stopped|on-failure(:[0-9]+)?)$",
    "a restart policy, as in Docker: \"no\", \"on-failure\", \"on-failure:3\", \"always\""
);

/// A signal of Linux, by its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StopSignal(pub i32);

impl StopSignal {
    /// The usual one.
    pub const SIGTERM: StopSignal = StopSignal(15);
}

impl FromStr for StopSignal {
    type Err = String;
    fn from_str(text: &str) -> Result<StopSignal, String> {
        let upper = text.to_uppercase();
        let name = upper.strip_prefix("SIG").unwrap_or(&upper);
        let named = (1..).zip(SIGNALS.split(' ')).find(|(_, it)| *it == name).map(|(number, _)| number);
        let beside = |prefix: &str, base: i32| match name.strip_prefix(prefix)? {
            "" => Some(base),
            offset => base.checked_add(offset.parse().ok()?),
        };
        let number = named.or(beside("RTMIN", SIGRTMIN)).or(beside("RTMAX", SIGRTMAX)).or(name.parse().ok());
        (number.filter(|it| (1..=SIGRTMAX).contains(it)).map(StopSignal)).ok_or_else(|| {
            format!("`{text}` is no signal: write a name such as `SIGINT`, or a number up to 64")
        })
    }
}

impl fmt::Display for StopSignal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (1..).zip(SIGNALS.split(' ')).find(|(number, _)| *number == self.0) {
            Some((_, name)) => write!(f, "SIG{name}"),
            None => write!(f, "{}", self.0),
        }
    }
}

in_a_string!(StopSignal, r"^[A-Za-z0-9+-]+$", "a signal: \"SIGINT\", \"SIGQUIT\", \"3\"");

impl Program {
    /// `restart`, or its default.
    pub fn restart_policy(&self) -> RestartPolicy {
        self.restart.unwrap_or(if self.job { RestartPolicy::No } else { RestartPolicy::OnFailure })
    }

    /// `stop_grace_period`, or its default, which is that of Kubernetes.
    pub fn grace_period(&self) -> Duration {
        self.stop_grace_period.map_or(Duration::from_secs(30), |it| it.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn policies_and_signals_are_read_as_docker_does() {
        let policy = |text: &str| text.parse::<RestartPolicy>().ok().map(|it| it.to_string());
        assert_eq!(policy("on-failure:3").as_deref(), Some("on-failure:3"));
        assert_eq!(policy("on-failure:0").as_deref(), Some("on-failure"));
        assert_eq!(policy("unless-stopped").as_deref(), Some("always"));
        assert_eq!([policy("always:3"), policy("on-failure:-1")], [None, None]);
        let signals = ["int", "SIGQUIT", "9", "SIGRTMIN+3", "RTMAX-1", "0", "65", "SIGNAL"];
        let numbers = signals.map(|text| text.parse::<StopSignal>().map_or(0, |it| it.0));
        assert_eq!(numbers, [2, 3, 9, 37, 63, 0, 0, 0]);
    }
}
