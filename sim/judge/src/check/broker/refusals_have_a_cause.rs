//! Is the reason true for which a server refuses a request? (`WB-Refusal`)

use trial_model::{
    consumer::protocol::Subscription,
    controller::image::Image,
    event::{Event, GroupState},
    node::Node,
    protocol::{ApiKey, ErrorCode, Request, Response},
    units::NodeId,
};
use trial_trace::world_event::WorldEvent;

use super::{
    Answer, Callers, Finding, Found, Inside, Inspect, Name, Outside, Violation,
    accepted_requests_take_effect::{OF_GROUPS, OF_METADATA, decided_from, has_rival, partition, partitions},
    declare,
};

declare! {
    safety(refusals_have_a_cause, "WB-Refusal").early();
    about "A controller rejects an operator only for a reason that its metadata shows. A coordinator rejects the deletion of an offset exactly if its stable group reads the topic. No server calls a request of Trial's own servers, members or producers invalid.";
    judged_by Inspect: RefusalsHaveACause::default();
    leads_to [];
    relies_on Nothing;
    finds RefusalWithoutCause "{node} answers {detail} without a cause";
    finds OffsetDeletionMisjudged "{node} misjudges whether an offset may be deleted";
}

#[derive(Default)]
struct RefusalsHaveACause {
    /// The first of Kafka's controllers that was active.
    first_active: Option<NodeId>,
    /// Whether it has stopped or has a successor. A broker may then forward a request to a standby.
    has_failed_over: bool,
}

impl Inspect for RefusalsHaveACause {
    fn judges(&self) -> &'static [ApiKey] {
        use ApiKey::*;
        &[
            CreateTopics,
            DeleteTopics,
            CreatePartitions,
            AlterPartitionReassignments,
            ElectLeaders,
            UnregisterBroker,
            JoinGroup,
            SyncGroup,
            Heartbeat,
            LeaveGroup,
            ConsumerGroupHeartbeat,
            OffsetCommit,
            OffsetDelete,
            InitProducerId,
            AddOffsetsToTxn,
            EndTxn,
            BrokerRegistration,
            BrokerHeartbeat,
        ]
    }

    fn answered(&mut self, inside: Inside<'_>, answer: Answer<'_>, found: &mut Found) {
        if let Some((what, but)) = against_subscription(inside, answer) {
            return found.report(INFO.name, |n| {
                Violation::of(Finding::OffsetDeletionMisjudged, n, inside.node, what, but.into())
            });
        }
        let untrue =
            || untrue(decided_from(inside, answer)?, answer).filter(|_| !has_rival(answer, OF_METADATA));
        let Some((error, but)) = undeserved(answer).or_else(untrue) else { return };
        tell(inside.node, answer, error, but, found);
    }

    fn world(&mut self, event: &WorldEvent) {
        self.has_failed_over |=
            matches!(event, WorldEvent::NodeStopped { node, .. } if self.first_active == Some(*node));
    }

    fn observes(&self) -> bool {
        true
    }

    fn observe(&mut self, outside: &Outside<'_>, callers: Callers<'_>, found: &mut Found) {
        if outside.events.iter().any(|it| matches!(it, Event::ControllerActivated { .. })) {
            self.has_failed_over |= *self.first_active.get_or_insert(outside.node) != outside.node;
        }
        let is_judged = |api: ApiKey| match api {
            // Kafka refuses it from metadata that may not be committed yet.
            ApiKey::UnregisterBroker => false,
            // A standby looks the names up in what it has replayed so far (`QuorumController.findTopicIds`).
            ApiKey::DeleteTopics => !self.has_failed_over,
            _ => true,
        };
        for exchange in outside.exchanges.iter().filter(|it| is_judged(it.request.api())) {
            let answer = exchange.answer(callers);
            let untrue = || exchange.wrong_in_all(|image| untrue(image, answer));
            if let Some((error, but)) = undeserved(answer).or_else(untrue) {
                tell(outside.node, answer, error, but, found);
            }
        }
    }
}

/// An error that no setting and no fault explains. Either the server or the node that asks has a bug.
fn undeserved(answer: Answer<'_>) -> Option<(ErrorCode, &'static str)> {
    let error = match answer.response {
        Response::JoinGroup(it) => it.error,
        Response::SyncGroup(it) => it.error,
        Response::Heartbeat(it) => it.error,
        Response::LeaveGroup(it) => it.error,
        Response::ConsumerGroupHeartbeat(it) => it.error,
        Response::OffsetCommit(it) => it.partitions.iter().find_map(|(_, error)| *error),
        Response::InitProducerId(it) => it.result.err(),
        Response::AddOffsetsToTxn(it) => it.error,
        Response::EndTxn(it) => it.result.err(),
        Response::BrokerRegistration(it) => it.result.err(),
        Response::BrokerHeartbeat(it) => it.result.err(),
        _ => None,
    };
    let is_undeserved = |it: &ErrorCode| matches!(it, ErrorCode::InvalidRequest | ErrorCode::InvalidGroupId);
    Some((
        error.filter(is_undeserved).filter(|_| !answer.is_for_program)?,
        "one of the two has the protocol wrong",
    ))
}

/// The answer to OffsetDelete that the subscriptions of a classic group contradict. If the group is stable and no member
/// has joined meanwhile, they are as at the time of the decision.
fn against_subscription(inside: Inside<'_>, answer: Answer<'_>) -> Option<(String, &'static str)> {
    let (Node::Broker(broker), Request::OffsetDelete(it), Response::OffsetDelete(done)) =
        (inside.state, answer.request, answer.response)
    else {
        return None;
    };
    let group = broker.coordinators().find_map(|coordinator| coordinator.classic(&it.group))?;
    if group.state != GroupState::Stable || has_rival(answer, OF_GROUPS) {
        return None;
    }
    let subscriptions =
        group.members.values().map(|member| Subscription::decode(&group.agreed_subscription(member)));
    let subscriptions: Vec<Subscription> = subscriptions.collect::<Option<_>>()?;
    done.partitions.iter().find_map(|(named, error)| {
        let (verb, but) = match (error, subscriptions.iter().any(|it| it.topics.contains(&named.topic))) {
            (None, true) => ("deletes", "a member reads the topic"),
            (Some(ErrorCode::GroupSubscribedToTopic), false) => ("keeps", "no member reads the topic"),
            _ => return None,
        };
        Some((format!("{verb} the offset of group {} in {named}", it.group), but))
    })
}

/// An error that the controller's metadata contradicts.
fn untrue(image: &Image, answer: Answer<'_>) -> Option<(ErrorCode, &'static str)> {
    use ErrorCode::*;
    let unless = |is_true: bool, error, but| (!is_true).then_some((error, but));
    let is_kraft = answer.by.role() == trial_model::units::NodeRole::Controller;
    match (answer.request, answer.response) {
        // ZooKeeper still has a topic that is being deleted.
        (_, Response::CreateTopics(done)) => done.topics.iter().find_map(|(name, result)| match result {
            Err(TopicAlreadyExists) if is_kraft => {
                unless(image.topic_id(name).is_some(), TopicAlreadyExists, "there is no such topic")
            }
            _ => None,
        }),
        (_, Response::DeleteTopics(done)) => done.topics.iter().find_map(|(name, result)| match result {
            Err(UnknownTopicOrPartition) => {
                unless(image.topic_id(name).is_none(), UnknownTopicOrPartition, "the topic exists")
            }
            _ => None,
        }),
        (Request::CreatePartitions(it), Response::CreatePartitions(done)) => {
            it.topics.iter().zip(&done.topics).find_map(|((name, total), (_, result))| {
                match result.err()? {
                    error @ InvalidPartitions => unless(
                        partitions(image, name)? >= *total || *total > 10_000,
                        error,
                        "the topic has fewer",
                    ),
                    error @ UnknownTopicOrPartition => {
                        unless(image.topic_id(name).is_none(), error, "the topic exists")
                    }
                    _ => None,
                }
            })
        }
        (Request::AlterPartitionReassignments(it), Response::AlterPartitionReassignments(done)) => {
            done.partitions.iter().find_map(|(named, result)| match result.err()? {
                error @ InvalidReplicationFactor => unless(
                    !it.may_change_replication_factor,
                    error,
                    "the request may change the number of replicas",
                ),
                error @ UnknownTopicOrPartition => {
                    unless(partition(image, named).is_none(), error, "the partition exists")
                }
                error @ NoReassignmentInProgress if is_kraft => {
                    unless(partition(image, named)?.moving.is_none(), error, "the partition moves")
                }
                _ => None,
            })
        }
        (_, Response::ElectLeaders(done)) => {
            done.partitions.iter().find_map(|(named, result)| match result.err()? {
                error @ UnknownTopicOrPartition => {
                    unless(partition(image, named).is_none(), error, "the partition exists")
                }
                _ => None,
            })
        }
        (Request::UnregisterBroker(it), Response::UnregisterBroker(done)) => match done.error? {
            error @ BrokerIdNotRegistered => {
                unless(image.broker(it.broker).is_none(), error, "the broker is registered")
            }
            _ => None,
        },
        _ => None,
    }
}

fn tell(node: NodeId, answer: Answer<'_>, error: ErrorCode, but: &str, found: &mut Found) {
    found.report(INFO.name, |n| {
        let api = answer.request.api().name();
        let what = format!("responds to the {api} request of {} with {error}", Name(n, answer.to));
        Violation::of(Finding::RefusalWithoutCause, n, node, what, but.into()).detailed(error)
    });
}
