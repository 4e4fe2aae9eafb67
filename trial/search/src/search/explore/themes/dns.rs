//! A name that the program uses fails for a while. Its connections are reset, so that it looks the name up.

use trial_sim::scenario::faults::dns_failure::{DnsError, DnsFailure};

use super::{Applies, needs};
use crate::{
    scenario::{
        Scenario,
        file::{Action, BetweenNodes},
        values::{NodeKind, Selector},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, millis, secs},
};

pub const THEME: Theme = Theme { weight: 8, applies, ..Theme::new(ThemeName::Dns, draw) };

pub fn applies(program: &ProgramUsage, _: &Scenario) -> Applies {
    needs(!program.peers.names.is_empty(), "no program looks up a host name")
}

/// The names that a program uses, each with a node that has it. A name of all brokers serves only to bootstrap.
pub fn hosts(program: &ProgramUsage, scenario: &Scenario) -> Vec<(String, Selector)> {
    let mut all = Vec::from_iter(
        (1..=scenario.topology.brokers).map(|nth| (format!("broker-{nth}"), Selector::Broker(nth))),
    );
    for client in scenario
        .clients()
        .iter()
        .filter(|it| !scenario.workload[it.actor].is_load() && !scenario.workload[it.actor].is_job())
    {
        all.extend(
            scenario.host_names(client).into_iter().map(|it| (it, Selector::Client(client.name.clone()))),
        );
    }
    all.retain(|it| program.peers.names.contains(&it.0.to_ascii_lowercase()));
    all
}

fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &mut Schedule<'_>) {
    let (host, to) =
        dice.pick(&hosts(program, schedule.scenario())).cloned().filter(|_| !dice.one_in(3)).unzip();
    let error = dice.one(&[DnsError::Nxdomain, DnsError::Nxdomain, DnsError::Servfail, DnsError::Timeout]);
    // Some libraries keep an address for a second, and a JVM does for 30 s.
    let cached = secs(if dice.one_in(3) && schedule.nemesis.longest_fault() > secs(33) { 31 } else { 1 });
    let lasts = cached + schedule.length(program, dice).max(secs(2));
    // A program may well exit if a name fails at its start.
    let (begins, node) = (schedule.claim_all(lasts), schedule.instance(program, dice));
    let reset = BetweenNodes { from: node.clone(), to: to.unwrap_or(Selector::All(NodeKind::Nodes)) };
    schedule.at(begins, Action::DnsFailure(DnsFailure { node, host, error }), lasts);
    schedule.at(begins + cached, Action::Reset(reset), millis(0));
    // A new leader makes the program use another name.
    if schedule.allows(ThemeName::Elections) && dice.one_in(2) {
        let ends = std::mem::replace(&mut schedule.now, begins + cached + dice.duration(millis(1), secs(1)));
        schedule.fail_over(schedule.leader(program, dice), secs(1), dice);
        schedule.now = ends;
    }
}
