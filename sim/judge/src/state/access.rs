//! The committed ACLs, and the refused clients.

use std::collections::{BTreeMap, BTreeSet};

use trial_model::{
    config::SecurityConfig,
    event::{Event, MembershipEnd},
    security::{Acl, Operation, PatternType, Peer, Permission, Resource, ResourceType},
    time::Instant,
    units::{NodeId, Offset},
};

/// What the events tell about security.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// Each ACL that was added (`true`) or removed, by the offset of its record.
    changes: BTreeMap<Offset, (Acl, bool)>,
    /// The nodes whose present processes were refused.
    pub refused: BTreeMap<NodeId, Refused>,
}

/// How a process was refused.
#[derive(Clone, Debug, Default)]
pub struct Refused {
    /// When it last was.
    pub at: Instant,
    /// The rights that it lacked.
    pub lacked: BTreeSet<(Peer, Operation, Resource)>,
    /// Whether its consumer has given up for that.
    pub has_given_up: bool,
}

impl Access {
    /// Processes an event of a node. Returns whether it is a refusal.
    #[inline]
    pub(super) fn apply(&mut self, now: Instant, node: NodeId, event: &Event) -> bool {
        let (refused, lacked) = match event {
            Event::AclChanged { acl, is_added, at, .. } => {
                self.changes.insert(*at, ((**acl).clone(), *is_added));
                return false;
            }
            Event::MembershipLost { why: MembershipEnd::Refused, .. } => {
                self.refused.get_mut(&node).into_iter().for_each(|it| it.has_given_up = true);
                return false;
            }
            Event::AccessDenied { decision } => match decision.client {
                Some(client) => {
                    (client, Some((decision.peer.clone(), decision.operation, decision.resource.clone())))
                }
                None => return false,
            },
            Event::AuthenticationFailed { .. } => (node, None),
            Event::SessionEnded { client, .. } => (*client, None),
            _ => return false,
        };
        let known = self.refused.entry(refused).or_default();
        known.at = now;
        known.lacked.extend(lacked);
        true
    }

    /// The offsets after each change of an ACL, from `from` on.
    pub(crate) fn ends_from(&self, from: Offset) -> impl Iterator<Item = Offset> {
        self.changes.range(from..).map(|(at, _)| at.next())
    }

    /// The ACLs after the records before `end`.
    pub(crate) fn acls_before(&self, end: Offset) -> BTreeSet<&Acl> {
        let mut acls = BTreeSet::new();
        for (acl, is_added) in self.changes.range(..end).map(|(_, change)| change) {
            let _ = if *is_added { acls.insert(acl) } else { acls.remove(acl) };
        }
        acls
    }

    /// Whether the newest ACLs still deny a node a right that it was refused for.
    pub(crate) fn still_lacks(&self, config: &SecurityConfig, node: NodeId) -> bool {
        let Some(refused) = self.refused.get(&node).filter(|it| !it.lacked.is_empty()) else { return false };
        let acls = self.acls_before(Offset(u64::MAX));
        // The right to write some topic gives a producer its id, too. Kafka tries the name `hardcode` for the default.
        let named = acls.iter().map(|acl| acl.resource.clone()).filter(|it| it.kind == ResourceType::Topic);
        let topics: Vec<Resource> = named.chain([Resource::new(ResourceType::Topic, "hardcode")]).collect();
        refused.lacked.iter().any(|(peer, operation, resource)| {
            let writes = || topics.iter().any(|topic| allows(config, &acls, peer, Operation::Write, topic));
            !(allows(config, &acls, peer, *operation, resource)
                || *operation == Operation::IdempotentWrite && writes())
        })
    }
}

/// What KIP-11, KIP-290 and KIP-801 say about a right of a principal that is no super user. It shares no code with the model.
pub fn allows(
    config: &SecurityConfig,
    acls: &BTreeSet<&Acl>,
    peer: &Peer,
    asked: Operation,
    resource: &Resource,
) -> bool {
    use Operation::{All, Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
    let name = resource.name.as_str();
    let of_resource = || {
        acls.iter().filter(|acl| acl.resource.kind == resource.kind).filter(|acl| match acl.pattern {
            PatternType::Literal => [name, "*"].contains(&acl.resource.name.as_str()),
            PatternType::Prefixed => name.starts_with(acl.resource.name.as_str()),
        })
    };
    let says = |permission: Permission, operations: &[Operation]| {
        of_resource().any(|acl| {
            acl.permission == permission
                && (acl.operation == All || operations.contains(&acl.operation))
                && [peer.principal.as_str(), "User:*"].contains(&acl.principal.as_str())
                && [peer.host.as_str(), "*"].contains(&acl.host.as_str())
        })
    };
    let enough: &[Operation] = match asked {
        Describe => &[Describe, Read, Write, Delete, Alter],
        DescribeConfigs => &[DescribeConfigs, AlterConfigs],
        _ => &[asked],
    };
    match of_resource().next() {
        None => config.allow_everyone_if_no_acl_found,
        Some(_) => says(Permission::Allow, enough) && !says(Permission::Deny, &[asked]),
    }
}
