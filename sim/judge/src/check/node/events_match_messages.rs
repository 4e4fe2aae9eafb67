//! Does a node report what its messages show? (`WB-Reported`)
//!
//! Most checks judge events. An event that is missing would let them pass in silence.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    broker::Broker,
    event::{Event, GroupState},
    machine::Outgoing,
    node::{Node, Role},
    protocol::{Request, Response},
    units::{GroupId, MemberId},
};

use super::{Finding, Inspect, Rest, declare};
use crate::monitor::{Breach, InFlight, Process, Step};

declare! {
    safety(events_match_messages, "WB-Reported").early();
    about "A broker reports each write that it acknowledges, each read and divergence that it returns, each ISR that it proposes, and each change of a group. With simulated threads it reports each response.";
    judged_by Inspect: EventsMatchMessages;
    leads_to [];
    relies_on Nothing;
    finds EventMissing "{node} does not report {detail}";
}

struct EventsMatchMessages;

impl Inspect for EventsMatchMessages {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        let (Role::Broker(_) | Role::BrokerOnZooKeeper(..)) = process.role else { return None };
        Some(Box::new((
            Reported { has_threads: process.has_threads, ..Reported::default() },
            Rosters::default(),
        )))
    }
}

/// The events that no message has used up. An event comes first, and its message may never leave.
#[derive(Default)]
struct Reported {
    has_threads: bool,
    writes: usize,
    reads: usize,
    divergences: usize,
    proposals: usize,
    responses: usize,
}

fn use_up(reported: &mut usize, sent: usize, what: &'static str) -> Result<(), Breach> {
    let missing = || {
        Breach::new(Finding::EventMissing, "does not report", what, "its messages show more than its events")
    };
    *reported = reported.checked_sub(sent).ok_or_else(missing)?;
    Ok(())
}

impl Reported {
    fn answers(&mut self, response: &Response) -> Result<(), Breach> {
        match response {
            Response::Produce(it) => use_up(
                &mut self.writes,
                it.partitions.iter().filter(|it| it.result.is_ok()).count(),
                "a write",
            )?,
            Response::Fetch(it) => {
                for it in &it.partitions {
                    use_up(&mut self.reads, usize::from(!it.batches.is_empty()), "a read")?;
                    use_up(&mut self.divergences, usize::from(it.diverging_epoch.is_some()), "a divergence")?;
                }
            }
            _ => {}
        }
        use_up(&mut self.responses, usize::from(self.has_threads), "a response")
    }
}

impl Inspect for Reported {
    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        for event in step.events {
            match event {
                Event::ProduceAnswered { error: None, .. } => self.writes += 1,
                Event::ReadServed { .. } => self.reads += 1,
                Event::DivergenceFound { .. } => self.divergences += 1,
                Event::IsrProposed { .. } | Event::IsrProposalFailed { retried: true, .. } => {
                    self.proposals += 1
                }
                Event::RequestDone { .. } => self.responses += 1,
                _ => {}
            }
        }
        for mail in step.mail {
            if let Outgoing::Reply { response, .. } = mail {
                self.answers(response.throttle_and_rest().1)?;
            } else if let Outgoing::Request { request, .. } = mail
                && let Request::AlterPartition(it) = &**request
            {
                use_up(&mut self.proposals, it.partitions.len(), "an ISR proposal")?;
            }
        }
        Ok(())
    }
}

/// The groups of a broker, as its events since the last load describe them.
#[derive(Default)]
struct Rosters(BTreeMap<GroupId, Roster>);

#[derive(PartialEq)]
struct Roster {
    members: BTreeSet<MemberId>,
    /// With the generation, or the group epoch.
    state: Option<(GroupState, i32)>,
}

/// `None` also for a group that a log with gaps has left with both protocols.
fn roster(broker: &Broker, id: &GroupId) -> Option<Roster> {
    broker.coordinators().find_map(|it| match (it.classic(id), it.state()?.consumer(id)) {
        (Some(it), None) => Some(Roster {
            members: it.members.keys().cloned().collect(),
            state: Some((it.state, it.generation)),
        }),
        (None, Some(it)) => Some(Roster {
            members: it.members().keys().cloned().collect(),
            state: Some((it.state(), it.epoch())),
        }),
        _ => None,
    })
}

impl Inspect for Rosters {
    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        for event in step.events {
            match event {
                Event::MemberAdded { group, member, .. } => {
                    _ = self.0.get_mut(group).map(|it| it.members.insert(member.clone()))
                }
                Event::MemberRemoved { group, member, .. } => {
                    _ = self.0.get_mut(group).map(|it| it.members.remove(member))
                }
                Event::GroupStateChanged { group, state: GroupState::Dead, .. } => _ = self.0.remove(group),
                Event::GroupStateChanged { group, state, generation, members, .. } => {
                    let first = || Roster { members: members.iter().cloned().collect(), state: None };
                    self.0.entry(group.clone()).or_insert_with(first).state = Some((*state, *generation));
                }
                Event::CoordinatorUnloaded { .. } => self.0.clear(),
                // A group with both protocols is reported twice.
                Event::CoordinatorLoaded { .. } => {
                    self.0.retain(|id, _| matches!(step.state, Node::Broker(it) if roster(it, id).is_some()));
                }
                _ => {}
            }
        }
        Ok(())
    }

    fn rests(&mut self, step: &Step<'_>, _: &InFlight, _: Rest<'_>) -> Result<(), Breach> {
        let Node::Broker(broker) = step.state else { return Ok(()) };
        for (id, told) in &self.0 {
            if roster(broker, id)
                .is_some_and(|it| it != *told && !(it.members.is_empty() && told.members.is_empty()))
            {
                let but = format!("group {id} has other members or another state than its events say");
                return Err(Breach::new(
                    Finding::EventMissing,
                    "does not report",
                    "a change of a group",
                    but,
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        config::BrokerConfig,
        protocol::{
            ErrorCode,
            fetch::{EpochEnd, FetchResponse, PartitionFetched},
        },
        units::{LeaderEpoch, NodeId, Offset, TopicPartition},
    };

    use super::*;
    use crate::monitor::testing::Script;

    #[test]
    fn each_message_needs_an_event_of_its_own() {
        let (partition, epoch, end) = (TopicPartition::METADATA, LeaderEpoch(1), Offset(5));
        let mut fetched = PartitionFetched::refused(partition.into(), ErrorCode::InvalidRequest);
        (fetched.error, fetched.diverging_epoch) = (None, Some(EpochEnd { epoch, end }));
        let response = Response::Fetch(FetchResponse { partitions: vec![fetched] });
        let once = Script::new(check(), Role::Broker(BrokerConfig::default()))
            .says(Event::DivergenceFound { partition, reader: NodeId::broker(1), epoch, end })
            .answers(response.clone());
        assert_eq!(once.breach(), None);
        assert_eq!(once.answers(response).breach(), Some("a divergence"));
    }
}
