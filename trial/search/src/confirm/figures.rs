//! The counts and times of a run, and when two of them are far apart.

use std::collections::BTreeMap;

use serde::Serialize;
use trial_model::{
    event::{Event, GroupState},
    time::Instant,
    units::{GroupId, LeaderEpoch, NodeId, TopicPartition},
};
use trial_sim::{Run, judge::totals::Waits};

use crate::report::words::{brief, grouped};

/// A number of records, or a time in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Figure {
    Acknowledged,
    Failed,
    Lost,
    Duplicated,
    Skipped,
    WithoutLeader,
    Rebalance,
    ProduceP50,
    ProduceP99,
    ProduceMax,
    EndToEndP50,
    EndToEndP99,
    EndToEndMax,
}

/// The figures of a run. A time is missing if nothing was measured.
pub type Figures = BTreeMap<Figure, u64>;

impl Figure {
    pub(super) fn label(self) -> &'static str {
        match self {
            Figure::Acknowledged => "acknowledged records",
            Figure::Failed => "failed records",
            Figure::Lost => "lost records",
            Figure::Duplicated => "duplicated records",
            Figure::Skipped => "skipped records",
            Figure::WithoutLeader => "max time without a leader",
            Figure::Rebalance => "max rebalance time",
            Figure::ProduceP50 => "p50 produce latency",
            Figure::ProduceP99 => "p99 produce latency",
            Figure::ProduceMax => "max produce latency",
            Figure::EndToEndP50 => "p50 end-to-end latency",
            Figure::EndToEndP99 => "p99 end-to-end latency",
            Figure::EndToEndMax => "max end-to-end latency",
        }
    }

    fn is_count(self) -> bool {
        use Figure::*;
        matches!(self, Acknowledged | Failed | Lost | Duplicated | Skipped)
    }

    pub(super) fn text(self, value: u64) -> String {
        if self.is_count() || value == 0 { grouped(value) } else { brief(value) }
    }

    /// Whether `high` is more than twice `low`, and one retry cannot explain the gap. The margins are Kafka's defaults.
    pub(super) fn is_far_above(self, high: u64, low: u64) -> bool {
        let margin = match self {
            // `max.in.flight.requests.per.connection`
            _ if self.is_count() => 5,
            // `retry.backoff.ms`
            Figure::ProduceP50 | Figure::EndToEndP50 => 100_000_000,
            // `retry.backoff.max.ms`, with its jitter
            _ => 1_200_000_000,
        };
        high.saturating_sub(low) > low.max(margin)
    }
}

/// Measures how long partitions have no running leader, and how long groups rebalance.
#[derive(Default)]
pub(super) struct Outages {
    leaders: BTreeMap<TopicPartition, (LeaderEpoch, Option<NodeId>)>,
    leaderless: BTreeMap<TopicPartition, Instant>,
    /// By the partition of the group's coordinator: when the rebalance began, and when it was last reported.
    rebalancing: BTreeMap<(TopicPartition, GroupId), (Instant, Instant)>,
    longest: Figures,
}

fn raise(figures: &mut Figures, figure: Figure, value: u64) {
    let most = figures.entry(figure).or_default();
    *most = value.max(*most);
}

fn end_spans(figures: &mut Figures, figure: Figure, began: impl IntoIterator<Item = Instant>, at: Instant) {
    began.into_iter().for_each(|since| raise(figures, figure, at.0.saturating_sub(since.0)));
}

impl Outages {
    pub fn hear(&mut self, at: Instant, node: NodeId, event: &Event) {
        let Outages { leaders, leaderless, rebalancing, longest } = self;
        match event {
            Event::LeaderStarted { partition, epoch, .. }
                if leaders.get(partition).is_none_or(|it| it.0 <= *epoch) =>
            {
                leaders.insert(*partition, (*epoch, Some(node)));
                end_spans(longest, Figure::WithoutLeader, leaderless.remove(partition).or(Some(at)), at);
            }
            Event::LeaderElected { partition, state, .. }
                if state.leader.is_none()
                    && leaders.get(partition).is_some_and(|it| it.0 < state.leader_epoch) =>
            {
                leaders.insert(*partition, (state.leader_epoch, None));
                leaderless.entry(*partition).or_insert(at);
            }
            Event::TopicDeleted { topic, .. } => {
                leaders.retain(|it, _| it.topic != *topic);
                leaderless.retain(|it, _| it.topic != *topic);
            }
            Event::GroupStateChanged { group, partition, state, .. } => {
                let key = (*partition, group.clone());
                if matches!(state, GroupState::Stable | GroupState::Empty | GroupState::Dead) {
                    end_spans(
                        longest,
                        Figure::Rebalance,
                        rebalancing.remove(&key).map(|it| it.0).or(Some(at)),
                        at,
                    );
                } else {
                    rebalancing.entry(key).or_insert((at, at)).1 = at;
                }
            }
            // The new coordinator begins with the state in the log. The model reports that just before this event.
            Event::CoordinatorLoaded { partition, .. } => {
                let open = rebalancing.iter().filter(|it| it.0.0 == *partition).map(|it| it.1.0);
                end_spans(longest, Figure::Rebalance, open, at);
                rebalancing.retain(|it, (_, reported)| it.0 != *partition || *reported == at);
                rebalancing.iter_mut().filter(|it| it.0.0 == *partition).for_each(|(_, span)| span.0 = at);
            }
            _ => {}
        }
    }

    /// A process has ended.
    pub fn stopped(&mut self, at: Instant, node: NodeId) {
        for (partition, _) in self.leaders.iter().filter(|it| it.1.1 == Some(node)) {
            self.leaderless.entry(*partition).or_insert(at);
        }
    }

    /// All figures. Records are added up over the clients, and a latency is that of the slowest client.
    pub fn figures(&self, run: &Run) -> Figures {
        use Figure::*;
        let mut all = self.longest.clone();
        end_spans(&mut all, WithoutLeader, self.leaderless.values().copied(), run.ended);
        end_spans(&mut all, Rebalance, self.rebalancing.values().map(|it| it.0), run.ended);
        let mut add = |counts: &[(Figure, u64)], latencies: [Figure; 3], waits: Option<Waits>| {
            counts.iter().for_each(|(figure, count)| *all.entry(*figure).or_default() += *count);
            let times = waits.into_iter().flat_map(|it| [it.median, it.p99, it.longest]);
            latencies.into_iter().zip(times).for_each(|(figure, time)| raise(&mut all, figure, time));
        };
        for it in &run.clients.producers {
            let counts = [(Acknowledged, it.acknowledged), (Failed, it.refused), (Lost, it.lost)];
            add(&counts, [ProduceP50, ProduceP99, ProduceMax], it.overall());
        }
        for it in &run.clients.groups {
            let counts = [(Duplicated, it.again), (Skipped, it.deleted + it.skipped)];
            add(&counts, [EndToEndP50, EndToEndP99, EndToEndMax], it.waits);
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use trial_model::units::Offset;

    use super::*;

    #[test]
    fn a_loaded_rebalance_counts_whether_it_is_reported_before_or_after_the_load() {
        let (partition, epoch) = (TopicPartition::METADATA, LeaderEpoch(1));
        let changed = |state| Event::GroupStateChanged {
            group: "billing".into(),
            partition,
            coordinator: epoch,
            state,
            generation: 1,
            members: Vec::new(),
        };
        let loaded = Event::CoordinatorLoaded { partition, epoch, end: Offset::ZERO, groups: 1 };
        let (open, stable) = (changed(GroupState::Reconciling), changed(GroupState::Stable));
        for (first, second) in [(&open, &loaded), (&loaded, &open)] {
            let mut outages = Outages::default();
            for (at, event) in [(1, &open), (2, first), (2, second), (9, &stable)] {
                outages.hear(Instant(at), NodeId::broker(1), event);
            }
            assert_eq!(outages.longest[&Figure::Rebalance], 7);
        }
    }
}
