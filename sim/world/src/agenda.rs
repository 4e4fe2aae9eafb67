//! When each node needs attention next.
//!
//! The nodes' times are the leaves of a binary tree, and every inner entry holds the earlier time of its two children.
//! A priority queue would be slower: most times are postponed before they are reached, and each postponement would
//! leave an outdated entry in the queue.

use trial_model::time::Instant;

use super::NodeIndex;

/// The next time of each node that has one.
#[derive(Clone, Debug)]
pub struct Agenda {
    /// A binary tree in an array, like a heap. The second half holds the nodes' times, the first half the minima of
    /// each pair.
    tree: Vec<Instant>,
    leaves: usize,
}

impl Agenda {
    /// An agenda for this many nodes, none of which has a time yet.
    pub fn new(nodes: usize) -> Agenda {
        let leaves = nodes.next_power_of_two().max(1);
        Agenda { tree: vec![Instant::FOREVER; 2 * leaves], leaves }
    }

    /// The node's time.
    #[inline]
    pub fn of(&self, node: NodeIndex) -> Option<Instant> {
        Some(self.tree[self.leaves + node]).filter(|at| *at != Instant::FOREVER)
    }

    /// Sets the node's time. `Instant::FOREVER` removes it.
    #[inline]
    pub fn set(&mut self, node: NodeIndex, at: Instant) {
        let mut entry = self.leaves + node;
        self.tree[entry] = at;
        while entry > 1 {
            let least = self.tree[entry].min(self.tree[entry ^ 1]);
            entry /= 2;
            if self.tree[entry] == least {
                return;
            }
            self.tree[entry] = least;
        }
    }

    /// The earliest time of all nodes.
    #[inline]
    pub fn next(&self) -> Option<Instant> {
        Some(self.tree[1]).filter(|at| *at != Instant::FOREVER)
    }

    /// The first node whose time is `now` or earlier. Removes its time.
    #[inline]
    pub(crate) fn take_due(&mut self, now: Instant) -> Option<NodeIndex> {
        if self.tree[1] > now || self.tree[1] == Instant::FOREVER {
            return None;
        }
        let mut entry = 1;
        while entry < self.leaves {
            entry *= 2;
            entry += usize::from(self.tree[entry] > now);
        }
        let node = entry - self.leaves;
        self.set(node, Instant::FOREVER);
        Some(node)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_earliest_time_comes_first_after_any_changes() {
        for nodes in [1usize, 2, 3, 5, 8, 13] {
            let mut agenda = Agenda::new(nodes);
            let mut plain = vec![Instant::FOREVER; nodes];
            let mut rng = trial_model::rng::Rng::named(7, "agenda");
            for _ in 0..2_000 {
                let node = rng.below(nodes as u64) as usize;
                let at = Instant(rng.below(1_000));
                agenda.set(node, at);
                plain[node] = at;
                assert_eq!(agenda.next(), plain.iter().copied().min());
                assert_eq!(agenda.of(node), Some(at));
                if rng.below(4) == 0 {
                    let now = Instant(rng.below(300));
                    let due: Vec<NodeIndex> = std::iter::from_fn(|| agenda.take_due(now)).collect();
                    let expected: Vec<NodeIndex> = (0..nodes).filter(|node| plain[*node] <= now).collect();
                    assert_eq!(due, expected, "all that is due, in the order of the nodes");
                    due.iter().for_each(|node| plain[*node] = Instant::FOREVER);
                }
                plain.iter().enumerate().filter(|(_, at)| **at == Instant::FOREVER).for_each(|(node, _)| {
                    assert_eq!(agenda.of(node), None);
                });
                if plain.iter().all(|at| *at == Instant::FOREVER) {
                    assert_eq!(agenda.next(), None);
                }
            }
        }
    }
}
