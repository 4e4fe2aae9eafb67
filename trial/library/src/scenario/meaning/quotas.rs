//! Checks quotas, and the users of clients.

use trial_sim::scenario::quotas::{LARGEST, limit_of};

use super::{Checker, Problem};
use crate::scenario::{file::Quota, text::JsonLocation};

/// The longest name that a message can carry.
const LONGEST_NAME: usize = i16::MAX as usize;

/// Checks the quotas of the topology, and the users of the workload.
pub fn check(it: &mut Checker<'_>) {
    let (quotas, at) = (&it.scenario.topology.quotas, it.root.key("topology").key("quotas"));
    for (i, quota) in quotas.iter().enumerate() {
        check_quota(it, quota, at.nth(i));
        for (kind, _) in quota.values().filter(|(_, value)| value.is_none()) {
            let title = format!("`{}` has no value", kind.key());
            it.report_at(
                at.nth(i).key(kind.key()),
                title,
                "only `alter_quota` removes a limit; leave it out here",
            );
        }
        if let Some(first) =
            quotas[..i].iter().position(|it| (&it.user, &it.client_id) == (&quota.user, &quota.client_id))
        {
            let problem =
                Problem::new(format!("two quotas are for {}", quota.entity()), at.nth(i).bytes(), "second");
            it.report(problem.with_context(at.nth(first).bytes(), "first; it can have all limits"));
        }
    }
    for (i, actor) in it.scenario.workload.iter().enumerate() {
        check_name(it, "user", actor.user(), it.root.key("workload").nth(i).variant());
    }
}

/// Checks a quota of the topology or of an operator.
pub fn check_quota(it: &mut Checker<'_>, quota: &Quota, at: JsonLocation<'_>) {
    if quota.user.is_none() && quota.client_id.is_none() {
        it.report_at(
            at,
            "this quota is for no client",
            "needs `user` or `client_id`; \"<default>\" stands for all",
        );
    }
    check_name(it, "user", quota.user.as_deref(), at);
    check_name(it, "client_id", quota.client_id.as_deref(), at);
    if quota.values().next().is_none() {
        it.report_at(at, "this quota has no limit", "needs a key such as `producer_byte_rate`");
    }
    for (kind, value) in quota.values() {
        if let Some(value) = value.filter(|value| limit_of(kind, value).is_none()) {
            let expected = match kind.one() {
                1 => format!("expected bytes a second, a whole number from 1 to {LARGEST}"),
                _ => format!("expected a number from 0.000001 to {LARGEST}, with at most six decimals"),
            };
            it.report_at(at.key(kind.key()), format!("`{}` cannot be `{}`", kind.key(), value.0), expected);
        }
    }
}

pub fn check_name(it: &mut Checker<'_>, key: &str, name: Option<&str>, of: JsonLocation<'_>) {
    if name.is_some_and(|name| !(1..=LONGEST_NAME).contains(&name.len())) {
        it.report_at(
            of.key(key),
            format!("this `{key}` is no name"),
            format!("expected 1 to {LONGEST_NAME} bytes"),
        );
    }
}
