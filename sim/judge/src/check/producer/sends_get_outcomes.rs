//! Does a producer tell its application what has become of each call? (`WB-Outcome`)

use std::{collections::VecDeque, time::Duration};

use trial_model::{
    event::{Event, EventKind, RecordTag},
    machine::{Input, command::NodeCommand},
    protocol::{ErrorCode, transactions::TransactionResult},
    time::Instant,
};

use super::{Finding, Inspect, declare};
use crate::monitor::{Breach, InFlight, Process, Sent, Step};

declare! {
    safety(sends_get_outcomes, "WB-Outcome").early();
    about "A producer takes or fails the records of its application in their order, within max.block.ms. A retriable error is not fatal for it. It leaves a commit in doubt only if the application has asked for one.";
    judged_by Inspect: SendsGetOutcomes;
    leads_to [];
    relies_on Nothing;
    finds ProducerMisleads "{node} misleads its application about {detail}";
}

struct SendsGetOutcomes;

impl Inspect for SendsGetOutcomes {
    fn monitor(&self, process: Process<'_>) -> Option<Box<dyn Inspect>> {
        let (config, _) = process.producer()?;
        let max_block = config.transactional_id.0.is_empty().then_some(config.max_block_ms);
        Some(Box::new(Calls { max_block, ..Calls::default() }))
    }
}

#[derive(Default)]
struct Calls {
    max_block: Option<Duration>,
    /// The records that are neither in a batch nor failed.
    waiting: VecDeque<RecordTag>,
    /// Whether the application has asked to commit its latest transaction.
    commits: bool,
}

impl Inspect for Calls {
    fn takes(&mut self, _: Instant, input: &Input, _: Option<Sent>) {
        if let Input::Told(command) = input
            && let NodeCommand::Send(record) = &**command
        {
            self.waiting.push_back(record.tag);
        }
    }

    fn stepped(&mut self, step: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        let wrong = |about, but: String| {
            Err(Breach::new(Finding::ProducerMisleads, "misleads its application about", about, but))
        };
        for event in step.events {
            match event {
                Event::RecordSent { tag, .. } => {
                    if let Some(first) = self.waiting.pop_front().filter(|first| first != tag) {
                        return wrong(
                            "a record",
                            format!("it takes record {}, and has dropped record {}", tag.0, first.0),
                        );
                    }
                }
                Event::RecordFailed { tag, partition: None, .. } => {
                    if let Some(nth) = self.waiting.iter().position(|it| it == tag) {
                        self.waiting.remove(nth);
                    }
                }
                Event::TransactionOpened { .. } => self.commits = false,
                Event::TransactionEnding { result: TransactionResult::Commit, .. } => self.commits = true,
                Event::TransactionFailed { maybe_committed: true, .. } if !self.commits => {
                    return wrong("a commit", "it is in doubt, although no commit was requested".into());
                }
                // After a call that has timed out, the application itself closes the producer.
                Event::TransactionFailed { error, fatal: true, .. }
                    if (error.is_retriable() || *error == ErrorCode::MessageTooLarge)
                        && !step.has(EventKind::TransactionCallTimedOut) =>
                {
                    return wrong("an error", format!("it calls {error} fatal, and an abort would do"));
                }
                _ => {}
            }
        }
        match self.waiting.front() {
            // Only the calls of a transaction may wait without a limit.
            Some(first) if self.max_block.is_some_and(|most| (step.deadline)().since(step.now) > most) => {
                wrong(
                    "a record",
                    format!("record {} is in no batch, and does not fail within max.block.ms", first.0),
                )
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        config::ProducerConfig, event::Payload, machine::command::NewRecord, node::Role, time::Timestamp,
        units::TopicPartition,
    };

    use super::*;
    use crate::monitor::testing::Script;

    fn producer() -> Script {
        Script::new(check(), Role::Producer(ProducerConfig::default()))
    }

    #[test]
    fn a_record_that_is_left_out_must_fail() {
        let send = |tag| {
            let (tag, topic, headers) = (RecordTag(tag), "orders".into(), Vec::new());
            let record =
                NewRecord { tag, topic, partition: None, key: None, value: None, headers, timestamp: None };
            Input::Told(Box::new(NodeCommand::Send(record)))
        };
        let both = || producer().takes(send(1)).takes(send(2));
        let (partition, error) = (TopicPartition::METADATA, ErrorCode::RequestTimedOut);
        let second = Event::RecordSent {
            tag: RecordTag(2),
            partition,
            value: Payload::of(None, None),
            timestamp: Timestamp(0),
        };
        let fails = Event::RecordFailed { tag: RecordTag(1), partition: None, error, maybe_written: false };
        assert_eq!(both().says(fails).says(second.clone()).breach(), None);
        assert_eq!([60_000, 60_001].map(|it| both().sleeps(it).breach()), [None, Some("a record")]);
        assert_eq!(both().says(second).breach(), Some("a record"));
    }

    #[test]
    fn a_failure_is_no_worse_than_its_cause() {
        let fails = |error, fatal, maybe_committed| {
            let transactional_id = "t".into();
            producer()
                .says(Event::TransactionFailed { transactional_id, nth: 1, error, fatal, maybe_committed })
                .breach()
        };
        assert_eq!(fails(ErrorCode::ProducerFenced, true, false), None);
        assert_eq!(fails(ErrorCode::RequestTimedOut, false, false), None);
        assert_eq!(fails(ErrorCode::RequestTimedOut, true, false), Some("an error"));
        assert_eq!(fails(ErrorCode::ProducerFenced, true, true), Some("a commit"));
    }
}
