//! Does a consumer's position jump over records that its program never fetches?
//!
//! A first position is no jump: it may come from a database. Nor is a seek to an offset that ListOffsets has returned, unless
//! an error came before. Then it may be a reset.

use std::ops::Range;

use trial_model::{
    event::Exchange,
    protocol::{ApiKey, ErrorCode, NamedPartition},
    units::{Offset, TopicPartition},
};
use trial_scenario::words::moment;

use super::{
    ClientFinding,
    process::has_closed,
    rule::{Check, Context, Observation, Setback, first_record, first_unfetched, partition_named},
};
use crate::{findings::declare, found::Label, scene::Scene};

declare! {
    requirement(no_skipped_offsets);
    about "No program moves its position past records that it never fetches, except by a seek to the end or to a time.";
    needs [Frames Assignments ProgramWork];
    leads_to [];
    finds ClientSkipsOffsets "a client skips offsets";
}

#[derive(Default)]
pub(crate) struct Watch {
    /// Each counts unless the program comes back for the records.
    jumps: Vec<Jump>,
}

struct Jump {
    partition: TopicPartition,
    offsets: Range<Offset>,
    read_committed: bool,
    finding: ClientFinding,
}

impl Check for Watch {
    fn observe(&mut self, cx: Context<'_>, observation: Observation<'_>) {
        if let Observation::Request(request) = observation
            && request.api == ApiKey::Fetch
        {
            self.jumps
                .extend(request.partitions.iter().filter_map(|it| jump(cx, request, &it.0, it.1.offset?)));
        }
    }

    fn finding(&self, end: Scene<'_>) -> Option<ClientFinding> {
        self.jumps.iter().find_map(|it| {
            let partition = end.cluster.partition(it.partition)?;
            let next = |from| partition.transactions.next_readable(from, it.offsets.end, it.read_committed);
            let first =
                first_unfetched(Scene { node: it.finding.node, ..end }, partition, it.offsets.start, next)?;
            Some(ClientFinding { offset: Some(first.0), ..it.finding.clone() })
        })
    }
}

fn jump(cx: Context<'_>, request: &Exchange, name: &NamedPartition, to: Offset) -> Option<Jump> {
    let read = cx.process.reads.get(name).filter(|it| !it.reached.contains(&to))?;
    let ((before, asked), from) = (read.fetch?, read.position()?);
    let is_listed = read.listed.contains(&to);
    let is_new_consumer = before.connection != request.connection && has_closed(cx.scene, before.connection);
    // After an eager rebalance a consumer finds all its positions anew.
    let is_reassigned =
        cx.process.members.iter().any(|it| it.assigned.contains(name) && it.assigned_at > before.at);
    if is_reassigned || ((is_new_consumer || is_listed) && read.setbacks.is_none()) {
        return None;
    }
    let partition = partition_named(cx.scene, name)?;
    let first = first_record(partition, from..to, read.read_committed)?;
    let what = format!("skips {name} @{first}..{to} at {}", moment(cx.scene.at.0));
    let got = if from > asked { format!(", returned the records before @{from}") } else { String::new() };
    let is_reset =
        read.setbacks.is_some_and(|it| matches!(it.last, Setback::Error(_, ErrorCode::OffsetOutOfRange)));
    let cause = match is_listed {
        true if is_reset => "it has taken that offset from LIST_OFFSETS: see auto.offset.reset",
        true => {
            "unknown: the offset is from LIST_OFFSETS, by auto.offset.reset or by a seek of the application"
        }
        false => "unknown: a seek of the application looks the same",
    };
    let finding = cx
        .finding(INFO, cx.scene.at, Some(request.nth), &what)
        .about(name, Some(first))
        .line(Label::Fetched, format!("{before}, from @{asked}{got}"))
        .line(Label::Failed, read.setbacks.map(|it| it.last.to_string()))
        .line(Label::Then, format!("{}, from @{to}", cx.cite(request)))
        .line(Label::Cause, cause.to_string());
    let offsets = first..to.min(partition.high_watermark);
    Some(Jump { partition: partition.id, offsets, read_committed: read.read_committed, finding })
}
