//! Shrinking passes for a scenario with two clusters.

use trial_model::mirror::NAME;
use trial_sim::Scenario;

use super::{mend, shrinker::Shrinker};
use crate::scenario::{file::SecondCluster, values::Selector};

/// Removes the second cluster. If the failure needs it, removes the failover and the settings of the link.
pub fn pass(shrinker: &mut Shrinker<'_>, now: &mut Scenario) {
    if now.second_cluster.is_none() {
        return;
    }
    shrinker.doing("second cluster");
    let mut alone = Scenario { second_cluster: None, ..now.clone() };
    let mirror = Selector::Client(NAME.into());
    mend::rename_nodes(&mut alone, |node| (*node != mirror).then(|| node.clone()));
    shrinker.adopt(now, alone);
    let plainer: [fn(&mut SecondCluster); 2] = [|it| it.failover = None, |it| it.mirror.link = None];
    for change in plainer {
        let mut candidate = now.clone();
        candidate.second_cluster.as_deref_mut().into_iter().for_each(change);
        shrinker.adopt(now, candidate);
    }
}

/// Runs a pass on the first cluster, and then on the second one. The pass must try its candidates with [`Shrinker::adopt`].
pub fn on_both(shrinker: &mut Shrinker<'_>, now: &mut Scenario, pass: fn(&mut Shrinker<'_>, &mut Scenario)) {
    pass(shrinker, now);
    if now.second_cluster.is_some() {
        let mut other = mend::swapped(now);
        shrinker.swap_clusters(true);
        pass(shrinker, &mut other);
        shrinker.swap_clusters(false);
        *now = mend::swapped(&other);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::shrink::{Limits, Rest, ShrinkOptions, shrink};

    /// Shrinks a scenario in which the only broker of the first cluster loses its disk.
    fn shrunk(rest: Rest) -> Scenario {
        let text = r#"{ "version": 1, "name": "it", "phases": { "chaos": "3s" }, "require": ["no_loss"],
            "topology": { "controllers": 1, "brokers": 1, "topics": [{ "name": "t" }] },
            "workload": [{ "producer": { "name": "p", "topic": "t", "rate": "9/s" } }],
            "faults": [{ "id": "lost", "when": { "at": "2s" }, "do": { "lose_disk": { "node": "broker-1" } } }],
            "second_cluster": {
              "topology": { "controllers": 1, "brokers": 3 },
              "mirror": { "config": { "offset-syncs.topic.replication.factor": 1, "topics": "other" } },
              "faults": [{ "id": "idle", "when": { "at": "1s" }, "do": { "pause": { "node": "mirror" } } }] } }"#;
        let scenario = crate::scenario::load(text, &[]).expect("the scenario is valid");
        let limits = Limits { runs: Some(30), time: None, jobs: 1 };
        let wishes = ShrinkOptions { rest: Some(rest), ..ShrinkOptions::default() };
        shrink(&scenario, limits, &wishes, &mut |_| true).expect("the scenario fails").scenario
    }

    #[test]
    fn a_second_cluster_that_the_failure_does_not_need_is_removed() {
        assert_eq!(shrunk(Rest::Reduce).second_cluster, None);
    }

    #[test]
    fn a_second_cluster_that_must_stay_loses_its_needless_faults() {
        let second = shrunk(Rest::Keep).second_cluster.expect("the user's system stays");
        assert_eq!((second.topology.brokers, second.faults.len()), (3, 0));
    }
}
