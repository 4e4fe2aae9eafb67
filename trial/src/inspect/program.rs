//! `trial replay --show` for a program: its groups and offsets, and its conversation with Kafka.

use serde_json::{Value, json};
use trial_library::conversation::{Conversation, Troubles, table};
use trial_model::{event::Event, units::NodeId};
use trial_sim::Run;

use crate::{
    explain::{
        CausalTrace, TraceEntry,
        diff::Moment,
        sheet::{Subject, hanging},
    },
    report::{failure::COLUMNS, words::counted},
};

const ROWS: usize = 30;
const REMARKS: usize = 5;

/// A program in a run that is recorded as a whole.
pub struct ShownProgram<'a> {
    node: NodeId,
    run: &'a Run,
    record: &'a CausalTrace,
}

impl<'a> ShownProgram<'a> {
    /// `None` unless the subject is one program.
    pub fn of(subject: &Subject, run: &'a Run, record: &'a CausalTrace) -> Option<ShownProgram<'a>> {
        let Subject::Nodes(nodes, None) = subject else { return None };
        let [node] = nodes[..] else { return None };
        let starts = record.entries.iter().any(|it| it.event() == Some((node, &Event::ProgramStarted {})));
        starts.then_some(ShownProgram { node, run, record })
    }

    fn until(&self, at: Moment) -> &[TraceEntry] {
        &self.record.entries[..at.entries(self.record)]
    }

    /// Further rows for the table of its state.
    pub fn facts(&self, at: Moment) -> Vec<(String, Vec<Option<String>>)> {
        let state = Troubles::of(self.until(at)).state(self.node, &self.run.names);
        state.into_iter().map(|(title, value)| (title, vec![Some(value)])).collect()
    }

    /// Its remarks and its latest rows: as text, and for programs.
    pub fn conversation(&self, from: Option<Moment>, at: Moment) -> (String, Value) {
        let (names, first) = (&self.run.names, from.map_or(0, |it| it.entries(self.record)));
        let mut rows = Conversation::rows_of(self.until(at), names, &self.run.faults, &|entry| {
            entry.number >= first && entry.event().is_none_or(|it| it.0 == self.node)
        });
        // A row that began long ago stays while it repeats.
        rows.sort_by_key(|it| it.last);
        let left_out = rows.drain(..rows.len().saturating_sub(ROWS)).count();
        rows.sort_by_key(|it| it.first);
        let remarks = Troubles::of(self.until(at)).remarks(names).into_iter();
        let remarks = remarks.filter(|it| it.node == self.node && it.first.number >= first);
        let remarks: Vec<String> = remarks.take(REMARKS).map(|it| it.text).collect();
        let mut text: String = remarks.iter().map(|it| hanging("  - ", it, COLUMNS)).collect();
        text += &match left_out {
            0 => "its conversation\n".into(),
            _ => format!("its conversation, without {}\n", counted(left_out, "earlier row")),
        };
        text += &table(&rows, names, COLUMNS);
        let rows: Vec<Value> = rows.iter().map(|it| it.document(names)).collect();
        (text, json!({ "remarks": remarks, "rows": rows, "left_out": left_out }))
    }
}
