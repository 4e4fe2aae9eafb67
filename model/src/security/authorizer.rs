//! May a principal carry out an operation on a resource? Kafka: `StandardAuthorizer` (KIP-801).

use alloc::{collections::BTreeSet, sync::Arc, vec::Vec};

use super::{Acl, Operation, PatternType, Peer, Permission, Resource, ResourceType};
use crate::{
    config::SecurityConfig,
    museum::{Bug, Museum},
    units::Principal,
};

/// The ACLs of a server, with the settings that decide beside them. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Authorizer {
    acls: Arc<BTreeSet<Acl>>,
    super_users: Arc<[Principal]>,
    /// `allow.everyone.if.no.acl.found`
    allows_by_default: bool,
    museum: Museum,
}

impl Authorizer {
    /// An authorizer without ACLs.
    pub fn new(config: &SecurityConfig, museum: Museum) -> Authorizer {
        Authorizer {
            acls: Arc::default(),
            super_users: config.super_users().map(Principal::from).collect(),
            allows_by_default: config.allow_everyone_if_no_acl_found,
            museum,
        }
    }

    /// Its ACLs.
    pub fn acls(&self) -> &BTreeSet<Acl> {
        &self.acls
    }

    /// Its ACLs, to change them.
    pub fn acls_mut(&mut self) -> &mut BTreeSet<Acl> {
        Arc::make_mut(&mut self.acls)
    }

    /// Whether a principal may do everything.
    pub fn is_super_user(&self, principal: &Principal) -> bool {
        principal.as_str() == Principal::INTERNAL || self.super_users.contains(principal)
    }

    /// The decision. One ACL that denies wins over all that allow. The default counts only for a resource without any ACL.
    pub fn allows(&self, peer: &Peer, operation: Operation, resource: &Resource) -> bool {
        if self.is_super_user(&peer.principal) {
            return true;
        }
        let (mut has_acls, mut is_allowed) = (false, false);
        for acl in self.acls.iter().filter(|acl| acl.covers(resource)) {
            has_acls = true;
            match acl.permission {
                _ if !is_for(acl, peer) => {}
                Permission::Deny if self.names(acl, operation) => return false,
                Permission::Deny => {}
                Permission::Allow => {
                    is_allowed |= self.names(acl, operation) || implies(acl.operation, operation)
                }
            }
        }
        is_allowed || (self.allows_by_default && !has_acls)
    }

    /// Whether the peer may carry out the operation on at least one resource of a kind (KIP-679).
    pub fn allows_some(&self, peer: &Peer, operation: Operation, kind: ResourceType) -> bool {
        // Kafka finds super users and the default by asking about this name.
        if self.allows(peer, operation, &Resource::new(kind, "hardcode")) {
            return true;
        }
        let is_about =
            |acl: &&Acl| acl.resource.kind == kind && is_for(acl, peer) && self.names(acl, operation);
        let (allowing, denying): (Vec<&Acl>, Vec<&Acl>) =
            self.acls.iter().filter(is_about).partition(|acl| acl.permission == Permission::Allow);
        let is_for_all = |acl: &Acl| acl.pattern == PatternType::Literal && acl.resource.name.as_str() == "*";
        let overrules = |deny: &Acl, allow: &Acl| match deny.pattern {
            _ if is_for_all(deny) => true,
            _ if is_for_all(allow) => false,
            PatternType::Literal => allow.pattern == PatternType::Literal && deny.covers(&allow.resource),
            PatternType::Prefixed => deny.covers(&allow.resource),
        };
        allowing.iter().any(|allow| !denying.iter().any(|deny| overrules(deny, allow)))
    }

    fn names(&self, acl: &Acl, operation: Operation) -> bool {
        // BUG(acl-for-all-operations-ignored, KAFKA-13697): compares `All` like any other operation.
        let counts_all = !self.museum.has(Bug::AclForAllOperationsIgnored);
        acl.operation == operation || (acl.operation == Operation::All && counts_all)
    }
}

fn is_for(acl: &Acl, peer: &Peer) -> bool {
    (acl.principal == peer.principal || acl.principal.as_str() == Principal::EVERYONE)
        && (acl.host == peer.host || acl.host.as_str() == "*")
}

/// Whether the right to one operation includes another. A denial includes nothing.
fn implies(allowed: Operation, asked: Operation) -> bool {
    use Operation::{Alter, AlterConfigs, Delete, Describe, DescribeConfigs, Read, Write};
    matches!((allowed, asked), (Read | Write | Delete | Alter, Describe) | (AlterConfigs, DescribeConfigs))
}

#[cfg(test)]
mod tests {
    use super::{Operation::*, *};

    fn topic(name: &str) -> Resource {
        Resource::new(ResourceType::Topic, name)
    }

    fn allow(principal: &str, operation: Operation, name: &str) -> Acl {
        Acl::allowing(principal.into(), operation, topic(name))
    }

    fn denied(acl: Acl) -> Acl {
        Acl { permission: Permission::Deny, ..acl }
    }

    fn prefixed(acl: Acl) -> Acl {
        Acl { pattern: PatternType::Prefixed, ..acl }
    }

    fn with(acls: &[Acl], settings: &[(&str, &str)]) -> Authorizer {
        let mut config = SecurityConfig::default();
        settings.iter().for_each(|(key, value)| config.set(key, value).expect("the key exists"));
        let mut authorizer = Authorizer::new(&config, Museum::CLOSED);
        authorizer.acls_mut().extend(acls.iter().cloned());
        authorizer
    }

    fn ann() -> Peer {
        Peer { principal: "User:ann".into(), host: "10.0.0.1".into() }
    }

    #[test]
    fn a_denial_wins_and_implies_nothing() {
        let it =
            with(&[prefixed(allow("User:*", Write, "ord")), denied(allow("User:ann", Write, "orders"))], &[]);
        let allows = |operation, name| it.allows(&ann(), operation, &topic(name));
        assert_eq!([allows(Write, "orders"), allows(Describe, "orders")], [false, true]);
        assert_eq!(
            [allows(Write, "order"), allows(Read, "order"), allows(Write, "or")],
            [true, false, false]
        );
    }

    #[test]
    fn the_default_ends_with_the_first_acl_of_a_resource() {
        let settings = [("allow.everyone.if.no.acl.found", "true"), ("super.users", "User:root; User:bob")];
        let it = with(&[Acl { host: "10.0.0.2".into(), ..allow("User:ann", All, "orders") }], &settings);
        assert!(it.allows(&ann(), Delete, &topic("audit")));
        assert!(!it.allows(&ann(), Read, &topic("orders")));
        assert!(it.allows(&Peer { host: "10.0.0.2".into(), ..ann() }, Read, &topic("orders")));
        assert!(it.allows(&Peer { principal: "User:bob".into(), ..ann() }, Read, &topic("orders")));
    }

    #[test]
    fn some_topic_is_writable_unless_denials_cover_all_that_is_allowed() {
        let orders = || allow("User:ann", Write, "orders");
        for (acls, is_allowed) in [
            (&[orders()][..], true),
            (&[allow("User:ann", Read, "*")], false),
            (&[orders(), denied(orders())], false),
            (&[prefixed(orders()), denied(orders())], true),
            (&[prefixed(orders()), denied(prefixed(allow("User:*", All, "o")))], false),
            (&[orders(), denied(allow("User:ann", Write, "*"))], false),
        ] {
            assert_eq!(
                with(acls, &[]).allows_some(&ann(), Write, ResourceType::Topic),
                is_allowed,
                "{acls:?}"
            );
        }
    }
}
