//! The answered requests of servers with threads, as columns: how long each was in the queue and at a request handler.

use std::{ops::Range, time::Duration};

use serde_json::{Value, json};
use trial_model::event::Event;
use trial_sim::trace::causes::CausalTrace;

use super::{
    columns::{Columns, put},
    lanes::Lanes,
    state::Numbered,
};

/// Adds the requests whose `request.done` is among the events of `range`. Returns how many there are, and their kinds:
/// the lane of the sender, and the API.
pub fn add(columns: &mut Columns, record: &CausalTrace, lanes: &Lanes, range: Range<usize>) -> Value {
    let mut kinds = Numbered::default();
    let (mut events, mut of_kind) = (Vec::new(), Vec::new());
    let (mut queued, mut handled, mut after) = (Vec::new(), Vec::new(), Vec::new());
    let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
    let (mut count, mut last) = (0, 0);
    for (entry, nth) in record.entries[range].iter().zip(0..) {
        let Some((_, Event::RequestDone { api, of, times })) = entry.event() else { continue };
        put(&mut events, nth - last);
        put(&mut of_kind, u64::from(kinds.number(&(lanes.of(*of), api.name()))));
        put(&mut queued, micros(times.request_queue));
        put(&mut handled, micros(times.local));
        put(&mut after, micros(times.remote + times.response_queue + times.response_send));
        (count, last) = (count + 1, nth);
    }
    columns.add("request_events", &events);
    columns.add("request_kinds", &of_kind);
    columns.add("request_queued", &queued);
    columns.add("request_handled", &handled);
    columns.add("request_after", &after);
    json!({ "count": count, "kinds": kinds.0 })
}
