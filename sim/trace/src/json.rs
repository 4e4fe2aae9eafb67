//! Writes a run as JSON Lines, for programs.

mod spelling;

use std::{fmt, io::Write};

use serde_json::{Value, json};
use trial_model::{
    event::{Event, EventKind, EventNames},
    time::Instant,
    units::NodeId,
};
use trial_scenario::Scenario;

use self::spelling::{Called, Spelled, number, quote_display, spell};
use super::{InputKind, Reader, Step, world_line};
use crate::{names::RunNames, state::Lookup, world_event::WorldEvent};

/// Writes one line for each event, in order: `{"i":7,"t":3066000123,"n":"broker-1","k":"hw.advance","by":"FETCH from
/// broker-2","d":{…}}`.
///
/// `i` counts the lines from zero, `t` is the simulated time in nanoseconds, `n` the node, `k` the kind of event, `by`
/// the input of the step, and `d` the event's data.
///
/// Lines reach the sink in large pieces. `flush`, `finish` and dropping the writer pass on the rest. After a failed
/// write nothing more is written, and `finish` returns the error.
pub struct JsonLines<W: Write + Send> {
    /// `Some` until `finish`.
    sink: Option<W>,
    lines: Lines,
    failed: Option<std::io::Error>,
}

/// This many bytes are passed on at once.
const PIECE: usize = 1 << 16;

impl<W: Write + Send> JsonLines<W> {
    /// Writes to `sink`, with the names that nodes and topics have in the run.
    pub fn new(sink: W) -> JsonLines<W> {
        JsonLines { sink: Some(sink), lines: Lines::default(), failed: None }
    }

    /// Writes to `sink` so that the trace can be read back. Partitions and clients appear by their numbers, and events
    /// from outside also as data, in the field `w`.
    pub fn exact(sink: W) -> JsonLines<W> {
        let mut lines = JsonLines::new(sink);
        lines.lines.exact = true;
        lines
    }

    /// Passes on all lines written so far.
    pub fn flush(&mut self) {
        self.hand_on();
        self.with_sink(W::flush);
    }

    fn hand_on(&mut self) {
        let text = std::mem::take(&mut self.lines.text);
        self.with_sink(|sink| sink.write_all(&text));
        self.lines.text = text;
        self.lines.text.clear();
    }

    /// Does something with the sink, unless it has failed before.
    fn with_sink(&mut self, act: impl FnOnce(&mut W) -> std::io::Result<()>) {
        if self.failed.is_none()
            && let Some(sink) = &mut self.sink
        {
            self.failed = act(sink).err();
        }
    }

    /// The number of lines and the sink, or the error of the first failed write.
    pub fn finish(mut self) -> std::io::Result<(u64, W)> {
        self.hand_on();
        match (self.failed.take(), self.sink.take()) {
            (None, Some(sink)) => Ok((self.lines.next, sink)),
            (failed, _) => Err(failed.unwrap_or_else(|| std::io::Error::other("there is no sink"))),
        }
    }
}

impl<W: Write + Send> Drop for JsonLines<W> {
    fn drop(&mut self) {
        self.hand_on();
    }
}

impl<W: Write + Send> Reader for JsonLines<W> {
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        self.lines.step(step, names);
        if self.lines.text.len() >= PIECE {
            self.hand_on();
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, names: &RunNames) {
        self.lines.world(at, event, names);
    }
}

/// Lines that were not passed on yet.
#[derive(Default)]
struct Lines {
    text: Vec<u8>,
    /// The number of the next line.
    next: u64,
    exact: bool,
    spelled: Spelled,
    /// Nodes as JSON text, which repeats in many lines.
    nodes: Lookup<NodeId, Vec<u8>>,
    /// Inputs as JSON text.
    inputs: Lookup<InputKind, Vec<u8>>,
}

impl Lines {
    /// Adds a line for each event. Runs have millions of events, so this writes straight into the text.
    fn step(&mut self, step: Step<'_>, names: &RunNames) {
        let Lines { text, next, exact, spelled, nodes, inputs } = self;
        let node = nodes.entry(step.node).or_insert_with(|| match exact {
            true => quoted(&step.node),
            false => quoted(&Named(names, step.node)),
        });
        let by = inputs.entry(step.input).or_insert_with(|| quoted(&By(names, step.input)));
        let mut digits = itoa::Buffer::new();
        let time = digits.format(step.at.0).as_bytes();
        for event in step.events {
            text.extend_from_slice(b"{\"i\":");
            number(text, *next);
            text.extend_from_slice(b",\"t\":");
            text.extend_from_slice(time);
            text.extend_from_slice(b",\"n\":");
            text.extend_from_slice(node);
            text.extend_from_slice(b",\"k\":\"");
            text.extend_from_slice(event.kind().name().as_bytes());
            text.extend_from_slice(b"\",\"by\":");
            text.extend_from_slice(by);
            text.extend_from_slice(b",\"d\":");
            let called = (!*exact).then_some(Called { names, before: spelled });
            spell(text, event, called).expect("events can be written as JSON");
            text.extend_from_slice(b"}\n");
            *next += 1;
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent, names: &RunNames) {
        let mut line =
            json!({ "i": self.next, "t": at.0, "n": "world", "k": "world", "d": world_line(event, names) });
        if self.exact {
            line["w"] = serde_json::to_value(event).unwrap_or(Value::Null);
        }
        self.text.extend_from_slice(line.to_string().as_bytes());
        self.text.push(b'\n');
        self.next += 1;
    }
}

fn quoted(value: &impl fmt::Display) -> Vec<u8> {
    let mut text = Vec::new();
    quote_display(&mut text, value);
    text
}

/// The first line of a trace, which describes the other lines. `time` describes the column `t`.
pub fn header(scenario: &Scenario, time: &str) -> Value {
    let nodes: Vec<String> = scenario.nodes().into_iter().map(|(_, name)| name).collect();
    json!({
        "trial_trace": super::FORMAT,
        "trial": env!("CARGO_PKG_VERSION"),
        "scenario": scenario.name,
        "nodes": nodes,
        "columns": { "i": "number", "t": time, "n": "node", "k": "kind", "by": "input", "d": "data" },
    })
}

/// A node, shown by its name.
struct Named<'a>(&'a RunNames, NodeId);

impl fmt::Display for Named<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.node(self.1, f)
    }
}

/// An input, shown in words.
struct By<'a>(&'a RunNames, InputKind);

impl fmt::Display for By<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.1 {
            InputKind::Start => f.write_str("start"),
            InputKind::Request(api, from) => write!(f, "{} from {}", api.name(), Named(self.0, from)),
            InputKind::Response(api, from) => {
                write!(f, "{} response from {}", api.name(), Named(self.0, from))
            }
            InputKind::Disconnected(peer, _) => write!(f, "disconnected from {}", Named(self.0, peer)),
            InputKind::Closed => f.write_str("connection closed"),
            InputKind::Disk => f.write_str("disk"),
            InputKind::Deadline => f.write_str("deadline"),
            InputKind::Told => f.write_str("told"),
        }
    }
}

/// Reads back the event of a kind from its data, `d`.
#[inline] // Its code is large. So it is compiled with its callers, which are not optimised in a development build.
pub fn event_of(kind: EventKind, data: Value) -> Result<Event, serde_json::Error> {
    let tagged = std::iter::once((format!("{kind:?}"), data)).collect();
    serde_json::from_value(Value::Object(tagged))
}
