//! What must hold for the copies of a mirror after each step.

use super::Mirror;
use crate::client::invariants::{Broken, rules};

impl Mirror {
    pub(crate) fn verify(&self, broken: &mut Broken) {
        let copying = &self.copying;
        rules! { broken;
            "it miscounts buffer.memory": copying.unacked_bytes == copying.unacked.values().map(|it| it.1).sum::<u64>();
        }
        for it in copying.partitions.values() {
            let Some(newest) = it.syncs.previous else { continue };
            let lag = newest.downstream.0.saturating_sub(it.syncs.synced.0);
            rules! { broken;
                "it exceeds offset.lag.max": lag <= self.config.offset_lag_max;
                "its newest copy gets no offset sync": it.is_unstored && lag > 0 => it.syncs.delayed == Some(newest);
            }
        }
    }
}
