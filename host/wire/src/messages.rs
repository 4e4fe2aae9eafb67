//! Error messages, which clients show to their users: sentences that name the value that was wrong.
//!
//! The model's nodes answer with an error code. What was wrong follows from the code and the request.

use trial_model::{
    config::{BrokenOrder, BrokerConfig, ConfigError, ConfigType, TopicConfig},
    protocol::{
        ErrorCode, Request, TopicName,
        configs::{ConfigChange, ConfigOwner},
        topics::{CreatePartitionsRequest, CreateTopicsRequest, NewTopic},
    },
};

/// A name or value of a request: shortened, and without control characters.
pub(crate) fn quoted(text: &str) -> String {
    const LONGEST: usize = 100;
    let mut shown: String = text.chars().take(LONGEST).flat_map(char::escape_debug).collect();
    if text.chars().nth(LONGEST).is_some() {
        shown.push_str("...");
    }
    format!("'{shown}'")
}

/// What an error means if nothing more is known.
pub(crate) fn general(error: ErrorCode) -> String {
    let text = match error {
        ErrorCode::UnknownServerError => "The broker has failed.",
        ErrorCode::OffsetOutOfRange => "The log does not have this offset.",
        ErrorCode::CorruptMessage => "The records are damaged: their checksum is wrong.",
        ErrorCode::UnknownTopicOrPartition => "There is no such topic or partition.",
        ErrorCode::LeaderNotAvailable => "The partition has no leader at the moment.",
        ErrorCode::NotLeaderOrFollower => "This broker does not lead the partition.",
        ErrorCode::RequestTimedOut => "The request was not completed in time.",
        ErrorCode::ReplicaNotAvailable => "The replica is not available at the moment.",
        ErrorCode::MessageTooLarge => "The batch is larger than the topic's max.message.bytes.",
        ErrorCode::RecordListTooLarge => "The batch is larger than the topic's segment.bytes.",
        ErrorCode::CoordinatorLoadInProgress => "The coordinator is still reading its log.",
        ErrorCode::CoordinatorNotAvailable => "There is no coordinator at the moment.",
        ErrorCode::NotCoordinator => "This broker is not the coordinator of the group.",
        ErrorCode::InvalidTopic => "The name is not allowed, or only the brokers may write to this topic.",
        ErrorCode::NotEnoughReplicas => "Fewer replicas are in sync than min.insync.replicas asks for.",
        ErrorCode::NotEnoughReplicasAfterAppend => {
            "The records are written, but fewer replicas are in sync than min.insync.replicas asks for."
        }
        ErrorCode::TopicAuthorizationFailed => "No ACL gives the client this right on the topic.",
        ErrorCode::GroupAuthorizationFailed => "No ACL gives the client this right on the group.",
        ErrorCode::ClusterAuthorizationFailed => "No ACL gives the client this right on the cluster.",
        ErrorCode::SecurityDisabled => "The brokers have no authorizer: all clients may do everything.",
        ErrorCode::UnsupportedSaslMechanism => "The mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512.",
        ErrorCode::ResourceNotFound => "The user has no such credential.",
        ErrorCode::DuplicateResource => "The request mentions the user twice.",
        ErrorCode::UnacceptableCredential => "A credential needs a user, and 4096 to 16384 iterations.",
        ErrorCode::BrokerIdNotRegistered => "The broker is not registered.",
        ErrorCode::InvalidRequiredAcks => "acks must be 0, 1 or -1 (all).",
        ErrorCode::InvalidGroupId => "The group id is not allowed.",
        ErrorCode::UnknownMemberId => "The group has no such member.",
        ErrorCode::InvalidTimestamp => "The topic does not allow the timestamp of a record.",
        ErrorCode::UnsupportedVersion => "The brokers do not support this.",
        ErrorCode::NotController => "There is no active controller at the moment.",
        ErrorCode::InvalidRequest => "The request is not valid.",
        ErrorCode::PolicyViolation => "The request is larger than the controller allows.",
        ErrorCode::OutOfOrderSequenceNumber => "A batch of this producer is missing before this one.",
        ErrorCode::InvalidProducerEpoch => "Another producer with the same id has a newer epoch.",
        ErrorCode::KafkaStorageError => "The broker cannot read or write the log on its disk.",
        ErrorCode::UnknownProducerId => "The broker does not know the producer any more.",
        ErrorCode::GroupIdNotFound => "There is no such group.",
        ErrorCode::PreferredLeaderNotAvailable => "The preferred leader is not alive or not in sync.",
        ErrorCode::GroupMaxSizeReached => "The group already has as many members as the broker allows.",
        ErrorCode::FencedInstanceId => "Another process has taken over this group.instance.id.",
        ErrorCode::EligibleLeadersNotAvailable => "No replica may lead the partition.",
        ErrorCode::ElectionNotNeeded => "The partition already has such a leader.",
        ErrorCode::NoReassignmentInProgress => "The partition is not being reassigned.",
        ErrorCode::InvalidRecord => "A record is not valid for this topic.",
        ErrorCode::ThrottlingQuotaExceeded => "The client is above its controller_mutation_rate.",
        ErrorCode::UnknownTopicId => "There is no topic with this id.",
        ErrorCode::InvalidTxnState => "The transaction is in a state that does not allow this.",
        ErrorCode::ConcurrentTransactions => "The last change of the transaction is not complete yet.",
        ErrorCode::ProducerFenced => "Another producer with the same transactional.id has replaced this one.",
        ErrorCode::TopicDeletionDisabled => {
            "The controllers do not delete topics: delete.topic.enable is false."
        }
        ErrorCode::TransactionAbortable => "The transaction cannot go on: it must be aborted.",
        _ => return format!("The request failed with {}.", error.name()),
    };
    text.to_owned()
}

/// Why the controller refused a topic of `request`: a CreateTopics, DeleteTopics or CreatePartitions.
pub(crate) fn of_topic(topic: &TopicName, error: ErrorCode, request: Option<&Request>) -> String {
    let name = quoted(topic.as_str());
    match (error, request) {
        (ErrorCode::TopicAlreadyExists, _) => format!("Topic {name} already exists."),
        (ErrorCode::UnknownTopicOrPartition, _) => format!("There is no topic {name}."),
        (error, Some(Request::CreateTopics(request))) => of_new_topic(topic, error, request),
        (ErrorCode::InvalidRequest, Some(Request::DeleteTopics(_) | Request::CreatePartitions(_))) => {
            format!("The request mentions topic {name} twice.")
        }
        (error, Some(Request::CreatePartitions(request))) => of_growth(topic, error, request),
        _ => general(error),
    }
}

fn of_new_topic(topic: &TopicName, error: ErrorCode, request: &CreateTopicsRequest) -> String {
    let name = quoted(topic.as_str());
    let Some(asked) = request.topics.iter().find(|asked| asked.name == *topic) else { return general(error) };
    match error {
        ErrorCode::InvalidTopic if topic.is_legal() => {
            format!(
                "Another topic has the name {name}, apart from '.' and '_'. Their metrics would be the same."
            )
        }
        ErrorCode::InvalidTopic => format!(
            "{name} cannot be the name of a topic: use 1 to 249 ASCII letters, digits, '.', '_' and '-', but not '.' \
             or '..' alone."
        ),
        ErrorCode::InvalidRequest if topic.as_str() == "__cluster_metadata" => {
            format!("{name} is the log of the controllers and cannot be created.")
        }
        ErrorCode::InvalidRequest => format!("The request mentions topic {name} twice."),
        ErrorCode::InvalidReplicationFactor => of_replication_factor(asked),
        ErrorCode::InvalidPartitions => {
            format!(
                "A topic cannot have {} partitions: use at least 1, or -1 for the default.",
                asked.partitions
            )
        }
        ErrorCode::InvalidReplicaAssignment => of_assignment(&asked.assignment, None),
        ErrorCode::InvalidConfig => {
            let settings = asked.config.iter().map(|(key, value)| (key.as_str(), value.as_str()));
            wrong_settings(settings).unwrap_or_else(|| format!("The settings of topic {name} are not valid."))
        }
        ErrorCode::PolicyViolation => {
            "One request can create at most 10000 topics, topic settings and partitions together.".to_owned()
        }
        _ => general(error),
    }
}

fn of_replication_factor(asked: &NewTopic) -> String {
    match asked.replication_factor {
        0 => "The replication factor must be at least 1, or -1 for the default.".to_owned(),
        u16::MAX => "The default replication factor is larger than the number of live brokers.".to_owned(),
        factor => format!("The replication factor is {factor}, but fewer brokers are alive."),
    }
}

/// Why the replicas of partitions are refused. `first` is the number of the first partition if it is known.
fn of_assignment(assignment: &[Vec<trial_model::units::NodeId>], first: Option<usize>) -> String {
    let name =
        |nth: usize| first.map_or("A partition".to_owned(), |first| format!("Partition {}", first + nth));
    for (nth, replicas) in assignment.iter().enumerate() {
        if replicas.is_empty() {
            return format!("{} has no replicas.", name(nth));
        }
        let repeated = replicas.iter().enumerate().find(|(at, replica)| replicas[..*at].contains(replica));
        if let Some((_, replica)) = repeated {
            return format!("{} has two replicas on broker {}.", name(nth), replica.0);
        }
        if replicas.len() != assignment[0].len() {
            return "All partitions of a topic need the same number of replicas.".to_owned();
        }
    }
    "The replicas must be on registered brokers, as many for each partition as the topic has, and one of them must be \
     alive."
        .to_owned()
}

fn of_growth(topic: &TopicName, error: ErrorCode, request: &CreatePartitionsRequest) -> String {
    let name = quoted(topic.as_str());
    let count = request.topics.iter().find(|(asked, _)| asked == topic).map_or(0, |(_, count)| *count);
    match (error, request.assignments.get(topic)) {
        (ErrorCode::InvalidPartitions, _) => format!("Topic {name} already has {count} partitions or more."),
        (ErrorCode::InvalidReplicaAssignment, Some(assignment)) => format!(
            "The replicas of {} new partitions are given for topic {name}, which is to get {count} partitions in all. {}",
            assignment.len(),
            of_assignment(assignment, None)
        ),
        (ErrorCode::InvalidReplicationFactor, _) => {
            format!("Fewer brokers are alive than topic {name} needs for its replicas.")
        }
        (ErrorCode::UnknownServerError, _) => {
            "One request can create at most 10000 partitions: the topic got only a part of those that it was to get."
                .to_owned()
        }
        _ => general(error),
    }
}

/// Why the settings of a resource were not changed or not described. `request` is an AlterConfigs,
/// IncrementalAlterConfigs or DescribeConfigs.
pub(crate) fn of_settings(owner: &ConfigOwner, error: ErrorCode, request: Option<&Request>) -> String {
    let many = |count: usize| count > 1;
    let twice = match request {
        Some(Request::AlterConfigs(r)) => many(r.resources.iter().filter(|(it, _)| it == owner).count()),
        Some(Request::IncrementalAlterConfigs(r)) => {
            many(r.resources.iter().filter(|(it, _)| it == owner).count())
        }
        _ => false,
    };
    match (owner, error) {
        (_, ErrorCode::InvalidRequest) if twice => "The request mentions a resource twice.".to_owned(),
        (ConfigOwner::Topic(name), ErrorCode::InvalidTopic) => {
            format!("{} cannot be the name of a topic.", quoted(name.as_str()))
        }
        (ConfigOwner::Topic(name), ErrorCode::UnknownTopicOrPartition) => {
            format!("There is no topic {}.", quoted(name.as_str()))
        }
        (ConfigOwner::Topic(_) | ConfigOwner::Group(_), ErrorCode::InvalidRequest) => {
            "The request mentions a setting twice.".to_owned()
        }
        (ConfigOwner::Topic(_), ErrorCode::InvalidConfig) => {
            of_changes(owner, request).unwrap_or_else(|| "The settings do not go together.".to_owned())
        }
        (ConfigOwner::Broker(id), ErrorCode::InvalidRequest)
            if matches!(request, Some(Request::DescribeConfigs(_))) =>
        {
            format!("Only broker {} itself can describe its settings.", id.0)
        }
        (ConfigOwner::Broker(id), ErrorCode::BrokerIdNotRegistered) => {
            format!("There is no broker {}.", id.0)
        }
        (_, ErrorCode::InvalidRequest | ErrorCode::InvalidConfig) => {
            let mut changes = changes_of(owner, request).into_iter();
            changes.find_map(|(key, value)| wrong_while_running(owner, key, value)).unwrap_or_else(|| {
                match (owner, error) {
                    (_, ErrorCode::InvalidRequest) => "The request mentions a setting twice.",
                    (ConfigOwner::Group(_), _) => "The heartbeat interval must be below the session timeout.",
                    (ConfigOwner::Broker(_), _) => "min.insync.replicas is the same for all brokers: change it for all at once (--entity-default).",
                    _ => "min.insync.replicas cannot be removed while eligible leader replicas are on.",
                }.to_owned()
            })
        }
        _ => general(error),
    }
}

/// The keys that a request changes for `owner`, each with the value that it sets.
fn changes_of<'a>(owner: &ConfigOwner, request: Option<&'a Request>) -> Vec<(&'a str, Option<&'a str>)> {
    match request {
        Some(Request::AlterConfigs(r)) => {
            let settings = r.resources.iter().filter(|it| it.0 == *owner).flat_map(|it| &it.1);
            settings.map(|(key, value)| (key.as_str(), Some(value.as_str()))).collect()
        }
        Some(Request::IncrementalAlterConfigs(r)) => {
            let changes = r.resources.iter().filter(|it| it.0 == *owner).flat_map(|it| &it.1);
            let value = |change: &'a ConfigChange| {
                if let ConfigChange::Set(it) = change { Some(it.as_str()) } else { None }
            };
            changes.map(|(key, change)| (key.as_str(), value(change))).collect()
        }
        _ => Vec::new(),
    }
}

/// Why brokers or a group cannot get a setting while they run.
fn wrong_while_running(owner: &ConfigOwner, key: &str, value: Option<&str>) -> Option<String> {
    let of_broker = match owner {
        ConfigOwner::Group(_) => BrokerConfig::key_for_groups(key),
        _ => Some(key).filter(|key| BrokerConfig::is_dynamic(key)),
    };
    let Some(of_broker) = of_broker else {
        return Some(format!("{} cannot change while the brokers run.", quoted(key)));
    };
    let error = BrokerConfig::default().set(of_broker, value?).err()?;
    Some(format!("{key} cannot be {}: {error}.", quoted(value?)))
}

/// Why the voters of the quorum have not changed.
pub(crate) fn of_voters(error: ErrorCode) -> String {
    match error {
        ErrorCode::UnsupportedVersion => {
            "The voters are fixed: the cluster was not created with controller.quorum.initial.controllers."
        }
        ErrorCode::RequestTimedOut => {
            "Another change is not committed yet, or no controller with this directory id has caught up."
        }
        ErrorCode::VoterNotFound => "No voter has this id and this directory id, or it is the last one.",
        ErrorCode::InconsistentClusterId => "The request names another cluster.",
        ErrorCode::DuplicateVoter => "A voter has this id already. Remove it first.",
        error => return general(error),
    }
    .to_owned()
}

/// The first wrong setting that the request has for `owner`.
fn of_changes(owner: &ConfigOwner, request: Option<&Request>) -> Option<String> {
    match request? {
        Request::AlterConfigs(r) => {
            let (_, settings) = r.resources.iter().find(|(it, _)| it == owner)?;
            wrong_settings(settings.iter().map(|(key, value)| (key.as_str(), value.as_str())))
        }
        Request::IncrementalAlterConfigs(r) => {
            let (_, changes) = r.resources.iter().find(|(it, _)| it == owner)?;
            changes.iter().find_map(|(key, change)| wrong_change(key, change)).or_else(|| {
                wrong_settings(changes.iter().filter_map(|(key, change)| match change {
                    ConfigChange::Set(value) => Some((key.as_str(), value.as_str())),
                    _ => None,
                }))
            })
        }
        _ => None,
    }
}

fn wrong_change(key: &str, change: &ConfigChange) -> Option<String> {
    match change {
        ConfigChange::Set(value) => wrong_setting(key, value),
        ConfigChange::Delete => unknown_setting(key),
        ConfigChange::Append(words) | ConfigChange::Subtract(words) => unknown_setting(key).or_else(|| {
            let known = TopicConfig::KEYS.iter().find(|known| known.name == key)?;
            if known.kind != ConfigType::List {
                return Some(format!("{key} is no list, so nothing can be added to it or taken from it."));
            }
            wrong_setting(key, words)
        }),
    }
}

/// The first setting that a topic cannot have, or two that do not go together.
fn wrong_settings<'a>(settings: impl Iterator<Item = (&'a str, &'a str)>) -> Option<String> {
    let mut config = TopicConfig::default();
    for (key, value) in settings {
        if let Some(wrong) = wrong_setting(key, value) {
            return Some(wrong);
        }
        let _ = config.set(key, value);
    }
    let BrokenOrder { smaller, larger, may_be_equal, .. } = *config.broken_orders().first()?;
    let is = if may_be_equal { "is greater than" } else { "is not less than" };
    Some(format!("{} ({}) {is} {} ({}).", smaller.key, smaller.value, larger.key, larger.value))
}

fn wrong_setting(key: &str, value: &str) -> Option<String> {
    let mut config = TopicConfig::default();
    match config.set(key, value) {
        Ok(()) if config.remote_storage_enable => {
            Some("remote.storage.enable cannot be true: the brokers have no tiered storage.".to_owned())
        }
        Ok(()) if value.len() > 32_767 => Some(format!("The value of {key} is too long.")),
        Ok(()) => None,
        Err(ConfigError::UnknownKey) => unknown_setting(key),
        Err(ConfigError::BadValue { expected }) => {
            Some(format!("{key} cannot be {}. It is {expected}.", quoted(value)))
        }
    }
}

fn unknown_setting(key: &str) -> Option<String> {
    let known = || TopicConfig::KEYS.iter().map(|known| known.name);
    if known().any(|known| known == key) {
        return None;
    }
    // Comparing a very long word takes very long.
    let similar =
        known().filter(|_| key.len() < 100).map(|known| (strsim::damerau_levenshtein(known, key), known));
    let near = similar.min().filter(|(distance, _)| *distance <= key.len() / 3);
    let advice = near.map_or(String::new(), |(_, known)| format!(" Did you mean {known}?"));
    Some(format!("Topics have no setting {}.{advice}", quoted(key)))
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use trial_model::protocol::configs::IncrementalAlterConfigsRequest;

    use super::*;

    fn refused(new: NewTopic, error: ErrorCode) -> String {
        let name = new.name.clone();
        let request = Request::CreateTopics(CreateTopicsRequest::new(vec![new], Duration::ZERO));
        of_topic(&name, error, Some(&request))
    }

    fn new(name: &str) -> NewTopic {
        let (assignment, config) = (Vec::new(), Vec::new());
        NewTopic { name: name.into(), partitions: 1, replication_factor: 1, assignment, config }
    }

    #[test]
    fn the_message_names_the_wrong_value() {
        let with = |key: &str, value: &str| NewTopic { config: vec![(key.into(), value.into())], ..new("a") };
        let table = [
            (new("a/b\u{1b}"), ErrorCode::InvalidTopic, r"'a/b\u{1b}' cannot be the name of a topic"),
            (
                new("a.b"),
                ErrorCode::InvalidTopic,
                "Another topic has the name 'a.b', apart from '.' and '_'.",
            ),
            (
                NewTopic { partitions: 0, ..new("a") },
                ErrorCode::InvalidPartitions,
                "cannot have 0 partitions",
            ),
            (
                NewTopic { replication_factor: 7, ..new("a") },
                ErrorCode::InvalidReplicationFactor,
                "The replication factor is 7, but fewer brokers are alive.",
            ),
            (
                with("retention.ms", "soon"),
                ErrorCode::InvalidConfig,
                "retention.ms cannot be 'soon'. It is milli",
            ),
            (
                with("retention.millis", "7"),
                ErrorCode::InvalidConfig,
                "Topics have no setting 'retention.millis'. Did you mean retention.ms?",
            ),
            (with("remote.storage.enable", "true"), ErrorCode::InvalidConfig, "no tiered storage"),
            (with("color", "red"), ErrorCode::InvalidConfig, "Topics have no setting 'color'."),
        ];
        for (topic, error, expected) in table {
            let message = refused(topic, error);
            assert!(message.contains(expected), "{message}");
        }
    }

    #[test]
    fn a_refused_change_names_the_setting() {
        let owner = ConfigOwner::Topic("a".into());
        let message = |change: Vec<(&str, ConfigChange)>| {
            let changes = change.into_iter().map(|(key, change)| (key.to_owned(), change)).collect();
            let request = IncrementalAlterConfigsRequest {
                resources: vec![(owner.clone(), changes)],
                validate_only: false,
            };
            of_settings(&owner, ErrorCode::InvalidConfig, Some(&Request::IncrementalAlterConfigs(request)))
        };
        let set = |value: &str| ConfigChange::Set(value.into());
        let lag = vec![("min.compaction.lag.ms", set("9")), ("max.compaction.lag.ms", set("8"))];
        assert!(message(lag).contains("(9) is greater than max.compaction.lag.ms (8)"));
        let number = message(vec![("retention.ms", ConfigChange::Append("7".into()))]);
        assert!(number.starts_with("retention.ms is no list"), "{number}");
        assert!(message(vec![("cleanup.policy", set("x"))]).starts_with("cleanup.policy cannot be 'x'."));
    }

    #[test]
    fn every_error_has_a_sentence() {
        for error in (-1..200).filter_map(ErrorCode::from_code) {
            let sentence = general(error);
            assert!(sentence.ends_with('.') && !sentence.starts_with(error.name()), "{sentence}");
        }
    }
}
