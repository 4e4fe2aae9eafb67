//! What happened, as rows of a time, a letter and numbers. `assets/film.js` reads them, and lists the letters.

use serde::{Serialize, Serializer, ser::SerializeSeq};
use trial_model::time::Instant;

/// Stands for a node or a number that is absent.
pub const NONE: i64 = -1;

/// A number of a row.
pub fn number(value: impl TryInto<i64>) -> i64 {
    value.try_into().unwrap_or(i64::MAX)
}

/// The microseconds between two moments.
pub fn took(from: Instant, to: Instant) -> i64 {
    number((to.0 / 1_000).saturating_sub(from.0 / 1_000))
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row<K = char, V = i64> {
    pub at: Instant,
    pub kind: K,
    pub numbers: Vec<V>,
}

/// Rows in any order. They are written in order of time, each with the microseconds since the row before.
#[derive(Clone, Debug)]
pub struct Rows<K = char, V = i64>(pub Vec<Row<K, V>>);

impl<K, V> Default for Rows<K, V> {
    fn default() -> Self {
        Rows(Vec::new())
    }
}

impl Rows {
    pub fn add(&mut self, at: Instant, kind: char, numbers: impl IntoIterator<Item = i64>) {
        self.0.push(Row { at, kind, numbers: numbers.into_iter().collect() });
    }

    /// Adds a row about one record, whose last numbers are its own and a count. It joins the row before if that is about
    /// the records right before it.
    pub(crate) fn add_record<const N: usize>(
        &mut self,
        at: Instant,
        kind: char,
        before: [i64; N],
        record: i64,
    ) {
        if let Some(last) = self.0.last_mut().filter(|it| (it.at, it.kind) == (at, kind))
            && let [others @ .., first, count] = &mut last.numbers[..]
            && *others == before
            && *first + *count == record
        {
            *count += 1;
            return;
        }
        self.add(at, kind, before.into_iter().chain([record, 1]));
    }
}

impl<K: Serialize, V: Serialize> Serialize for Rows<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut sorted: Vec<&Row<K, V>> = self.0.iter().collect();
        sorted.sort_by_key(|row| row.at);
        let mut all = serializer.serialize_seq(Some(sorted.len()))?;
        let mut last = Instant::ZERO;
        for row in sorted {
            all.serialize_element(&WrittenRow(took(last, row.at), row))?;
            last = row.at;
        }
        all.end()
    }
}

struct WrittenRow<'a, K, V>(i64, &'a Row<K, V>);

impl<K: Serialize, V: Serialize> Serialize for WrittenRow<'_, K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut row = serializer.serialize_seq(Some(2 + self.1.numbers.len()))?;
        row.serialize_element(&self.0)?;
        row.serialize_element(&self.1.kind)?;
        self.1.numbers.iter().try_for_each(|number| row.serialize_element(number))?;
        row.end()
    }
}
