//! What the APIs of ACLs share: the numbers of their enums.

use kacrab_protocol::KafkaString;
use trial_model::{
    security::{Acl, AclFilter, Operation, PatternFilter, PatternType, Permission, Resource, ResourceType},
    units::{HostName, Principal, ResourceName},
};

use crate::{
    convert::{string, text, text_or_null},
    frame::FrameError,
};

/// `ILLEGAL_SASL_STATE`.
pub(crate) const NO_SASL: i16 = 34;

/// In a filter: any value.
const ANY: i8 = 1;
/// In a filter: the patterns that cover a name.
const MATCH: i8 = 2;

/// The kind of the resource, the type of the pattern, the operation and the permission.
pub(crate) type AclCodes = [i8; 4];

/// Kafka cannot parse a request with the code for "unknown", and closes the connection.
pub(crate) fn check_codes(codes: AclCodes) -> Result<AclCodes, FrameError> {
    if codes.contains(&0) { Err(FrameError::Malformed) } else { Ok(codes) }
}

/// The ACL with this name, principal and host. `None` if a code stands for no single value.
pub(crate) fn read_acl(codes: AclCodes, [name, principal, host]: [&KafkaString; 3]) -> Option<Acl> {
    Some(Acl {
        resource: Resource { kind: ResourceType::from_code(codes[0])?, name: ResourceName(text(name)) },
        pattern: PatternType::from_code(codes[1])?,
        principal: Principal(text(principal)),
        host: HostName(text(host)),
        operation: Operation::from_code(codes[2])?,
        permission: Permission::from_code(codes[3])?,
    })
}

/// The reverse of [`read_acl`].
pub(crate) fn write_acl(acl: &Acl) -> (AclCodes, [KafkaString; 3]) {
    let codes = [acl.resource.kind as i8, acl.pattern as i8, acl.operation as i8, acl.permission as i8];
    (codes, [acl.resource.name.as_str(), acl.principal.as_str(), acl.host.as_str()].map(string))
}

/// The filter with this name, principal and host. `None` if a code is not known.
pub(crate) fn read_filter(codes: AclCodes, texts: [&Option<KafkaString>; 3]) -> Option<AclFilter> {
    fn any_or<T>(code: i8, read: fn(i8) -> Option<T>) -> Option<Option<T>> {
        if code == ANY { Some(None) } else { read(code).map(Some) }
    }
    let [name, principal, host] = texts.map(|it| text_or_null(it.as_ref()));
    Some(AclFilter {
        kind: any_or(codes[0], ResourceType::from_code)?,
        name: name.map(ResourceName),
        pattern: match codes[1] {
            ANY => PatternFilter::Any,
            MATCH => PatternFilter::Match,
            code => PatternFilter::Is(PatternType::from_code(code)?),
        },
        principal: principal.map(Principal),
        host: host.map(HostName),
        operation: any_or(codes[2], Operation::from_code)?,
        permission: any_or(codes[3], Permission::from_code)?,
    })
}

/// The reverse of [`read_filter`].
pub(crate) fn write_filter(filter: &AclFilter) -> (AclCodes, [Option<KafkaString>; 3]) {
    let pattern = match filter.pattern {
        PatternFilter::Any => ANY,
        PatternFilter::Match => MATCH,
        PatternFilter::Is(pattern) => pattern as i8,
    };
    let AclFilter { kind, name, principal, host, operation, permission, .. } = filter;
    let [kind, operation, permission] =
        [kind.map(|it| it as i8), operation.map(|it| it as i8), permission.map(|it| it as i8)];
    let texts =
        [name.as_ref().map(|it| &it.0), principal.as_ref().map(|it| &it.0), host.as_ref().map(|it| &it.0)];
    (
        [kind.unwrap_or(ANY), pattern, operation.unwrap_or(ANY), permission.unwrap_or(ANY)],
        texts.map(|it| it.map(|it| string(it))),
    )
}

/// Two ACLs that differ in every field.
#[cfg(test)]
pub(crate) fn sample_acls() -> Vec<Acl> {
    let topic =
        Acl::allowing("User:ann".into(), Operation::Write, Resource::new(ResourceType::Topic, "orders"));
    let group = Acl::allowing("User:*".into(), Operation::All, Resource::new(ResourceType::Group, "bill"));
    vec![
        topic,
        Acl {
            pattern: PatternType::Prefixed,
            permission: Permission::Deny,
            host: "10.0.0.1".into(),
            ..group
        },
    ]
}
