//! Does an idempotent producer give other records a sequence number that a leader may have stored?
//!
//! The leader takes them for a retry: it acknowledges them, and does not append them. A number is free again only if its
//! batch was rejected, and never appended.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, Exchange},
    protocol::{ApiKey, ErrorCode, NamedPartition},
    units::{Offset, Sequence, TopicPartition},
};
use trial_scenario::words::moment;

use super::{
    ClientFinding,
    rule::{Check, Context, Observation, RequestRef, partition_named},
};
use crate::{findings::declare, found::Label, scene::Scene};

declare! {
    requirement(no_sequence_reuse);
    about "No program sends other records with the producer id, epoch and sequence number of a batch that may be stored.";
    needs [Frames Records ProgramWork];
    leads_to [];
    finds ClientReusesSequence "a client reuses a sequence number";
}

/// The partition, the producer id, the producer epoch and the first sequence number.
type BatchNumber = (TopicPartition, i64, i16, Sequence);

/// The last attempt to send a batch.
struct Attempt {
    request: RequestRef,
    response: Option<Result<(), ErrorCode>>,
    /// Where a leader has appended this or an earlier attempt.
    appended: Option<Offset>,
}

#[derive(Default)]
pub(crate) struct Watch {
    batches: BTreeMap<BatchNumber, Attempt>,
    found: Option<(BatchNumber, ClientFinding)>,
}

fn numbers<'a>(
    cx: Context<'a>,
    request: &'a Exchange,
) -> impl Iterator<Item = (&'a NamedPartition, BatchNumber)> {
    request.partitions.iter().filter_map(move |(name, it)| {
        let (id, epoch, sequence) =
            (request.fields.producer_id?, request.fields.producer_epoch?, it.sequence?);
        Some((name, (partition_named(cx.scene, name)?.id, id, epoch, Sequence(sequence as u32))))
    })
}

impl Check for Watch {
    fn observe(&mut self, cx: Context<'_>, observation: Observation<'_>) {
        match observation {
            Observation::Request(request) if request.api == ApiKey::Produce && self.found.is_none() => {
                for (name, number) in numbers(cx, request) {
                    let (before, request) = (self.batches.remove(&number), cx.cite(request));
                    let found = before.as_ref().and_then(|it| reuse(cx, name, number, it, request));
                    self.found = self.found.take().or(found.map(|it| (number, it)));
                    self.batches.insert(
                        number,
                        Attempt { request, response: None, appended: before.and_then(|it| it.appended) },
                    );
                }
            }
            Observation::Response { request, response } if request.api == ApiKey::Produce => {
                for (name, number) in numbers(cx, request) {
                    let Some((_, fields)) = response.partitions.iter().find(|it| it.0 == *name) else {
                        continue;
                    };
                    if let Some(attempt) = self.batches.get_mut(&number) {
                        attempt.response = Some(fields.error.map_or(Ok(()), Err));
                    }
                    if let (Some((reused, found)), Some(offset)) = (&mut self.found, fields.offset)
                        && (*reused, found.request, found.offset)
                            == (number, Some(request.nth), Some(offset.0))
                    {
                        let text = format!("acknowledged at @{offset}, the offset of the first batch");
                        found.evidence.push((Label::Then.text().into(), text));
                    }
                }
            }
            Observation::Other(Event::Appended { partition, base, producer: Some(it), .. }) => {
                if let Some(attempt) =
                    self.batches.get_mut(&(*partition, it.id.0 as i64, it.epoch.0 as i16, it.base_sequence))
                {
                    attempt.appended = Some(*base);
                }
            }
            _ => {}
        }
    }

    fn finding(&self, _: Scene<'_>) -> Option<ClientFinding> {
        self.found.clone().map(|it| it.1)
    }
}

fn reuse(
    cx: Context<'_>,
    name: &NamedPartition,
    number: BatchNumber,
    before: &Attempt,
    request: RequestRef,
) -> Option<ClientFinding> {
    let (partition, id, epoch, sequence) = number;
    if !cx
        .scene
        .history
        .wire
        .nodes
        .get(&cx.scene.node)?
        .changed_batches
        .contains(&(request.at, partition, sequence))
    {
        return None;
    }
    let response = match before.response {
        Some(Err(_)) if before.appended.is_none() => return None,
        Some(Err(error)) => format!("got {error}"),
        Some(Ok(())) => "was acknowledged".into(),
        None => "got no response".into(),
    };
    let appended =
        before.appended.map_or(String::new(), |it| format!("; the leader appended the batch at @{it}"));
    let what = format!(
        "reuses sequence number {} of {name} for other records at {}",
        sequence.0,
        moment(request.at.0)
    );
    Some(
        cx.finding(INFO, request.at, Some(request.nth), &what)
            .about(name, before.appended)
            .line(Label::First, format!("{} {response}{appended}", before.request))
            .line(Label::Second, format!("{request}, also with producer id {id} and producer epoch {epoch}")),
    )
}
