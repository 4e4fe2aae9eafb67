//! ACLs, and the filters that find them (KIP-11, KIP-140, KIP-290).

use alloc::format;
use core::fmt;

use serde::{Deserialize, Serialize};

use crate::{
    protocol::ErrorCode,
    units::{HostName, Principal, ResourceName, UserName},
};

/// An enum with Kafka's numbers on the wire, and the names that `kafka-acls` takes.
macro_rules! numbered {
    ($(#[$doc:meta])* $name:ident { $($(#[$of:meta])* $variant:ident = $code:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        #[repr(i8)]
        pub enum $name { $($(#[$of])* $variant = $code,)* }

        impl $name {
            /// All of them.
            pub const ALL: &'static [$name] = &[$($name::$variant,)*];

            /// The one with this number on the wire.
            pub fn from_code(code: i8) -> Option<$name> {
                $name::ALL.iter().copied().find(|it| *it as i8 == code)
            }

            /// The name, as `kafka-acls` takes it.
            pub const fn name(self) -> &'static str {
                match self { $($name::$variant => stringify!($variant),)* }
            }
        }
    };
}

numbered! {
    /// What a principal does with a resource.
    Operation {
        /// In an ACL: every operation.
        All = 2,
        /// Fetch from a topic; join a group, or commit its offsets.
        Read = 3,
        /// Produce to a topic; use a transactional id.
        Write = 4,
        /// Create a topic.
        Create = 5,
        /// Delete a topic, its records, or a group.
        Delete = 6,
        /// Add partitions; change ACLs, leaders or replicas.
        Alter = 7,
        /// See a resource.
        Describe = 8,
        /// What servers ask of each other.
        ClusterAction = 9,
        /// See settings.
        DescribeConfigs = 10,
        /// Change settings.
        AlterConfigs = 11,
        /// Get a producer id. The right to write some topic does, too (KIP-679).
        IdempotentWrite = 12,
        /// Create delegation tokens for a user. No API of the model asks for it.
        CreateTokens = 13,
        /// See a user's delegation tokens. No API of the model asks for it.
        DescribeTokens = 14,
        /// Take part in two-phase commits. No API of the model asks for it.
        TwoPhaseCommit = 15,
    }
}

numbered! {
    /// The kinds of things that ACLs protect.
    ResourceType {
        /// A topic.
        Topic = 2,
        /// A group.
        Group = 3,
        /// The cluster.
        Cluster = 4,
        /// A transactional id.
        TransactionalId = 5,
        /// A delegation token.
        DelegationToken = 6,
        /// The owner of delegation tokens.
        User = 7,
    }
}

numbered! {
    /// How an ACL names resources.
    PatternType {
        /// By the whole name. `*` stands for all.
        Literal = 3,
        /// By the beginning of the name.
        Prefixed = 4,
    }
}

numbered! {
    /// What an ACL says.
    Permission {
        /// The operation is refused, whatever other ACLs allow.
        Deny = 2,
        /// The operation is allowed.
        Allow = 3,
    }
}

impl Principal {
    /// In an ACL: every user.
    pub const EVERYONE: &str = "User:*";
    /// The principal of a connection without authentication.
    pub const ANONYMOUS: &str = "User:ANONYMOUS";
    /// Trial's own clients and nodes, which may do everything. No user can have this principal, because its type is not `User`.
    pub const INTERNAL: &str = "Trial:internal";

    /// The principal of a user.
    pub fn of(user: &UserName) -> Principal {
        Principal(format!("User:{}", user.as_str()).into())
    }
}

/// One resource, or with a [`PatternType`] those that an ACL is about.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Resource {
    /// Its kind.
    pub kind: ResourceType,
    /// Its name.
    pub name: ResourceName,
}

impl Resource {
    /// The name that the cluster has in ACLs.
    pub const CLUSTER: &str = "kafka-cluster";

    /// The resource of a kind with this name.
    pub fn new(kind: ResourceType, name: &str) -> Resource {
        Resource { kind, name: name.into() }
    }

    /// The cluster.
    pub fn cluster() -> Resource {
        Resource::new(ResourceType::Cluster, Resource::CLUSTER)
    }

    /// The error of a request that lacks a right on it.
    pub fn refusal(&self) -> ErrorCode {
        match self.kind {
            ResourceType::Topic => ErrorCode::TopicAuthorizationFailed,
            ResourceType::Group => ErrorCode::GroupAuthorizationFailed,
            ResourceType::TransactionalId => ErrorCode::TransactionalIdAuthorizationFailed,
            _ => ErrorCode::ClusterAuthorizationFailed,
        }
    }
}

/// `topic orders`, `the cluster`.
impl fmt::Display for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = match self.kind {
            ResourceType::Cluster => return f.write_str("the cluster"),
            ResourceType::Topic => "topic",
            ResourceType::Group => "group",
            ResourceType::TransactionalId => "transactional id",
            ResourceType::DelegationToken => "delegation token",
            ResourceType::User => "user",
        };
        write!(f, "{kind} {}", self.name)
    }
}

/// Allows or denies an operation on some resources to a principal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Acl {
    /// The resources, together with `pattern`.
    pub resource: Resource,
    /// Whether the name is a whole one.
    pub pattern: PatternType,
    /// The principal, or [`Principal::EVERYONE`].
    pub principal: Principal,
    /// The address of the client, or `*`.
    pub host: HostName,
    /// The operation.
    pub operation: Operation,
    /// Whether it is allowed.
    pub permission: Permission,
}

impl Acl {
    /// Allows a principal an operation on one resource, from all hosts.
    pub fn allowing(principal: Principal, operation: Operation, resource: Resource) -> Acl {
        let (pattern, permission) = (PatternType::Literal, Permission::Allow);
        Acl { resource, pattern, principal, host: "*".into(), operation, permission }
    }

    /// Whether it is about this resource.
    pub fn covers(&self, resource: &Resource) -> bool {
        self.resource.kind == resource.kind && self.covers_name(resource.name.as_str())
    }

    fn covers_name(&self, name: &str) -> bool {
        let own = self.resource.name.as_str();
        match self.pattern {
            PatternType::Literal => own == name || own == "*",
            PatternType::Prefixed => name.starts_with(own),
        }
    }

    /// Why the controller refuses to create it, if it does.
    pub fn mistake(&self) -> Option<&'static str> {
        let Resource { kind, name } = &self.resource;
        if *kind == ResourceType::Cluster && name.as_str() != Resource::CLUSTER {
            Some("The cluster has the name kafka-cluster in an ACL.")
        } else if name.is_empty() {
            Some("The name of the resource is empty.")
        } else if !self.principal.as_str().contains(':') {
            Some("The principal lacks its type: write User:NAME.")
        } else {
            None
        }
    }
}

/// `allow User:alice Write on topic orders`.
impl fmt::Display for Acl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let verb = if self.permission == Permission::Allow { "allow" } else { "deny" };
        write!(f, "{verb} {} {} on {}", self.principal, self.operation.name(), self.resource)?;
        if self.pattern == PatternType::Prefixed {
            f.write_str("…")?;
        }
        if self.host.as_str() == "*" { Ok(()) } else { write!(f, " from {}", self.host) }
    }
}

/// Which patterns a filter finds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum PatternFilter {
    /// All that are written with the filter's name.
    #[default]
    Any,
    /// All that cover the resource with the filter's name.
    Match,
    /// Those of this type that are written with the filter's name.
    Is(PatternType),
}

/// Finds ACLs. `None` stands for any value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct AclFilter {
    /// The kind of the resources.
    pub kind: Option<ResourceType>,
    /// Their name.
    pub name: Option<ResourceName>,
    /// How the name is compared.
    pub pattern: PatternFilter,
    /// The principal. `User:*` finds only the ACLs that are written so.
    pub principal: Option<Principal>,
    /// The host.
    pub host: Option<HostName>,
    /// The operation. `All` finds only the ACLs that are written so.
    pub operation: Option<Operation>,
    /// The permission.
    pub permission: Option<Permission>,
}

impl AclFilter {
    /// Finds exactly this ACL.
    pub fn exactly(acl: Acl) -> AclFilter {
        AclFilter {
            kind: Some(acl.resource.kind),
            name: Some(acl.resource.name),
            pattern: PatternFilter::Is(acl.pattern),
            principal: Some(acl.principal),
            host: Some(acl.host),
            operation: Some(acl.operation),
            permission: Some(acl.permission),
        }
    }

    /// The ACL that it finds, if it leaves nothing open.
    pub fn only(&self) -> Option<Acl> {
        let PatternFilter::Is(pattern) = self.pattern else { return None };
        Some(Acl {
            resource: Resource { kind: self.kind?, name: self.name.clone()? },
            pattern,
            principal: self.principal.clone()?,
            host: self.host.clone()?,
            operation: self.operation?,
            permission: self.permission?,
        })
    }

    /// Whether it finds this ACL.
    pub fn finds(&self, acl: &Acl) -> bool {
        fn fits<T: PartialEq>(wanted: &Option<T>, value: &T) -> bool {
            wanted.as_ref().is_none_or(|wanted| wanted == value)
        }
        let has_name = match self.pattern {
            PatternFilter::Match => self.name.as_ref().is_none_or(|name| acl.covers_name(name.as_str())),
            PatternFilter::Any => fits(&self.name, &acl.resource.name),
            PatternFilter::Is(pattern) => pattern == acl.pattern && fits(&self.name, &acl.resource.name),
        };
        has_name
            && fits(&self.kind, &acl.resource.kind)
            && fits(&self.principal, &acl.principal)
            && fits(&self.host, &acl.host)
            && fits(&self.operation, &acl.operation)
            && fits(&self.permission, &acl.permission)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_matching_filter_looks_at_what_a_pattern_covers() {
        let acl = |name, pattern| Acl {
            pattern,
            ..Acl::allowing("User:ann".into(), Operation::Read, Resource::new(ResourceType::Topic, name))
        };
        let (literal, prefixed) = (PatternType::Literal, PatternType::Prefixed);
        let acls = [acl("orders", literal), acl("*", literal), acl("ord", prefixed), acl("orders", prefixed)];
        for (pattern, found) in [
            (PatternFilter::Match, [true, true, true, true]),
            (PatternFilter::Any, [true, false, false, true]),
            (PatternFilter::Is(literal), [true, false, false, false]),
        ] {
            let filter = AclFilter { name: Some("orders".into()), pattern, ..AclFilter::default() };
            assert_eq!(acls.each_ref().map(|acl| filter.finds(acl)), found, "{pattern:?}");
        }
    }
}
