//! The messages that carry the records of a partition, or the news of them. Each was sent in the run.

use std::collections::BTreeMap;

use trial_model::{
    protocol::ApiKey,
    time::Instant,
    units::{NodeId, NodeRole, TopicPartition},
};
use trial_sim::{
    trace::{
        InputKind,
        causes::{CausalTrace, MessageContent, StepId},
    },
    world::director::workload::BuiltInClients,
};

use super::{
    excerpt::Excerpt,
    logs::PartitionLog,
    nodes::NodeNumbers,
    rows::{NONE, number, took},
};

/// A message, with the step that sent it.
pub struct Message<'a> {
    pub sent_by: StepId,
    pub sent: Instant,
    /// `None` if it was lost.
    pub arrived: Option<Instant>,
    pub from: NodeId,
    pub to: NodeId,
    pub api: ApiKey,
    pub is_response: bool,
    pub content: &'a [MessageContent],
}

/// The messages of some APIs within the time of the film, in the order in which they were sent.
pub fn messages<'a>(record: &'a CausalTrace, excerpt: &Excerpt, apis: &[ApiKey]) -> Vec<Message<'a>> {
    let sent = |sent_by: StepId, to, api, is_response| {
        let sender = record.steps.get(sent_by).filter(|it| excerpt.has(it.at) && apis.contains(&api))?;
        let (sent, from, content) = (sender.at, sender.node, &sender.sent[..]);
        let is_own = !BuiltInClients::include(from) && !BuiltInClients::include(to);
        is_own.then_some(Message { sent_by, sent, arrived: None, from, to, api, is_response, content })
    };
    let arrived = record.steps.iter().filter(|step| excerpt.has(step.at)).filter_map(|step| {
        let (api, is_response) = match step.input {
            InputKind::Request(api, _) => (api, false),
            InputKind::Response(api, _) => (api, true),
            _ => return None,
        };
        Some(Message {
            arrived: Some(step.at),
            content: &step.got,
            ..sent(step.cause?, step.node, api, is_response)?
        })
    });
    // A record of a part of a run takes the messages that leave the part for lost.
    let lost = record.lost.iter().filter(|_| excerpt.is_whole);
    let mut all: Vec<Message<'_>> =
        arrived.chain(lost.filter_map(|it| sent(it.sent_by, it.to, it.api, it.is_response))).collect();
    all.sort_by_key(|message| (message.sent, message.sent_by));
    all
}

/// Adds the flights of all partitions.
pub fn add(
    record: &CausalTrace,
    excerpt: &Excerpt,
    logs: &mut BTreeMap<TopicPartition, PartitionLog>,
    nodes: &mut NodeNumbers,
) {
    for log in logs.values_mut() {
        log.served.values_mut().for_each(|served| served.reverse());
    }
    for message in messages(record, excerpt, &[ApiKey::Produce, ApiKey::Fetch]) {
        for (id, log) in logs.iter_mut() {
            if let Some((kind, numbers)) = flight(&message, *id, log, nodes) {
                let lasted = message.arrived.map_or(NONE, |at| took(message.sent, at));
                let way = [lasted, nodes.of(message.from), nodes.of(message.to)];
                log.flights.add(message.sent, kind, way.into_iter().chain(numbers));
            }
        }
    }
}

/// What a message carries of one partition.
fn flight(
    message: &Message<'_>,
    id: TopicPartition,
    log: &mut PartitionLog,
    nodes: &mut NodeNumbers,
) -> Option<(char, Vec<i64>)> {
    let mut content = message.content.iter();
    match (message.api, message.is_response) {
        (ApiKey::Produce, false) => content.find_map(|it| match it {
            MessageContent::Batch { partition, crc, count, .. } if *partition == id => {
                Some(('p', vec![log.batches.get(crc)?.0.nth, i64::from(*count)]))
            }
            _ => None,
        }),
        (ApiKey::Produce, true) => match log.answers.get(&message.sent_by) {
            Some((first, count)) if first.producer == nodes.of(message.to) => {
                Some(('k', vec![first.nth, *count]))
            }
            _ => {
                content.any(|it| *it == MessageContent::Produced { partition: id }).then(|| ('r', Vec::new()))
            }
        },
        (_, false) => content.find_map(|it| match it {
            MessageContent::Fetch { partition, offset, replica: true, .. } if *partition == id => {
                Some(('q', vec![number(offset.0)]))
            }
            _ => None,
        }),
        (_, true) => {
            // The response has what its broker has read last for this reader.
            let waiting = log.served.get_mut(&(message.from, message.to))?;
            let served = std::iter::from_fn(|| waiting.pop_if(|it| it.step <= message.sent_by)).last()?;
            let kind = if message.to.role() == NodeRole::Broker { 'c' } else { 'g' };
            Some((kind, vec![number(served.from.0), number(served.end.0 - served.from.0)]))
        }
    }
}
