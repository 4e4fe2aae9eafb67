//! Adds a share group that reads the first topic.

use trial_model::config::{BrokerConfig, DrawSet};

use super::{Applies, Area, Drawing, Stage, zookeeper};
use crate::{
    museum,
    scenario::{
        Scenario,
        file::{AcknowledgementMode, AcquireMode, Actor, Config, FailingRecords, OnFailure, ShareConsumer},
        values::Span,
    },
    search::fuzz::{dice::Dice, typed::Settings},
};

pub static AREA: Area = Area {
    name: "shares",
    title: "share groups",
    help: "A share group, with locks that end and records that fail.",
    one_in: 10,
    excludes: &[(&zookeeper::AREA, "share groups work only under KRaft")],
    dice: "shares",
    stage: Stage::Last,
    applies: |it, drawing| {
        let has_versions = it.topology.broker_config.contains_key("kafka.version");
        if it.topology.has_zookeeper() || it.second_cluster.is_some() || has_versions {
            Applies::Never
        } else {
            drawing.usually()
        }
    },
    is_needed: museum::need_shares,
    fits: |scenario| scenario.workload.iter().any(|it| matches!(it, Actor::ShareConsumer(_))),
    add,
};

fn add(scenario: &mut Scenario, _: &Drawing<'_>, dice: &mut Dice) {
    let Some(topic) = scenario.topology.topics.first().map(|it| it.name.clone()) else { return };
    let (replicas, brokers) = (scenario.topology.brokers.min(3), &mut scenario.topology.broker_config);
    for (key, value) in [("offsets.topic.num.partitions", 1), ("offsets.topic.replication.factor", replicas)]
    {
        if !brokers.contains_key(key) {
            brokers.set(key, value);
        }
    }
    brokers.draw(BrokerConfig::KEYS, "share.coordinator.state.topic.num.partitions", dice);
    brokers.set("share.coordinator.state.topic.replication.factor", replicas);
    brokers.set("share.coordinator.state.topic.min.isr", replicas.min(2));
    brokers.set("group.share.auto.offset.reset", dice.one(&["earliest", "earliest", "latest"]));
    brokers.set("group.share.isolation.level", dice.one(&["read_committed", "read_uncommitted"]));
    brokers.set("group.share.heartbeat.interval.ms", 200);
    brokers.draw(BrokerConfig::KEYS, "group.share.assignment.interval.ms", dice);
    brokers.draw(BrokerConfig::KEYS, "group.share.session.timeout.ms", dice);
    brokers.draw(BrokerConfig::KEYS, "group.share.record.lock.duration.ms", dice);
    brokers.set("group.share.initialize.retry.interval.ms", 5_000);
    brokers.extend(dice.config_of(2, DrawSet::Shares, BrokerConfig::KEYS));
    let is_explicit = dice.one_in(2);
    let then = dice.one(&[OnFailure::Restart, OnFailure::Release, OnFailure::Reject]);
    let fails = FailingRecords {
        every: dice.one(&[97, 501]),
        then: if is_explicit { then } else { OnFailure::Restart },
    };
    let mut config = Config::new();
    config.set("max.poll.records", dice.one(&[7, 50, 500]));
    config.set("request.timeout.ms", dice.one(&[2_000, 5_000]));
    scenario.workload.push(Actor::ShareConsumer(ShareConsumer {
        name: "worker".into(),
        user: None,
        count: dice.one(&[1, 2, 4]),
        group: "workers".into(),
        topic,
        per_record: Some(Span::micros(dice.one(&[0, 200, 3_000]))),
        acknowledges: if is_explicit { AcknowledgementMode::Explicit } else { AcknowledgementMode::Implicit },
        acquires: dice.one(&[AcquireMode::BatchOptimized, AcquireMode::RecordLimit]),
        renews: is_explicit && dice.one_in(2),
        fails: dice.one_in(2).then_some(fails),
        config,
    }));
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use super::*;
    use crate::search::fuzz::{
        StrategyKind,
        area::{Areas, operators},
        draw::DrawOptions,
    };

    #[test]
    fn every_cluster_gets_a_share_group_on_request_also_beside_an_operator() {
        let areas = Areas::default().with(&AREA).with(&operators::AREA);
        for (base, strategy) in (0..).zip(StrategyKind::ALL) {
            for index in 0..20 {
                let scenario =
                    strategy.draws(DrawOptions { areas, ..DrawOptions::default() }, nth_seed(base, index));
                assert!(AREA.fits(&scenario), "{strategy}, run {index}");
            }
        }
    }
}
