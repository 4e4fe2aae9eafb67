//! The messages of a run as columns: sender, receiver, API, when it was sent, and how long it took.

use serde_json::{Value, json};
use trial_model::{protocol::ApiKey, time::Instant, units::NodeId};
use trial_sim::trace::{InputKind, causes::CausalTrace};

use super::{
    Window,
    columns::{Columns, put},
    lanes::Lanes,
    state::Numbered,
};

/// A message. A lost message has no time of arrival.
struct Message {
    sent: Instant,
    arrived: Option<Instant>,
    /// The index of sender, receiver and API.
    wire: u32,
}

/// Adds the messages that were sent or arrived within the window, at most `most` of them. Returns how many there
/// are, how many were left out, and the wires: sender, receiver, API, and 1 for a response.
pub fn add(columns: &mut Columns, record: &CausalTrace, lanes: &Lanes, window: Window, most: usize) -> Value {
    let mut wires = Numbered::default();
    let mut wire = |from: NodeId, to: NodeId, api: ApiKey, is_response: bool| {
        wires.number(&(lanes.of(from), lanes.of(to), api.name(), u8::from(is_response)))
    };
    let arrived = record.steps.iter().filter_map(|step| {
        let sender = record.steps.get(step.cause?)?;
        let (api, is_response) = match step.input {
            InputKind::Request(api, _) => (api, false),
            InputKind::Response(api, _) => (api, true),
            _ => return None,
        };
        (window.contains(step.at) || window.contains(sender.at)).then_some((
            sender.at,
            Some(step.at),
            sender.node,
            step.node,
            api,
            is_response,
        ))
    });
    let lost = record.lost.iter().filter_map(|lost| {
        let sender = record.steps.get(lost.sent_by)?;
        let of_lost = (sender.at, None, sender.node, lost.to, lost.api, lost.is_response);
        window.contains(sender.at).then_some(of_lost)
    });
    let mut messages: Vec<Message> = arrived
        .chain(lost)
        .map(|(sent, arrived, from, to, api, is_response)| Message {
            sent,
            arrived,
            wire: wire(from, to, api, is_response),
        })
        .collect();
    messages.sort_by_key(|message| message.sent);
    let left_out = messages.len().saturating_sub(most);
    messages.truncate(most);
    let (mut sent, mut latencies, mut of_wire) = (Vec::new(), Vec::new(), Vec::new());
    let mut last = 0;
    for message in &messages {
        let micros = message.sent.0 / 1_000;
        put(&mut sent, micros - last);
        last = micros;
        put(&mut latencies, message.arrived.map_or(0, |at| (at.0 / 1_000).saturating_sub(micros).max(1)));
        put(&mut of_wire, u64::from(message.wire));
    }
    columns.add("sent", &sent);
    columns.add("latencies", &latencies);
    columns.add("wires", &of_wire);
    json!({ "count": messages.len(), "left_out": left_out, "wires": wires.0 })
}
