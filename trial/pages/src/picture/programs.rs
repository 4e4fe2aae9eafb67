//! The facts of the scene of programs: their processes, and what their requests show of groups and partitions.

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, Exchange},
    protocol::{ApiKey, NamedPartition},
    units::{GroupId, NodeId, NodeRole},
};
use trial_sim::{judge::programs::how_it_ends, trace::names::RunNames};

use super::facts::{FactValue, count, text};

/// The group and the partitions that a program has in it, if this event changes them.
pub fn assignment(event: &Event) -> Option<(&GroupId, impl Iterator<Item = &NamedPartition>)> {
    let (message, leaves) = match event {
        Event::ProgramResponse { response } if response.fields.assigned.is_some() => (response, false),
        Event::ProgramRequest { request } => match request.api {
            ApiKey::JoinGroup if request.fields.assigned.is_some() => (request, false),
            ApiKey::LeaveGroup => (request, true),
            // A member leaves with a negative member epoch, and joins with 0.
            ApiKey::ConsumerGroupHeartbeat | ApiKey::ShareGroupHeartbeat
                if request.fields.generation? <= 0 =>
            {
                (request, true)
            }
            _ => return None,
        },
        _ => return None,
    };
    Some((message.fields.group.as_ref()?, message.partitions.iter().filter(move |_| !leaves).map(|it| &it.0)))
}

type ProgramFact = (&'static str, Vec<FactValue>);

/// Leaves out the facts that only repeat the last one of their process, kind and subject.
#[derive(Default)]
pub(super) struct ProgramFacts {
    last: BTreeMap<(NodeId, &'static str, Option<FactValue>), Vec<FactValue>>,
}

impl ProgramFacts {
    pub fn of(&mut self, node: NodeId, event: &Event, names: &RunNames) -> Vec<ProgramFact> {
        let mut facts = match event {
            Event::ProgramStarted {} => {
                self.last.retain(|key, _| key.0 != node);
                vec![("program.start", Vec::new())]
            }
            Event::ProgramEnded { status, asked } => {
                vec![(
                    "program.end",
                    vec![text(&how_it_ends(*status)), count(u8::from(*status != 0 && !asked))],
                )]
            }
            Event::ProgramDisconnected { peer, why, .. } if peer.role() == NodeRole::Broker => {
                vec![("program.error", vec![text(&names.node_name(*peer)), text(why)])]
            }
            Event::ProgramCommitted { group, partition, offset } => {
                vec![(
                    "program.commit",
                    vec![text(&names.partition_name(*partition)), count(offset.0), text(group)],
                )]
            }
            Event::ProgramRequest { request } if request.api == ApiKey::Fetch => {
                let asked = request
                    .partitions
                    .iter()
                    .filter_map(|(name, it)| Some(vec![text(name), count(it.offset?.0)]));
                asked.map(|values| ("program.fetch", values)).collect()
            }
            Event::ProgramResponse { response } => of_response(response, names),
            _ => Vec::new(),
        };
        if let Some((group, partitions)) = assignment(event) {
            facts.push((
                "program.own",
                [text(group)].into_iter().chain(partitions.map(|it| text(it))).collect(),
            ));
        }
        facts.retain(|(kind, values)| {
            self.last.insert((node, kind, values.first().cloned()), values.clone()).as_ref() != Some(values)
        });
        facts
    }
}

/// An error lasts until the next response of its API or its broker. A fact without an error ends it.
fn of_response(response: &Exchange, names: &RunNames) -> Vec<ProgramFact> {
    let error = [text(&response.api.name())].into_iter().chain(response.error().map(|it| text(&it)));
    let mut facts = vec![
        ("program.error", error.collect()),
        ("program.error", vec![text(&names.node_name(response.broker))]),
    ];
    let kind = match response.api {
        ApiKey::Produce => "program.produce",
        ApiKey::Fetch | ApiKey::ShareFetch => "program.fetch",
        _ => return facts,
    };
    facts.extend(
        response.partitions.iter().filter_map(|(name, it)| Some((kind, vec![text(name), count(it.end?.0)]))),
    );
    facts
}
