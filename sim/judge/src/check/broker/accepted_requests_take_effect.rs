//! Has a server done what it reports as done? (`WB-Effect`)

use std::collections::BTreeSet;

use trial_model::{
    broker::Broker,
    controller::image::{Image, PartitionImage},
    event::{Event, EventKind},
    node::Node,
    protocol::{
        ApiKey, NamedPartition, Request, Response, TopicName,
        configs::{ConfigChange, ConfigOwner},
        topics::ElectionKind,
    },
    units::{GroupId, MemberId, NodeId, NodeRole, TopicPartition},
};

use super::{Answer, Callers, Finding, Found, Inside, Inspect, Name, Outside, Violation, declare};

declare! {
    safety(accepted_requests_take_effect, "WB-Effect").early();
    about "When a server responds that it has changed a topic, a setting, a quota, a feature, the replicas, the voters, a registration, the directory of a log or a group, its state has that change.";
    judged_by Inspect: AcceptedRequestsTakeEffect::default();
    leads_to [];
    finds RequestWithoutEffect "{node} accepts {detail} without its effect";
}

/// The requests that change the metadata.
pub(super) const OF_METADATA: &[ApiKey] = APIS.split_at(12).0;
/// The requests that change a group, with JoinGroup.
pub(super) const OF_GROUPS: &[ApiKey] = APIS.split_at(13).1;
const APIS: &[ApiKey] = {
    use ApiKey::*;
    &[
        CreateTopics,
        DeleteTopics,
        CreatePartitions,
        IncrementalAlterConfigs,
        AlterConfigs,
        AlterClientQuotas,
        AlterPartitionReassignments,
        ElectLeaders,
        UpdateFeatures,
        BrokerRegistration,
        UnregisterBroker,
        RemoveRaftVoter,
        AlterReplicaLogDirs,
        JoinGroup,
        LeaveGroup,
        ConsumerGroupHeartbeat,
        OffsetCommit,
        TxnOffsetCommit,
        WriteTxnMarkers,
        OffsetDelete,
        DeleteGroups,
    ]
};

#[derive(Default)]
struct AcceptedRequestsTakeEffect {
    /// The logs that each broker has ever begun to move to another directory.
    moved: BTreeSet<(NodeId, TopicPartition)>,
}

impl AcceptedRequestsTakeEffect {
    fn in_directories(&self, broker: &Broker, answer: Answer<'_>) -> Option<String> {
        let (Request::AlterReplicaLogDirs(it), Response::AlterReplicaLogDirs(done)) =
            (answer.request, answer.response)
        else {
            return None;
        };
        it.partitions.iter().zip(&done.partitions).filter(|(_, done)| done.1.is_ok()).find_map(
            |((named, dir), _)| {
                let id = TopicPartition::new(broker.image().topic_id(&named.topic)?, named.partition);
                let is_there = broker.disk_of(id) == broker.config().disk_named(dir.as_deref()?)?;
                (!is_there && !self.moved.contains(&(answer.by, id)))
                    .then(|| format!("{named} does not move"))
            },
        )
    }
}

impl Inspect for AcceptedRequestsTakeEffect {
    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::LogMoving]
    }

    fn inspect(&mut self, inside: Inside<'_>, _: &mut Found) {
        for event in inside.events {
            if let Event::LogMoving { partition, .. } = event {
                self.moved.insert((inside.node, *partition));
            }
        }
    }

    fn judges(&self) -> &'static [ApiKey] {
        APIS
    }

    fn answered(&mut self, inside: Inside<'_>, answer: Answer<'_>, found: &mut Found) {
        let api = answer.request.api();
        let (lacks, rivals) = match (inside.state, decided_from(inside, answer)) {
            (Node::Broker(broker), _) if OF_GROUPS.contains(&api) => {
                (in_groups(broker, answer).or_else(|| in_member(broker, answer)), OF_GROUPS)
            }
            (Node::Broker(broker), _) if api == ApiKey::AlterReplicaLogDirs => {
                (self.in_directories(broker, answer), OF_METADATA)
            }
            (node, Some(image)) => {
                (in_metadata(image, answer).or_else(|| in_voters(node, answer)), OF_METADATA)
            }
            _ => return,
        };
        let Some(lacks) = lacks.filter(|_| !has_rival(answer, rivals)) else { return };
        tell(inside.node, api, answer.to, lacks, found);
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, callers: Callers<'_>, found: &mut Found) {
        for exchange in &outside.exchanges {
            let answer = exchange.answer(callers);
            if let Some(lacks) = exchange.wrong_in_all(|image| in_metadata(image, answer)) {
                tell(outside.node, answer.request.api(), answer.to, lacks, found);
            }
        }
    }
}

/// The metadata, if the server has decided about the request as the active controller. Brokers forward those of clients.
pub(super) fn decided_from<'a>(inside: Inside<'a>, answer: Answer<'_>) -> Option<&'a Image> {
    let has_forwarded = inside.node.role() == NodeRole::Broker && answer.to.role() == NodeRole::Client;
    Some(inside.state.active_controller().filter(|_| !has_forwarded)?.image)
}

/// Whether another request may have changed the same thing since.
pub(super) fn has_rival(answer: Answer<'_>, apis: &[ApiKey]) -> bool {
    answer.has_lost_rival || answer.others.any(|it| apis.contains(&it.api))
}

pub(super) fn partition<'a>(image: &'a Image, named: &NamedPartition) -> Option<&'a PartitionImage> {
    image.partition(TopicPartition::new(image.topic_id(&named.topic)?, named.partition))
}

/// The number of a topic's partitions, if it exists.
pub(super) fn partitions(image: &Image, topic: &TopicName) -> Option<u32> {
    Some(image.topic(image.topic_id(topic)?)?.partitions.len() as u32)
}

/// The parts of a request that have succeeded. Results have the order of the parts.
fn accepted<'a, Part, Key, Done, Error>(
    parts: &'a [Part],
    results: &'a [(Key, Result<Done, Error>)],
    is_about: impl Fn(&Part, &Key) -> bool,
) -> impl Iterator<Item = &'a Part> {
    parts.iter().filter(move |part| results.iter().any(|(key, result)| is_about(part, key) && result.is_ok()))
}

/// What the metadata lacks.
fn in_metadata(image: &Image, answer: Answer<'_>) -> Option<String> {
    match (answer.request, answer.response) {
        (Request::CreateTopics(it), Response::CreateTopics(done)) if done.topics.is_empty() => {
            Some(format!("there is no result for {}", it.topics.first()?.name))
        }
        (Request::CreateTopics(it), Response::CreateTopics(done)) if !it.validate_only.0 => {
            accepted(&it.topics, &done.topics, |new, name| new.name == *name).find_map(|new| {
                let is_there =
                    image.topic_id(&new.name).and_then(|id| image.topic(id)).is_some_and(|topic| {
                        let count = if new.assignment.is_empty() {
                            new.partitions as usize
                        } else {
                            new.assignment.len()
                        };
                        let has_replicas = |it: &PartitionImage| {
                            !new.assignment.is_empty()
                                || is_default(new.replication_factor.into(), u16::MAX.into())
                                || it.replicas.len() == usize::from(new.replication_factor)
                        };
                        (is_default(count, u32::MAX as usize) || topic.partitions.len() == count)
                            && topic.partitions.iter().all(has_replicas)
                            && new.config.iter().all(|(key, _)| topic.config.contains_key(key))
                    });
                (!is_there).then(|| format!("there is no topic {} as it was asked for", new.name))
            })
        }
        (_, Response::DeleteTopics(done)) => done.topics.iter().find_map(|(name, result)| {
            result
                .as_ref()
                .is_ok_and(|id| image.topic(id.0).is_some())
                .then(|| format!("{name} still exists"))
        }),
        (Request::CreatePartitions(it), Response::CreatePartitions(done)) if !it.validate_only.0 => {
            accepted(&it.topics, &done.topics, |it, name| it.0 == *name)
                .find(|(name, total)| partitions(image, name) != Some(*total))
                .map(|(name, total)| format!("{name} does not have {total} partitions"))
        }
        (Request::IncrementalAlterConfigs(it), Response::IncrementalAlterConfigs(done))
            if !it.validate_only =>
        {
            accepted(&it.resources, &done.resources, |it, owner| it.0 == *owner).find_map(
                |(owner, changes)| {
                    changes.iter().find_map(|(key, change)| match (change, setting(image, owner, key)?) {
                        (ConfigChange::Set(value), has) if has != Some(value) => {
                            Some(format!("{key} is not {value}"))
                        }
                        (ConfigChange::Delete, Some(value)) => Some(format!("{key} is still {value}")),
                        _ => None,
                    })
                },
            )
        }
        (Request::AlterClientQuotas(it), Response::AlterClientQuotas(done)) if !it.validate_only => {
            accepted(&it.entries, &done.entries, |it, entity| it.0 == *entity).find_map(
                |(entity, changes)| {
                    let (kind, _) =
                        changes.iter().find(|(kind, limit)| image.quotas().get(entity, *kind) != *limit)?;
                    Some(format!("{} has another value", kind.key()))
                },
            )
        }
        (Request::AlterPartitionReassignments(it), Response::AlterPartitionReassignments(done))
            if is_kraft(answer) =>
        {
            accepted(&it.partitions, &done.partitions, |it, named| it.0 == *named).find_map(
                |(named, wanted)| {
                    let state = partition(image, named)?;
                    let is_so = match wanted {
                        Some(wanted) => {
                            wanted.iter().all(|it| state.replicas.contains(it)) && has_only(state, wanted)
                        }
                        None => state.moving.is_none(),
                    };
                    (!is_so).then(|| format!("{named} has other replicas, and does not move to them"))
                },
            )
        }
        (Request::ElectLeaders(it), Response::ElectLeaders(done))
            if done.error.is_none() && done.partitions.is_empty() =>
        {
            Some(format!("there is no result for {}", it.partitions.as_ref()?.first()?))
        }
        (Request::ElectLeaders(it), Response::ElectLeaders(done)) if it.kind == ElectionKind::Preferred => {
            done.partitions.iter().filter(|(_, result)| result.is_ok()).find_map(|(named, _)| {
                let state = partition(image, named)?;
                let preferred = state.preferred().filter(|it| state.isr.contains(*it))?;
                let may_lead = image.broker(preferred)?.is_active();
                (may_lead && state.leader != Some(preferred))
                    .then(|| format!("{preferred} does not lead {named}"))
            })
        }
        (Request::UpdateFeatures(it), Response::UpdateFeatures(done))
            if !it.validate_only && done.error.is_none() =>
        {
            let differs =
                |feature: &str, level: i16| image.feature(feature).is_some_and(|it| it != level as u16);
            let update = it.updates.iter().find(|it| differs(&it.feature, it.level))?;
            Some(format!("{} does not have level {}", update.feature, update.level))
        }
        (Request::BrokerRegistration(it), Response::BrokerRegistration(done)) => {
            let epoch = done.result.ok()?;
            let known = image.broker(it.broker).map(|it| (it.epoch, it.incarnation, &it.rack));
            (known != Some((epoch, it.incarnation, &it.rack)))
                .then(|| format!("{} is not registered so", it.broker))
        }
        (Request::UnregisterBroker(it), Response::UnregisterBroker(done)) if done.error.is_none() => {
            image.broker(it.broker).map(|_| format!("{} is still registered", it.broker))
        }
        _ => None,
    }
}

/// Whether a number of partitions or replicas asks for the default.
fn is_default(count: usize, minus_one: usize) -> bool {
    count == 0 || count == minus_one
}

/// On ZooKeeper the answer comes when the znode of the moves is written. The moves begin later.
fn is_kraft(answer: Answer<'_>) -> bool {
    answer.by.role() == NodeRole::Controller
}

/// Whether all other replicas of a partition are about to be removed.
fn has_only(state: &PartitionImage, wanted: &[NodeId]) -> bool {
    let goes = |it: &NodeId| state.moving.as_ref().is_some_and(|moving| moving.removing.contains(*it));
    state.replicas.iter().all(|it| wanted.contains(it) || goes(it))
}

/// The value of a setting, or that it has none. `None` if the metadata keeps it in another form.
fn setting<'a>(image: &'a Image, owner: &ConfigOwner, key: &str) -> Option<Option<&'a String>> {
    match owner {
        ConfigOwner::Topic(name) => Some(image.topic(image.topic_id(name)?)?.config.get(key)),
        ConfigOwner::AllBrokers if key == "min.insync.replicas" => None,
        _ => Some(image.setting(owner, key)),
    }
}

/// What the quorum lacks. A voter that is added may have to catch up first.
fn in_voters(node: &Node, answer: Answer<'_>) -> Option<String> {
    let (Node::Controller(controller), Request::RemoveRaftVoter(it), Response::RemoveRaftVoter(done)) =
        (node, answer.request, answer.response)
    else {
        return None;
    };
    let has_joined_again = answer.others.any(|it| it.api == ApiKey::AddRaftVoter);
    let stays = done.error.is_none() && controller.quorum().voters().contains(it.voter) && !has_joined_again;
    stays.then(|| format!("{} still votes", it.voter))
}

/// What the groups of a broker lack. Timers may remove members and offsets at any time, but add none.
fn in_groups(broker: &Broker, answer: Answer<'_>) -> Option<String> {
    let has_member = |group: &GroupId, member: &MemberId| {
        broker.coordinators().any(|it| {
            let modern = it.state().and_then(|state| state.consumer(group));
            it.classic(group).is_some_and(|group| group.members.contains_key(member))
                || modern.is_some_and(|group| group.members().contains_key(member))
        })
    };
    let committed = || broker.coordinators().map(|it| it.committed());
    match (answer.request, answer.response) {
        (Request::LeaveGroup(it), Response::LeaveGroup(done)) if done.error.is_none() => {
            let left = done.members.iter().filter(|(_, error)| error.is_none()).map(|(it, _)| &it.member);
            left.into_iter()
                .find(|member| has_member(&it.group, member))
                .map(|it| format!("{it} is still a member"))
        }
        (Request::ConsumerGroupHeartbeat(it), Response::ConsumerGroupHeartbeat(done))
            if done.error.is_none() =>
        {
            // The member's session may have ended before its join was committed. The group's epoch is then higher, or the
            // group has expired.
            let is_stored = |member| {
                let mut stored = committed().filter_map(|state| state.consumer(&it.group));
                stored.all(|it| it.members().contains_key(member) || it.epoch() > done.epoch)
            };
            match done.epoch {
                -1 => has_member(&it.group, &it.member).then(|| format!("{} is still a member", it.member)),
                _ if it.epoch == 0 && broker.coordinators().any(|it| it.is_active()) => {
                    let member = done.member.as_ref()?;
                    (!is_stored(member)).then(|| format!("the log does not have the member {member}"))
                }
                _ => None,
            }
        }
        (Request::OffsetDelete(it), Response::OffsetDelete(done)) if done.error.is_none() => {
            let mut deleted = done.partitions.iter().filter(|(_, error)| error.is_none()).map(|(it, _)| it);
            let kept =
                deleted.find(|named| committed().any(|state| state.offset(&it.group, named).is_some()))?;
            Some(format!("{} still has an offset in {kept}", it.group))
        }
        (_, Response::DeleteGroups(done)) => {
            let mut deleted = done.groups.iter().filter(|(_, error)| error.is_none()).map(|(it, _)| it);
            let kept =
                deleted.find(|group| committed().any(|state| state.offsets(group).next().is_some()))?;
            Some(format!("{kept} still has offsets"))
        }
        _ => None,
    }
}

/// A coordinator keeps what a member says about itself.
fn in_member(broker: &Broker, answer: Answer<'_>) -> Option<String> {
    fn keeps<T: PartialEq>(said: Option<&T>, kept: Option<&T>) -> bool {
        said.is_none() || said == kept
    }
    let modern = |group: &GroupId, member: &MemberId| {
        broker.coordinators().find_map(|it| it.state()?.consumer(group)?.members().get(member))
    };
    let (member, is_kept) = match (answer.request, answer.response) {
        (Request::ConsumerGroupHeartbeat(it), Response::ConsumerGroupHeartbeat(done))
            if done.error.is_none() && it.epoch >= 0 =>
        {
            let kept = modern(&it.group, &it.member)?;
            let is_kept = kept.classic.is_none()
                && kept.client == it.client
                && keeps(it.instance.as_ref(), kept.instance.as_ref())
                && keeps(it.rack.as_ref(), kept.rack.as_ref())
                && keeps(it.assignor.as_ref(), kept.assignor.as_ref())
                && keeps(it.rebalance_timeout.as_ref(), kept.rebalance_timeout.as_ref())
                && it.topics.iter().flatten().all(|name| kept.topics.contains(name));
            (&it.member, is_kept)
        }
        (Request::JoinGroup(it), Response::JoinGroup(done)) if done.error.is_none() => {
            let classic =
                broker.coordinators().find_map(|own| own.classic(&it.group)?.members.get(&done.member));
            let is_kept = match (classic, modern(&it.group, &done.member)) {
                // A member that repeats its protocols keeps its former timeouts.
                (Some(kept), None) => kept.protocols == it.protocols,
                (None, Some(kept)) => {
                    kept.client == it.client
                        && keeps(it.instance.as_ref(), kept.instance.as_ref())
                        && kept.rebalance_timeout == Some(it.rebalance_timeout)
                        && kept.classic.as_ref().is_some_and(|kept| kept.protocols == it.protocols)
                }
                _ => true,
            };
            (&done.member, is_kept)
        }
        _ => return None,
    };
    (!is_kept).then(|| format!("{member} has other settings than it has sent"))
}

fn tell(node: NodeId, api: ApiKey, client: NodeId, lacks: String, found: &mut Found) {
    found.report(INFO.name, |n| {
        let what = format!("accepts the {} request of {}, and it has no effect", api.name(), Name(n, client));
        Violation::of(Finding::RequestWithoutEffect, n, node, what, lacks).detailed(api.name())
    });
}
