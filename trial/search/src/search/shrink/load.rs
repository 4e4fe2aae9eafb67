//! Shrinking pass: removes clients, topics, partitions and records.

use trial_sim::Scenario;

use super::{ddmin::ddmin, mend, shrinker::Shrinker};
use crate::scenario::{
    file::{Actor, Guarantee, Processor, Producer, TRANSACTIONAL_ID},
    values::{Chance, Rate, Selector, Size},
};

/// Removes clients, topics and partitions.
pub fn fewer(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    clients(shrinker, now);
    counts(shrinker, now);
    topics(shrinker, now);
    partitions(shrinker, now);
}

/// Removes steps of clients, and makes producers send fewer and simpler records.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    steps(shrinker, now);
    for at in 0..now.workload.len() {
        producer(shrinker, now, at);
        processor(shrinker, now, at);
    }
}

fn clients(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let (base, all) = (now.clone(), now.workload.clone());
    ddmin(&all, |part| {
        let mut candidate = Scenario { workload: part.to_vec(), ..base.clone() };
        forget_clients(&base, &mut candidate);
        shrinker.adopt(now, candidate)
    });
}

/// Removes faults, links, clocks and settings that name a removed client, and what names a group that has lost all its
/// clients. A cut stays if no side of it becomes empty.
fn forget_clients(before: &Scenario, candidate: &mut Scenario) {
    let there: Vec<String> = candidate.clients().into_iter().map(|client| client.name).collect();
    let gone: Vec<String> =
        before.clients().into_iter().map(|client| client.name).filter(|name| !there.contains(name)).collect();
    let groups = mend::drop_groups(candidate);
    // Only a run shows the groups of programs.
    let programs: Vec<String> = candidate.programs().map(|it| it.name.clone()).collect();
    mend::rename_nodes(candidate, |selector| match selector {
        Selector::Coordinator(group) if !groups.contains(group) && programs.is_empty() => None,
        Selector::CoordinatorOf(name) | Selector::TransactionCoordinatorOf(name)
            if !there.contains(name) && !programs.contains(name) =>
        {
            None
        }
        // If only one of several processes is left, `p-1` is now called `p`.
        Selector::Client(name) if gone.contains(name) => {
            let only = name.strip_suffix("-1").filter(|only| there.iter().any(|name| name == only));
            only.map(|only| Selector::Client(only.into()))
        }
        other => Some(other.clone()),
    });
}

fn counts(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    for at in 0..now.workload.len() {
        let many = now.workload[at].count();
        for fewer in [1, 2, many / 2, many - 1] {
            if fewer == 0 || fewer >= many {
                continue;
            }
            let mut candidate = now.clone();
            let Some(count) = candidate.workload[at].parts().count else { continue };
            *count = fewer;
            forget_clients(now, &mut candidate);
            if shrinker.adopt(now, candidate) {
                break;
            }
        }
    }
}

fn topics(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    let names: Vec<String> = now.topology.topics.iter().map(|topic| topic.name.clone()).collect();
    for name in names.iter().rev().filter(|_| names.len() > 1) {
        let mut candidate = now.clone();
        mend::drop_topic(&mut candidate, name);
        shrinker.adopt(now, candidate);
    }
}

fn partitions(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    for at in 0..now.topology.topics.len() {
        let topic = &now.topology.topics[at];
        let many = topic.partition_count();
        for fewer in [1, many / 2, many.saturating_sub(1)] {
            if fewer == 0 || fewer >= many {
                continue;
            }
            let mut candidate = now.clone();
            let topic = &mut candidate.topology.topics[at];
            topic.partitions = topic.partitions.min(fewer);
            if let Some(assignment) = &mut topic.assignment {
                assignment.truncate(fewer as usize);
            }
            let name = topic.name.clone();
            mend::drop_partitions(&mut candidate, |it| it.topic != name || it.partition < fewer);
            if shrinker.adopt(now, candidate) {
                break;
            }
        }
    }
}

/// Removes steps of consumers and admin clients.
fn steps(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    for at in 0..now.workload.len() {
        let base = now.clone();
        match &base.workload[at] {
            Actor::Consumer(it) => {
                ddmin(&it.steps, |part| {
                    let mut candidate = base.clone();
                    if let Actor::Consumer(it) = &mut candidate.workload[at] {
                        it.steps = part.to_vec();
                    }
                    shrinker.adopt(now, candidate)
                });
            }
            Actor::Admin(it) => {
                ddmin(&it.steps, |part| {
                    let mut candidate = base.clone();
                    if let Actor::Admin(it) = &mut candidate.workload[at] {
                        it.steps = part.to_vec();
                    }
                    shrinker.adopt(now, candidate)
                });
                let base = now.clone();
                ddmin(&it.ops, |part| {
                    let mut candidate = base.clone();
                    if let Actor::Admin(it) = &mut candidate.workload[at] {
                        it.ops = part.to_vec();
                        it.every = it.every.filter(|_| !part.is_empty());
                    }
                    shrinker.adopt(now, candidate)
                });
            }
            _ => {}
        }
    }
}

fn producer(shrinker: &mut Shrinker<'_>, now: &mut Scenario, at: usize) {
    let plainer: [fn(&mut Producer); 8] = [
        |it| {
            it.transactions = None;
            it.config.remove(TRANSACTIONAL_ID);
        },
        |it| it.transactions.iter_mut().for_each(|it| it.abort = Chance::NEVER),
        |it| it.transactions.iter_mut().filter(|it| it.records.is_some()).for_each(|it| it.lasts = None),
        |it| it.keys = None,
        |it| it.headers.clear(),
        |it| it.size = Size(100),
        |it| (it.from, it.until) = (Default::default(), None),
        |it| (it.idempotent, it.max_in_flight) = (None, None),
    ];
    for change in plainer {
        change_producer(shrinker, now, at, change);
    }
    for records in [1, 5, 20, 100] {
        let fewer = |it: &Producer| it.records.is_none_or(|own| own > records);
        if matches!(&now.workload[at], Actor::Producer(it) if fewer(it))
            && change_producer(shrinker, now, at, |it| it.records = Some(records))
        {
            break;
        }
    }
    for rate in ["1/s", "5/s", "10/s", "20/s", "50/s", "100/s", "200/s"] {
        let Ok(rate) = rate.parse::<Rate>() else { continue };
        let less = |it: &Producer| it.rate.interval() < rate.interval();
        if matches!(&now.workload[at], Actor::Producer(it) if less(it))
            && change_producer(shrinker, now, at, |it| it.rate = rate)
        {
            break;
        }
    }
}

fn processor(shrinker: &mut Shrinker<'_>, now: &mut Scenario, at: usize) {
    let plainer: [fn(&mut Processor); 4] = [
        |it| it.store = None,
        |it| it.guarantee = Guarantee::AtLeastOnce,
        |it| it.per_record = None,
        |it| it.commit_every = None,
    ];
    for change in plainer {
        let mut candidate = now.clone();
        if let Actor::Processor(it) = &mut candidate.workload[at] {
            change(it);
            shrinker.adopt(now, candidate);
        }
    }
}

fn change_producer(
    shrinker: &mut Shrinker<'_>,
    now: &mut Scenario,
    at: usize,
    change: impl Fn(&mut Producer),
) -> bool {
    let mut candidate = now.clone();
    match &mut candidate.workload[at] {
        Actor::Producer(it) => change(it),
        _ => return false,
    }
    shrinker.adopt(now, candidate)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_names_a_group_goes_with_its_last_client() {
        let text = r#"{ "version": 1, "name": "it", "phases": { "chaos": "9s" },
            "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "t" }] },
            "workload": [
              { "consumer": { "name": "c", "group": "g", "topic": "t" } },
              { "consumer": { "name": "d", "group": "h", "topic": "t" } },
              { "admin": { "name": "ops", "steps": [
                { "at": "1s", "do": { "delete_group": { "group": "g" } } },
                { "at": "2s", "do": { "delete_group": { "group": "h" } } } ] } } ],
            "faults": [
              { "id": "a", "when": { "at": "1s" }, "do": { "pause": { "node": "coordinator:g" } } },
              { "id": "b", "when": { "at": "1s" }, "do": { "pause": { "node": "coordinator:h" } } } ] }"#;
        let before: Scenario = serde_json::from_str(text).expect("the scenario is valid");
        let mut after = before.clone();
        after.workload.remove(0);
        forget_clients(&before, &mut after);
        let ids: Vec<&str> = after.faults.iter().map(|fault| fault.id.as_str()).collect();
        assert_eq!((ids, after.admin_actions().count()), (vec!["b"], 1));
    }
}
