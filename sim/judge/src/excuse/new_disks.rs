//! A broker with a new disk is unfenced before it has assigned its replicas to that disk.

use super::{Excuse, OnKafka};
use crate::scene::Scene;

pub(super) const EXCUSE: Excuse = Excuse {
    name: "new_disks",
    is_bug: true,
    lasts: false,
    happens: "the only replica that may lead returns with a new disk",
    then: "its broker is unfenced before it has assigned the replica to that disk, and is not elected. The partition waits until a broker is unfenced, or for the next preferred election. Once faults are over, the operator restarts the broker",
    ticket: "",
    on_kafka: OnKafka::Seen("excuses/only-replica-gets-a-new-disk"),
};

/// The excuse for a partition that waits for such a broker.
pub(crate) fn of_new_disks(scene: Scene<'_>) -> Option<&'static Excuse> {
    scene.excuse(|it| it.grants(&EXCUSE, true))
}
