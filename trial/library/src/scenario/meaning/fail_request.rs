//! Checks `fail_request`: can it hit a request?

use trial_model::protocol::{
    ApiKey,
    api::{Party, routes},
};
use trial_sim::scenario::faults::FailRequest;

use super::{Checker, Problem};
use crate::scenario::text::JsonLocation;

/// `title` is the start of each sentence.
pub fn check(it: &mut Checker<'_>, fault: &FailRequest, at: JsonLocation<'_>, title: &str) {
    let api = fault.api;
    if !it.scenario.names_program(&fault.node) {
        let title = format!("{title}`fail_request` is a fault of programs");
        it.report_at(at.key("node"), title, "the name of a program, or `app:NAME`");
    }
    let senders: Vec<Party> = routes(&[api.0]).map(|route| route.1).collect();
    if api.0 == ApiKey::Authenticate {
        it.report_at(
            at.key("api"),
            format!("{title}it leaves TLS and SASL alone"),
            "use `drop` or `use_password`",
        );
    } else if !senders.is_empty() && !senders.contains(&Party::Clients) {
        it.report_at(at.key("api"), format!("{title}only servers send {api}"), "use `drop` or `delay`");
    }
    if fault.count == Some(0) {
        it.report_at(at.key("count"), format!("{title}its count is 0"), "must be at least 1");
    }
    for (key, is_set) in [("topic", fault.topic.is_some()), ("partition", fault.partition.is_some())] {
        if is_set && !FailRequest::WITH_PARTITIONS.contains(&api.0) {
            let problem = Problem::new(
                format!("{api} fails as a whole, not by `{key}`"),
                at.key(key).name(),
                "remove it",
            );
            let apis = FailRequest::WITH_PARTITIONS.map(ApiKey::name).join(", ");
            it.report(problem.with_help(format!("`{key}` is for {apis}")));
        }
    }
}
