//! Replica placement: the brokers that get the replicas of new partitions.
//!
//! Works like Kafka's `StripedReplicaPlacer`. The replicas of a partition go to one rack after the other, and within a
//! rack to one broker after the other. Each partition starts one rack and one broker further than the previous one.
//! Spreading over racks comes first: the only broker of a rack gets as many replicas as all brokers of another rack
//! together. Brokers without a `broker.rack` are a rack of their own. Fenced brokers come last in their rack and never
//! lead. A broker gets no replicas while this controller leads it through a controlled shutdown. Once it has stopped, it is a
//! fenced broker like any other.

use alloc::{collections::BTreeMap, vec::Vec};

use super::decide::{Context, View};
use crate::{protocol::ErrorCode, rng::Rng, units::NodeId};

/// Chooses `replication_factor` brokers for each of `partitions` partitions.
///
/// Fails with `InvalidReplicationFactor` if there are too few brokers, or if a partition gets no active one.
pub(super) fn place(
    view: View<'_>,
    context: &mut Context<'_>,
    partitions: u32,
    replication_factor: u16,
) -> Result<Vec<Vec<NodeId>>, ErrorCode> {
    let wanted = usize::from(replication_factor);
    let mut racks = Racks::of(view, context);
    if wanted == 0 || racks.unfenced == 0 || wanted > racks.brokers {
        return Err(ErrorCode::InvalidReplicationFactor);
    }
    let placed = (0..partitions).map(|_| {
        let replicas = racks.next_partition(wanted, context.rng);
        let has_leader = replicas.iter().any(|it| view.is_active(*it));
        has_leader.then_some(replicas).ok_or(ErrorCode::InvalidReplicationFactor)
    });
    placed.collect()
}

/// All racks, in a fixed order until they are shuffled.
struct Racks {
    racks: Vec<Rack>,
    /// How many brokers there are, and how many of them are not fenced.
    brokers: usize,
    unfenced: usize,
    /// How many partitions were placed since the last shuffle.
    turn: usize,
    /// The rack with which the next partition starts.
    offset: usize,
}

#[derive(Default)]
struct Rack {
    unfenced: Stripe,
    fenced: Stripe,
}

impl Racks {
    fn of(view: View<'_>, context: &mut Context<'_>) -> Racks {
        let mut by_name: BTreeMap<_, Rack> = BTreeMap::new();
        let (mut brokers, mut unfenced) = (0, 0);
        for (id, broker) in view.image.brokers() {
            // ZooKeeper's controller has no sessions.
            let is_leaving =
                context.quorum.is_none() || context.sessions.controlled_shutdown_end(id).is_some();
            if broker.in_controlled_shutdown && is_leaving {
                continue;
            }
            let rack = by_name.entry(broker.rack.as_deref()).or_default();
            if broker.fenced { &mut rack.fenced } else { &mut rack.unfenced }.brokers.push(id);
            brokers += 1;
            unfenced += usize::from(!broker.fenced);
        }
        let rng = &mut *context.rng;
        let mut racks: Vec<Rack> = by_name.into_values().collect();
        for rack in &mut racks {
            for stripe in [&mut rack.unfenced, &mut rack.fenced] {
                stripe.offset = rng.below(stripe.brokers.len() as u64) as usize;
            }
        }
        // A cluster without racks draws no number here, so that its placement stays the same.
        let offset = if racks.len() > 1 { rng.below(racks.len() as u64) as usize } else { 0 };
        Racks { racks, brokers, unfenced, turn: 0, offset }
    }

    /// Places the replicas of the next partition, the leader first.
    fn next_partition(&mut self, wanted: usize, rng: &mut Rng) -> Vec<NodeId> {
        // Every broker has been first once. The shuffle makes the next round combine the brokers differently. With a single
        // unfenced broker, Kafka never shuffles. Without racks, Trial does, so that runs of older versions repeat.
        let is_round_over = match self.unfenced {
            1 => self.turn > 0 && self.racks.len() == 1,
            unfenced => self.turn == unfenced,
        };
        if is_round_over {
            shuffle(&mut self.racks, rng);
            for rack in &mut self.racks {
                shuffle(&mut rack.unfenced.brokers, rng);
                shuffle(&mut rack.fenced.brokers, rng);
            }
            if self.unfenced > 1 {
                self.turn = 0;
            }
        }
        let (count, turn, start) = (self.racks.len(), self.turn, self.offset % self.racks.len());
        let mut replicas = Vec::with_capacity(wanted);
        let mut first = start;
        while replicas.is_empty() {
            replicas.extend(self.racks[first].unfenced.next(turn));
            if replicas.is_empty() {
                first = (first + 1) % count;
            }
        }
        // The followers begin with the same rack as the leader. The rack of the leader is left out once.
        let (mut at, mut leaders_rack) = (start, Some(first));
        while replicas.len() < wanted {
            if leaders_rack == Some(at) {
                leaders_rack = None;
            } else {
                replicas.extend(self.racks[at].next(turn));
            }
            at = (at + 1) % count;
        }
        self.turn += 1;
        self.offset = start + 1;
        replicas
    }
}

impl Rack {
    /// The next broker for the partition of this turn, one that is not fenced if possible.
    fn next(&mut self, turn: usize) -> Option<NodeId> {
        self.unfenced.next(turn).or_else(|| self.fenced.next(turn))
    }
}

/// Brokers in a fixed order. Each partition starts with the next broker.
#[derive(Default)]
struct Stripe {
    brokers: Vec<NodeId>,
    offset: usize,
    /// The turn of the partition that took brokers last, and how many it took.
    turn: usize,
    taken: usize,
}

impl Stripe {
    /// The next broker for the partition of this turn. `None` if it has them all.
    fn next(&mut self, turn: usize) -> Option<NodeId> {
        let count = self.brokers.len();
        if count > 0 && self.turn != turn {
            (self.turn, self.taken, self.offset) = (turn, 0, (self.offset + 1) % count);
        }
        if self.taken >= count {
            return None;
        }
        self.taken += 1;
        Some(self.brokers[(self.offset + self.taken - 1) % count])
    }
}

fn shuffle<T>(things: &mut [T], rng: &mut Rng) {
    for last in (1..things.len()).rev() {
        things.swap(last, rng.below(last as u64 + 1) as usize);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        controller::fixture::{Cluster, broker},
        protocol::topics::NewTopic,
    };

    /// Creates a topic, and returns the brokers of each partition.
    fn placed(cluster: &mut Cluster, name: &str, partitions: u32, factor: u16) -> Vec<Vec<u32>> {
        let topic = NewTopic {
            name: name.into(),
            partitions,
            replication_factor: factor,
            assignment: Vec::new(),
            config: Vec::new(),
        };
        let id = cluster.create(topic).expect("there are enough brokers");
        let topic = cluster.image.topic(id).expect("the topic exists");
        let numbers = |replicas: &[NodeId]| replicas.iter().map(|it| it.nth()).collect();
        topic.partitions.iter().map(|partition| numbers(&partition.replicas)).collect()
    }

    fn racks_of(cluster: &Cluster, replicas: &[u32]) -> Vec<alloc::string::String> {
        let rack = |nth: &u32| cluster.image.broker(broker(*nth)).and_then(|it| it.rack.clone());
        replicas.iter().map(|nth| rack(nth).expect("the broker has a rack").as_ref().into()).collect()
    }

    /// KIP-36, and the first goal of `StripedReplicaPlacer`.
    #[test]
    fn replicas_are_spread_over_all_racks() {
        let mut cluster = Cluster::in_racks(&["a", "a", "b", "b", "c", "c"]);
        let placed = placed(&mut cluster, "orders", 60, 3);
        for replicas in &placed {
            let mut racks = racks_of(&cluster, replicas);
            racks.sort_unstable();
            assert_eq!(racks, ["a", "b", "c"], "{placed:?}");
        }
        // Without racks, some partition has two replicas among the brokers 1 and 2.
        let placed = self::placed(&mut Cluster::of(6), "orders", 60, 3);
        assert!(placed.iter().any(|replicas| replicas.contains(&1) && replicas.contains(&2)));
    }

    /// The first three partitions of the example in Kafka's documentation of the placer.
    #[test]
    fn each_partition_starts_with_the_next_rack_and_the_next_broker() {
        let mut cluster = Cluster::in_racks(&["a", "b", "c", "a", "b", "c", "a", "b", "c"]);
        let placed = placed(&mut cluster, "orders", 3, 3);
        let leaders: Vec<u32> = placed.iter().map(|replicas| replicas[0]).collect();
        let racks = racks_of(&cluster, &leaders);
        let mut sorted = racks.clone();
        sorted.sort_unstable();
        assert_eq!(sorted, ["a", "b", "c"]);
        let mut all: Vec<u32> = placed.concat();
        all.sort_unstable();
        assert_eq!(all, [1, 2, 3, 4, 5, 6, 7, 8, 9]);
    }

    #[test]
    fn the_only_broker_of_a_rack_gets_a_replica_of_each_partition() {
        let mut cluster = Cluster::in_racks(&["a", "a", "a", "b"]);
        assert!(placed(&mut cluster, "orders", 12, 2).iter().all(|replicas| replicas.contains(&4)));
    }

    #[test]
    fn a_rack_of_fenced_brokers_does_not_lead() {
        let mut cluster = Cluster::in_racks(&["a", "b", "b"]);
        cluster.expire(1);
        let placed = placed(&mut cluster, "orders", 9, 2);
        assert!(placed.iter().all(|replicas| replicas[0] != 1 && replicas.contains(&1)), "{placed:?}");
    }

    #[test]
    fn a_broker_gets_replicas_after_its_controlled_shutdown_but_not_during_it() {
        let mut cluster = Cluster::of(3);
        cluster.topic("led", &[1, 2], &[]);
        assert!(cluster.heartbeat(1, cluster.next, false, true).is_ok_and(|it| !it.fenced));
        assert!(!placed(&mut cluster, "during", 6, 2).concat().contains(&1));
        cluster.expire(1);
        assert_eq!(placed(&mut cluster, "after", 1, 3)[0][2], 1);
    }

    #[test]
    fn every_cluster_gets_all_its_replicas() {
        let mut rng = Rng::named(1, "placement");
        for case in 0..300 {
            let brokers = 1 + rng.below(7) as u32;
            let names = ["a", "b", "c", "d", "e"];
            let racks: Vec<&str> = (0..brokers).map(|_| names[rng.below(5) as usize]).collect();
            let mut cluster = Cluster::in_racks(&racks);
            for nth in 2..=brokers {
                if rng.below(3) == 0 {
                    cluster.expire(nth);
                }
            }
            let factor = 1 + rng.below(brokers.into()) as u16;
            for mut replicas in placed(&mut cluster, "orders", 40, factor) {
                replicas.sort_unstable();
                replicas.dedup();
                assert_eq!(replicas.len(), usize::from(factor), "case {case}: {racks:?}");
            }
        }
    }
}
