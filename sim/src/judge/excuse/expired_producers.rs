//! A producer expires while a request of it is on its way.

use super::Excuse;
use crate::judge::{history::SentRecord, mirror::Partition, promise::Scene};

pub(super) const EXCUSE: Excuse = Excuse {
    happens: "a batch reaches its leader again when its timestamp is older than `producer.id.expiration.ms`",
    then: "the leader may have forgotten the producer, and appends the batch again: a duplicate despite idempotence",
    ticket: "KIP-854",
};

impl Scene<'_> {
    /// Whether the producer of this record may have expired before a repetition came.
    pub(super) fn may_have_expired_before(&self, partition: &Partition, sent: &SentRecord) -> bool {
        self.at.since(sent.at) >= self.setup.patience.producer_expiration
            && self.may_still_come(partition, sent)
    }
}
