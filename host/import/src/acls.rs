//! The ACLs that `kafka-acls --add` creates.

use trial_model::security::{Acl, Operation, PatternType, Permission, Resource, ResourceType};

use super::{commands::ToolOptions, listed, shown};

const MOST_ACLS: usize = 10_000;

pub(super) fn add(options: &ToolOptions<'_>, acls: &mut Vec<Acl>) -> Result<(), String> {
    let pattern = match options.get("--resource-pattern-type").unwrap_or("literal").to_lowercase().as_str() {
        "literal" => PatternType::Literal,
        "prefixed" => PatternType::Prefixed,
        other => {
            return Err(format!("expected the pattern type literal or prefixed, not `{}`", shown(other)));
        }
    };
    if options.has("--delegation-token") || options.has("--user-principal") {
        return Err("delegation tokens are not simulated".into());
    }
    let (rights, before) = (rights(options)?, acls.len());
    for (permission, principals, hosts) in [
        (Permission::Allow, "--allow-principal", "--allow-host"),
        (Permission::Deny, "--deny-principal", "--deny-host"),
    ] {
        let hosts: Vec<&str> = options.all(hosts).chain((!options.has(hosts)).then_some("*")).collect();
        for (principal, host) in
            options.all(principals).flat_map(|it| hosts.iter().map(move |host| (it, host)))
        {
            if acls.len() + rights.len() > MOST_ACLS {
                acls.truncate(before);
                return Err(format!("at most {MOST_ACLS} ACLs are read"));
            }
            acls.extend(rights.iter().map(|(resource, operation)| Acl {
                pattern: if resource.kind == ResourceType::Cluster { PatternType::Literal } else { pattern },
                permission,
                host: host.trim().into(),
                ..Acl::allowing(principal.trim().into(), *operation, resource.clone())
            }));
        }
    }
    if acls.len() > before {
        Ok(())
    } else {
        Err("expected `--allow-principal` or `--deny-principal`".into())
    }
}

/// Each resource with each of its operations. `--producer` and `--consumer` stand for several.
fn rights(options: &ToolOptions<'_>) -> Result<Vec<(Resource, Operation)>, String> {
    use Operation::{All, Create, Describe, IdempotentWrite, Read, Write};
    let [produces, consumes, is_idempotent] =
        ["--producer", "--consumer", "--idempotent"].map(|it| options.has(it));
    let mut named = options.all("--operation").map(operation).collect::<Result<Vec<_>, _>>()?;
    named.extend((named.is_empty() && !produces && !consumes).then_some(All));
    let names = |option| Vec::from_iter(options.all(option).map(str::trim).filter(|it| !it.is_empty()));
    let cluster = Vec::from_iter((options.has("--cluster") || is_idempotent).then_some(Resource::CLUSTER));
    let kinds: [(_, _, &[Operation], &[Operation]); 4] = [
        (ResourceType::Topic, names("--topic"), &[Write, Describe, Create], &[Read, Describe]),
        (ResourceType::Group, names("--group"), &[], &[Read]),
        (ResourceType::TransactionalId, names("--transactional-id"), &[Write, Describe], &[]),
        (ResourceType::Cluster, cluster, if is_idempotent { &[IdempotentWrite] } else { &[] }, &[]),
    ];
    let mut rights = Vec::new();
    for (kind, names, of_producer, of_consumer) in kinds {
        let is_given = |it: &&Operation| {
            named.contains(it) || produces && of_producer.contains(it) || consumes && of_consumer.contains(it)
        };
        for operation in Operation::ALL.iter().filter(is_given) {
            rights.extend(names.iter().map(|name| (Resource::new(kind, name), *operation)));
        }
    }
    match rights.is_empty() {
        true => Err("expected `--topic`, `--group`, `--transactional-id` or `--cluster`".into()),
        false => Ok(rights),
    }
}

fn operation(name: &str) -> Result<Operation, String> {
    let all = || Operation::ALL.iter().copied();
    all().find(|it| it.name().eq_ignore_ascii_case(name.trim())).ok_or_else(|| {
        format!("`{}` is no operation: expected one of {}", shown(name), listed(all().map(Operation::name)))
    })
}
