//! The only controller loses metadata that it has committed before the flush.

use super::{Excuse, OnKafka};

pub(crate) const EXCUSE: Excuse = Excuse {
    name: "early_commits",
    is_bug: true,
    lasts: true,
    happens: "the only controller loses power during a flush",
    then: "it may forget committed metadata. Only requirements, programs and panics are still judged",
    ticket: "",
    on_kafka: OnKafka::Seen("kafka/only-controller-forgets-a-topic"),
};
