//! Does each decision of an authorizer follow from the committed ACLs? (`SEC-Decision`)
//!
//! Servers apply a change at different times. So a decision counts by the ACLs that its server has applied. Those of a broker
//! must not be older than its process (KIP-801).

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, NodeRole, Offset},
};
use trial_trace::world_event::WorldEvent;

use super::{Check, Finding, Found, Hears, Scene, Violation, declare};
use crate::state::{Lookup, allows};

declare! {
    safety(decisions_follow_acls, "SEC-Decision");
    about "A server allows or denies an operation as the ACLs say that it has applied: a denial wins. A broker's ACLs are not older than its process (KIP-801).";
    judged_by Check: DecisionsFollowAcls::default();
    leads_to [refused_clients_recover clients_recover clients_make_progress];
    relies_on Cluster;
    finds DecisionAgainstAcls "{node} decides against its ACLs" as DecidedAgainstAcls;
    finds DecisionByOldAcls "{node} decides by ACLs that are older than its process" as DecidedByOldAcls;
}

#[derive(Default)]
struct DecisionsFollowAcls {
    /// One past the last change of an ACL that was committed when each broker started.
    at_start: Lookup<NodeId, Offset>,
}

impl Check for DecisionsFollowAcls {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::AccessAllowed, EventKind::AccessDenied], ..Hears::default() }
    }

    fn world(&mut self, scene: Scene<'_>, event: &WorldEvent, _: &mut Found) {
        if let WorldEvent::NodeStarted { node } = event
            && node.role() == NodeRole::Broker
        {
            self.at_start.extend(scene.cluster.access.ends_from(Offset::ZERO).last().map(|end| (*node, end)));
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (Event::AccessAllowed { decision: it } | Event::AccessDenied { decision: it }) = event else {
            return;
        };
        let (Some(security), Some(applied)) = (&scene.setup.security, it.applied) else { return };
        let (access, has_allowed) = (&scene.cluster.access, event.kind() == EventKind::AccessAllowed);
        let follows = |end| {
            allows(&security.config, &access.acls_before(end), &it.peer, it.operation, &it.resource)
                == has_allowed
        };
        let start = self.at_start.get(&scene.node).copied().unwrap_or_default();
        let (finding, but) = if !follows(applied) {
            (Finding::DecisionAgainstAcls, format!("the ACLs before offset {applied} say the opposite"))
        } else if applied < start && !std::iter::once(start).chain(access.ends_from(start)).any(follows) {
            (
                Finding::DecisionByOldAcls,
                format!("all ACLs since its start, at offset {start}, say the opposite"),
            )
        } else {
            return;
        };
        let verb = if has_allowed { "allowed" } else { "denied" };
        let what = format!("{verb} {} {} on {}", it.peer.principal, it.operation.name(), it.resource);
        found.report(INFO.name, |n| Violation::of(finding, n, scene.node, what, but));
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        protocol::ApiKey,
        security::{AccessDecision, Acl, Operation, Peer, Resource},
    };

    use super::*;
    use crate::testing::*;

    #[test]
    fn a_decision_counts_by_the_acls_that_its_server_has_applied() {
        for (applied, restarts, fired) in [(5, false, 0), (6, false, 1), (5, true, 1)] {
            let mut bench = Bench::secure(INFO.name);
            let (peer, operation, resource) = (Peer::of("User:ann"), Operation::Alter, Resource::cluster());
            let acl = Box::new(Acl::allowing(peer.principal.clone(), operation, resource.clone()));
            bench.say(c(1), Event::AclChanged { acl, is_added: true, at: Offset(5), active: true });
            if restarts {
                bench.world(WorldEvent::NodeStarted { node: b(1) });
            }
            let applied = Some(Offset(applied));
            let decision = Box::new(AccessDecision {
                client: None,
                peer,
                api: ApiKey::Metadata,
                operation,
                resource,
                applied,
            });
            bench.say(b(1), Event::AccessDenied { decision });
            assert_eq!(bench.fired(), fired, "{applied:?}, {restarts}");
        }
    }
}
