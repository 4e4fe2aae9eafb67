//! DescribeLogDirs (API key 35, KIP-113).

use std::ops::RangeInclusive;

use kacrab_protocol::generated::{
    describe_log_dirs_request::{DescribableLogDirTopic, DescribeLogDirsRequestData},
    describe_log_dirs_response::{
        DescribeLogDirsPartition, DescribeLogDirsResponseData, DescribeLogDirsResult, DescribeLogDirsTopic,
    },
};
use trial_model::protocol::{
    TopicName,
    api::DescribeLogDirs,
    log_dirs::{DescribeLogDirsRequest, DescribeLogDirsResponse, DescribedLog, DescribedLogDir},
};

use super::{Caller, Codec, Instead};
use crate::{
    book::ClusterBook,
    call::{Call, Echo},
    convert::*,
    frame::{FrameError, impl_messages},
    refusal::{InjectedError, inject},
};

impl_messages!(DescribeLogDirsRequestData, DescribeLogDirsResponseData);

impl Codec for DescribeLogDirs {
    type Node = Self;
    type RequestData = DescribeLogDirsRequestData;
    type ResponseData = DescribeLogDirsResponseData;

    const KEY: i16 = 35;
    const BROKERS: Option<RangeInclusive<i16>> = Some(1..=5);

    fn read_request(
        data: DescribeLogDirsRequestData,
        _: &mut Call,
        _: Caller<'_>,
    ) -> Result<DescribeLogDirsRequest, Instead<DescribeLogDirsResponseData>> {
        let partitions = data.topics.as_ref().map(|topics| {
            let each = topics.iter().flat_map(|topic| {
                let name = TopicName(text(&topic.topic));
                topic.partitions.iter().map(move |index| named(&name, *index))
            });
            each.collect()
        });
        Ok(DescribeLogDirsRequest { partitions })
    }

    /// The sizes of the disk are left out: -1 means that they are not known.
    fn write_response(
        response: &DescribeLogDirsResponse,
        call: &Call,
        book: &ClusterBook,
    ) -> DescribeLogDirsResponseData {
        let describe = |dir: &DescribedLogDir| {
            let logs = dir.logs.iter().flatten().map(|log| {
                let data = DescribeLogDirsPartition {
                    partition_index: log.partition.partition as i32,
                    partition_size: i64::try_from(log.size).unwrap_or(i64::MAX),
                    offset_lag: i64::try_from(log.lag).unwrap_or(i64::MAX),
                    is_future_key: log.is_future,
                    ..Default::default()
                };
                (&log.partition.topic, data)
            });
            let topics = by_topic(logs).into_iter().map(|(name, partitions)| DescribeLogDirsTopic {
                name: string(name.as_str()),
                partitions,
                ..Default::default()
            });
            // The sizes exist since version 4. A failed directory has none.
            let [total_bytes, usable_bytes] = match call.echo {
                Echo::Volume(it) if call.version >= 4 && dir.logs.is_ok() => {
                    [it.total_bytes, it.usable_bytes].map(|bytes| i64::try_from(bytes).unwrap_or(i64::MAX))
                }
                _ => [-1, -1],
            };
            DescribeLogDirsResult {
                error_code: error_of(&dir.logs),
                total_bytes,
                usable_bytes,
                log_dir: string(dir.name.as_deref().unwrap_or(&book.log_dir)),
                topics: topics.collect(),
                ..Default::default()
            }
        };
        if let [DescribedLogDir { logs: Err(error), .. }] = response.dirs[..]
            && error.is_denial()
        {
            // Version 3 has the first error for the whole request.
            let error_code = if call.version >= 3 { error.code() } else { 0 };
            return DescribeLogDirsResponseData { error_code, ..Default::default() };
        }
        DescribeLogDirsResponseData {
            results: response.dirs.iter().map(describe).collect(),
            ..Default::default()
        }
    }

    fn write_request(
        request: &DescribeLogDirsRequest,
        _: &mut Call,
        _: &ClusterBook,
    ) -> DescribeLogDirsRequestData {
        let topics = request.partitions.as_ref().map(|partitions| {
            let topics = by_topic(partitions.iter().map(|it| (&it.topic, it.partition as i32))).into_iter();
            let topic = |(name, partitions): (&TopicName, Vec<i32>)| DescribableLogDirTopic {
                topic: string(name.as_str()),
                partitions,
                ..Default::default()
            };
            topics.map(topic).collect()
        });
        DescribeLogDirsRequestData { topics, ..Default::default() }
    }

    fn read_response(
        data: DescribeLogDirsResponseData,
        _: &mut Call,
    ) -> Result<DescribeLogDirsResponse, FrameError> {
        let describe = |dir: &DescribeLogDirsResult| {
            let logs = dir.topics.iter().flat_map(|topic| {
                let name = TopicName(text(&topic.name));
                topic.partitions.iter().map(move |log| DescribedLog {
                    partition: named(&name, log.partition_index),
                    size: u64::try_from(log.partition_size).unwrap_or(0),
                    lag: u64::try_from(log.offset_lag).unwrap_or(0),
                    is_future: log.is_future_key,
                })
            });
            let name = Some(text(&dir.log_dir)).filter(|name| !name.is_empty());
            DescribedLogDir { name, logs: result(dir.error_code, logs.collect()) }
        };
        Ok(DescribeLogDirsResponse { dirs: data.results.iter().map(describe).collect() })
    }

    fn inject(data: &mut DescribeLogDirsResponseData, error: &InjectedError) {
        inject!(error, data: results [error_code]);
    }

    #[cfg(test)]
    fn samples() -> Vec<(DescribeLogDirsRequest, DescribeLogDirsResponse)> {
        use crate::tests::samples::*;

        let request = DescribeLogDirsRequest { partitions: Some(vec![orders(0), orders(2)]) };
        let response = DescribeLogDirsResponse {
            dirs: vec![DescribedLogDir {
                name: Some("/b".into()),
                logs: Ok(vec![DescribedLog { partition: orders(2), size: 77, lag: 3, is_future: true }]),
            }],
        };
        vec![(request, response)]
    }
}
