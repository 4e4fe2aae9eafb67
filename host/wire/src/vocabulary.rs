//! Kafka's names of APIs and errors.

use std::{fmt, str::FromStr, sync::LazyLock};

use kacrab_protocol::generated::{self, error_code};
use trial_model::protocol::{ApiKey, ErrorCode, api::ApiVersions};

use crate::api::{Codec, describe_cluster::DescribeCluster};

/// One of Kafka's APIs, such as `Produce`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Api(i16);

/// The names of all APIs of Kafka, each at the place of its key. Other places are empty.
static NAMES: LazyLock<Vec<String>> = LazyLock::new(|| {
    let name = |key| generated::ApiKey::from_i16(key).map_or(String::new(), |api| format!("{api:?}"));
    let mut names: Vec<String> = (0..i16::MAX).map(name).collect();
    names.truncate(names.iter().rposition(|name| !name.is_empty()).map_or(0, |last| last + 1));
    names
});

impl Api {
    /// ApiVersions.
    pub const API_VERSIONS: Api = Api(ApiVersions::KEY);
    /// DescribeCluster, which the model's [`ApiKey`] leaves out.
    pub const DESCRIBE_CLUSTER: Api = Api(DescribeCluster::KEY);

    /// The API of a key, if Kafka has one.
    pub fn of_key(key: i16) -> Option<Api> {
        generated::ApiKey::from_i16(key).map(|_| Api(key))
    }

    /// The API key, which every request starts with.
    pub fn key(self) -> i16 {
        self.0
    }

    /// Kafka's name, such as `ListOffsets`.
    pub fn name(self) -> &'static str {
        usize::try_from(self.0).ok().and_then(|key| NAMES.get(key)).map_or("Unknown", String::as_str)
    }
}

impl fmt::Display for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl From<ApiKey> for Api {
    fn from(api: ApiKey) -> Api {
        Api(api.code())
    }
}

/// Kafka has no API or error of this name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownName;

impl fmt::Display for UnknownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Kafka has no such name")
    }
}

impl std::error::Error for UnknownName {}

/// Accepts `ListOffsets`, `LIST_OFFSETS` and `listoffsets`.
impl FromStr for Api {
    type Err = UnknownName;

    fn from_str(name: &str) -> Result<Api, UnknownName> {
        let found = (0..).zip(NAMES.iter()).find(|(_, known)| !known.is_empty() && same_letters(known, name));
        found.map(|(key, _)| Api(key)).ok_or(UnknownName)
    }
}

/// One of Kafka's errors, such as `NOT_LEADER_OR_FOLLOWER`. The model's nodes return only some of them: those in
/// [`ErrorCode`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct KafkaError(i16);

impl KafkaError {
    /// Success: the error code 0.
    pub const NONE: KafkaError = KafkaError(0);

    /// All errors, in the order of their codes.
    pub fn all() -> impl Iterator<Item = KafkaError> {
        let known = |code| !matches!(error_code::ErrorCode::from(code), error_code::ErrorCode::Unknown(_));
        (-1..i16::MAX).take_while(move |code| known(*code)).map(KafkaError)
    }

    pub(crate) fn of_code(code: i16) -> KafkaError {
        KafkaError(code)
    }

    /// The number in a response.
    pub fn code(self) -> i16 {
        self.0
    }

    /// Kafka's name, such as `NOT_LEADER_OR_FOLLOWER`.
    pub fn name(self) -> String {
        // The protocol library writes the names as `NotLeaderOrFollower`.
        let camel = format!("{:?}", error_code::ErrorCode::from(self.0));
        let mut name = String::new();
        for letter in camel.chars() {
            if letter.is_ascii_uppercase() && !name.is_empty() {
                name.push('_');
            }
            name.push(letter.to_ascii_uppercase());
        }
        name
    }
}

impl fmt::Display for KafkaError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name())
    }
}

impl From<ErrorCode> for KafkaError {
    fn from(error: ErrorCode) -> KafkaError {
        KafkaError(error.code())
    }
}

/// Accepts `NOT_LEADER_OR_FOLLOWER` and `NotLeaderOrFollower`.
impl FromStr for KafkaError {
    type Err = UnknownName;

    fn from_str(name: &str) -> Result<KafkaError, UnknownName> {
        KafkaError::all().find(|known| same_letters(&known.name(), name)).ok_or(UnknownName)
    }
}

/// Whether two names differ only in case and underscores.
fn same_letters(one: &str, other: &str) -> bool {
    let letters = |name: &str| -> Vec<char> {
        name.chars().filter(|it| *it != '_').map(|it| it.to_ascii_lowercase()).collect()
    };
    letters(one) == letters(other)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Listener, supported};

    #[test]
    fn every_supported_api_is_found_by_its_name() {
        for supported in [Listener::Broker, Listener::Controller].into_iter().flat_map(supported) {
            let api = Api::of_key(supported.key).expect("it has a name");
            assert_eq!(api.name().parse(), Ok(api));
        }
        for api in ApiKey::ALL.iter().filter(|api| api.has_frames()) {
            assert_eq!(api.name().parse(), Ok(Api::from(*api)));
        }
        assert_eq!("Produze".parse::<Api>(), Err(UnknownName));
    }

    #[test]
    fn errors_have_the_names_that_kafka_gives_them() {
        for error in KafkaError::all() {
            assert_eq!(error.name().parse(), Ok(error));
            if error.code() != 0 {
                assert_eq!(ErrorCode::from_code(error.code()).map(ErrorCode::name), Some(&*error.name()));
            }
        }
        assert_eq!(
            KafkaError::all().last().map(|last| last.name()).as_deref(),
            Some("SHARE_SESSION_LIMIT_REACHED")
        );
        assert_eq!("TopicAuthorizationFailed".parse().map(KafkaError::code), Ok(29));
        assert_eq!("NONE".parse(), Ok(KafkaError::NONE));
    }
}
