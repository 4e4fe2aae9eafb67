//! When a fault begins, and how long it lasts.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    event::{Event, EventKind},
    protocol::ApiKey,
};

use super::Action;
use crate::{
    names::{Api, ErrorName, PartitionName, Selector, TriggerKind},
    values::Span,
};

/// A fault, and when it happens.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Fault {
    /// Name of the fault. Reports use it, and other faults refer to it.
    pub id: String,
    /// When the fault begins.
    pub when: When,
    /// What goes wrong.
    #[serde(rename = "do")]
    pub act: Action,
    /// Duration, such as `"900ms"`. Default: until the chaos phase ends.
    #[serde(rename = "for", default, skip_serializing_if = "Option::is_none")]
    pub lasts: Option<Span>,
    /// How many times the fault may happen if its event occurs repeatedly. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub times: Option<u32>,
}

/// When a fault begins. Give exactly one of `at`, `event` and `step`; `delay` may be added.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct When {
    /// At this time of the run, such as `"2s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub at: Option<Span>,
    /// When an event occurs, such as the election of a leader.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<EventPattern>,
    /// When the fault with this id begins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<String>,
    /// Waits this much longer, such as `"100ms"`. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delay: Option<Span>,
}

/// The trigger of a fault.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Trigger<'a> {
    /// A time of the run.
    At(Duration),
    /// An event.
    Event(&'a EventPattern),
    /// The beginning of the fault with this id.
    Step(&'a str),
}

impl When {
    /// At this time of the run.
    pub fn at(time: Span) -> When {
        When { at: Some(time), ..When::default() }
    }

    /// So much later than such an event.
    pub fn on(event: EventPattern, delay: Span) -> When {
        When { event: Some(event), delay: Some(delay), ..When::default() }
    }

    /// So much later than the fault with this id.
    pub fn after(step: &str, delay: Span) -> When {
        When { step: Some(step.into()), delay: Some(delay), ..When::default() }
    }

    /// The trigger; `None` if there is not exactly one. The loader refuses such scenarios.
    pub fn trigger(&self) -> Option<Trigger<'_>> {
        match (&self.at, &self.event, &self.step) {
            (Some(at), None, None) => Some(Trigger::At(at.0)),
            (None, Some(event), None) => Some(Trigger::Event(event)),
            (None, None, Some(step)) => Some(Trigger::Step(step)),
            _ => None,
        }
    }

    /// How long the fault waits after its trigger.
    pub fn delay(&self) -> Duration {
        self.delay.map_or(Duration::ZERO, |delay| delay.0)
    }
}

/// Selects the events that start a fault.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EventPattern {
    /// Kind of the event, such as `"leader.elected"`. `trial list events` shows all.
    pub kind: TriggerKind,
    /// Only events about this partition, such as `"orders-0"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<PartitionName>,
    /// Only events at this node, such as `"broker-1"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<Selector>,
    /// Only a `program.request` or `program.response` of this API, such as `"OFFSET_COMMIT"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub api: Option<Api>,
    /// Only a `program.response` with this error, such as `"NOT_COORDINATOR"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<ErrorName>,
    /// Only events that contain this text: in the line of `program.print`, the file of `program.write` and
    /// `program.sync`, the message of `program.assert`, or the request of `http.request`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// Only the n-th matching event; the first is 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nth: Option<u32>,
    /// Only every n-th matching event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every: Option<u32>,
    /// Counts events only after the fault with this id has begun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<String>,
    /// Counts events only from this time of the run on, such as `"2s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Span>,
}

impl EventPattern {
    /// The kinds of events that have a `text`.
    pub const WITH_TEXT: [EventKind; 5] = [
        EventKind::ProgramPrinted,
        EventKind::ProgramWrote,
        EventKind::ProgramSynced,
        EventKind::ProgramAsserted,
        EventKind::HttpRequest,
    ];

    /// Every event of this kind.
    pub fn of(kind: impl Into<TriggerKind>) -> EventPattern {
        EventPattern {
            kind: kind.into(),
            partition: None,
            node: None,
            api: None,
            error: None,
            text: None,
            nth: None,
            every: None,
            after: None,
            from: None,
        }
    }

    /// Every request of this API that a program sends.
    pub fn request(api: ApiKey) -> EventPattern {
        EventPattern { api: Some(Api(api)), ..EventPattern::of(EventKind::ProgramRequest) }
    }

    /// Every response of this API that a program gets.
    pub fn response(api: ApiKey) -> EventPattern {
        EventPattern { api: Some(Api(api)), ..EventPattern::of(EventKind::ProgramResponse) }
    }

    /// Whether an event of its kind has its `partition`, `api`, `error` and `text`. `is_about` says whether the event
    /// as a whole is about a partition.
    pub fn fits(&self, event: &Event, is_about: impl Fn(&PartitionName) -> bool) -> bool {
        match event {
            Event::ProgramRequest { request: it } | Event::ProgramResponse { response: it } => {
                let wanted = self.partition.as_ref().map(PartitionName::named);
                let parts =
                    || it.partitions.iter().filter(|part| wanted.as_ref().is_none_or(|it| *it == part.0));
                let has =
                    |error| it.fields.error == Some(error) || parts().any(|part| part.1.error == Some(error));
                self.api.is_none_or(|api| api.0 == it.api)
                    && (wanted.is_none() || parts().next().is_some())
                    && self.error.is_none_or(|error| has(error.0))
            }
            Event::ProgramPrinted { line: text }
            | Event::ProgramWrote { file: text }
            | Event::ProgramSynced { file: text }
            | Event::ProgramAsserted { message: text, .. }
            | Event::HttpRequest { request: text, .. } => {
                self.partition.is_none() && self.text.as_deref().is_none_or(|it| text.contains(it))
            }
            _ => self.partition.as_ref().is_none_or(is_about),
        }
    }
}
