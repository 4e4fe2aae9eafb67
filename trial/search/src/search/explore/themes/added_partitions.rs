//! An input topic gets more partitions.
//!
//! That moves keys to other partitions, so the records of such a run have unique keys. A correct consumer may notice new
//! partitions only after `metadata.max.age.ms`, so it is restarted at the end.

use trial_model::protocol::ApiKey;

use super::{Applies, needs};
use crate::{
    scenario::{
        Scenario,
        file::{Action, Actor, Admin, AdminAction, AdminStep, CreatePartitions, Keys, OnNode, Topic},
        values::{Setting, Span},
    },
    search::explore::{Dice, ProgramUsage, Schedule, Theme, ThemeName, feed, millis, secs},
};

pub const THEME: Theme =
    Theme { weight: 0, applies, prepare, ..Theme::new(ThemeName::AddedPartitions, |_, _, _| ()) };

/// The name of the admin client.
pub const OPERATOR: &str = "adds-partitions";

/// The only topic that a program reads. Several may have to keep equal numbers of partitions.
fn input<'a>(program: &ProgramUsage, scenario: &'a Scenario) -> Option<&'a Topic> {
    let is_all =
        |topic: &&Topic| !program.reads.is_empty() && program.reads.iter().all(|it| it.topic == topic.name);
    scenario.topology.topics.iter().find(is_all).filter(|it| it.assignment.is_none() && it.partitions > 1)
}

fn applies(program: &ProgramUsage, scenario: &Scenario) -> Applies {
    let joins =
        [ApiKey::JoinGroup, ApiKey::ConsumerGroupHeartbeat].iter().any(|it| program.request(*it).is_some());
    let topic =
        input(program, scenario).filter(|_| joins).ok_or("no consumer group reads just one input topic")?;
    needs(program.request(ApiKey::CreateTopics).is_none(), "the program manages its topics")?;
    let is_open = scenario.workload.iter().filter_map(|it| match it {
        Actor::Producer(it) if it.topic == topic.name => {
            Some(it.keys == Some(Keys::Any) && it.partition.is_none())
        }
        _ => None,
    });
    needs(is_open.eq([true]), r#"it needs one producer with "keys": "any""#)?;
    let is_free = scenario.topology.security.is_none()
        && scenario.admin_actions().next().is_none()
        && scenario.workload.iter().all(|it| it.name() != OPERATOR)
        && scenario.programs().all(|it| it.until.is_none())
        && scenario.nemesis.iter().all(|it| !it.except.contains(&ThemeName::Kills));
    needs(is_free, "the scenario has security, an admin client, `until`, or no kills")
}

fn prepare(program: &ProgramUsage, dice: &mut Dice, scenario: &mut Scenario) {
    let (Some(topic), Some(nemesis)) = (input(program, scenario).cloned(), &scenario.nemesis) else { return };
    let themes = super::THEMES.iter().filter(|it| nemesis.has_theme(it.name)).count() as u64;
    if !dice.one_in(themes.clamp(1, 8)) || applies(program, scenario).is_err() {
        return;
    }
    let at = Span((nemesis.between[0].0 + secs(2)).min(nemesis.between[1].0 * 9 / 10));
    for it in feed::producers(scenario).filter(|it| it.topic == topic.name) {
        it.keys = Some(feed::UNIQUE_KEYS);
        it.config.entry(feed::METADATA_AGE.into()).or_insert_with(|| Setting("3000".into()));
    }
    let total = topic.partitions + dice.between(1, 3) as u32;
    let steps = vec![AdminStep {
        at,
        act: AdminAction::CreatePartitions(CreatePartitions { topic: topic.name, total }),
    }];
    scenario.workload.push(Actor::Admin(Admin {
        name: OPERATOR.into(),
        user: None,
        steps,
        every: None,
        ops: Vec::new(),
    }));
}

fn step(schedule: &Schedule<'_>) -> Option<AdminStep> {
    schedule.scenario().workload.iter().find_map(|it| match it {
        Actor::Admin(it) if it.name == OPERATOR => it.steps.first().cloned(),
        _ => None,
    })
}

/// Lets the other faults begin after the admin's request, which they could fail.
pub fn await_step(schedule: &mut Schedule<'_>) {
    if let Some(step) = step(schedule) {
        schedule.now = step.at.0 + millis(200);
    }
}

/// Restarts the readers of a topic that has grown, after all other faults.
pub fn announce(schedule: &mut Schedule<'_>) {
    let Some(AdminStep { at, act: AdminAction::CreatePartitions(grown) }) = step(schedule) else { return };
    let (usage, at) = (schedule.usage, secs(schedule.ends.max(at.0).as_secs() + 8));
    schedule.theme = ThemeName::AddedPartitions;
    for program in usage.programs.iter().filter(|it| it.reads.iter().any(|it| it.topic == grown.topic)) {
        schedule.at(at, Action::Shutdown(OnNode { node: schedule.instances(program) }), secs(1));
    }
}
