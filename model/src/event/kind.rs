//! How an event is declared, and what follows from that: its variant, its kind, its subject and its text.

use super::Event;
use crate::units::{GroupId, TopicPartition};

/// The nodes that report a kind of event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reporter {
    /// Brokers and controllers. Clients report some of these events, too.
    Server,
    /// Only clients. Real clients report nothing.
    Client,
}

/// What an event is about, by its fields of the same names.
#[derive(Clone, Copy, Default)]
pub(super) struct Subject<'a> {
    partition: Option<TopicPartition>,
    group: Option<&'a GroupId>,
}

impl<'a> Subject<'a> {
    #[inline]
    pub(super) fn partition(self, partition: &(impl Copy + Into<Option<TopicPartition>>)) -> Subject<'a> {
        Subject { partition: (*partition).into(), ..self }
    }

    #[inline]
    pub(super) fn group(self, group: &'a GroupId) -> Subject<'a> {
        Subject { group: Some(group), ..self }
    }
}

impl Event {
    /// The partition that the event is about, if there is one.
    #[inline]
    pub fn partition(&self) -> Option<TopicPartition> {
        self.subject().partition
    }

    /// The consumer group that the event is about, if there is one.
    #[inline]
    pub fn group(&self) -> Option<&GroupId> {
        self.subject().group
    }
}

/// Declares all events: [`Event`], [`EventKind`](super::EventKind) and the text of each. An entry has this form:
///
/// ```text
/// /// A log begins a new segment.
/// SegmentRolled = 8, "log.roll" by Server, about partition {
///     /// The partition.
///     partition: TopicPartition,
///     /// The base offset of the new segment.
///     base: Offset,
/// } => write!(f, "{} at {base}", Named(n, partition));
/// ```
///
/// - The doc comment is also the sentence that `trial list events` prints.
/// - Trace digests contain the number and the fields. A new event gets the next free number.
/// - `by` names the [`Reporter`].
/// - `about` names the fields that [`Event::partition`] and [`Event::group`] return, if there are any.
/// - The expression writes the text that follows the kind in a trace. It has a reference to each field, the formatter
///   `f` and the names `n`.
///
/// A new entry goes to the end. Guided searches use the position of a kind, so another order changes their runs.
macro_rules! events {
    (
        text($f:ident, $names:ident);
        $(
            $(#[doc = $about:literal])+
            $name:ident = $number:literal, $kind:literal by $reporter:ident $(, about $($subject:ident)+)? {
                $($(#[$attribute:meta])* $field:ident: $ty:ty,)*
            } => $text:expr;
        )*
    ) => {
        /// A fact that a node states about itself.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
        #[repr(u8)]
        pub enum Event {
            $(
                #[doc = concat!("`", $kind, "`:", $($about),+)]
                $name { $($(#[$attribute])* $field: $ty,)* } = $number,
            )*
        }

        /// The kinds of events. Triggers, traces and documentation use their names.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum EventKind {
            $(#[doc = concat!("`", $kind, "`:", $($about),+)] $name,)*
        }

        impl EventKind {
            /// All kinds, in the order of their declarations.
            pub const ALL: &'static [EventKind] = &[$(EventKind::$name,)*];

            /// The name: `hw.advance`.
            pub const fn name(self) -> &'static str {
                match self { $(EventKind::$name => $kind,)* }
            }

            /// What happened, in a sentence.
            pub const fn about(self) -> &'static str {
                // Each line of a doc comment begins with a space.
                match self { $(EventKind::$name => concat!($($about),+),)* }.trim_ascii_start()
            }

            /// Which nodes report events of this kind.
            pub const fn reporter(self) -> Reporter {
                match self { $(EventKind::$name => Reporter::$reporter,)* }
            }

            /// The kind with this name.
            pub fn from_name(name: &str) -> Option<EventKind> {
                EventKind::ALL.iter().copied().find(|kind| kind.name() == name)
            }
        }

        impl Event {
            /// The kind of this event.
            #[inline]
            pub const fn kind(&self) -> EventKind {
                match self { $(Event::$name { .. } => EventKind::$name,)* }
            }

            #[inline]
            fn subject(&self) -> Subject<'_> {
                match self {
                    $(Event::$name { $($($subject,)+)? .. } => Subject::default()$($(.$subject($subject))+)?,)*
                }
            }

            #[expect(unused_variables, reason = "most texts leave some fields out")]
            fn write_text(&self, $f: &mut Formatter<'_>, $names: &dyn EventNames) -> fmt::Result {
                match self { $(Event::$name { $($field,)* } => $text,)* }
            }
        }
    };
}

pub(super) use events;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        event::EventKind,
        units::{LeaderEpoch, NodeId, Offset, TopicId, TopicPartition},
    };

    #[test]
    fn every_kind_has_a_name_of_its_own() {
        let names: alloc::collections::BTreeSet<_> = EventKind::ALL.iter().map(|kind| kind.name()).collect();
        assert_eq!(names.len(), EventKind::ALL.len());
        assert_eq!(EventKind::from_name("hw.advance"), Some(EventKind::HighWatermarkAdvanced));
    }

    #[test]
    fn the_sentence_of_a_kind_is_its_doc_comment() {
        assert_eq!(
            EventKind::DuplicateAnswered.about(),
            "A leader recognises a batch that it has already appended, and responds with the offsets of the first copy."
        );
        for kind in EventKind::ALL {
            let about = kind.about();
            assert!(!about.starts_with(' ') && !about.contains("  ") && about.ends_with('.'), "{about}");
        }
    }

    #[test]
    fn an_event_is_shown_with_its_kind_and_values() {
        let event = Event::HighWatermarkAdvanced {
            partition: TopicPartition::new(TopicId(2), 0),
            epoch: LeaderEpoch(4),
            from: Offset(1226),
            to: Offset(1227),
            isr: [NodeId(1), NodeId(2)].into_iter().collect(),
            log_end: Offset(1227),
        };
        assert_eq!(
            std::format!("{} {event}", event.kind().name()),
            "hw.advance topic#2-0 1226 → 1227 on {1,2}"
        );
    }
}
