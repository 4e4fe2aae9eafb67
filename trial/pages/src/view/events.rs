//! The events of a run as columns.
//!
//! An event is stored as its time, its cause, its *shape* and some numbers. The shape is what many events have in
//! common: the lane, the kind, the partition, the text without its numbers, and which values of the state change. The
//! numbers of all events of one shape are stored together.

use serde_json::{Value, json};
use trial_model::{event::EventKind, time::Instant};

use super::{
    columns::{Columns, put, put_difference},
    marks,
    state::{Change, Numbered},
};

/// What the events of one shape have in common.
#[derive(Clone, PartialEq, Eq, Hash)]
struct Shape {
    lane: u32,
    /// The index of the kind's name in `EventColumns::kinds`.
    kind: u32,
    partition: Option<u32>,
    /// The index of the text's pattern in `EventColumns::patterns`.
    pattern: u32,
    landmark: bool,
    /// The index in `EventColumns::sets` of the series that change. Their new values follow the numbers of the text.
    sets: u32,
}

/// An event before it is put into columns.
pub struct ViewedEvent<'a> {
    /// When it happened.
    pub at: Instant,
    /// The lane that shows it: each node has one, and faults and phases share one.
    pub lane: u32,
    /// The name of the kind.
    pub kind: &'a str,
    /// The partition that it is about.
    pub partition: Option<u32>,
    /// Its text, as in a trace: the pattern and its numbers.
    pub text: (&'a str, &'a [u64]),
    /// Whether it is shown at every zoom.
    pub landmark: bool,
    /// What it changes in the state.
    pub changes: &'a [Change],
    /// What led to it.
    pub cause: Cause,
}

/// What led to an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The cause of the event before it, because the same step emitted both.
    SameStep,
    /// Another event, by its number on the page.
    Event(usize),
    /// No event on the page: the cause is a deadline or a command, is older than the events on the page, or is not
    /// known.
    Unknown,
}

/// The columns of all events, while they grow.
#[derive(Default)]
pub struct EventColumns {
    kinds: Numbered<String>,
    patterns: Numbered<String>,
    sets: Numbered<Vec<u32>>,
    shapes: Numbered<Shape>,
    /// For each shape, the numbers of its events, one event after the other.
    numbers: Vec<Vec<u64>>,
    /// How many events each shape has.
    counts: Vec<usize>,
    times: Vec<u8>,
    last: u64,
    shape_of: Vec<u32>,
    causes: Vec<u8>,
    scratch: (Vec<u64>, Vec<u32>),
}

impl EventColumns {
    /// The number of events.
    pub fn len(&self) -> usize {
        self.shape_of.len()
    }

    /// Adds an event. Events must be added in the order of time.
    pub fn add(&mut self, event: &ViewedEvent<'_>) {
        let (numbers, sets) = &mut self.scratch;
        let (pattern, of_text) = event.text;
        numbers.clear();
        numbers.extend_from_slice(of_text);
        sets.clear();
        sets.extend(event.changes.iter().map(|(series, _)| *series));
        numbers.extend(event.changes.iter().map(|(_, value)| *value));
        let shape = Shape {
            lane: event.lane,
            kind: self.kinds.number(event.kind),
            partition: event.partition,
            pattern: self.patterns.number(pattern),
            landmark: event.landmark,
            sets: self.sets.number(sets.as_slice()),
        };
        let shape = self.shapes.number(&shape);
        if self.counts.len() <= shape as usize {
            self.counts.push(0);
            self.numbers.push(Vec::new());
        }
        self.counts[shape as usize] += 1;
        self.numbers[shape as usize].extend_from_slice(numbers);
        let micros = event.at.0 / 1_000;
        put(&mut self.times, micros.saturating_sub(self.last));
        self.last = micros.max(self.last);
        let distance = match event.cause {
            Cause::SameStep => 0,
            Cause::Unknown => 1,
            Cause::Event(cause) => (self.shape_of.len() - cause) as u64 + 1,
        };
        put(&mut self.causes, distance);
        self.shape_of.push(shape);
    }

    /// Adds the columns to `columns`, and returns the description that a page needs to read them. The most frequent
    /// shapes get the smallest numbers, because those take the fewest bytes.
    pub fn finish(self, columns: &mut Columns) -> Value {
        let mut order: Vec<usize> = (0..self.counts.len()).collect();
        order.sort_by_key(|shape| (std::cmp::Reverse(self.counts[*shape]), *shape));
        let mut rank = vec![0; order.len()];
        order.iter().enumerate().for_each(|(nth, shape)| rank[*shape] = nth as u64);
        let mut shapes = Vec::new();
        self.shape_of.iter().for_each(|shape| put(&mut shapes, rank[*shape as usize]));
        let mut numbers = Vec::new();
        let described = order.iter().map(|at| {
            let begin = numbers.len();
            side_by_side(&mut numbers, &self.numbers[*at], self.counts[*at]);
            let Shape { lane, kind, partition, pattern, landmark, sets } = &self.shapes.0[*at];
            let bytes = numbers.len() - begin;
            json!([lane, kind, partition, pattern, u8::from(*landmark), sets, self.counts[*at], bytes])
        });
        let described: Vec<Value> = described.collect();
        columns.add("times", &self.times);
        columns.add("shapes", &shapes);
        columns.add("causes", &self.causes);
        columns.add("numbers", &numbers);
        let about =
            |kind: &String| EventKind::from_name(kind).map_or_else(|| marks::about(kind), EventKind::about);
        json!({
            "count": self.shape_of.len(),
            "kinds": self.kinds.0.iter().map(|kind| json!([kind, about(kind)])).collect::<Vec<_>>(),
            "patterns": self.patterns.0,
            "sets": self.sets.0,
            "shapes": described,
        })
    }
}

/// Writes the first number of every event, then the second number of every event, and so on. Each is written as the
/// difference from the number before it.
fn side_by_side(out: &mut Vec<u8>, numbers: &[u64], events: usize) {
    let each = numbers.len() / events.max(1);
    for nth in 0..each {
        let mut before = 0;
        for number in numbers.iter().skip(nth).step_by(each) {
            put_difference(out, before, *number);
            before = *number;
        }
    }
}
