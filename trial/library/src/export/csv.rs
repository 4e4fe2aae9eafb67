//! A table of events.

use std::io::{self, Write};

use super::{Exported, ExportedRun, Window};
use crate::escape::csv::cell;

pub(super) fn write(run: &ExportedRun<'_>, window: &Window, out: &mut dyn Write) -> io::Result<Exported> {
    writeln!(out, "seconds,node,kind,partition,text")?;
    let mut events = 0;
    for entry in run.entries(window) {
        let (node, kind, text) = run.shown(entry);
        let node = node.map_or("world".into(), |node| run.names.node_name(node));
        let partition = entry.event().and_then(|(_, event)| event.partition());
        let partition = partition.map(|id| run.names.partition_name(id)).unwrap_or_default();
        let seconds = format!("{}.{:09}", entry.at.0 / 1_000_000_000, entry.at.0 % 1_000_000_000);
        let cells = [&node, &kind, &partition, &text].map(|text| cell(text));
        writeln!(out, "{seconds},{}", cells.join(","))?;
        events += 1;
    }
    Ok(Exported { events, ..Exported::default() })
}
