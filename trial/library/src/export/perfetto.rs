//! A timeline in Perfetto's trace format: a process for each node, with its events, the messages that it receives, and
//! counters for its logs.
//!
//! The numbers of fields are those of `protos/perfetto/trace` in Perfetto's repository.

use std::{
    collections::BTreeMap,
    io::{self, Write},
};

use trial_model::{event::Event, time::Instant, units::NodeId};

use super::{Exported, ExportedRun, Window, protobuf::Message};

/// All packets belong to one sequence.
const SEQUENCE: u64 = 1;
/// The track of faults.
const FAULTS: u64 = 1;

#[derive(Clone, Copy)]
enum Kind {
    Begin = 1,
    End = 2,
    Instant = 3,
    Counter = 4,
}

pub(super) fn write(run: &ExportedRun<'_>, window: &Window, out: &mut dyn Write) -> io::Result<Exported> {
    let mut timeline = Timeline { out, tracks: BTreeMap::new(), next: FAULTS + 1 };
    timeline.process(FAULTS, 1, "faults")?;
    let run_ends = run.record.entries.last().map_or(Instant::ZERO, |entry| entry.at);
    for fault in run.faults.iter().filter(|fault| window.has(fault.at, None)) {
        // Faults may overlap, and the slices of one track may not.
        let track = timeline.track_below(FAULTS, &fault.id)?;
        timeline.event(track, fault.at, Kind::Begin, &fault.what, &[])?;
        timeline.event(track, fault.ended.unwrap_or(run_ends), Kind::End, "", &[])?;
    }
    let mut exported = Exported::default();
    for entry in run.entries(window) {
        let Some((node, event)) = entry.event() else { continue };
        let name = run.names.node_name(node);
        let track = timeline.track(node, &name, "events")?;
        let text = event.show(run.names).to_string();
        timeline.event(track, entry.at, Kind::Instant, event.kind().name(), &[("text", &text)])?;
        exported.events += 1;
        for (counter, value) in counters(event, run) {
            let track = timeline.counter(node, &name, &counter)?;
            timeline.value(track, entry.at, value)?;
        }
    }
    for (flow, (sent, got, what)) in run.messages(window).enumerate() {
        let [from, to] = [sent.node, got.node].map(|node| run.names.node_name(node));
        let track = timeline.track(sent.node, &from, "sent")?;
        timeline.message(track, sent.at, &format!("{what} to {to}"), Flow::Begins(flow as u64 + 1))?;
        let track = timeline.track(got.node, &to, "received")?;
        timeline.message(track, got.at, &format!("{what} from {from}"), Flow::Ends(flow as u64 + 1))?;
        exported.messages += 1;
    }
    Ok(exported)
}

/// The counters that an event changes, with their new values.
fn counters(event: &Event, run: &ExportedRun<'_>) -> Vec<(String, u64)> {
    let of = |what: &str, id| format!("{what} of {}", run.names.partition_name(id));
    match event {
        Event::Appended { partition, end, .. } | Event::Truncated { partition, to: end, .. } => {
            vec![(of("log end", *partition), end.0)]
        }
        Event::HighWatermarkAdvanced { partition, to, isr, .. } => {
            vec![
                (of("high watermark", *partition), to.0),
                (of("in-sync replicas", *partition), isr.len() as u64),
            ]
        }
        Event::HighWatermarkAdopted { partition, to, .. } => vec![(of("high watermark", *partition), to.0)],
        Event::Delivered { partition, offset, .. } => vec![(of("position in", *partition), offset.0 + 1)],
        _ => Vec::new(),
    }
}

/// One end of the arrow from a sent message to a received one.
enum Flow {
    Begins(u64),
    Ends(u64),
}

struct Timeline<'a> {
    out: &'a mut dyn Write,
    /// The id of each track, by node and name. The track without a name is the node's process.
    tracks: BTreeMap<(NodeId, String), u64>,
    next: u64,
}

impl Timeline<'_> {
    fn packet(&mut self, packet: &Message) -> io::Result<()> {
        let mut trace = Message::default();
        trace.message(1, packet);
        self.out.write_all(&trace.0)
    }

    fn descriptor(&mut self, descriptor: &Message) -> io::Result<()> {
        let mut packet = Message::default();
        packet.number(10, SEQUENCE).message(60, descriptor);
        self.packet(&packet)
    }

    fn process(&mut self, id: u64, pid: u64, name: &str) -> io::Result<()> {
        let (mut process, mut descriptor) = (Message::default(), Message::default());
        process.number(1, pid).text(6, name);
        descriptor.number(1, id).message(3, &process);
        self.descriptor(&descriptor)
    }

    /// The id of a node's track. The first use of a track writes its description.
    fn track_with(&mut self, node: NodeId, name: &str, track: &str, is_counter: bool) -> io::Result<u64> {
        if let Some(id) = self.tracks.get(&(node, track.to_string())) {
            return Ok(*id);
        }
        let parent = match self.tracks.get(&(node, String::new())) {
            Some(id) => *id,
            None => {
                let id = self.number(node, "");
                self.process(id, id, name)?;
                id
            }
        };
        let id = self.number(node, track);
        let mut descriptor = Message::default();
        descriptor.number(1, id).number(5, parent).text(2, track);
        if is_counter {
            descriptor.message(8, &Message::default());
        }
        self.descriptor(&descriptor)?;
        Ok(id)
    }

    /// A new track below another one.
    fn track_below(&mut self, parent: u64, name: &str) -> io::Result<u64> {
        let id = self.next;
        self.next += 1;
        let mut descriptor = Message::default();
        descriptor.number(1, id).number(5, parent).text(2, name);
        self.descriptor(&descriptor)?;
        Ok(id)
    }

    fn number(&mut self, node: NodeId, track: &str) -> u64 {
        let id = self.next;
        self.next += 1;
        self.tracks.insert((node, track.to_string()), id);
        id
    }

    fn track(&mut self, node: NodeId, name: &str, track: &str) -> io::Result<u64> {
        self.track_with(node, name, track, false)
    }

    fn counter(&mut self, node: NodeId, name: &str, track: &str) -> io::Result<u64> {
        self.track_with(node, name, track, true)
    }

    fn put(&mut self, at: Instant, event: &Message) -> io::Result<()> {
        let mut packet = Message::default();
        packet.number(8, at.0).number(10, SEQUENCE).message(11, event);
        self.packet(&packet)
    }

    fn event(
        &mut self,
        track: u64,
        at: Instant,
        kind: Kind,
        name: &str,
        notes: &[(&str, &str)],
    ) -> io::Result<()> {
        let mut event = Message::default();
        event.number(9, kind as u64).number(11, track);
        if !name.is_empty() {
            event.text(23, name);
        }
        for (key, value) in notes {
            let mut note = Message::default();
            note.text(10, key).text(6, value);
            event.message(4, &note);
        }
        self.put(at, &event)
    }

    fn value(&mut self, track: u64, at: Instant, value: u64) -> io::Result<()> {
        let mut event = Message::default();
        event.number(9, Kind::Counter as u64).number(11, track).number(30, value);
        self.put(at, &event)
    }

    fn message(&mut self, track: u64, at: Instant, name: &str, flow: Flow) -> io::Result<()> {
        let mut event = Message::default();
        event.number(9, Kind::Instant as u64).number(11, track).text(23, name);
        match flow {
            Flow::Begins(id) => event.fixed(47, id),
            Flow::Ends(id) => event.fixed(48, id),
        };
        self.put(at, &event)
    }
}
