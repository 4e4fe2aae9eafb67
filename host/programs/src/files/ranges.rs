//! A set of numbers, kept as ranges.

use std::{collections::BTreeMap, ops::Range};

/// The start and the end of each range. No two ranges touch.
#[derive(Clone, Default)]
pub struct Ranges {
    ends: BTreeMap<u64, u64>,
    count: u64,
}

impl Ranges {
    pub fn count(&self) -> u64 {
        self.count
    }

    pub fn insert(&mut self, range: Range<u64>) {
        if range.is_empty() {
            return;
        }
        self.remove(range.clone());
        self.count += range.end - range.start;
        let end = self.ends.remove(&range.end).unwrap_or(range.end);
        let before = self.ends.range(..range.start).next_back().filter(|it| *it.1 == range.start);
        self.ends.insert(before.map_or(range.start, |it| *it.0), end);
    }

    pub fn remove(&mut self, range: Range<u64>) {
        while !range.is_empty()
            && let Some((&start, &end)) =
                self.ends.range(..range.end).next_back().filter(|it| *it.1 > range.start)
        {
            self.ends.remove(&start);
            self.count -= end.min(range.end) - start.max(range.start);
            self.ends.extend([(start, range.start), (range.end, end)].into_iter().filter(|it| it.0 < it.1));
        }
    }

    /// The parts of `range` that are in the set.
    pub fn within(&self, range: Range<u64>) -> impl Iterator<Item = Range<u64>> {
        let first = self.ends.range(..=range.start).next_back().map_or(0, |it| *it.0);
        let near = self.ends.range(first..).take_while(move |it| *it.0 < range.end);
        near.map(move |(start, end)| range.start.max(*start)..range.end.min(*end)).filter(|it| !it.is_empty())
    }

    /// The parts of `range` that are not in the set.
    pub fn gaps(&self, range: Range<u64>) -> impl Iterator<Item = Range<u64>> {
        let mut next = range.start;
        let parts = self.within(range.clone()).chain(std::iter::once(range.end..range.end));
        parts.map(move |it| std::mem::replace(&mut next, it.end)..it.start).filter(|it| !it.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use trial_loader::line::hash_name;

    use super::*;

    #[test]
    fn ranges_agree_with_a_set_of_numbers() {
        let (mut ranges, mut set) = (Ranges::default(), BTreeSet::new());
        for step in 0..2000 {
            let [a, b, c, d] = [b"a", b"b", b"c", b"d"].map(|name| hash_name(step, name) % 40);
            if step % 2 == 0 {
                ranges.insert(a..b);
                set.extend(a..b);
            } else {
                ranges.remove(a..b);
                set.retain(|it| !(a..b).contains(it));
            }
            assert_eq!(ranges.count(), set.len() as u64);
            assert!(ranges.within(c..d).flatten().eq((c..d).filter(|it| set.contains(it))));
            assert!(ranges.gaps(c..d).flatten().eq((c..d).filter(|it| !set.contains(it))));
        }
    }
}
