//! The removed versions in the direction that only observers of Apache Kafka read, and with damaged bytes.
//! `tests/likeness/calls/kafka-3.9.txt` compares the broker's side with Kafka.

use trial_model::config::Release;

use super::*;
use crate::legacy::{baseline, message_set};

fn read_at(release: Release, frame: Bytes) -> Result<ReceivedRequest, FrameError> {
    let receiver = RequestReceiver { listener: Listener::Broker, release: Some(release), rights: None };
    read_request_at(frame, receiver, &mut FetchSession::default(), &book())
}

#[test]
fn only_kafka_3_9_reads_the_removed_versions() {
    let mut count = 0;
    for api in APIS {
        let Some((request, response)) = (api.samples)().pop() else { continue };
        for version in 0..baseline(api.key, 0).unwrap_or(0) {
            let (key, mut session) = (api.key, FetchSession::default());
            let (frame, mut call) =
                write_request_as("app", 1, &request, Some(version), &mut session, &book()).unwrap();
            let frame = body(&frame);
            assert_eq!(
                read_at(Release::V4_0, frame.clone()).err(),
                Some(FrameError::UnknownVersion { key, version })
            );
            for end in 0..frame.len() {
                assert_eq!(read_at(Release::V3_9, frame.slice(..end)).err(), Some(FrameError::Malformed));
            }
            let answer = match read_at(Release::V3_9, frame).unwrap() {
                ReceivedRequest::Node { call, .. } => write_response(&call, &response, &book()).unwrap(),
                ReceivedRequest::Answer(answer) => answer,
            };
            let read = read_response(&mut call, body(&answer), &mut session);
            assert_eq!(read.map(|it| it.api()), Ok(request.api()), "version {version}");
            count += 1;
        }
    }
    assert_eq!(count, 22);
}

#[test]
fn fetched_message_sets_keep_their_offsets() {
    let mut builder = BatchBuilder::new();
    builder.push(Timestamp(5), Some(b"key"), None, &[]).push(Timestamp(6), None, Some(b"value"), &[]);
    let mut plain = builder.build();
    plain.assign(Offset(40), E3);
    let content = |batches: &[trial_model::record::batch::Batch]| -> Vec<_> {
        batches
            .iter()
            .flat_map(|it| it.decode_records().flatten())
            .map(|it| (it.offset, it.key, it.value))
            .collect()
    };
    for magic in 0..2 {
        for codec in 0..4 {
            let batches = [plain.compressed(codec)];
            let set = message_set::down_convert(&batches, magic, Offset(40)).unwrap();
            assert_eq!(content(&message_set::read_fetched(&set).unwrap()), content(&batches));
            let mut damaged = set.to_vec();
            *damaged.last_mut().unwrap() ^= 1;
            assert_eq!(message_set::up_convert(&damaged), Err(ErrorCode::CorruptMessage));
        }
    }
}
