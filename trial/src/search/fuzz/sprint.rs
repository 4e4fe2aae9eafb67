//! The `sprint` strategy: a minimal cluster for a few seconds, with all faults at one spot.
//!
//! Most bugs can be shown by very small examples (Jackson's small scope hypothesis): one log and its disk,
//! one partition and its replicas, one group, or one quorum. Such a run is about three times as fast as one
//! of a whole cluster, and every fault hits the part under test.

use trial_model::{event::EventKind, protocol::ApiKey};

use super::{
    area,
    dice::Dice,
    draw::{DrawOptions, cluster, with},
    faults::{FaultTargets, Messages},
    story,
    tempo::Tempo,
};
use crate::scenario::{
    Scenario,
    file::{Action, Crash, EventPattern, Fault, OnNode, When},
    values::{Api, NodeKind, PartitionName, Selector, Span, Spread, TriggerKind, WorldKind},
};

/// The part of a cluster that a run tests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Corner {
    /// One broker with one log; the process crashes and the machine loses power.
    Log,
    /// One partition and its replicas.
    Partition,
    /// Three controllers, and one broker that follows them.
    Quorum,
    /// The members of a consumer group, and their coordinator.
    Group,
}

impl Corner {
    /// The part that `seed` tests; always a group if `groups` is set.
    pub fn of(seed: u64, groups: bool) -> Corner {
        const ALL: [Corner; 7] = [
            Corner::Partition,
            Corner::Partition,
            Corner::Partition,
            Corner::Log,
            Corner::Quorum,
            Corner::Group,
            Corner::Group,
        ];
        if groups { Corner::Group } else { Dice::new(seed, "corner").one(&ALL) }
    }
}

/// The delays between one failure and the next, or between an event and the failure that it triggers, in microseconds.
const GAPS: [u64; 8] = [1, 1_000, 5_000, 20_000, 100_000, 200_000, 400_000, 800_000];
/// How long a process is down, in milliseconds.
const DOWN: [u64; 3] = [1, 50, 300];

/// Draws the scenario of `seed`. The run uses the same seed.
pub fn draw(seed: u64, options: DrawOptions) -> Scenario {
    let corner = Corner::of(seed, options.has(&area::groups::AREA));
    let dice = &mut Dice::new(seed, "sprint");
    let tempo = dice.one(&[Tempo::Brisk, Tempo::Hasty]);
    let (scenario, targets) = cluster(seed, DrawOptions { tempo, corner: Some(corner), ..options });
    let many = dice.between(1, if options.unlimited { 6 } else { 3 });
    let faults = match corner {
        Corner::Partition | Corner::Group => {
            let when = story::StoryTimes { begins: 300..1_300, ends: 2_700, pace: tempo.pace() };
            return story::add_story(scenario, &targets, when, options, dice);
        }
        Corner::Log => log_faults(&targets, many, dice),
        Corner::Quorum => quorum_faults(many + 1, dice),
    };
    with(scenario, faults)
}

/// Faults for one broker and its log. Lost produce requests or responses make producers retry, and the broker
/// stops in several ways and restarts soon.
fn log_faults(targets: &FaultTargets, many: u64, dice: &mut Dice) -> Vec<Fault> {
    let Some(partition) = targets.replicated_partition(dice) else { return Vec::new() };
    let mut faults = Vec::new();
    let at = dice.between(400, 1_800);
    if dice.one_in(2) {
        let (from, to, response) = dice.one(&[
            (NodeKind::Brokers, NodeKind::Clients, true),
            (NodeKind::Clients, NodeKind::Brokers, false),
        ]);
        let (from, to) = (Selector::All(from), Selector::All(to));
        let messages = Messages { from, to, api: Some(Api(ApiKey::Produce)), response };
        faults.push(message_fault("g1", at, messages, dice));
    }
    for nth in 1..=many {
        let events = [
            TriggerKind::Node(EventKind::SegmentRolled),
            TriggerKind::Node(EventKind::SegmentRolled),
            TriggerKind::World(WorldKind::Start),
            TriggerKind::Node(EventKind::Recovered),
            TriggerKind::Node(EventKind::BrokerStateChanged),
            TriggerKind::Node(EventKind::LeaderStarted),
        ];
        let of_log = |kind: TriggerKind| kind.name().starts_with("log").then(|| partition.clone());
        let when = trigger(faults.last(), at, &events, of_log, dice);
        let node = Selector::Broker(1);
        let act = match dice.below(8) {
            0..=2 => Action::Crash(Crash { node, lose_unsynced: false }),
            3..=5 => Action::Crash(Crash { node, lose_unsynced: true }),
            _ => Action::Shutdown(OnNode { node }),
        };
        faults.push(fault(format!("b{nth}"), when, act, dice.one(&DOWN)));
    }
    faults
}

/// Faults for a quorum. Messages between voters are lost or late, and the active controller fails or is cut
/// off from some of the others.
fn quorum_faults(many: u64, dice: &mut Dice) -> Vec<Fault> {
    const VOTERS: Selector = Selector::All(NodeKind::Controllers);
    let mut faults = Vec::new();
    let at = dice.between(100, 1_500);
    if !dice.one_in(3) {
        let api = dice.one(&[ApiKey::Vote, ApiKey::Vote, ApiKey::BeginQuorumEpoch, ApiKey::Fetch]);
        let messages = Messages { from: VOTERS, to: VOTERS, api: Some(Api(api)), response: dice.one_in(2) };
        faults.push(message_fault("g1", at, messages, dice));
    }
    for nth in 1..=many {
        let events = [
            TriggerKind::Node(EventKind::ControllerActivated),
            TriggerKind::Node(EventKind::QuorumLeaderElected),
            TriggerKind::Node(EventKind::QuorumVoted),
            TriggerKind::Node(EventKind::ControllerResigned),
            TriggerKind::World(WorldKind::Start),
        ];
        let when = trigger(faults.last(), at, &events, |_| None, dice);
        let active = &Selector::ActiveController;
        let node =
            dice.one(&[active, active, &Selector::StandbyController, &Selector::Controller(1)]).clone();
        let (act, lasts) = match dice.below(8) {
            0 | 1 => (Action::Crash(Crash { node, lose_unsynced: false }), dice.one(&DOWN)),
            2 => (Action::Crash(Crash { node, lose_unsynced: true }), dice.one(&DOWN)),
            3 => (Action::Pause(OnNode { node }), dice.one(&[300, 1_000, 2_000])),
            kind => {
                let others = if kind == 4 { Selector::Rest } else { VOTERS };
                (story::cut(node, others), dice.one(&[300, 1_000, 3_000]))
            }
        };
        faults.push(fault(format!("b{nth}"), when, act, lasts));
    }
    faults
}

/// A fault that drops or delays messages from `at` on, in milliseconds.
fn message_fault(id: &str, at: u64, messages: Messages, dice: &mut Dice) -> Fault {
    let act = match dice.one_in(2) {
        true => messages.lost(),
        false => messages.late(Spread::fixed(Span::millis(dice.one(&[20, 100, 300, 1_000])))),
    };
    fault(id.into(), When::at(Span::millis(at)), act, dice.one(&[100, 500, 2_000]))
}

/// The trigger of a failure: a time, a delay after the `last` failure, or one of `events`. `partition_of`
/// names the partition that an event of a kind must be about, if any.
fn trigger(
    last: Option<&Fault>,
    at: u64,
    events: &[TriggerKind],
    partition_of: impl Fn(TriggerKind) -> Option<PartitionName>,
    dice: &mut Dice,
) -> When {
    let gap = Span::micros(dice.one(&GAPS));
    let Some(last) = last.filter(|_| !dice.one_in(8)) else {
        return When::at(Span::millis(at + dice.below(800)));
    };
    if dice.one_in(3) {
        return When::after(&last.id, gap);
    }
    let kind = dice.one(events);
    let (after, partition) = (Some(last.id.clone()), partition_of(kind));
    When::on(EventPattern { after, partition, ..EventPattern::of(kind) }, gap)
}

fn fault(id: String, when: When, act: Action, millis: u64) -> Fault {
    Fault { id, when, act, lasts: Some(Span::millis(millis)), times: None }
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use super::*;
    use crate::search::fuzz::{draw::is_sound, searched};

    #[test]
    fn every_corner_is_drawn_with_few_servers_and_some_faults() {
        let many = searched(240, 600);
        let seeds = || (0..many).map(|nth| nth_seed(1, nth));
        for corner in [Corner::Log, Corner::Partition, Corner::Quorum, Corner::Group] {
            let drawn: Vec<Scenario> = seeds()
                .filter(|seed| Corner::of(*seed, false) == corner)
                .map(|seed| draw(seed, DrawOptions::default()))
                .collect();
            assert!(drawn.len() as u64 * 15 > many, "{corner:?}: {} of {many}", drawn.len());
            assert!(drawn.iter().all(is_sound));
            assert!(drawn.iter().all(|it| it.topology.brokers + it.topology.voter_count() <= 6));
            let still = drawn.iter().filter(|it| it.faults.is_empty()).count();
            assert!(still * 20 <= drawn.len(), "{corner:?}: {still} of {} are calm", drawn.len());
        }
        assert_eq!(draw(7, DrawOptions::default()), draw(7, DrawOptions::default()));
    }

    /// Otherwise a member with a backlog leaves its group at each poll, and the group never becomes stable.
    #[test]
    fn a_member_processes_a_full_poll_within_its_interval() {
        let mut slow = 0;
        for nth in 0..100 {
            let scenario = draw(nth_seed(1, nth), DrawOptions { groups: true, ..DrawOptions::default() });
            let scenario = serde_json::to_value(scenario).expect("a scenario can be written as JSON");
            for member in scenario["workload"].as_array().into_iter().flatten().map(|it| &it["consumer"]) {
                let setting = |key: &str| member["config"][key].to_string().trim_matches('"').parse::<u32>();
                let each = serde_json::from_value::<Span>(member["per_record"].clone());
                let (Ok(each), Ok(interval)) = (each, setting("max.poll.interval.ms")) else { continue };
                let poll = each.0 * setting("max.poll.records").unwrap_or(500);
                assert!(poll.as_millis() < interval.into(), "seed {nth}: {member}");
                slow += 1;
            }
        }
        assert!(slow > 10, "only {slow} members need time for a record");
    }
}
