//! How soon must something come of a client's work if nothing hinders the client?

use std::time::Duration;

use trial_model::{
    config::{ConsumerConfig, GroupProtocolChoice},
    node::Role,
    protocol::admin::AdminRequest,
    time::Instant,
    units::NodeId,
};

use super::{AllNodes, longest_wait};
use crate::{
    judge::setup::{OperatorCalls, WorkPlan, WorkResult},
    scenario::{
        Scenario,
        file::{self, Actor, CommitPolicy, ConsumerAction},
    },
};

/// `default.api.timeout.ms` of an admin client, which scenarios cannot set.
const ADMIN_TIMEOUT: Duration = Duration::from_secs(60);

/// The work of a client's application. `None` if it has none, or if the scenario lets it rest or replaces it.
pub(super) fn work_plan(scenario: &Scenario, all_nodes: &AllNodes, node: NodeId) -> Option<WorkPlan> {
    let client = all_nodes.clients.iter().find(|client| client.id == node)?;
    let role = all_nodes.client_role(scenario, node);
    let recovery = longest_wait(&scenario.topology, &role) + Duration::from_secs(30);
    let actor = &scenario.workload[client.actor];
    let mut plan = match (actor, role) {
        (Actor::Producer(it), Role::Producer(config)) => {
            let id = config.transactional_id.0.to_string();
            let is_shared = !id.is_empty() && producers_with(scenario, all_nodes, &id) > 1;
            (!is_shared).then(|| of_producer(scenario, it, config.linger_ms, recovery))
        }
        (Actor::Consumer(it), Role::Consumer(config)) => {
            // Any other step moves the application away from its work.
            let works_on = |act: &ConsumerAction| {
                matches!(act, ConsumerAction::Commit(_) | ConsumerAction::EndOffset(_))
            };
            it.steps.iter().all(|step| works_on(&step.act)).then(|| of_consumer(it, &config, recovery))
        }
        (Actor::Processor(it), Role::Processor(config)) => {
            let pace = time_of_polls(&it.consumer(), &config.consumer) + config.commit_interval;
            Some(WorkPlan::endless(WorkResult::Commit, pace, recovery))
        }
        (Actor::Admin(it), _) => of_operator(scenario, it, recovery),
        _ => None,
    }?;
    match scenario.failover().filter(|_| scenario.moves(actor)) {
        Some(failover) if scenario.is_target() => {
            plan.from = plan.from.max(Instant::ZERO + failover.done().0)
        }
        Some(failover) => (plan.until, plan.stays) = (plan.until.min(Instant::ZERO + failover.at.0), false),
        None => {}
    }
    Some(plan)
}

fn of_producer(scenario: &Scenario, it: &file::Producer, linger: Duration, recovery: Duration) -> WorkPlan {
    let intervals = || it.peaks.iter().map(|peak| peak.rate.interval());
    let (shortest, interval) = (
        intervals().fold(it.rate.interval(), Duration::min),
        intervals().fold(it.rate.interval(), Duration::max),
    );
    let lasts = |interval: Duration, records: Option<u64>| {
        let records = records.map_or(u32::MAX, |records| u32::try_from(records).unwrap_or(u32::MAX));
        interval.saturating_mul(records)
    };
    let from = Instant::ZERO + it.from.0;
    let chaos_ends = Instant::ZERO + scenario.phases.chaos.0;
    let until = it.until.map_or(chaos_ends, |until| (Instant::ZERO + until.0).min(chaos_ends));
    let transaction = it.transactions.as_ref().map_or(Duration::ZERO, |plan| {
        lasts(interval, plan.records).min(plan.lasts.map_or(Duration::MAX, |lasts| lasts.0))
    });
    let result =
        if it.transactions.is_some() { WorkResult::Transaction } else { WorkResult::Acknowledgement };
    WorkPlan {
        from,
        until: until.min(from + lasts(shortest, it.records)),
        stays: it.until.is_none() && it.records.is_none(),
        topic: Some(it.topic.clone()),
        ..WorkPlan::endless(result, transaction.saturating_add(interval + linger), recovery)
    }
}

fn of_consumer(it: &file::Consumer, config: &ConsumerConfig, recovery: Duration) -> WorkPlan {
    let polls = time_of_polls(it, config);
    let commits_itself =
        matches!(it.commits, Some(CommitPolicy::Before | CommitPolicy::After | CommitPolicy::AfterAsync));
    // No coordinator reports the commits of a group in ZooKeeper.
    let has_coordinator = it.group.is_some() && config.group_protocol != GroupProtocolChoice::ZooKeeper;
    match has_coordinator && (config.enable_auto_commit || commits_itself) {
        false => WorkPlan::endless(WorkResult::NewRecord, polls, recovery),
        true if commits_itself => WorkPlan {
            commits_once: it.commits == Some(CommitPolicy::AfterAsync),
            ..WorkPlan::endless(WorkResult::Commit, polls, recovery)
        },
        true => WorkPlan::endless(WorkResult::Commit, polls + config.auto_commit_interval_ms, recovery),
    }
}

/// How long a consumer needs for the records of two polls. A member that polls in time commits between two polls, or at
/// the first poll after `auto.commit.interval.ms`.
fn time_of_polls(it: &file::Consumer, config: &ConsumerConfig) -> Duration {
    let per_record = it.per_record.map_or(Duration::ZERO, |span| span.0);
    per_record.saturating_mul(config.max_poll_records).min(config.max_poll_interval_ms) * 2
}

fn of_operator(scenario: &Scenario, it: &file::Admin, recovery: Duration) -> Option<WorkPlan> {
    // Work of several requests takes as long as the cluster needs. `operators_finish` judges it.
    let mut actions = it.steps.iter().map(|step| &step.act).chain(&it.ops);
    if actions.any(|action| matches!(action.request(), AdminRequest::Procedure(_))) {
        return None;
    }
    let mut steps: Vec<Instant> = it.steps.iter().map(|step| Instant::ZERO + step.at.0).collect();
    steps.sort_unstable();
    let chaos_ends = Instant::ZERO + scenario.phases.chaos.0;
    let (from, until, pace) = match it.every {
        Some(every) => (Instant::ZERO + every.0, chaos_ends, every.0),
        None => (*steps.first()?, *steps.last()?, steps.last()?.since(*steps.first()?)),
    };
    let every = it.every.map(|every| every.0);
    Some(WorkPlan {
        from,
        until,
        stays: false,
        calls: OperatorCalls {
            steps,
            every,
            until: chaos_ends,
            timeout: ADMIN_TIMEOUT,
            begins_late: scenario.phases.start == crate::scenario::file::ClusterStart::Running
                && !scenario.waits_for_stack(),
        },
        ..WorkPlan::endless(WorkResult::Answer, pace, recovery + ADMIN_TIMEOUT)
    })
}

/// How many producers have this `transactional.id`. Each of them fences the others.
fn producers_with(scenario: &Scenario, all_nodes: &AllNodes, id: &str) -> usize {
    let ids = all_nodes.clients.iter().filter_map(|client| match &scenario.workload[client.actor] {
        Actor::Producer(it) => it.transactional_id(&client.name),
        _ => None,
    });
    ids.filter(|other| other == id).count()
}
