//! Checks the addresses of built-in HTTP nodes, and the brokers' listeners.

use trial_sim::scenario::workload::mistakes::is_word;

use super::{Checker, programs::host_names};
use crate::scenario::text::JsonLocation;

/// Checks the host names and the port of the `nth` entry of the workload.
pub fn check(it: &mut Checker<'_>, nth: usize, at: JsonLocation<'_>) {
    let scenario = it.scenario;
    let actor = &scenario.workload[nth];
    host_names(it, actor.name(), actor.hosts(), at);
    port(it, actor.endpoint().map(|it| it.port), at);
    let taken = scenario.host_names_of(|other| other != nth);
    for (place, host) in actor.hosts().iter().enumerate().filter(|(_, host)| taken.contains(host)) {
        it.report_at(
            at.key("hosts").nth(place),
            format!("the host name `{host}` is taken"),
            "choose another",
        );
    }
}

/// Checks `topology.listeners`.
pub fn check_listeners(it: &mut Checker<'_>) {
    let (scenario, root) = (it.scenario, it.root);
    for (nth, listener) in scenario.topology.listeners.iter().enumerate() {
        let (at, host) = (root.key("topology").key("listeners").nth(nth), &listener.host);
        let brokers = scenario.topology.brokers;
        if let Some(broker) = listener.broker.filter(|it| !(1..=brokers).contains(it)) {
            it.report_at(
                at.key("broker"),
                format!("there is no broker {broker}"),
                format!("from 1 to {brokers}"),
            );
        }
        if host.len() > 253 || !is_word(host) {
            it.report_at(
                at.key("host"),
                format!("`{host}` is no host name"),
                "letters, digits, `.`, `_` and `-`",
            );
        } else if scenario.host_names_of(|_| true).contains(host) {
            it.report_at(
                at.key("host"),
                format!("the host name `{host}` is taken"),
                "the workload has it, too",
            );
        }
        port(it, Some(listener.port), at);
    }
}

fn port(it: &mut Checker<'_>, port: Option<u16>, at: JsonLocation<'_>) {
    if port == Some(0) {
        it.report_at(at.key("port"), "there is no port 0", "from 1 to 65535");
    }
}
