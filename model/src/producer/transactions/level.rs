//! Follows the cluster's `transaction.version` while an operator changes it.
//!
//! Clients learn the levels of features only when they connect to a broker. So a producer follows a new level once it has
//! opened a connection after the change: in Kafka's defaults at the latest when a connection was idle for nine minutes.
//! The producer takes the new level over when it ends a transaction. The request for this end still has the old one.
//!
//! Suppose the level is raised from 1 to 2 while a transaction is open. The transaction ends as it began. Then the
//! producer raises its epoch once: late records of the old transaction could otherwise join the next one, which no longer
//! announces its partitions.
//!
//! Kafka: `TransactionManager.maybeUpdateTransactionV2Enabled`, `ApiVersions`.

use super::Transactions;
use crate::{
    event::Event,
    machine::Effects,
    protocol::{features::ApiVersionsResponse, transactions::TransactionVersion},
    units::Offset,
};

/// What the brokers have told about the cluster's level.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ClusterLevel {
    /// The newest level, and the offset of the metadata that it comes from.
    pub newest: Option<(Offset, TransactionVersion)>,
    /// The offset of the metadata that the producer has looked at last.
    pub seen: Option<Offset>,
}

impl Transactions {
    /// A broker has told the level. The newest metadata counts, whichever broker it comes from.
    pub fn learn_level(&mut self, told: ApiVersionsResponse) {
        let ClusterLevel { newest, .. } = &mut self.cluster_level;
        if let Some(epoch) = told.epoch
            && newest.is_none_or(|(known, _)| known < epoch)
        {
            *newest = Some((epoch, told.transaction_version));
        }
    }

    /// Follows the level that the brokers have told last. `starts` is true for a new producer, which has a new epoch
    /// anyway.
    pub(super) fn follow_level(&mut self, starts: bool, effects: &mut Effects) {
        let Some((epoch, level)) = self.cluster_level.newest else { return };
        if self.cluster_level.seen >= Some(epoch) {
            return;
        }
        self.cluster_level.seen = Some(epoch);
        let before = core::mem::replace(&mut self.version, level);
        self.raises_epoch |= !starts && level.bumps_epoch() && !before.bumps_epoch();
        if before != level {
            let transactional_id = self.id.clone();
            effects.note(Event::TransactionRulesChanged { transactional_id, version: level });
        }
    }
}
