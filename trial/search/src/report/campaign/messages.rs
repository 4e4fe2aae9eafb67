//! The different messages with which the runs of a bucket have failed. Two may be two bugs that Trial cannot tell apart.

use serde::{Deserialize, Serialize};
use trial_sim::judge::failure::message_words;

use crate::report::words::counted;

/// A report lists this many.
const LISTED: usize = 5;
/// A bucket keeps this many. A message may have data that is not recognised as such.
const KEPT: usize = 100;

/// The messages of a bucket, the most frequent first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BucketMessages(Vec<BucketMessage>);

/// A message, and all that differ from it only in their data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct BucketMessage {
    headline: String,
    /// The index of the run with this headline: the first that has the message.
    index: u64,
    runs: u64,
}

impl BucketMessages {
    /// Counts the run with this index.
    pub fn add(&mut self, headline: &str, index: u64) {
        self.count(BucketMessage { headline: headline.into(), index, runs: 1 });
    }

    /// Adds those of another shard.
    pub fn join(&mut self, other: BucketMessages) {
        other.0.into_iter().for_each(|it| self.count(it));
    }

    fn count(&mut self, new: BucketMessage) {
        let words = message_words(&new.headline);
        match self.0.iter_mut().find(|known| message_words(&known.headline) == words) {
            Some(known) if new.index < known.index => {
                *known = BucketMessage { runs: known.runs + new.runs, ..new }
            }
            Some(known) => known.runs += new.runs,
            None => self.0.push(new),
        }
        self.0.sort_by_key(|it| (std::cmp::Reverse(it.runs), it.index));
        self.0.truncate(KEPT);
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A line for each, such as `3 runs: api: KeyError …`. Empty unless there are several.
    pub fn lines(&self) -> Vec<String> {
        let listed = self.0.iter().take(if self.0.len() > 1 { LISTED } else { 0 });
        let line = |it: &BucketMessage| {
            format!("{}: {}", counted(usize::try_from(it.runs).unwrap_or(usize::MAX), "run"), it.headline)
        };
        let more = (self.0.len() > LISTED)
            .then(|| format!("{} in summary.json", counted(self.0.len() - LISTED, "more message")));
        listed.map(line).chain(more).collect()
    }
}
