//! The `schema_registry` of a run.

use trial_model::{time::Instant, units::NodeId};
use trial_services::{http::Request, registry::Registry};

use super::handler::{HandledRequest, Handler, RequestFate};

impl Handler for Registry {
    fn handle(&mut self, _: Instant, _: NodeId, request: &Request, _: &RequestFate) -> HandledRequest {
        let (response, notes) = (Registry::handle(self, request), self.take_notes());
        let details = notes.join("; ");
        let is_trouble = |note: &String| note.starts_with("not ") || note.starts_with("rejected");
        HandledRequest {
            response: Some(response),
            details,
            troubles: notes.into_iter().filter(is_trouble).collect(),
        }
    }

    fn totals(&self) -> String {
        match (1..).take_while(|id| self.schema(*id).is_some()).count() {
            1 => ", 1 schema".into(),
            count => format!(", {count} schemas"),
        }
    }

    fn registry(&self) -> Option<&Registry> {
        Some(self)
    }
}
