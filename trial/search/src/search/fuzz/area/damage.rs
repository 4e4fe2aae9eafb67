//! Damages files of one broker, together with crashes and orderly shutdowns.
//!
//! Kafka keeps a record that a damaged replica has lost only if another replica still has it. So all damage of a run hits the
//! same broker.

use trial_model::units::NodeId;

use super::{Area, Drawing, Stage};
use crate::{
    museum,
    scenario::{
        Scenario,
        file::{Action, Damage, DamageFile, DamagedFile, Fault, SegmentPlace},
        values::{PartitionName, Selector},
    },
    search::fuzz::{
        dice::Dice,
        typed::{BROKERS, at, crash, fault, power_loss, shutdown},
    },
};

pub static AREA: Area = Area {
    name: "damage",
    title: "damaged files",
    help: "Damaged files of a broker.",
    one_in: 12,
    excludes: &[],
    dice: "damage",
    stage: Stage::Last,
    applies: |_, drawing| drawing.usually(),
    is_needed: museum::need_damage,
    fits: |_| true,
    add,
};

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    let broker = NodeId::broker(dice.between(1, scenario.topology.brokers.into()) as u32);
    let (mut time, last) = (drawing.time(dice), drawing.times().1);
    for nth in 1..=dice.one(&[1, 1, 2, 3]) {
        let act = damage(scenario, broker, dice);
        // A process that still runs notices most damage after its restart.
        let delay = dice.one(&[0, 0, 100, 1_000]);
        scenario.faults.push(Fault { id: format!("d{nth}"), when: at(time), act, lasts: None, times: None });
        if !dice.one_in(5) {
            let (when, lasts) = (at((time + delay).min(last)), dice.one(&[50, 300, 1_000]));
            scenario.faults.push(fault(format!("d{nth}-stop"), when, stop(broker, dice), lasts));
        }
        time = (time + dice.one(&[300, 1_000, 2_500])).min(last);
    }
}

/// The broker ends, or all brokers do. After that, the damaged one may lead.
fn stop(broker: NodeId, dice: &mut Dice) -> Action {
    let node = if dice.one_in(3) { BROKERS } else { Selector::Broker(broker.nth()) };
    match dice.below(4) {
        0 => crash(node),
        1 => power_loss(Selector::Broker(broker.nth())),
        _ => shutdown(node),
    }
}

fn damage(scenario: &Scenario, broker: NodeId, dice: &mut Dice) -> Action {
    let file = match dice.one_in(2) {
        true => DamagedFile::Segment,
        false => dice.one(&DamagedFile::ALL),
    };
    let topics = &scenario.topology.topics;
    let topic = &topics[dice.below(topics.len() as u64) as usize];
    let partition =
        PartitionName { topic: topic.name.clone(), partition: dice.below(topic.partitions.into()) as u32 };
    let places = [SegmentPlace::Oldest, SegmentPlace::Newest, SegmentPlace::Any, SegmentPlace::Any];
    let place = dice.one(&places);
    Action::DamageFile(DamageFile {
        node: Selector::Broker(broker.nth()),
        damage: Some(dice.one(&Damage::ALL)),
        file: Some(file),
        place: file.is_of_segment().then_some(place),
        topic: None,
        partition: file.is_of_partition().then_some(partition),
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use trial_sim::nth_seed;

    use super::*;
    use crate::search::fuzz::draw::{DrawOptions, draw, is_sound};

    #[test]
    fn some_clusters_have_damaged_files_or_all_of_them() {
        let mut drawn = BTreeSet::new();
        for (damage, expected) in [(false, 5..=40), (true, 200..=200)] {
            let options = DrawOptions::default().with_area_if("damage", damage);
            let mut damaged = 0;
            for index in 0..200 {
                let scenario = draw(nth_seed(1, index), options);
                let damages = scenario.faults.iter().filter_map(|fault| match &fault.act {
                    Action::DamageFile(it) => Some((it.damage, it.file, it.place)),
                    _ => None,
                });
                let damages: Vec<_> = damages.collect();
                damaged += usize::from(!damages.is_empty());
                drawn.extend(damages);
                assert!(is_sound(&scenario), "{scenario:?}");
            }
            assert!(expected.contains(&damaged), "{damaged} of 200");
        }
        let old = (Some(Damage::LastByteMissing), Some(DamagedFile::Segment), Some(SegmentPlace::Oldest));
        assert!(drawn.contains(&old) && drawn.len() > 50, "{drawn:?}");
    }
}
