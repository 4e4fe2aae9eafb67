//! Does a node report what its messages show? (`WB-Reported`)
//!
//! Most checks judge events. An event that is missing would let them pass in silence.

use trial_model::{
    event::Event,
    machine::Outgoing,
    node::Role,
    protocol::{Request, Response},
};

use super::{Finding, Inspect, declare};
use crate::judge::monitor::{Breach, InFlight, Monitor, Process, Step};

declare! {
    safety(events_match_messages, "WB-Reported").early();
    about "A broker reports each write that it acknowledges, each read and divergence that it returns, and each ISR that it proposes. With simulated threads it reports each response.";
    judged_by Inspect: EventsMatchMessages;
    leads_to [];
    finds EventMissing "{node} does not report {detail}";
}

struct EventsMatchMessages;

impl Inspect for EventsMatchMessages {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Monitor>> {
        let (Role::Broker(_) | Role::BrokerOnZooKeeper(..)) = process.role else { return None };
        Some(Box::new(Reported { has_threads: process.has_threads, ..Reported::default() }))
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

impl Monitor for Reported {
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
    use crate::judge::monitor::testing::Script;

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
