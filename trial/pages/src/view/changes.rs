//! What each event of a run changes in the state. One thread finds the changes while another writes the events.

use std::{
    ops::Range,
    sync::mpsc::{Receiver, Sender, channel as queue},
};

use serde_json::{Value, json};
use trial_model::time::Instant;

use super::{
    ViewedRun,
    lanes::Lanes,
    state::{Change, States},
};

/// How many events one message between the threads is about.
const PIECE: usize = 4_096;

/// The changes of some events in a row.
#[derive(Default)]
struct Piece {
    changes: Vec<Change>,
    /// For each event: the number of the partition that it is about, and where its changes end in `changes`.
    events: Vec<(Option<u32>, usize)>,
}

/// Takes the changes that are found.
pub struct ChangesWriter(Sender<Piece>);

/// Returns the changes in the order of the events.
pub struct ChangesReader(Receiver<Piece>);

/// Both ends of a queue.
pub fn channel() -> (ChangesWriter, ChangesReader) {
    let (writer, reader) = queue();
    (ChangesWriter(writer), ChangesReader(reader))
}

impl ChangesReader {
    /// Calls `read` for every event: with the event's number in the run, the partition that it is about, and its changes.
    pub fn read(self, mut read: impl FnMut(usize, Option<u32>, &[Change])) {
        let mut nth = 0;
        for piece in self.0 {
            let mut begin = 0;
            for (partition, end) in piece.events {
                read(nth, partition, &piece.changes[begin..end]);
                begin = end;
                nth += 1;
            }
        }
    }
}

/// What the page needs to know of the state, besides the changes.
pub struct StateSummary {
    /// The series, the texts and what the series are about.
    pub description: Value,
    /// The values before the first event of the page.
    pub initial: Value,
    /// The number of the partition that the run is about.
    pub partition: Option<u32>,
}

impl StateSummary {
    /// Follows the run to the end of the range, and tells `found` the changes of every event.
    pub fn of(run: &ViewedRun<'_>, lanes: &Lanes, range: Range<usize>, found: ChangesWriter) -> StateSummary {
        let earlier = run.earlier.and_then(|earlier| Some((earlier.from, earlier.take_states()?)));
        let (from, mut states) = earlier
            .unwrap_or_else(|| (Instant::ZERO, States::new(run.setup, run.names.clone(), lanes.clone())));
        let mut initial = Value::Null;
        let mut piece = Piece::default();
        for (nth, entry) in run.record.entries[..range.end].iter().enumerate() {
            if nth == range.start {
                initial = json!(states.known());
            }
            // The state has taken in the earlier events already.
            let (partition, changes) = if entry.at < from { (None, &[][..]) } else { states.entry(entry) };
            piece.changes.extend_from_slice(changes);
            piece.events.push((partition, piece.changes.len()));
            if piece.events.len() == PIECE {
                // Sending fails only if the other thread has panicked. The page is not written then.
                let _ = found.0.send(std::mem::take(&mut piece));
            }
        }
        let _ = found.0.send(piece);
        let partition = run.partition.map(|partition| states.partitions.number(&partition));
        StateSummary { description: states.describe(), initial, partition }
    }
}
