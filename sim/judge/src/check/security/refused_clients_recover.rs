//! Does a producer that was refused go on once it has the right? (`SEC-Recovers`)
//!
//! `consumers_reach_the_end` and `groups_become_stable` ask the same of consumers: no excuse covers a right that is back.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    event::{Event, EventKind},
    protocol::ErrorCode,
    time::Instant,
    units::NodeId,
};
use trial_trace::world_event::{Phase, WorldEvent};

use super::{Check, Cited, Finding, Found, Hears, Label, Scene, Violation, declare};

declare! {
    liveness(refused_clients_recover, "SEC-Recovers").waiting_for_clients();
    about "A producer that was rejected for lack of an ACL has records acknowledged again once the ACLs allow it, without a restart.";
    judged_by Check: RefusedClientsRecover::default();
    leads_to [clients_recover clients_make_progress];
    relies_on Cluster;
    finds ProducerStaysRefused "{node} has the right by now, and its records still fail" as StayedRefused;
}

#[derive(Default)]
struct RefusedClientsRecover {
    /// The producers whose last record after the faults has failed for lack of a right: when, and with which error.
    failing: BTreeMap<NodeId, (Instant, ErrorCode)>,
    /// The producers whose last transaction began during the faults, and has had no fatal error. After its abort, the rest of
    /// its records fail with the error of that transaction, and are never sent.
    in_old_transaction: BTreeSet<NodeId>,
    /// When the faults ended.
    settling: Option<Instant>,
}

impl Check for RefusedClientsRecover {
    fn hears(&self) -> Hears {
        use EventKind::{RecordAcked, RecordFailed, TransactionFailed, TransactionOpened};
        Hears {
            after: &[RecordFailed, RecordAcked, TransactionOpened, TransactionFailed],
            ..Hears::default()
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        match *event {
            Event::TransactionOpened { .. } if self.settling.is_none() => {
                self.in_old_transaction.insert(scene.node);
            }
            Event::TransactionOpened { .. } | Event::TransactionFailed { fatal: true, .. } => {
                self.in_old_transaction.remove(&scene.node);
            }
            Event::TransactionFailed { .. } => {}
            Event::RecordFailed { .. } if self.in_old_transaction.contains(&scene.node) => {}
            Event::RecordFailed { error, .. } if error.is_denial() && self.settling.is_some() => {
                self.failing.insert(scene.node, (scene.at, error));
            }
            _ => drop(self.failing.remove(&scene.node)),
        }
    }

    fn world(&mut self, scene: Scene<'_>, event: &WorldEvent, _: &mut Found) {
        match event {
            WorldEvent::PhaseBegan(Phase::Settle) => self.settling = Some(scene.at),
            WorldEvent::NodeStopped { node, .. } => {
                self.failing.remove(node);
                self.in_old_transaction.remove(node);
            }
            _ => {}
        }
    }

    fn unsettled(&self, scene: Scene<'_>) -> Option<Violation> {
        let (config, access) = (&scene.setup.security.as_ref()?.config, &scene.cluster.access);
        self.failing.iter().find_map(|(node, (at, error))| {
            // A refusal after the faults may come from a broker that has not caught up yet.
            let refused = access.refused.get(node).filter(|it| Some(it.at) < self.settling && it.at < *at)?;
            let (peer, operation, resource) =
                refused.lacked.first().filter(|_| !access.still_lacks(config, *node))?;
            let name = &scene.setup.client(*node)?.name;
            let lacked =
                format!("{}s, {} lacked {} on {resource}", refused.at, peer.principal, operation.name());
            let wrong = Violation::new(
                Finding::ProducerStaysRefused,
                format!("{name} is authorized by now, and its records still fail"),
            );
            Some(
                wrong
                    .by(*node)
                    .decided(Cited::last(&[EventKind::AccessDenied]).until(refused.at))
                    .blaming(*node)
                    .told("took this rejection for final".into(), "the ACLs allow it by now")
                    .line(Label::Refused, lacked)
                    .line(Label::Last, format!("{at}s, a record failed with {error}")),
            )
        })
    }
}
