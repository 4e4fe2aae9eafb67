//! The application's poll loop.
//!
//! The application polls, processes the records, commits in its own way, and polls again. While the
//! application processes records, the consumer continues to send heartbeats, but cannot join a new
//! generation. `max.poll.interval.ms` limits the time between two polls.

use alloc::vec::Vec;
use core::time::Duration;

use super::{
    Consumer,
    group::{Group, JoinPreparation, is_cooperative},
    polling::MIN_PROCESSING_TIME,
};
use crate::{
    command::{ApplicationBehaviour, CommitTiming},
    event::{CommitReason, Event, HaltReason, MembershipEnd},
    machine::Effects,
    museum::Bug,
    time::{Instant, Now},
    units::{Offset, TopicPartition},
};

/// What the application is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ApplicationState {
    /// The application polls and gets records as they arrive.
    #[default]
    Polling,
    /// The application processes records until this time.
    Working(Instant),
    /// The application waits for a commit, and then continues with the next step.
    Committing(NextStep),
    /// The application does something else than polling, such as committing a transaction.
    Away,
    /// The application has closed the consumer.
    Closed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NextStep {
    Process,
    Poll,
    Leave,
}

/// The state of the application.
#[derive(Clone, Debug, Default)]
pub(super) struct PollLoop {
    /// How long the application takes per record, and when it commits.
    pub application: ApplicationBehaviour,
    pub state: ApplicationState,
    /// The end of the application's last poll. `max.poll.interval.ms` counts from here. Not used during a
    /// poll.
    pub polled_at: Instant,
    /// True if the application has started a poll that the consumer has not handled yet.
    pub polls_again: bool,
    /// The partitions and offset ranges of the records that the application is processing.
    pub given: Vec<(TopicPartition, Offset, Offset)>,
    pub records: u32,
    /// How long to pause after these records.
    pause_after: Duration,
    /// A commit that the scenario has requested while the application was busy. `true` if the application has
    /// to wait for the response.
    pub commits: Option<bool>,
    /// True if the application does something else before its next poll.
    pub leaves: bool,
}

impl PollLoop {
    pub fn is_polling(&self) -> bool {
        self.state == ApplicationState::Polling
    }

    /// Whether the application is in no call of the consumer.
    pub fn is_elsewhere(&self) -> bool {
        matches!(self.state, ApplicationState::Working(_) | ApplicationState::Away)
    }

    /// When the application will have processed its records.
    pub fn works_until(&self) -> Option<Instant> {
        if let ApplicationState::Working(until) = self.state { Some(until) } else { None }
    }

    /// Adds records that a poll returns.
    pub fn add_records(&mut self, partition: TopicPartition, from: Offset, to: Offset, records: u32) {
        self.given.push((partition, from, to));
        self.records += records;
    }

    /// When the application will continue by itself.
    pub fn wakes_at(&self, now: Now) -> Option<Instant> {
        match self.state {
            ApplicationState::Working(until) => Some(until),
            ApplicationState::Polling if self.polls_again => Some(now.monotonic),
            ApplicationState::Polling
            | ApplicationState::Committing(_)
            | ApplicationState::Away
            | ApplicationState::Closed => None,
        }
    }

    /// Starts to process the records of a poll. That takes at least `least`.
    fn process(&mut self, now: Now, least: Duration) {
        let wait = self.application.per_record * self.records + core::mem::take(&mut self.pause_after);
        self.state = ApplicationState::Working(now.monotonic + wait.max(least));
    }

    fn poll(&mut self) {
        if self.leaves {
            self.state = ApplicationState::Away;
        } else {
            self.state = ApplicationState::Polling;
            self.polls_again = true;
        }
    }

    /// The application stops polling as soon as it has processed its records. `max.poll.interval.ms` counts.
    pub fn leave(&mut self, now: Now) {
        self.leaves = true;
        if self.state == ApplicationState::Polling {
            self.polled_at = now.monotonic;
            self.state = ApplicationState::Away;
        }
    }

    /// Whether the application has processed its records and does something else.
    pub fn is_away(&self) -> bool {
        self.state == ApplicationState::Away
    }

    /// The application polls again.
    pub fn come_back(&mut self) {
        self.leaves = false;
        if self.is_away() {
            self.poll();
        }
    }
}

impl Group {
    /// True if a poll may return records. While an eager member commits before it revokes its partitions, a
    /// poll returns none. Otherwise the position would get ahead of the offset that the member commits.
    pub fn allows_delivery(&self, cooperative: bool) -> bool {
        let gives_up = self.preparation == JoinPreparation::Committing && !cooperative;
        self.poll_loop.is_polling() && !gives_up && self.closing.is_none() && !self.dead
    }
}

impl Consumer {
    /// Whether a poll of the application may return records now.
    pub(super) fn can_deliver(&self) -> bool {
        // BUG(fetch-continues-during-revoke-commit, KAFKA-14196): an eager member still returns records while
        // it commits its offsets before a rebalance. The next owner returns them again.
        let reads_on = is_cooperative(&self.config) || self.museum.has(Bug::FetchContinuesDuringRevokeCommit);
        self.group.as_ref().is_none_or(|group| group.allows_delivery(reads_on))
    }

    /// Starts to process the records that a poll has returned, if there are any.
    pub(super) fn start_processing(&mut self, now: Now) {
        let Some(group) = self.group.as_mut().filter(|group| !group.poll_loop.given.is_empty()) else {
            return;
        };
        group.poll_loop.polled_at = now.monotonic;
        if group.poll_loop.application.commits == CommitTiming::Before {
            self.commit_and(now, NextStep::Process);
        } else {
            group.poll_loop.process(now, MIN_PROCESSING_TIME);
        }
    }

    /// Commits the current positions, waits for the response, and continues with `next`.
    fn commit_and(&mut self, now: Now, next: NextStep) {
        let why = if next == NextStep::Leave { CommitReason::Closed } else { CommitReason::Sync };
        if let Some(group) = &mut self.group {
            group.poll_loop.state = ApplicationState::Committing(next);
        }
        if !self.commit(now, why) {
            self.application_commit_finished(now);
        }
    }

    /// The commit that the application waited for has succeeded or failed.
    pub(super) fn application_commit_finished(&mut self, now: Now) {
        let Some(group) = &mut self.group else { return };
        match group.poll_loop.state {
            ApplicationState::Committing(NextStep::Process) => {
                group.poll_loop.process(now, MIN_PROCESSING_TIME)
            }
            ApplicationState::Committing(NextStep::Poll) => group.poll_loop.poll(),
            ApplicationState::Committing(NextStep::Leave) => group.poll_loop.state = ApplicationState::Closed,
            ApplicationState::Polling
            | ApplicationState::Working(_)
            | ApplicationState::Away
            | ApplicationState::Closed => {}
        }
    }

    /// Finishes the records whose processing time is over, and commits or polls next.
    pub(super) fn finish_processing(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        let ApplicationState::Working(until) = group.poll_loop.state else { return };
        if until > now.monotonic {
            return;
        }
        let given = core::mem::take(&mut group.poll_loop.given);
        group.poll_loop.records = 0;
        for (partition, from, to) in &given {
            effects.note(Event::Processed { partition: *partition, from: *from, to: *to });
        }
        if group.poll_loop.pause_after > Duration::ZERO {
            return group.poll_loop.process(now, MIN_PROCESSING_TIME);
        }
        let commits = group.poll_loop.application.commits;
        let told = group.poll_loop.commits.take();
        if told == Some(true) || (commits == CommitTiming::After && !given.is_empty()) {
            return self.commit_and(now, NextStep::Poll);
        }
        group.poll_loop.poll();
        if told == Some(false) || (commits == CommitTiming::AfterAsync && !given.is_empty()) {
            self.commit(now, CommitReason::Async);
        }
    }

    /// The application pauses for this long before it polls again.
    pub(super) fn stall(&mut self, now: Now, long: Duration) {
        let Some(group) = &mut self.group else {
            let until = now.monotonic + long;
            self.polls_at = Some(self.polls_at.map_or(until, |at| at.max(until)));
            return;
        };
        match &mut group.poll_loop.state {
            ApplicationState::Polling => {
                group.poll_loop.polled_at = now.monotonic;
                group.poll_loop.state = ApplicationState::Working(now.monotonic + long);
            }
            ApplicationState::Working(until) => *until = *until + long,
            ApplicationState::Committing(_) => group.poll_loop.pause_after += long,
            ApplicationState::Away | ApplicationState::Closed => {}
        }
    }

    /// Commits as soon as the application has processed its records. With `waits` the application waits for
    /// the response.
    pub(super) fn commit_now(&mut self, now: Now, waits: bool) {
        let Some(group) = &mut self.group else { return };
        if !group.poll_loop.is_polling() {
            group.poll_loop.commits = Some(waits);
        } else if waits {
            group.poll_loop.polled_at = now.monotonic;
            self.commit_and(now, NextStep::Poll);
        } else {
            self.commit(now, CommitReason::Async);
        }
    }

    /// Closes the consumer. A group member first processes its records, commits and leaves. All of this may
    /// take up to `request.timeout.ms`.
    pub(super) fn close(&mut self, now: Now, effects: &mut Effects) {
        match &mut self.group {
            Some(group) if !group.dead => {
                let until = now.monotonic + self.config.request_timeout_ms;
                group.closing.get_or_insert(until);
            }
            _ => halt(effects),
        }
    }

    /// Takes the next step of closing the consumer.
    pub(super) fn continue_closing(&mut self, now: Now, effects: &mut Effects) {
        let Some(group) = &mut self.group else { return };
        let Some(until) = group.closing else { return };
        if until <= now.monotonic || group.dead {
            return halt(effects);
        }
        group.wait(until);
        // BUG(close-commits-unprocessed, none: a mutant): does not wait until the records of the last poll are processed.
        let is_working = matches!(group.poll_loop.state, ApplicationState::Working(_));
        if group.poll_loop.is_polling() || is_working && self.museum.has(Bug::CloseCommitsUnprocessed) {
            if self.config.enable_auto_commit {
                self.commit_and(now, NextStep::Leave);
                self.send_commits(now, effects);
            } else {
                group.poll_loop.state = ApplicationState::Closed;
            }
        }
        let Some(group) = &mut self.group else { return };
        if group.poll_loop.state != ApplicationState::Closed {
            return;
        }
        if group.topics.is_some() {
            self.leave(now, MembershipEnd::Left, true, effects);
        }
        let Some(group) = &mut self.group else { return };
        group.topics = None;
        let mut waits = group.coordinator.is_some_and(|coordinator| group.net.count(coordinator) > 0);
        if let Some(own) = group.zookeeper() {
            waits = !own.close();
        }
        if !waits {
            halt(effects);
        }
    }
}

fn halt(effects: &mut Effects) {
    if effects.halt.is_none() {
        effects.note(Event::Halted { why: HaltReason::Shutdown });
        effects.halt = Some(HaltReason::Shutdown);
    }
}
