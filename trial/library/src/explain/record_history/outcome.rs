//! Says what became of a record. A sentence lists events; it claims no cause, and not what a program has processed.

use std::collections::BTreeSet;

use trial_model::units::{GroupId, NodeId, NodeRole};
use trial_sim::trace::names::RunNames;

use super::follower::{RecordFollower, Sighting, Stage};
use crate::report::words::{brief, seconds};

/// A sentence names a crash or a rebalance within so many nanoseconds after a commit or the last fetch.
const SOON: u64 = 10_000_000_000;

pub(super) struct RecordOutcome {
    pub text: String,
    pub turning_point: usize,
    /// The numbers of the events in the text.
    pub cited: Vec<usize>,
    severity: Severity,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Severity {
    Unreadable,
    Missed,
    Repeated,
    Unfinished,
    Interrupted,
    Usual,
}

/// A group, or a consumer without one.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Subscriber<'a> {
    Group(&'a GroupId),
    Alone(NodeId),
}

struct Narrator<'a> {
    follower: &'a RecordFollower,
    names: &'a RunNames,
}

impl RecordFollower {
    /// The worst first. Empty if no log has had the record.
    pub(super) fn outcomes(&self, names: &RunNames) -> Vec<RecordOutcome> {
        let Some(stored) = self.all(Stage::Appended).next_back().or(self.all(Stage::Replicated).next())
        else {
            return Vec::new();
        };
        let it = Narrator { follower: self, names };
        let mut all: Vec<_> = (0..self.logs.versions.len()).filter_map(|nth| it.in_log(nth)).collect();
        let is_readable = all.len() < self.logs.versions.len();
        if is_readable || self.all(Stage::Fetched).next().is_some() {
            let groups = self.consumers.groups.iter();
            let subscribers: BTreeSet<_> = groups
                .map(|(node, group)| group.as_ref().map_or(Subscriber::Alone(*node), Subscriber::Group))
                .collect();
            all.extend(subscribers.iter().map(|subscriber| it.at_subscriber(subscriber, stored)));
        }
        let mut share_groups = BTreeSet::new();
        let shared = self.all(Stage::Shared).rev().filter(|last| share_groups.insert(&last.group));
        all.extend(shared.map(|last| it.tell(Severity::Usual, "Delivered to a share group", last, &[])));
        if all.is_empty() {
            all.push(it.tell(
                Severity::Usual,
                "Stored, and no consumer fetches it",
                stored,
                &[self.all(Stage::Deleted).next()],
            ));
        }
        all.sort_by_key(|it| it.severity);
        all
    }
}

impl Narrator<'_> {
    fn tell(
        &self,
        severity: Severity,
        head: &str,
        turning: &Sighting,
        others: &[Option<&Sighting>],
    ) -> RecordOutcome {
        let mut cited: Vec<&Sighting> = others.iter().flatten().copied().chain([turning]).collect();
        cited.sort_by_key(|it| it.number);
        cited.dedup_by_key(|it| it.number);
        let mut text = format!("{head}.");
        let mut before: Option<&Sighting> = None;
        for it in &cited {
            let event = self.follower.described(it, self.names);
            text += &match before {
                None => format!(" At {} s {} {}", seconds(it.at.0, 3), event.who(), event.what),
                Some(before) if (before.node, before.life) == (it.node, it.life) => {
                    match it.at.0 - before.at.0 {
                        ..100_000 => format!(", then {}", event.what),
                        nanos => format!(", {} later {}", brief(nanos), event.what),
                    }
                }
                Some(_) => format!("; at {} s {} {}", seconds(it.at.0, 3), event.who(), event.what),
            };
            if it.number == turning.number {
                text += &format!(" [#{}]", it.number);
            }
            before = Some(it);
        }
        let cited = cited.iter().map(|it| it.number).collect();
        RecordOutcome { text: text + ".", turning_point: turning.number, cited, severity }
    }

    /// `None` if this version is an ordinary record in the leader's log, or was until its deletion.
    fn in_log(&self, version: usize) -> Option<RecordOutcome> {
        let (follower, logs) = (self.follower, &self.follower.logs);
        let all = |stage| follower.all(stage).filter(move |it| it.version.is_none_or(|it| it == version));
        let (appended, acknowledged) = (all(Stage::Appended).next()?, all(Stage::Acknowledged).next());
        let tell = |head, turning, others: &[_]| Some(self.tell(Severity::Unreadable, head, turning, others));
        let loss = all(Stage::LeaderWithout).next().or(all(Stage::Truncated).next_back());
        let is_kept = logs.leader().and_then(|it| logs.holders.get(&it)) == Some(&version);
        if let Some(loss) = loss.filter(|_| !is_kept && all(Stage::Deleted).next().is_none()) {
            return match acknowledged.or(all(Stage::Fetched).next()) {
                Some(known) => tell("Lost", loss, &[all(Stage::Sent).next(), Some(known)]),
                None => Some(self.tell(
                    Severity::Usual,
                    "Lost without an acknowledgement",
                    loss,
                    &[Some(appended)],
                )),
            };
        }
        if logs.versions[version].is_control {
            return tell("A transaction marker, which no application gets", appended, &[]);
        }
        if let Some(other) = all(Stage::Misacknowledged).next() {
            let before = |stage| all(stage).rfind(|it| it.number < other.number);
            let others = [Some(appended), before(Stage::Deduplicated), Some(other)];
            return tell("A sequence number is used again", before(Stage::Sent).unwrap_or(other), &others);
        }
        if let Some(marker) = all(Stage::Aborted).next() {
            let ends = || all(Stage::Transaction).filter(|it| it.number < marker.number);
            let asked = ends().rfind(|it| it.node.role() == NodeRole::Client);
            let sent = all(Stage::Sent).next().unwrap_or(appended);
            let stop = all(Stage::Stopped)
                .find(|it| it.node == sent.node && (sent.number..marker.number).contains(&it.number));
            return tell(
                "Aborted",
                asked.or(ends().next()).unwrap_or(marker),
                &[Some(sent), stop, Some(marker)],
            );
        }
        logs.versions[version].producer.filter(|it| logs.open.contains(&it.id))?;
        tell("Its transaction never ends", all(Stage::Sent).next().unwrap_or(appended), &[])
    }

    fn at_subscriber(&self, subscriber: &Subscriber<'_>, stored: &Sighting) -> RecordOutcome {
        let follower = self.follower;
        let all = |stage| {
            follower.all(stage).filter(move |it| match subscriber {
                Subscriber::Group(group) => it.group.as_ref() == Some(*group),
                Subscriber::Alone(node) => it.node == *node,
            })
        };
        let tell = |severity, head: &str, turning: &Sighting, others: &[Option<&Sighting>]| {
            let head = match subscriber {
                Subscriber::Group(group) => format!("Group {group} {head}"),
                Subscriber::Alone(node) => format!("{} {head}", self.names.node_name(*node)),
            };
            self.tell(severity, &head, turning, others)
        };
        // A client's request has a stack, so it stands for what the broker does with it.
        let requested = |it: &Sighting| {
            all(Stage::CommitSent).rfind(|sent| sent.number < it.number && sent.offset == it.offset)
        };
        let committed = all(Stage::Committed).next();
        let commit = committed.and_then(requested).or(committed);
        let (fetch, skip) = (all(Stage::Fetched).next(), all(Stage::Skipped).next());
        let is_group = matches!(subscriber, Subscriber::Group(_));
        let done = if is_group { fetch.and(committed) } else { fetch };
        // Suppose a consumer has the record in its memory when it is deleted, and commits it later. Then nothing is missed.
        let is_own_commit = fetch.zip(commit).is_some_and(|(a, b)| (a.node, a.life) == (b.node, b.life));
        let failure = all(Stage::CommitFailed).next();
        if let Some(deleted) = follower.all(Stage::Deleted).next()
            && done.or(skip).is_none_or(|it| it.number > deleted.number)
        {
            let request = follower.all(Stage::DeleteRequested).rfind(|it| it.number < deleted.number);
            let head = format!(
                "has not {} it when it is deleted",
                if fetch.is_some() { "committed" } else { "fetched" }
            );
            let severity = if is_own_commit { Severity::Interrupted } else { Severity::Missed };
            return tell(severity, &head, request.unwrap_or(deleted), &[fetch, failure, skip.or(commit)]);
        }
        let Some(fetch) = fetch else {
            return match commit.into_iter().chain(skip).min_by_key(|it| it.number) {
                Some(first) => tell(
                    Severity::Missed,
                    "skips it",
                    first,
                    &[skip, commit, follower.all(Stage::Compacted).next()],
                ),
                None => {
                    let last = all(Stage::LastFetch).next_back().unwrap_or(stored);
                    let stop = self.interruption(last).filter(|it| it.at.0 < last.at.0 + SOON);
                    tell(Severity::Missed, "never fetches it", last, &[Some(stored), stop])
                }
            };
        };
        let (stop, processed) = (self.interruption(fetch), all(Stage::Processed).next());
        let fetches = || all(Stage::Fetched).filter(|it| it.version == fetch.version);
        if let Some(again) = fetches().nth(1) {
            let is_before = |it: &&Sighting| it.number < again.number;
            let rewind = all(Stage::Rewound).next().filter(is_before).map(|it| requested(it).unwrap_or(it));
            let (stop, failure) = (stop.filter(is_before), failure.filter(is_before));
            let between = if is_group && committed.filter(is_before).is_none() {
                ", with no commit in between"
            } else {
                ""
            };
            let head = match fetches().count() {
                2 => format!("fetches it twice{between}"),
                count => format!("fetches it {count} times"),
            };
            let others = [Some(fetch), processed.filter(is_before), stop, Some(again)];
            return tell(Severity::Repeated, &head, rewind.or(failure).or(stop).unwrap_or(again), &others);
        }
        match commit {
            Some(commit) => {
                let stop = stop.filter(|it| processed.is_none() && it.at.0 < commit.at.0 + SOON);
                let severity = if stop.is_some() { Severity::Interrupted } else { Severity::Usual };
                tell(severity, "fetches it once, and commits it", commit, &[Some(fetch), processed, stop])
            }
            None if is_group => {
                let turning = failure.or(stop).unwrap_or(fetch);
                tell(Severity::Unfinished, "never commits it", turning, &[Some(fetch), stop, skip])
            }
            None => tell(Severity::Usual, "fetches it once", fetch, &[processed]),
        }
    }

    /// The first event after `since` at which its client stops or loses the partition.
    fn interruption(&self, since: &Sighting) -> Option<&Sighting> {
        let mut later = self.follower.sightings.range(since.number..).map(|it| it.1);
        let found =
            later.find(|it| it.node == since.node && matches!(it.stage, Stage::Stopped | Stage::Revoked));
        found.filter(|it| it.node.role() == NodeRole::Client)
    }
}
