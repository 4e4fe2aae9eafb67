//! One connection of a program to a broker of Apache Kafka. Its frames travel as they are, and are read on the side.

use std::collections::VecDeque;

use trial_kafka::{Conversation, Frame, Overheard};
use trial_model::{
    machine::Effects,
    protocol::{Request, produce::Acks},
    time::Instant,
};
use trial_wire::{Listener, SIZE_BYTES};
use trial_world::network::{MessageSide, Segment};

use super::{
    Surroundings,
    broker_link::overdue_at,
    exchanges::Exchanges,
    observer::{Asked, Observer},
};

pub struct KafkaLink {
    conversation: Conversation,
    overheard: Overheard<Asked>,
    /// When each response is overdue.
    waiting: VecDeque<Instant>,
    pub exchanges: Exchanges,
}

impl KafkaLink {
    pub fn new(exchanges: Exchanges) -> KafkaLink {
        let (conversation, overheard, waiting) = Default::default();
        KafkaLink { conversation, overheard, waiting, exchanges }
    }

    pub fn is_overdue(&self, now: Instant) -> bool {
        self.waiting.front().is_some_and(|first| now >= *first)
    }

    /// The requests that `bytes` complete.
    pub fn take(
        &mut self,
        bytes: &[u8],
        observer: &mut Observer,
        effects: &mut Effects,
        around: &Surroundings<'_>,
    ) -> Vec<Segment> {
        let sent = |frame: Frame| {
            let mut overdue = Some(overdue_at(None, around.now));
            let (content, mut is_decoded) = (&frame.bytes[SIZE_BYTES..], false);
            self.overheard.request(&frame, Listener::Broker, around.book, |request| {
                let is_silent = matches!(&request, Request::Produce(it) if it.acks == Acks::None);
                overdue = (!is_silent).then(|| overdue_at(Some(&request), around.now));
                is_decoded = true;
                effects.note(self.exchanges.request(
                    content,
                    Some(&request),
                    &mut observer.exchanges,
                    around,
                ));
                observer.asks(&request, around.names, effects)
            });
            if let Some(api) = self.overheard.undecoded {
                observer.cannot_read_frame(api);
            }
            if !is_decoded {
                effects.note(self.exchanges.request(content, None, &mut observer.exchanges, around));
            }
            self.waiting.extend(overdue);
            Segment::Frame(frame.api.map(|api| (api, MessageSide::Request)), frame.bytes)
        };
        self.conversation.requests(bytes).into_iter().map(sent).collect()
    }

    /// Reads a response.
    pub fn hear(
        &mut self,
        bytes: &[u8],
        observer: &mut Observer,
        effects: &mut Effects,
        around: &Surroundings<'_>,
    ) {
        for frame in self.conversation.responses(bytes) {
            self.waiting.pop_front();
            let heard = self.overheard.response(&frame);
            if let Some(api) = self.overheard.undecoded {
                observer.cannot_read_frame(api);
            }
            let (content, response) = (&frame.bytes[SIZE_BYTES..], heard.as_ref().map(|it| &it.1));
            effects.events.extend(self.exchanges.response(content, response, &observer.exchanges, around));
            if let Some((asked, response)) = heard {
                observer.hears(asked, &response, around.names, effects);
            }
        }
    }
}
