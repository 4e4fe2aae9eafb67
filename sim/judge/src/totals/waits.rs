//! How long records waited: the median, 99 of a hundred, and the longest.

use serde::{Deserialize, Serialize};

/// How long records waited, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Waits {
    /// How many records waited.
    pub records: u64,
    /// Half of them waited at most so long.
    #[serde(rename = "p50", alias = "median")]
    pub median: u64,
    /// 99 of a hundred waited at most so long.
    pub p99: u64,
    /// The longest wait.
    #[serde(rename = "max", alias = "longest")]
    pub longest: u64,
}

impl Waits {
    /// The percentiles that `median`, `p99` and `longest` are.
    pub(crate) const PERCENTILES: [usize; 3] = [50, 99, 100];

    /// The figures of a list of waits; `None` if it is empty.
    pub fn of(mut waits: Vec<u64>) -> Option<Waits> {
        let records = waits.len();
        if records == 0 {
            return None;
        }
        // The smallest wait that so many hundredths of the records do not exceed.
        let within = |hundredths: usize| {
            let nth = (records * hundredths).div_ceil(100) - 1;
            *waits.select_nth_unstable(nth).1
        };
        let [median, p99, longest] = Waits::PERCENTILES.map(within);
        Some(Waits { records: records as u64, median, p99, longest })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_share_of_the_records_waited_no_longer() {
        let waits = Waits::of((1..=200).rev().collect()).expect("the list is not empty");
        assert_eq!((waits.records, waits.median, waits.p99, waits.longest), (200, 100, 198, 200));
        assert_eq!(Waits::of(vec![7]).map(|it| (it.median, it.p99, it.longest)), Some((7, 7, 7)));
        assert_eq!(Waits::of(Vec::new()), None);
    }
}
