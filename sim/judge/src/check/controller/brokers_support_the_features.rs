//! Does every registered broker support the features of the cluster? (`WB-Features`)

use super::{Check, Coordination, Finding, Found, Hears, Name, Scene, Violation, declare};

declare! {
    safety(brokers_support_the_features, "WB-Features").only_under(Coordination::KRaft);
    about "No broker is registered that does not support the level of each feature, and no level is raised past such a broker (KIP-584).";
    judged_by Check: BrokersSupportTheFeatures;
    leads_to [];
    relies_on Cluster;
    finds BrokerTooOld "{node} serves and does not support a feature"
        as RegisteredOldBroker at [BrokerEpochReceived] but "the controller must reject it";
}

struct BrokersSupportTheFeatures;

impl Check for BrokersSupportTheFeatures {
    fn hears(&self) -> Hears {
        Hears { truths: true, ..Hears::default() }
    }

    fn truth(&mut self, scene: Scene<'_>, found: &mut Found) {
        for (node, release, level) in scene.cluster.versions.too_old().filter(|it| scene.cluster.serves(it.0))
        {
            found.report(INFO.name, |n| {
                let what =
                    format!("{} serves with Kafka {release}, which does not support {level}", Name(n, node));
                Violation::new(Finding::BrokerTooOld, what).by(node)
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::*;

    #[test]
    fn an_old_broker_serves_only_with_old_levels() {
        use trial_model::{config::Release, event::Event};
        let mut bench = Bench::of(INFO.name);
        let mut raises = |feature: &str, level| {
            let at = bench.next_record();
            bench.say(c(1), Event::FeatureLevelChanged { feature: feature.into(), level, at, active: true });
            bench.say(b(2), Event::VersionStarted { release: Release::V3_9 }).fired()
        };
        assert_eq!(raises("metadata.version", 21), 0);
        assert_eq!(raises("group.version", 1), 1);
    }
}
