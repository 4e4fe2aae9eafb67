//! Creating and deleting topics, and adding partitions.

use alloc::{string::String, vec::Vec};

use super::{
    configs,
    decide::{Context, View},
    placement,
    record::{ConfigRecord, LeaderRecovery, PartitionRecord, Record, RemoveTopicRecord, TopicRecord},
};
use crate::{
    config::TopicConfig,
    flat::{FlatMap, FlatSet},
    protocol::{
        ErrorCode, Exchange, Rare, TopicName, Unhashed, api,
        topics::{
            CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse,
            CreatedTopic, DeleteTopicsRequest, DeleteTopicsResponse, NewTopic, TopicDetails,
        },
    },
    units::{LeaderEpoch, NodeId, NodeSet, PartitionEpoch, TopicId, TopicPartition},
};

/// The most records that one request may cause. Kafka: `MAX_RECORDS_PER_USER_OP`.
const MAX_RECORDS: usize = 10_000;

/// The most partitions that one request may ask for. Kafka: `MAX_PARTITIONS_PER_BATCH`.
const MAX_PARTITIONS: usize = 10_000;

/// The length of the longest value of a setting. Kafka: `Short.MAX_VALUE`.
const MAX_VALUE: usize = 32_767;

/// The number of partitions in a request that asks for the default. Kafka: -1.
const DEFAULT_PARTITIONS: u32 = u32::MAX;

/// The replication factor in a request that asks for the default. Kafka: -1.
const DEFAULT_REPLICATION_FACTOR: u16 = u16::MAX;

/// CreateTopics. Each topic is created completely or refused. A name that the request mentions twice is refused, and has
/// one result.
///
/// Fails with `PolicyViolation`, for all topics, if the request asks for too many partitions or causes too many records.
/// A topic has a record of its own and one for each setting, so it can have at most 9,999 partitions at first.
///
/// The topic id is the offset of the topic's record, so it is unique. The first ISR of a partition consists
/// of the active brokers among its replicas. The first of them leads.
pub(super) fn create(
    view: View<'_>,
    context: &mut Context<'_>,
    request: &CreateTopicsRequest,
) -> Result<(Vec<Record>, CreateTopicsResponse), ErrorCode> {
    let mut names = MetricNames::default();
    let repeated = repeated(request.topics.iter().map(|topic| &topic.name));
    let wanted = request.topics.iter().filter(|topic| !repeated.contains(&topic.name));
    if wanted.map(|topic| wanted_partitions(view, topic)).sum::<usize>() > MAX_PARTITIONS {
        return Err(ErrorCode::PolicyViolation);
    }
    let mut records = Vec::new();
    let mut topics = Vec::with_capacity(request.topics.len());
    for topic in request.topics.iter().filter(|topic| !repeated.contains(&topic.name)) {
        let result = names.check(view, &topic.name).and_then(|()| place_replicas(view, context, topic));
        let result = result.and_then(|placed| context.mutates(placed.len()).map(|()| placed));
        let result = result.map(|placed| {
            let id = TopicId(context.next.0 + records.len() as u64);
            push_topic_records(view, id, topic, &placed, &mut records);
            CreatedTopic { id, details: Unhashed(details(view, topic, &placed)) }
        });
        topics.push((topic.name.clone(), result));
    }
    if records.len() > MAX_RECORDS {
        return Err(ErrorCode::PolicyViolation);
    }
    topics.extend(repeated.iter().map(|name| ((*name).clone(), Err(ErrorCode::InvalidRequest))));
    if *request.validate_only {
        records.clear();
    }
    Ok((records, CreateTopicsResponse { topics }))
}

/// The number of partitions that a request wants for a topic, valid or not.
fn wanted_partitions(view: View<'_>, topic: &NewTopic) -> usize {
    match topic.partitions {
        _ if !topic.assignment.is_empty() => topic.assignment.len(),
        DEFAULT_PARTITIONS => view.config.num_partitions as usize,
        partitions => partitions as usize,
    }
}

fn details(view: View<'_>, topic: &NewTopic, placed: &[Vec<NodeId>]) -> TopicDetails {
    let replicas = placed.first().map_or(0, Vec::len);
    TopicDetails {
        partitions: u32::try_from(placed.len()).unwrap_or(u32::MAX),
        replication_factor: u16::try_from(replicas).unwrap_or(u16::MAX),
        config: configs::effective(view, &topic.config.iter().cloned().collect()),
    }
}

/// Chooses the replicas of a new topic's partitions, or checks the assignment in the request.
fn place_replicas(
    view: View<'_>,
    context: &mut Context<'_>,
    topic: &NewTopic,
) -> Result<Vec<Vec<NodeId>>, ErrorCode> {
    check_config(topic.config.iter().map(|(key, value)| (key, value)))?;
    let placed = if topic.assignment.is_empty() {
        // The sum over all topics is small.
        let partitions = wanted_partitions(view, topic) as u32;
        let replication_factor = match topic.replication_factor {
            // The key allows no greater value.
            DEFAULT_REPLICATION_FACTOR => {
                u16::try_from(view.config.default_replication_factor).unwrap_or(u16::MAX)
            }
            replication_factor => replication_factor,
        };
        if replication_factor == 0 {
            return Err(ErrorCode::InvalidReplicationFactor);
        }
        if partitions == 0 {
            return Err(ErrorCode::InvalidPartitions);
        }
        placement::place(view, context, partitions, replication_factor)?
    } else {
        check_assignment(view, &topic.assignment, topic.assignment[0].len())?;
        topic.assignment.clone()
    };
    Ok(placed)
}

/// Fails with `InvalidConfig` if a topic cannot have these settings.
pub(super) fn check_config<'a>(
    config: impl IntoIterator<Item = (&'a String, &'a String)>,
) -> Result<(), ErrorCode> {
    let mut scratch = TopicConfig::default();
    for (key, value) in config {
        if value.len() > MAX_VALUE {
            return Err(ErrorCode::InvalidConfig);
        }
        scratch.set(key, value).map_err(|_| ErrorCode::InvalidConfig)?;
    }
    // Kafka refuses this, too, unless its brokers were started with tiered storage.
    if scratch.remote_storage_enable {
        return Err(ErrorCode::InvalidConfig);
    }
    if !scratch.broken_orders().is_empty() {
        return Err(ErrorCode::InvalidConfig);
    }
    Ok(())
}

/// Checks a manual assignment. All replicas must be registered brokers, without repetition within a
/// partition. Every partition needs `factor` replicas, and an active broker among them.
fn check_assignment(view: View<'_>, assignment: &[Vec<NodeId>], factor: usize) -> Result<(), ErrorCode> {
    for replicas in assignment {
        let distinct: FlatSet<NodeId> = replicas.iter().copied().collect();
        let registered = replicas.iter().all(|replica| view.image.broker(*replica).is_some());
        let led = replicas.iter().any(|replica| view.is_active(*replica));
        if replicas.len() != factor || distinct.len() != factor || !registered || !led {
            return Err(ErrorCode::InvalidReplicaAssignment);
        }
    }
    Ok(())
}

/// Appends the records of a new topic: the topic, its settings, its partitions.
fn push_topic_records(
    view: View<'_>,
    id: TopicId,
    topic: &NewTopic,
    placed: &[Vec<NodeId>],
    records: &mut Vec<Record>,
) {
    records.push(Record::Topic(TopicRecord { name: topic.name.clone(), topic: id }));
    // If a key is given twice, the last value counts.
    let config: FlatMap<&String, &String> = topic.config.iter().map(|(key, value)| (key, value)).collect();
    records.extend(config.into_iter().map(|(key, value)| {
        Record::Config(ConfigRecord { topic: id, key: key.clone(), value: Some(value.clone()) })
    }));
    let partitions = (0u32..).zip(placed);
    records.extend(
        partitions.map(|(number, replicas)| new_partition(view, TopicPartition::new(id, number), replicas)),
    );
}

fn new_partition(view: View<'_>, partition: TopicPartition, replicas: &[NodeId]) -> Record {
    let active = || replicas.iter().copied().filter(|replica| view.is_active(*replica));
    Record::Partition(PartitionRecord {
        partition,
        replicas: replicas.to_vec(),
        isr: active().collect(),
        elr: NodeSet::new(),
        last_known_elr: NodeSet::new(),
        leader: active().next(),
        leader_epoch: LeaderEpoch(0),
        partition_epoch: PartitionEpoch(0),
        recovery: LeaderRecovery::Recovered,
    })
}

/// DeleteTopics. Each topic is deleted or refused on its own.
///
/// A topic that the request mentions twice is refused, and has one result. This also holds if the request mentions it
/// once by name and once by id. With `delete.topic.enable=false` no topic is deleted.
pub(super) fn delete(
    view: View<'_>,
    context: &mut Context<'_>,
    request: &DeleteTopicsRequest,
) -> (Vec<Record>, DeleteTopicsResponse) {
    if !view.config.delete_topic_enable {
        return (Vec::new(), api::DeleteTopics::refused(request, ErrorCode::TopicDeletionDisabled));
    }
    let (repeated_names, repeated_ids) = (repeated(&request.topics), repeated(request.ids.iter()));
    let named = request.topics.iter().filter(|name| !repeated_names.contains(name));
    let named: FlatSet<TopicId> = named.filter_map(|name| view.image.topic_id(name)).collect();
    let mut records = Vec::new();
    let mut remove = |topic| {
        context.mutates(view.image.topic(topic).map_or(0, |it| it.partitions.len()))?;
        records.push(Record::RemoveTopic(RemoveTopicRecord { topic }));
        Ok(())
    };
    let topics = distinct(&request.topics).map(|name| {
        let result = match view.image.topic_id(name) {
            _ if repeated_names.contains(name) => Err(ErrorCode::InvalidRequest),
            None => Err(ErrorCode::UnknownTopicOrPartition),
            Some(topic) if request.ids.contains(&topic) => Err(ErrorCode::InvalidRequest),
            Some(topic) => remove(topic).map(|()| Unhashed(topic)),
        };
        (name.clone(), result)
    });
    let topics = topics.collect();
    let ids = distinct(request.ids.iter()).filter(|id| repeated_ids.contains(id) || !named.contains(*id));
    let ids = ids.map(|id| {
        let result = match view.image.topic(*id) {
            _ if repeated_ids.contains(id) => Err(ErrorCode::InvalidRequest),
            None => Err(ErrorCode::UnknownTopicId),
            Some(topic) => remove(*id).map(|()| topic.name.clone()),
        };
        (*id, result)
    });
    let ids = Rare(ids.collect());
    (records, DeleteTopicsResponse { topics, ids })
}

/// CreatePartitions: raises the number of partitions of each topic. New partitions have as many replicas as
/// partition 0. A topic that the request mentions twice is refused, and has one result.
///
/// If the request causes too many records, the partitions that fit are created, and the topic with the others gets
/// `UnknownServerError` (Kafka: `createPartitions` catches the `BoundedListTooLongException`).
pub(super) fn create_partitions(
    view: View<'_>,
    context: &mut Context<'_>,
    request: &CreatePartitionsRequest,
) -> (Vec<Record>, CreatePartitionsResponse) {
    let mut records = Vec::new();
    let mut topics = Vec::with_capacity(request.topics.len());
    let repeated = repeated(request.topics.iter().map(|(name, _)| name));
    for (name, count) in request.topics.iter().filter(|(name, _)| !repeated.contains(name)) {
        let room = MAX_RECORDS - records.len();
        // One more than there is room for shows that the partitions do not fit.
        let added = added_partitions(view, context, name, *count, request.assignments.get(name), room + 1);
        let result = added.and_then(|added| {
            let fits = added.len() <= room;
            records.extend(added.into_iter().take(room));
            if fits { Ok(()) } else { Err(ErrorCode::UnknownServerError) }
        });
        topics.push((name.clone(), result));
    }
    topics.extend(repeated.iter().map(|name| ((*name).clone(), Err(ErrorCode::InvalidRequest))));
    if *request.validate_only {
        records.clear();
    }
    (records, CreatePartitionsResponse { topics })
}

/// The records for the new partitions of one topic, at most `most`. `count` is the number of partitions that the topic
/// has afterwards. Without an `assignment` the controller chooses the replicas.
fn added_partitions(
    view: View<'_>,
    context: &mut Context<'_>,
    name: &TopicName,
    count: u32,
    assignment: Option<&Vec<Vec<NodeId>>>,
    most: usize,
) -> Result<Vec<Record>, ErrorCode> {
    let id = view.image.topic_id(name).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let partitions = view.image.topic(id).map_or(&[][..], |topic| &topic.partitions);
    let existing = partitions.len() as u32;
    if count <= existing {
        return Err(ErrorCode::InvalidPartitions);
    }
    let factor = partitions.first().map_or(0, |first| first.replicas.len());
    if assignment.is_some_and(|assignment| assignment.len() != (count - existing) as usize) {
        return Err(ErrorCode::InvalidReplicaAssignment);
    }
    context.mutates((count - existing) as usize)?;
    let placed = match assignment {
        Some(assignment) => {
            check_assignment(view, assignment, factor)?;
            assignment.clone()
        }
        None => {
            let factor = u16::try_from(factor).map_err(|_| ErrorCode::InvalidReplicationFactor)?;
            let added = (count - existing).min(u32::try_from(most).unwrap_or(u32::MAX));
            placement::place(view, context, added, factor)?
        }
    };
    Ok((existing..)
        .zip(placed.iter().take(most))
        .map(|(number, replicas)| new_partition(view, TopicPartition::new(id, number), replicas))
        .collect())
}

/// The names or ids that occur more than once in a request. They are refused.
fn repeated<'a, T: Ord + 'a>(all: impl IntoIterator<Item = &'a T>) -> FlatSet<&'a T> {
    let mut seen = FlatSet::new();
    all.into_iter().filter(|one| !seen.insert(*one)).collect()
}

/// The names or ids of a request, each once.
fn distinct<'a, T: Ord + 'a>(all: impl IntoIterator<Item = &'a T>) -> impl Iterator<Item = &'a T> {
    let mut seen = FlatSet::new();
    all.into_iter().filter(move |one| seen.insert(*one))
}

/// Kafka's name for the log of the controllers (`Topic.CLUSTER_METADATA_TOPIC_NAME`).
const METADATA_TOPIC: &str = "__cluster_metadata";

/// The metric names of the topics that exist. They have `_` where the topic's name has `.`.
#[derive(Default)]
struct MetricNames {
    /// Those that another topic could have. Built when first needed.
    taken: Option<FlatSet<String>>,
}

impl MetricNames {
    /// Checks the name of a new topic: it must be legal and free. A name that differs from that of an existing topic
    /// only in `.` and `_` is refused, too, because they have the same metric names. Topics of the same request are not
    /// compared with each other (Kafka: `validateNewTopicNames`).
    ///
    /// The log of the controllers is no topic, so its name is refused with `InvalidRequest`.
    fn check(&mut self, view: View<'_>, name: &TopicName) -> Result<(), ErrorCode> {
        if name.as_str() == METADATA_TOPIC {
            return Err(ErrorCode::InvalidRequest);
        }
        if !name.is_legal() {
            return Err(ErrorCode::InvalidTopic);
        }
        if view.image.topic_id(name).is_some() {
            return Err(ErrorCode::TopicAlreadyExists);
        }
        if may_collide(name.as_str()) {
            let taken = self.taken.get_or_insert_with(|| {
                view.image
                    .names()
                    .filter(|(name, _)| may_collide(name.as_str()))
                    .map(|(name, _)| metric_name(name))
                    .collect()
            });
            if taken.contains(&metric_name(name)) {
                return Err(ErrorCode::InvalidTopic);
            }
        }
        Ok(())
    }
}

fn may_collide(name: &str) -> bool {
    name.contains(['.', '_'])
}

fn metric_name(name: &TopicName) -> String {
    name.as_str().replace('.', "_")
}

#[cfg(test)]
mod tests {
    use alloc::{string::ToString, vec};
    use core::time::Duration;

    use super::*;
    use crate::{
        controller::{
            decide::ControllerTask,
            fixture::{Cluster, broker, set},
        },
        protocol::{Request, Response, configs::ConfigOrigin},
    };

    fn new(name: &str, partitions: u32, replication_factor: u16) -> NewTopic {
        let (assignment, config) = (vec![], vec![]);
        NewTopic { name: name.into(), partitions, replication_factor, assignment, config }
    }

    fn assigned(name: &str, assignment: &[&[u32]]) -> NewTopic {
        let assignment = assignment.iter().map(|replicas| replicas.iter().copied().map(broker).collect());
        NewTopic { assignment: assignment.collect(), ..new(name, 0, 0) }
    }

    fn set_to(key: &str, value: &str) -> NewTopic {
        NewTopic { config: vec![(key.into(), value.into())], ..new("orders", 1, 1) }
    }

    #[test]
    fn each_invalid_topic_gets_its_own_error() {
        let long = "x".repeat(250);
        let table = [
            (new("", 1, 1), ErrorCode::InvalidTopic),
            (new("..", 1, 1), ErrorCode::InvalidTopic),
            (new("no/slash", 1, 1), ErrorCode::InvalidTopic),
            (new(&long, 1, 1), ErrorCode::InvalidTopic),
            (new("a.b", 1, 1), ErrorCode::InvalidTopic),
            (new("a_b", 1, 1), ErrorCode::TopicAlreadyExists),
            (new("orders", 0, 1), ErrorCode::InvalidPartitions),
            (new("orders", 10_001, 1), ErrorCode::PolicyViolation),
            (new("orders", 1, 0), ErrorCode::InvalidReplicationFactor),
            (new("orders", 1, 4), ErrorCode::InvalidReplicationFactor),
            (assigned("orders", &[&[1, 2], &[3]]), ErrorCode::InvalidReplicaAssignment),
            (assigned("orders", &[&[1, 1]]), ErrorCode::InvalidReplicaAssignment),
            (assigned("orders", &[&[1, 9]]), ErrorCode::InvalidReplicaAssignment),
            (assigned("orders", &[&[]]), ErrorCode::InvalidReplicaAssignment),
            (assigned("orders", &[&[3]]), ErrorCode::InvalidReplicaAssignment),
            (set_to("min.insync.replica", "1"), ErrorCode::InvalidConfig),
            (set_to("min.insync.replicas", "0"), ErrorCode::InvalidConfig),
            // "Tiered Storage functionality is disabled in the broker."
            (set_to("remote.storage.enable", "true"), ErrorCode::InvalidConfig),
            (set_to("cleanup.policy", &" ".repeat(32_768)), ErrorCode::InvalidConfig),
            // "Creation of internal topic __cluster_metadata is prohibited."
            (new("__cluster_metadata", 1, 1), ErrorCode::InvalidRequest),
        ];
        let mut cluster = Cluster::of(3);
        cluster.topic("a_b", &[1], &[]);
        cluster.expire(3);
        for (topic, error) in table {
            let name = topic.name.to_string();
            assert_eq!(cluster.create(topic), Err(error), "{name}");
            assert!(cluster.records.is_empty());
        }
    }

    /// The errors of a request's topics.
    fn create_all(cluster: &mut Cluster, topics: Vec<NewTopic>) -> Vec<Option<ErrorCode>> {
        let request = Request::CreateTopics(CreateTopicsRequest::new(topics, Duration::ZERO));
        match cluster.ask(ControllerTask::Request(request)) {
            Some(Response::CreateTopics(response)) => {
                response.topics.into_iter().map(|(_, result)| result.err()).collect()
            }
            other => panic!("expected a CreateTopics response: {other:?}"),
        }
    }

    /// `ReplicationControlManager.validateTotalNumberOfPartitions`, and `MAX_RECORDS_PER_USER_OP`.
    #[test]
    fn a_request_for_too_many_partitions_creates_no_topic() {
        let mut cluster = Cluster::of(1);
        let refused = [Some(ErrorCode::PolicyViolation); 2];
        assert_eq!(create_all(&mut cluster, vec![new("a", 1, 1), new("b", 10_000, 1)]), refused);
        assert!(cluster.records.is_empty());
        // Two topics and one setting take three records.
        let with_setting =
            |partitions| vec![set_to("retention.ms", "7"), NewTopic { partitions, ..new("b", 1, 1) }];
        assert_eq!(create_all(&mut cluster, with_setting(9_997)), refused);
        assert_eq!(create_all(&mut cluster, with_setting(9_996)), [None, None]);
        assert_eq!(cluster.records.len(), 10_000);
    }

    /// `ReplicationControlManager.validateNewTopicNames`.
    #[test]
    fn names_are_compared_with_those_of_existing_topics_only() {
        let mut cluster = Cluster::of(1);
        assert_eq!(create_all(&mut cluster, vec![new("a.b", 1, 1), new("a_b", 1, 1)]), [None, None]);
        assert_eq!(create_all(&mut cluster, vec![new("a.b.c", 1, 1)]), [None]);
        assert_eq!(create_all(&mut cluster, vec![new("a_b.c", 1, 1)]), [Some(ErrorCode::InvalidTopic)]);
    }

    #[test]
    fn a_topic_gets_the_assignment_and_settings_of_the_request() {
        let mut cluster = Cluster::of(3);
        cluster.expire(1);
        let config = vec![("min.insync.replicas".to_string(), "2".to_string())];
        let id = cluster
            .create(NewTopic { config, ..assigned("orders", &[&[1, 2, 3]]) })
            .expect("the controller creates the topic");
        let state = cluster.state(TopicPartition::new(id, 0));
        assert_eq!((state.leader, &state.isr), (Some(broker(2)), &set(&[2, 3])));
        let config = cluster.image.topic_config(id, &TopicConfig::default()).expect("the topic exists");
        assert_eq!(config.min_insync_replicas, 2);
        assert_eq!(cluster.image.topic_id(&"orders".into()), Some(id));
    }

    #[test]
    fn defaults_come_from_the_controllers_configuration() {
        let mut cluster = Cluster::of(3);
        (cluster.config.num_partitions, cluster.config.default_replication_factor) = (4, 2);
        let id = cluster.create(new("orders", u32::MAX, u16::MAX)).expect("the controller creates the topic");
        let topic = cluster.image.topic(id).expect("the topic exists");
        assert_eq!((topic.partitions.len(), topic.partitions[0].replicas.len()), (4, 2));
    }

    #[test]
    fn leaderships_and_replicas_are_spread_evenly() {
        let mut cluster = Cluster::of(4);
        let id = cluster.create(new("orders", 40, 3)).expect("the controller creates the topic");
        let partitions = &cluster.image.topic(id).expect("the topic exists").partitions;
        for nth in 1..=4 {
            let led = partitions.iter().filter(|state| state.leader == Some(broker(nth))).count();
            let held = partitions.iter().filter(|state| state.replicas.contains(&broker(nth))).count();
            assert_eq!((led, held), (10, 30));
        }
    }

    fn deleted(cluster: &mut Cluster, topics: &[&str], ids: &[TopicId]) -> DeleteTopicsResponse {
        let topics = topics.iter().map(|name| TopicName::from(*name)).collect();
        let request = DeleteTopicsRequest { topics, ids: Rare(ids.into()), timeout: Duration::ZERO };
        match cluster.ask(ControllerTask::Request(Request::DeleteTopics(request))) {
            Some(Response::DeleteTopics(response)) => response,
            other => panic!("expected a DeleteTopics response: {other:?}"),
        }
    }

    #[test]
    fn a_deleted_topic_is_gone_and_its_name_is_free() {
        let mut cluster = Cluster::of(2);
        let partition = cluster.topic("orders", &[1, 2], &[("retention.ms", "5")]);
        let response = deleted(&mut cluster, &["orders", "nothing"], &[]);
        let results: Vec<_> = response.topics.into_iter().map(|(_, result)| result).collect();
        assert_eq!(results, [Ok(Unhashed(partition.topic)), Err(ErrorCode::UnknownTopicOrPartition)]);
        assert_eq!(cluster.image.partition(partition), None);
        assert_eq!(cluster.image.held_by(broker(1)).count(), 0);
        assert_ne!(cluster.topic("orders", &[1], &[]).topic, partition.topic);
    }

    #[test]
    fn no_topic_is_deleted_if_the_controllers_do_not_allow_it() {
        let mut cluster = Cluster::of(1);
        cluster.config.delete_topic_enable = false;
        let orders = cluster.topic("orders", &[1], &[]).topic;
        let disabled = ErrorCode::TopicDeletionDisabled;
        let response = deleted(&mut cluster, &["orders", "missing"], &[orders]);
        assert_eq!(response.topics, [("orders".into(), Err(disabled)), ("missing".into(), Err(disabled))]);
        assert_eq!(*response.ids, [(orders, Err(disabled))]);
        assert!(cluster.image.topic(orders).is_some());
    }

    /// `ControllerApis.deleteTopics`: "The provided topic name maps to an ID that was already supplied.", "Duplicate
    /// topic name.", "Duplicate topic id."
    #[test]
    fn topics_are_deleted_by_id_unless_they_are_mentioned_twice() {
        let mut cluster = Cluster::of(1);
        let [a, b, c] = ["a", "b", "c"].map(|name| cluster.topic(name, &[1], &[]).topic);
        let response =
            deleted(&mut cluster, &["a", "b", "b"], &[a, c, TopicId(999), TopicId(998), TopicId(998)]);
        let twice = ErrorCode::InvalidRequest;
        assert_eq!(response.topics, [("a".into(), Err(twice)), ("b".into(), Err(twice))]);
        let unknown = Err(ErrorCode::UnknownTopicId);
        assert_eq!(*response.ids, [(c, Ok("c".into())), (TopicId(999), unknown), (TopicId(998), Err(twice))]);
        let left = [a, b, c].map(|topic| cluster.image.topic(topic).is_some());
        assert_eq!(left, [true, true, false]);
    }

    /// `ControllerApis.createTopics` and `createPartitions`: "Duplicate topic name."
    #[test]
    fn a_topic_that_is_mentioned_twice_is_refused_once() {
        let mut cluster = Cluster::of(1);
        let topics = vec![new("a", 1, 1), new("b", 1, 1), new("a", 2, 1), new("a", 3, 1)];
        let request = Request::CreateTopics(CreateTopicsRequest::new(topics, Duration::ZERO));
        let Some(Response::CreateTopics(response)) = cluster.ask(ControllerTask::Request(request)) else {
            panic!("expected a CreateTopics response")
        };
        let results = response.topics.iter().map(|(name, result)| (name.as_str(), result.as_ref().err()));
        let twice = Some(&ErrorCode::InvalidRequest);
        assert_eq!(results.collect::<Vec<_>>(), [("b", None), ("a", twice)]);
        assert_eq!(cluster.image.names().map(|(name, _)| name.as_str()).collect::<Vec<_>>(), ["b"]);

        let topics = vec![("b".into(), 2), ("b".into(), 3)];
        let request = Request::CreatePartitions(CreatePartitionsRequest::new(topics, Duration::ZERO));
        let Some(Response::CreatePartitions(response)) = cluster.ask(ControllerTask::Request(request)) else {
            panic!("expected a CreatePartitions response")
        };
        assert_eq!(response.topics, [("b".into(), Err(ErrorCode::InvalidRequest))]);
    }

    /// `ReplicationControlManager.createTopics`: with `validateOnly` the result is the same, without records.
    #[test]
    fn a_dry_run_answers_as_usual_and_creates_nothing() {
        let mut cluster = Cluster::of(3);
        let topics = vec![
            set_to("retention.ms", "7"),
            NewTopic { partitions: 4, replication_factor: 3, ..new("audit", 0, 0) },
            new("..", 1, 1),
        ];
        let request = CreateTopicsRequest { topics, timeout: Duration::ZERO, validate_only: Rare(true) };
        let response = cluster.ask(ControllerTask::Request(Request::CreateTopics(request)));
        let Some(Response::CreateTopics(response)) = response else { panic!("a CreateTopics response") };
        let sizes = response.topics.iter().map(|(_, result)| {
            result.as_ref().map(|topic| (topic.details.partitions, topic.details.replication_factor))
        });
        assert_eq!(sizes.collect::<Vec<_>>(), [Ok((1, 1)), Ok((4, 3)), Err(&ErrorCode::InvalidTopic)]);
        let config = &response.topics[0].1.as_ref().expect("the topic is valid").details.config;
        let value = |key| config.iter().find(|it| it.key == key).map(|it| (it.value.as_str(), it.by));
        assert_eq!(value("retention.ms"), Some(("7", ConfigOrigin::Topic)));
        assert_eq!(value("segment.ms"), Some(("604800000", ConfigOrigin::Default)));
        assert_eq!(config.len(), TopicConfig::KEYS.len());
        assert!(config.is_sorted_by_key(|it| it.key));
        assert!(cluster.records.is_empty() && cluster.image.names().next().is_none());
    }

    fn grow(
        cluster: &mut Cluster,
        name: &str,
        count: u32,
        assignment: Option<&[&[u32]]>,
        validate_only: bool,
    ) -> Result<(), ErrorCode> {
        let brokers = |replicas: &&[u32]| replicas.iter().copied().map(broker).collect();
        let assignments = assignment.map(|each| (name.into(), each.iter().map(brokers).collect()));
        let request = CreatePartitionsRequest {
            topics: vec![(name.into(), count)],
            assignments: Rare(assignments.into_iter().collect()),
            timeout: Duration::ZERO,
            validate_only: Rare(validate_only),
        };
        match cluster.ask(ControllerTask::Request(Request::CreatePartitions(request))) {
            Some(Response::CreatePartitions(response)) => response.topics[0].1,
            other => panic!("expected a CreatePartitions response: {other:?}"),
        }
    }

    #[test]
    fn the_number_of_partitions_only_grows() {
        let mut cluster = Cluster::of(3);
        let partition = cluster.topic("orders", &[1, 2], &[]);
        let table = [
            ("orders", 3, Ok(())),
            ("orders", 3, Err(ErrorCode::InvalidPartitions)),
            ("orders", 1, Err(ErrorCode::InvalidPartitions)),
            ("nothing", 3, Err(ErrorCode::UnknownTopicOrPartition)),
        ];
        for (name, count, expected) in table {
            assert_eq!(grow(&mut cluster, name, count, None, false), expected);
        }
        let topic = cluster.image.topic(partition.topic).expect("the topic exists");
        assert!(topic.partitions.iter().all(|state| state.replicas.len() == 2 && state.leader.is_some()));
        assert_eq!(topic.partitions.len(), 3);
        // The records of one request are limited. Kafka creates the partitions that fit, although it answers an error.
        assert_eq!(grow(&mut cluster, "orders", 20_000, None, true), Err(ErrorCode::UnknownServerError));
        assert_eq!(grow(&mut cluster, "orders", 20_000, None, false), Err(ErrorCode::UnknownServerError));
        assert_eq!(cluster.image.topic(partition.topic).map_or(0, |topic| topic.partitions.len()), 10_003);
    }

    /// `ReplicationControlManager.createPartitions`: "Attempted to add 2 additional partition(s), but only 1
    /// assignment(s) were specified", "All brokers specified in the manual partition assignment for partition 1 are
    /// fenced or in controlled shutdown", and `validateManualPartitionAssignment`.
    #[test]
    fn new_partitions_can_be_assigned_by_hand() {
        let mut cluster = Cluster::of(3);
        let partition = cluster.topic("orders", &[1, 2], &[]);
        cluster.expire(3);
        let invalid: [&[&[u32]]; 6] =
            [&[&[1, 2]], &[&[1, 2], &[1]], &[&[1, 2], &[1, 1]], &[&[1, 2], &[1, 9]], &[&[1, 2], &[]], &[]];
        for assignment in invalid {
            let refused = grow(&mut cluster, "orders", 3, Some(assignment), false);
            assert_eq!(refused, Err(ErrorCode::InvalidReplicaAssignment), "{assignment:?}");
        }
        let assignment: &[&[u32]] = &[&[2, 1], &[3, 1]];
        assert_eq!(grow(&mut cluster, "orders", 3, Some(assignment), true), Ok(()));
        assert!(cluster.records.is_empty(), "a dry run creates nothing");
        assert_eq!(grow(&mut cluster, "orders", 3, Some(assignment), false), Ok(()));
        let topic = cluster.image.topic(partition.topic).expect("the topic exists");
        let placed = topic.partitions.iter().map(|state| (state.replicas.to_vec(), state.leader));
        let of = |replicas: [u32; 2], leader| (replicas.map(broker).to_vec(), Some(broker(leader)));
        // Broker 3 is fenced, so the other replica leads.
        assert_eq!(placed.collect::<Vec<_>>(), [of([1, 2], 1), of([2, 1], 2), of([3, 1], 1)]);
    }
}
