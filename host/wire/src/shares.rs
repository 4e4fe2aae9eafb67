//! What the APIs of share groups have in common. Their generated types have the same fields under different names.

use kacrab_protocol::KafkaString;
use trial_model::protocol::ErrorCode;

use crate::{convert::string, messages};

/// The message beside an error code.
pub(crate) fn message(error: Option<ErrorCode>) -> Option<KafkaString> {
    error.map(|error| string(&messages::general(error)))
}

/// The first version of ShareFetch and ShareAcknowledge that can renew locks (KIP-1222), or limit records (KIP-1206).
pub(crate) const RENEWS: i16 = 2;

/// Reads the session and the acknowledgements of a request. Returns from the caller if it names no group or member.
macro_rules! read_session {
    ($data:ident, $call:ident, $book:ident) => {{
        let (Some(group), Some(member)) = (&$data.group_id, &$data.member_id) else {
            use trial_model::security::{Operation::Read, ResourceType::Group};
            let denied =
                $data.group_id.as_ref().and_then(|id| $crate::permissions::denial($call, Read, Group, id));
            let refused = ShareResponse::refused(denied.unwrap_or(ErrorCode::InvalidRequest));
            return Err(Instead::Answer(Self::write_response(&refused, $call, $book)));
        };
        let mut partitions = Vec::new();
        for topic in &$data.topics {
            let id = $call.foreign_ids.id(topic.topic_id);
            partitions.extend(topic.partitions.iter().map(|it| {
                let batches = it.acknowledgement_batches.iter().map(|it| AcknowledgementBatch {
                    first: it.first_offset,
                    last: it.last_offset,
                    kinds: it.acknowledge_types.clone(),
                });
                (TopicPartition::new(id, it.partition_index as u32), batches.collect())
            }));
        }
        let (epoch, renews) = ($data.share_session_epoch, $data.is_renew_ack);
        ShareAcknowledgeRequest {
            group: GroupId(text(group)),
            member: MemberId(text(member)),
            epoch,
            renews,
            partitions,
        }
    }};
}

/// The reverse: a request with only these fields.
macro_rules! write_session {
    ($session:expr, $call:ident, $data:ident, $topic:ident, $partition:ident, $batch:ident) => {{
        let partitions = $session.partitions.iter().map(|(it, batches)| {
            let batches = batches.iter().map(|it| $batch {
                first_offset: it.first,
                last_offset: it.last,
                acknowledge_types: it.kinds.clone(),
                ..Default::default()
            });
            let (partition_index, acknowledgement_batches) = (it.partition as i32, batches.collect());
            (it.topic, $partition { partition_index, acknowledgement_batches, ..Default::default() })
        });
        let topic = |(id, partitions)| $topic {
            topic_id: $call.foreign_ids.uuid(id),
            partitions,
            ..Default::default()
        };
        $data {
            group_id: Some(string($session.group.as_str())),
            member_id: Some(string($session.member.as_str())),
            share_session_epoch: $session.epoch,
            is_renew_ack: $session.renews && $call.version >= $crate::shares::RENEWS,
            topics: by_topic(partitions).into_iter().map(topic).collect(),
            ..Default::default()
        }
    }};
}

/// Writes a response. `$partition` writes the fields of a partition that only this API has.
macro_rules! write_shared {
    ($response:ident, $call:ident, $book:ident, $data:ident, $topic:ident, $partition:expr) => {{
        let partitions = $response.partitions.iter().map(|it| {
            // Without a hint, Kafka leaves both numbers at zero.
            let (leader_id, leader_epoch) = it.leader.map_or((0, 0), |it| hint_numbers(Some(it)));
            let current_leader = LeaderIdAndEpoch { leader_id, leader_epoch, ..Default::default() };
            let partition_index = it.partition.partition as i32;
            (it.partition.topic, PartitionData { partition_index, current_leader, ..$partition(it) })
        });
        let topic = |(id, partitions)| $topic {
            topic_id: $call.foreign_ids.uuid(id),
            partitions,
            ..Default::default()
        };
        let leaders: std::collections::BTreeSet<_> =
            $response.partitions.iter().filter_map(|it| it.leader?.leader).collect();
        let endpoints = leaders.into_iter().map(|node| {
            let ((host, port), rack) =
                ($book.endpoint(node), $book.racks.get(&node).map(|rack| string(rack)));
            NodeEndpoint {
                node_id: node.0 as i32,
                host: string(host),
                port: port.into(),
                rack,
                ..Default::default()
            }
        });
        $data {
            error_code: code($response.error),
            error_message: $crate::shares::message($response.error),
            acquisition_lock_timeout_ms: millis_number($response.lock),
            responses: by_topic(partitions).into_iter().map(topic).collect(),
            node_endpoints: endpoints.collect(),
            ..Default::default()
        }
    }};
}

/// Reads a response. `$partition` reads the fields of a partition that only this API has.
macro_rules! read_shared {
    ($data:ident, $call:ident, $partition:expr) => {{
        let mut partitions = Vec::new();
        for topic in $data.responses {
            let id = $call.foreign_ids.id(topic.topic_id);
            for it in topic.partitions {
                let is_elsewhere = [ErrorCode::NotLeaderOrFollower, ErrorCode::FencedLeaderEpoch]
                    .map(Some)
                    .contains(&error(it.error_code));
                let leader = hint(it.current_leader.leader_id, it.current_leader.leader_epoch)
                    .filter(|_| is_elsewhere);
                let empty = SharedPartition::empty(TopicPartition::new(id, it.partition_index as u32));
                partitions.push($partition(it, SharedPartition { leader, ..empty })?);
            }
        }
        Ok(ShareResponse {
            error: error($data.error_code),
            lock: millis($data.acquisition_lock_timeout_ms),
            partitions,
        })
    }};
}

pub(crate) use {read_session, read_shared, write_session, write_shared};

/// A session with all fields, and a response with an error in one of two partitions.
#[cfg(test)]
pub(crate) fn sample(
    renews: bool,
) -> (trial_model::protocol::share::ShareAcknowledgeRequest, trial_model::protocol::share::ShareResponse) {
    use trial_model::{
        protocol::share::*,
        units::{TopicId, TopicPartition},
    };

    let [one, other] = [TopicPartition::new(TopicId(9), 0), TopicPartition::new(TopicId(11), 2)];
    let batches = vec![AcknowledgementBatch { first: 4, last: 6, kinds: vec![1, 2, 3] }];
    let partitions = vec![(one, batches), (other, Vec::new())];
    let request =
        ShareAcknowledgeRequest { group: "g".into(), member: "m".into(), epoch: 3, renews, partitions };
    let mut response = ShareResponse::default();
    response.of(one).acknowledge_error = Some(ErrorCode::InvalidRecordState);
    response.of(other);
    (request, response)
}

/// The id of a topic in a response. An unknown topic has zero.
pub(crate) fn known_topic(
    id: kacrab_protocol::KafkaUuid,
    call: &mut crate::call::Call,
) -> Option<trial_model::units::TopicId> {
    (id != Default::default()).then(|| call.foreign_ids.id(id))
}
