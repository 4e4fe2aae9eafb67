//! Does a consumer commit records that its program has not fetched?
//!
//! A tool that sets the offsets of a group fetches nothing. A consumer may commit an offset that a broker has given it.

use trial_model::{event::Exchange, protocol::NamedPartition, units::Offset};
use trial_scenario::words::moment;

use super::{
    ClientFinding,
    rule::{Check, Context, Observation, first_record, first_unfetched, is_commit, partition_named},
};
use crate::{findings::declare, found::Label, scene::Scene};

declare! {
    requirement(no_unfetched_commits);
    about "No program commits an offset beyond the records that it has fetched.";
    needs [Frames ProgramWork];
    leads_to [];
    finds ClientCommitsUnfetched "a client commits what it has not fetched";
}

#[derive(Default)]
pub(crate) struct Watch(Option<ClientFinding>);

impl Check for Watch {
    fn observe(&mut self, cx: Context<'_>, observation: Observation<'_>) {
        if let (Observation::Request(request), None) = (observation, &self.0)
            && is_commit(request)
        {
            self.0 = request.partitions.iter().find_map(|it| unfetched(cx, request, &it.0, it.1.offset?));
        }
    }

    fn finding(&self, _: Scene<'_>) -> Option<ClientFinding> {
        self.0.clone()
    }
}

fn unfetched(
    cx: Context<'_>,
    request: &Exchange,
    name: &NamedPartition,
    offset: Offset,
) -> Option<ClientFinding> {
    let (read, group, members) =
        (cx.process.reads.get(name)?, request.fields.group.as_ref()?, &cx.process.members);
    let ((fetch, asked), furthest) = (read.fetch?, *read.reached.last()?);
    let is_of_others = !members.is_empty() && members.iter().all(|it| it.group != *group);
    if offset <= furthest || read.listed.contains(&offset) || is_of_others {
        return None;
    }
    let partition = partition_named(cx.scene, name)?;
    let end = partition.high_watermark;
    // A commit beyond the log skips records that are yet to come.
    let next = |from: Offset| {
        first_record(partition, from..offset, read.read_committed)
            .or(Some(from.max(end)).filter(|it| *it < offset))
    };
    let first = first_unfetched(cx.scene, partition, furthest, next)?;
    let what = format!("commits {name} @{offset} at {}, but has not fetched @{first}", moment(cx.scene.at.0));
    Some(
        cx.finding(INFO, cx.scene.at, Some(request.nth), &what)
            .about(name, Some(first))
            .line(Label::Fetched, format!("{fetch}, from @{asked}; it has no record from @{furthest} on"))
            .line(Label::Commit, format!("{}, for group {group}", cx.cite(request)))
            .line(Label::Log, format!("the high watermark was {end}")),
    )
}
