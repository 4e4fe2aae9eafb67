//! The version of Kafka that a user's node runs, and the nearest one that Trial simulates.

use std::fmt;

use trial_model::config::Release;

/// A version of Kafka, such as 3.9.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KafkaVersion {
    /// The first number.
    pub major: u32,
    /// The second number.
    pub minor: u32,
}

/// The numbers at the beginning of `3.9.1-debian`.
fn numbers(text: &str) -> Option<(u32, Option<u32>)> {
    let mut parts = text.trim().trim_start_matches('v').split(['.', '-', '_']).map(str::parse);
    Some((parts.next()?.ok()?, parts.next().and_then(Result::ok)))
}

impl KafkaVersion {
    /// Reads `3.9.1`, `3.9-IV0` and the like. `3` is the last version that begins so.
    pub(super) fn parse(text: &str) -> Option<KafkaVersion> {
        let (major, minor) = numbers(text).filter(|it| it.0 < 10)?;
        let last = [(1, 1), (2, 8), (3, 9)].into_iter().find(|it| it.0 == major).map(|it| it.1);
        Some(KafkaVersion { major, minor: minor.or(last)? })
    }

    /// The Kafka in a version of Confluent Platform.
    pub(super) fn of_confluent(text: &str) -> Option<KafkaVersion> {
        let (major, minor) = match numbers(text)? {
            (3, Some(minor)) => (0, if minor < 3 { 10 } else { 11 }),
            (6, Some(minor @ 0..=2)) => (2, minor + 6),
            (major @ (4 | 5), Some(minor)) => (major - 3, minor),
            (major @ (7 | 8), Some(minor)) => (major - 4, minor),
            _ => return None,
        };
        Some(KafkaVersion { major, minor })
    }

    /// The version itself if Trial has it, otherwise Trial's oldest or newest.
    pub(super) fn nearest(self) -> Release {
        let is_reached = |it: &Release| KafkaVersion::parse(it.name()).is_some_and(|known| known <= self);
        Release::all().rfind(is_reached).unwrap_or(Release::V3_9)
    }
}

impl fmt::Display for KafkaVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.major, self.minor)
    }
}
