//! Initialize-, Read-, Write- and DeleteShareGroupState and ReadShareGroupStateSummary (API keys 83 to 87, KIP-932). They
//! differ only in the fields of a state that their partitions have.

use std::ops::RangeInclusive;

use kacrab_protocol::generated::*;
use trial_model::{
    protocol::{
        api,
        share::{RecordState, ShareState, ShareStateRequest, ShareStateResponse, StateBatch},
    },
    units::{GroupId, TopicPartition},
};

use super::{Caller, Codec, Instead, since};
use crate::{
    book::ClusterBook,
    call::Call,
    convert::*,
    frame::{FrameError, impl_messages},
    shares::message,
};

/// The first version with the count of offsets that are done (KIP-1226).
const DONE: i16 = 1;

/// Copies one field between a state and a partition of a message. `$module` has the message's types.
macro_rules! field {
    (read $state:ident $data:ident start_offset) => {
        $state.start = some_offset($data.start_offset)
    };
    (read $state:ident $data:ident delivery_complete_count) => {
        $state.done = $data.delivery_complete_count
    };
    (read $state:ident $data:ident state_batches) => {
        for it in &$data.state_batches {
            let (first, last) =
                some_offset(it.first_offset).zip(some_offset(it.last_offset)).ok_or(FrameError::Malformed)?;
            let state = RecordState::from_code(it.delivery_state).ok_or(FrameError::Malformed)?;
            $state.batches.push(StateBatch { first, last, state, deliveries: it.delivery_count as u16 });
        }
    };
    (read $state:ident $data:ident $epoch:ident) => {
        $state.$epoch = $data.$epoch
    };
    (write $module:ident $call:ident $state:ident $data:ident start_offset) => {
        $data.start_offset = offset_number($state.start)
    };
    (write $module:ident $call:ident $state:ident $data:ident delivery_complete_count) => {
        $data.delivery_complete_count = if $call.version >= DONE { $state.done } else { -1 }
    };
    (write $module:ident $call:ident $state:ident $data:ident state_batches) => {
        $data.state_batches.extend($state.batches.iter().map(|it| $module::StateBatch {
            first_offset: it.first.0 as i64,
            last_offset: it.last.0 as i64,
            delivery_state: it.state as i8,
            delivery_count: it.deliveries as i16,
            ..Default::default()
        }))
    };
    (write $module:ident $call:ident $state:ident $data:ident $epoch:ident) => {
        $data.$epoch = $state.$epoch
    };
}

macro_rules! codec {
    (
        $api:ident = $key:literal, up to version $version:literal:
        $asks:ident::{$request:ident, $asked_topic:ident} with [$($asked:ident)*],
        $tells:ident::{$response:ident, $told_topic:ident} with [$($told:ident)*]
    ) => {
        impl_messages!($request, $response without throttle time);

        #[allow(unused_mut, unused_variables, reason = "some messages have no field of a state")]
        impl Codec for api::$api {
            type Node = Self;
            type RequestData = $request;
            type ResponseData = $response;

            const KEY: i16 = $key;
            const BROKERS: Option<RangeInclusive<i16>> = Some(0..=$version);

            fn read_request(data: $request, call: &mut Call, _: Caller<'_>) -> Result<ShareStateRequest, Instead<$response>> {
                let mut partitions = Vec::new();
                for topic in &data.topics {
                    let id = call.foreign_ids.id(topic.topic_id);
                    for data in &topic.partitions {
                        let mut state = ShareState::default();
                        $(field!(read state data $asked);)*
                        partitions.push((TopicPartition::new(id, data.partition as u32), state));
                    }
                }
                Ok(ShareStateRequest { group: GroupId(text(&data.group_id)), partitions })
            }

            fn write_response(response: &ShareStateResponse, call: &Call, _: &ClusterBook) -> $response {
                let partitions = response.partitions.iter().map(|(it, result)| {
                    let (error_code, error_message) = (error_of(result), message(result.as_ref().err().copied()));
                    let partition = it.partition as i32;
                    let mut data = $tells::PartitionResult { partition, error_code, error_message, ..Default::default() };
                    if let Ok(state) = result {
                        $(field!(write $tells call state data $told);)*
                    }
                    (it.topic, data)
                });
                let topic = |(id, partitions)| $tells::$told_topic { topic_id: call.foreign_ids.uuid(id), partitions, ..Default::default() };
                $response { results: by_topic(partitions).into_iter().map(topic).collect(), ..Default::default() }
            }

            fn write_request(request: &ShareStateRequest, call: &mut Call, _: &ClusterBook) -> $request {
                let partitions = request.partitions.iter().map(|(it, state)| {
                    let mut data = $asks::PartitionData { partition: it.partition as i32, ..Default::default() };
                    $(field!(write $asks call state data $asked);)*
                    (it.topic, data)
                });
                let topic = |(id, partitions)| $asks::$asked_topic { topic_id: call.foreign_ids.uuid(id), partitions, ..Default::default() };
                let topics = by_topic(partitions).into_iter().map(topic).collect();
                $request { group_id: string(request.group.as_str()), topics, ..Default::default() }
            }

            fn read_response(data: $response, call: &mut Call) -> Result<ShareStateResponse, FrameError> {
                let mut partitions = Vec::new();
                for topic in &data.results {
                    let id = call.foreign_ids.id(topic.topic_id);
                    for data in &topic.partitions {
                        let mut state = ShareState::default();
                        $(field!(read state data $told);)*
                        partitions.push((TopicPartition::new(id, data.partition as u32), result(data.error_code, state)));
                    }
                }
                Ok(ShareStateResponse { partitions })
            }

            fn carrying(_: &ShareStateRequest) -> RangeInclusive<i16> {
                since($version)
            }

            fn inject(data: &mut $response, error: &crate::refusal::InjectedError) {
                crate::refusal::inject!(error, data: results [partitions [error_code error_message]]);
            }

            #[cfg(test)]
            fn samples() -> Vec<(ShareStateRequest, ShareStateResponse)> {
                let partition = TopicPartition::new(trial_model::units::TopicId(9), 2);
                let (asked, told) = (sample(&[$(stringify!($asked)),*]), sample(&[$(stringify!($told)),*]));
                let request = ShareStateRequest { group: "g".into(), partitions: vec![(partition, asked)] };
                vec![(request, ShareStateResponse { partitions: vec![(partition, Ok(told))] })]
            }
        }
    };
}

codec! {
    InitializeShareGroupState = 83, up to version 0:
    initialize_share_group_state_request::{InitializeShareGroupStateRequestData, InitializeStateData} with [state_epoch start_offset],
    initialize_share_group_state_response::{InitializeShareGroupStateResponseData, InitializeStateResult} with []
}

codec! {
    ReadShareGroupState = 84, up to version 0:
    read_share_group_state_request::{ReadShareGroupStateRequestData, ReadStateData} with [leader_epoch],
    read_share_group_state_response::{ReadShareGroupStateResponseData, ReadStateResult} with [state_epoch start_offset state_batches]
}

codec! {
    WriteShareGroupState = 85, up to version 1:
    write_share_group_state_request::{WriteShareGroupStateRequestData, WriteStateData} with [state_epoch leader_epoch start_offset delivery_complete_count state_batches],
    write_share_group_state_response::{WriteShareGroupStateResponseData, WriteStateResult} with []
}

codec! {
    DeleteShareGroupState = 86, up to version 0:
    delete_share_group_state_request::{DeleteShareGroupStateRequestData, DeleteStateData} with [],
    delete_share_group_state_response::{DeleteShareGroupStateResponseData, DeleteStateResult} with []
}

codec! {
    ReadShareGroupStateSummary = 87, up to version 1:
    read_share_group_state_summary_request::{ReadShareGroupStateSummaryRequestData, ReadStateSummaryData} with [leader_epoch],
    read_share_group_state_summary_response::{ReadShareGroupStateSummaryResponseData, ReadStateSummaryResult} with [state_epoch leader_epoch start_offset delivery_complete_count]
}

/// A state in which these fields are set.
#[cfg(test)]
fn sample(fields: &[&str]) -> ShareState {
    let has = |field: &str| fields.contains(&field);
    let batch = StateBatch { first: offset(7), last: offset(9), state: RecordState::Archived, deliveries: 5 };
    ShareState {
        state_epoch: 2 * i32::from(has("state_epoch")),
        leader_epoch: 3 * i32::from(has("leader_epoch")),
        start: some_offset(4).filter(|_| has("start_offset")),
        done: if has("delivery_complete_count") { 3 } else { -1 },
        batches: Vec::from_iter(has("state_batches").then_some(batch)),
    }
}
