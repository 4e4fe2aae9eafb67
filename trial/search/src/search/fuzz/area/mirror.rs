//! Adds a second cluster with MirrorMaker 2, faults of the mirror and of its link, and sometimes a failover.
//!
//! The drawn cluster is the source. The target has the same servers and settings, so the clients can move there.

use trial_model::{
    config::{ConsumerConfig, DrawSet, MirrorConfig},
    event::EventKind,
    mirror::NAME,
    protocol::ApiKey,
};

use super::{Area, Drawing, Stage};
use crate::{
    scenario::{
        Scenario,
        file::{
            Action, Actor, BetweenNodes, Config, Failover, Fault, Guarantee, LossyLink, Mirror, RackLinks,
            SecondCluster, SlowLink, Topology, When,
        },
        values::{Chance, Selector, Span, Spread},
    },
    search::fuzz::{
        dice::Dice,
        typed::{
            ANY_BROKER, BROKERS, Settings, at, crash, cut, fault, fixed, late, nth_event, pause, shutdown,
        },
    },
};

pub static AREA: Area = Area {
    name: "mirror",
    title: "a mirror",
    help: "A second cluster with MirrorMaker 2, and sometimes a failover.",
    one_in: 16,
    excludes: &[
        (&super::security::AREA, "security needs a single cluster"),
        (&super::shares::AREA, "a random share group needs a single cluster"),
    ],
    dice: "mirror",
    stage: Stage::Last,
    applies: |_, drawing| drawing.unless_asked_for(&[&super::security::AREA, &super::shares::AREA]),
    is_needed: |planted| planted.bugs().any(|bug| bug.caught_by().starts_with("mirror_")),
    fits: |scenario| scenario.second_cluster.is_some(),
    add,
};

/// One in this many runs with a mirror has a failover.
const FAILOVER_ONE_IN: u64 = 3;
const IDENTITY: &str = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy";

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    let store = scenario.workload.iter().find_map(|actor| match actor {
        Actor::Processor(it) if it.store.is_some() => Some(it.guarantee),
        _ => None,
    });
    // Exactly once ends at the mirror: it copies a changelog and translates offsets independently. After a failover, the
    // restored store would count records again.
    let fails_over = dice.one_in(FAILOVER_ONE_IN) && store != Some(Guarantee::ExactlyOnce);
    let failover = fails_over.then(|| failover(drawing, dice));
    let mut mirror = mirror(&scenario.topology, dice);
    // With other names in the target, a processor would count a topic and its copy in one store.
    if dice.one_in(4) || (fails_over && store.is_some()) {
        mirror.config.set("replication.policy.class", IDENTITY);
    }
    scenario.faults.extend((1..=dice.between(0, 2)).map(|nth| link_fault(nth, drawing, dice)));
    scenario.second_cluster = Some(Box::new(SecondCluster {
        topology: Topology { topics: Vec::new(), quotas: Vec::new(), ..scenario.topology.clone() },
        workload: Vec::new(),
        faults: (1..=dice.between(0, 3)).map(|nth| target_fault(nth, drawing, dice)).collect(),
        nemesis: None,
        mirror,
        failover,
        is_source: false,
    }));
}

/// A failover in the second half of the chaos phase. The mirror has copied something by then.
fn failover(drawing: &Drawing<'_>, dice: &mut Dice) -> Failover {
    let (first, last) = drawing.times();
    Failover {
        at: Span::millis(dice.between(first.midpoint(last), last)),
        downtime: Span::millis(dice.one(&[0, 100, 500])),
        keep_mirror: dice.one_in(3),
    }
}

fn mirror(source: &Topology, dice: &mut Dice) -> Mirror {
    let mut config = dice.config_of(4, DrawSet::Base, MirrorConfig::KEYS);
    // Kafka's intervals are minutes, and a run takes seconds.
    for chore in
        ["refresh.topics", "sync.topic.configs", "refresh.groups", "emit.checkpoints", "sync.group.offsets"]
    {
        config.set(&format!("{chore}.interval.seconds"), dice.one(&[1, 1, 2]));
    }
    config.set("sync.group.offsets.enabled", !dice.one_in(4));
    for topic in ["", "offset-syncs.topic.", "checkpoints.topic.", "offset.storage."] {
        config.set(&format!("{topic}replication.factor"), source.brokers.min(3));
    }
    let mut consumer_config = client_config(dice);
    consumer_config.draw(ConsumerConfig::KEYS, "fetch.max.wait.ms", dice);
    if dice.one_in(2) {
        consumer_config.set("isolation.level", "read_committed");
    }
    let mut producer_config = client_config(dice);
    // A copy has the settings of its topic, and a batch must fit below `segment.bytes` and `max.message.bytes`.
    let refuses_large = source.topics.iter().any(|topic| topic.config.contains_key("max.message.bytes"));
    producer_config.set("batch.size", if refuses_large { 300 } else { 1_200 });
    let mean = dice.one(&[2, 10, 40]);
    let latency =
        Spread { min: Span::millis(mean / 2), mean: Span::millis(mean), max: Span::millis(mean * 2) };
    let link = Some(RackLinks { latency: Some(latency), ..RackLinks::default() });
    Mirror { link, config, consumer_config, producer_config }
}

fn client_config(dice: &mut Dice) -> Config {
    dice.config(4, &[("request.timeout.ms", &[1_000, 3_000]), ("metadata.max.age.ms", &[500, 5_000])])
}

fn mirror_node() -> Selector {
    Selector::Client(NAME.into())
}

/// A fault of the source cluster: the link between the regions breaks or is slow.
fn link_fault(nth: u64, drawing: &Drawing<'_>, dice: &mut Dice) -> Fault {
    let (id, when) = (format!("link{nth}"), at(drawing.time(dice)));
    let (from, to) = (mirror_node(), BROKERS);
    let act = match dice.below(6) {
        0 | 1 => cut(from, Selector::Rest),
        2 => Action::SlowLink(SlowLink { from, to, one_way: false, by: fixed(dice.one(&[50, 400])) }),
        3 => Action::LossyLink(LossyLink { from, to, one_way: false, loss: Chance::percent(10) }),
        // The groups get ahead of the mirror, and it still learns their offsets.
        4 => late(from, to, ApiKey::Fetch, dice.one_in(2), dice.one(&[500, 2_000])),
        _ => {
            return Fault {
                id,
                when,
                act: Action::Reset(BetweenNodes { from, to }),
                lasts: None,
                times: None,
            };
        }
    };
    fault(id, when, act, dice.one(&[300, 1_000, 3_000]))
}

/// A fault of the target cluster: the mirror stops, or its copies are not acknowledged.
fn target_fault(nth: u64, drawing: &Drawing<'_>, dice: &mut Dice) -> Fault {
    let act = match dice.below(8) {
        0..=2 => crash(mirror_node()),
        3 => shutdown(mirror_node()),
        4 => pause(mirror_node()),
        5 => cut(mirror_node(), BROKERS),
        6 => late(mirror_node(), BROKERS, ApiKey::Produce, dice.one_in(2), dice.one(&[500, 3_500])),
        _ => crash(ANY_BROKER),
    };
    let when = if dice.one_in(2) {
        at(drawing.time(dice))
    } else {
        let (kind, most) = dice.one(&[(EventKind::RecordMirrored, 200), (EventKind::MirrorStored, 5)]);
        When::on(nth_event(kind, dice.between(1, most)), Span::micros(dice.one(&[1, 1_000, 20_000])))
    };
    fault(format!("mirror{nth}"), when, act, dice.one(&[50, 300, 1_500]))
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use super::*;
    use crate::search::fuzz::{Areas, DrawOptions, cluster, draw::is_sound};

    fn drawn(index: u64, areas: Areas) -> Scenario {
        let options = DrawOptions { areas, ..DrawOptions::default() }
            .with_area_if("transactions", index.is_multiple_of(3));
        cluster(nth_seed(8, index), options).0
    }

    fn is_of_link(fault: &Fault) -> bool {
        fault.id.starts_with("link")
    }

    #[test]
    fn a_mirror_has_faults_on_both_sides_and_sometimes_a_failover() {
        let (mut links, mut crashes, mut failovers) = (0, 0, 0);
        for index in 0..120 {
            let scenario = drawn(index, Areas::default().with(&AREA));
            assert!(is_sound(&scenario), "{scenario:?}");
            let second = scenario.second_cluster.as_ref().expect("the options ask for it");
            links += u32::from(scenario.faults.iter().any(is_of_link));
            crashes += u32::from(second.faults.iter().any(|fault| fault.act == crash(mirror_node())));
            failovers += u32::from(second.failover.is_some());
        }
        assert!(links > 50 && crashes > 25 && (20..60).contains(&failovers), "{links} {crashes} {failovers}");
    }

    #[test]
    fn a_mirror_changes_nothing_else_in_a_cluster() {
        let without_mirror = |mut scenario: Scenario| {
            scenario.faults.retain(|fault| !is_of_link(fault));
            Scenario { second_cluster: None, ..scenario }
        };
        for index in 0..40 {
            let [plain, asked] = [Areas::default(), Areas::default().with(&AREA)].map(|it| drawn(index, it));
            // A mirror takes the place of security and of share groups.
            if plain.topology.security.is_none() && !super::super::shares::AREA.fits(&plain) {
                assert_eq!(without_mirror(plain), without_mirror(asked));
            }
        }
    }
}
