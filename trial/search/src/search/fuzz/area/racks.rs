//! Puts the brokers into racks. Consumers may then read from the nearest replica, and a whole rack may fail.

use super::{Applies, Area, Drawing, Stage};
use crate::{
    scenario::{
        Scenario,
        file::{Fault, Racks},
        values::Selector,
    },
    search::fuzz::{
        dice::Dice,
        typed::{Settings, at, consumers, crash, cut, fault, power_loss, slow_node},
    },
};

pub static AREA: Area = Area {
    name: "racks",
    title: "racks",
    help: "Brokers in racks.",
    one_in: 8,
    excludes: &[],
    dice: "racks",
    stage: Stage::Cluster,
    applies: |scenario, drawing| {
        if scenario.topology.brokers > 1 { drawing.usually() } else { Applies::OnRequest }
    },
    is_needed: |_| false,
    fits: |scenario| scenario.topology.racks.is_some(),
    add,
};

const SELECTOR: &str = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

fn add(scenario: &mut Scenario, drawing: &Drawing<'_>, dice: &mut Dice) {
    let racks = dice.one(&[2, 2, 3]).min(scenario.topology.brokers);
    scenario.topology.racks = Some(Racks::Count(racks));
    let names = &["a", "b", "c"][..racks as usize];
    if !dice.one_in(3) {
        scenario.topology.broker_config.set("replica.selector.class", SELECTOR);
        for consumer in consumers(scenario) {
            consumer.config.set("client.rack", dice.one(names));
            // So the consumer asks its leader again a few times.
            consumer.config.set("metadata.max.age.ms", dice.one(&[700, 3_000, 300_000]));
        }
    }
    // This fault replaces those that the scenario has so far.
    if dice.one_in(2) && racks > 1 {
        scenario.faults = vec![failing_rack(dice.one(names), drawing, dice)];
    }
}

/// A rack loses its power, is cut off, or is slow.
fn failing_rack(rack: &str, drawing: &Drawing<'_>, dice: &mut Dice) -> Fault {
    let rack = Selector::Rack(rack.into());
    let act = match dice.between(0, 3) {
        0 => power_loss(rack),
        1 => crash(rack),
        2 => cut(rack, Selector::Rest),
        _ => slow_node(rack, 20),
    };
    fault("rack", at(drawing.time(dice)), act, dice.one(&[500, 2_000, 4_000]))
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::{
        scenario::values::Selector,
        search::{
            fuzz::draw::{DrawOptions, draw, is_sound},
            shrink::mend,
        },
    };

    #[test]
    fn some_clusters_have_racks_that_fail() {
        let (mut with_racks, mut fail, mut nearest) = (0, 0, 0);
        for index in 0..400 {
            let scenario = draw(nth_seed(3, index), DrawOptions::default());
            assert!(is_sound(&scenario), "{scenario:?}");
            with_racks += u32::from(scenario.topology.racks.is_some());
            nearest += u32::from(scenario.topology.broker_config.contains_key("replica.selector.class"));
            let mut faults = scenario.faults;
            let mut hit = faults.iter_mut().flat_map(mend::selectors);
            fail += u32::from(hit.any(|selector| matches!(selector, Selector::Rack(_))));
        }
        assert!((20..=80).contains(&with_racks), "{with_racks} of 400 clusters have racks");
        assert!(fail > 5 && nearest > 10, "{fail} racks fail, {nearest} clusters have a selector");
    }
}
