//! The user's system: the cluster, and what its clients are set to. Some failures are a question about exactly this.

use trial_sim::{Scenario, judge::require::REQUIREMENTS};

use super::mend;
use crate::scenario::file::{Actor, Failover, Mirror, Topology};

/// What becomes of the cluster and of the clients' settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rest {
    /// They stay: only faults, clients and load are reduced.
    Keep,
    /// They are reduced, too.
    Reduce,
}

impl Rest {
    /// What the failure of `check` asks for.
    ///
    /// With a single replica, records are always lost. So whoever asks what lost them needs the replicas that they
    /// have. A bug of the simulated Kafka is easiest to read in the smallest cluster that shows it.
    pub fn by_default(scenario: &Scenario, check: &str) -> Rest {
        let required = REQUIREMENTS.iter().any(|info| info.name == check);
        let found_by = scenario.origin.as_ref().and_then(|origin| origin.found_by.as_deref());
        let drawn = found_by.is_some_and(|command| command.starts_with("trial fuzz"));
        // Without a bug, a scenario can expect only what Kafka permits.
        let permitted = scenario.expect.violates(check) || !drawn;
        if required || scenario.starts_commands() || (scenario.plant.is_empty() && permitted) {
            Rest::Keep
        } else {
            Rest::Reduce
        }
    }
}

/// The cluster and the clients that stay as they are.
pub struct System {
    topology: Topology,
    clients: Vec<Actor>,
    /// The second cluster, with the mirror and the failover.
    second: Option<(Box<System>, Mirror, Option<Failover>)>,
}

impl System {
    /// The system of a scenario.
    pub fn of(scenario: &Scenario) -> System {
        let second = scenario.second_cluster.as_ref().map(|it| {
            let system = System { topology: it.topology.clone(), clients: it.workload.clone(), second: None };
            (Box::new(system), it.mirror.clone(), it.failover)
        });
        System { topology: scenario.topology.clone(), clients: scenario.workload.clone(), second }
    }

    /// Whether `candidate` has the same clusters, and none of its clients has another setting.
    pub fn is_in(&self, candidate: &Scenario) -> bool {
        let has_second = self.second.as_ref().is_none_or(|(system, mirror, failover)| {
            candidate
                .second_cluster
                .as_ref()
                .is_some_and(|it| it.mirror == *mirror && it.failover == *failover)
                && system.is_in(&mend::swapped(candidate))
        });
        if !has_second {
            return false;
        }
        // `verify` would fail without a program, or with fewer records, but for another reason.
        if candidate.verify.is_some() || self.clients.iter().any(|it| it.is_program()) {
            return candidate.topology == self.topology && candidate.workload == self.clients;
        }
        let known = |now: &Actor| {
            let same = self.clients.iter().find(|own| own.name() == now.name());
            same.is_some_and(|own| with_load_of(own, now) == *now)
        };
        candidate.topology == self.topology && candidate.workload.iter().all(known)
    }
}

/// The client `own` with the load of `now`: how many processes it has, and what they send or do.
fn with_load_of(own: &Actor, now: &Actor) -> Actor {
    let mut own = own.clone();
    match (&mut own, now) {
        (Actor::Producer(own), Actor::Producer(now)) => {
            (own.count, own.rate, own.records, own.size) = (now.count, now.rate, now.records, now.size);
            (own.from, own.until) = (now.from, now.until);
            own.headers.clone_from(&now.headers);
        }
        (Actor::Consumer(own), Actor::Consumer(now)) => {
            own.count = now.count;
            own.steps.clone_from(&now.steps);
        }
        (Actor::Processor(own), Actor::Processor(now)) => own.count = now.count,
        (Actor::Admin(own), Actor::Admin(now)) => *own = now.clone(),
        _ => {}
    }
    own
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{
        file::{Guarantee, Origin, RackLinks, SecondCluster},
        values::BugName,
    };

    fn outage() -> Scenario {
        let text = r#"{ "version": 1, "name": "it", "phases": { "chaos": "9s" },
            "topology": { "controllers": 1, "brokers": 3, "topics": [{ "name": "t", "replication": 3 }] },
            "workload": [
              { "producer": { "name": "p", "count": 2, "topic": "t", "rate": "9/s" } },
              { "processor": { "name": "app", "from": ["t"], "to": "u", "guarantee": "exactly_once" } } ] }"#;
        serde_json::from_str(text).expect("the scenario is valid")
    }

    #[test]
    fn clients_may_do_less_but_not_otherwise() {
        let (own, mut now) = (outage(), outage());
        let system = System::of(&own);
        if let Actor::Producer(it) = &mut now.workload[0] {
            (it.count, it.records) = (1, Some(5));
        }
        assert!(system.is_in(&now));
        assert!(system.is_in(&Scenario { workload: now.workload[..1].to_vec(), ..own.clone() }));
        if let Actor::Processor(it) = &mut now.workload[1] {
            it.guarantee = Guarantee::AtLeastOnce;
        }
        assert!(!system.is_in(&now));
        let mut alone = own.clone();
        alone.topology.topics[0].replication = 1;
        assert!(!system.is_in(&alone));
    }

    #[test]
    fn the_second_cluster_and_its_mirror_stay() {
        let second = r#"{ "topology": { "controllers": 1, "brokers": 3 }, "failover": { "at": "5s" } }"#;
        let own = Scenario { second_cluster: serde_json::from_str(second).ok(), ..outage() };
        let system = System::of(&own);
        assert!(system.is_in(&own) && !system.is_in(&outage()));
        let changes: [fn(&mut SecondCluster); 3] = [
            |it| it.topology.brokers = 2,
            |it| it.failover = None,
            |it| it.mirror.link = Some(RackLinks::default()),
        ];
        for change in changes {
            let mut now = own.clone();
            now.second_cluster.as_deref_mut().into_iter().for_each(change);
            assert!(!system.is_in(&now), "{now:?}");
        }
    }

    #[test]
    fn only_a_bug_is_shown_in_the_smallest_cluster() {
        let own = outage();
        let drawn = Origin { found_by: Some("trial fuzz --base 0x1".into()), ..Origin::default() };
        let drawn = Scenario { origin: Some(drawn), ..own.clone() };
        let bug: BugName = "truncate-to-local-hw".parse().expect("there is such a bug");
        let planted = Scenario { plant: vec![bug], ..own.clone() };
        let of = |scenario: &Scenario| {
            ["no_loss", "acked_records_are_readable"].map(|check| Rest::by_default(scenario, check))
        };
        assert_eq!(of(&own), [Rest::Keep, Rest::Keep]);
        assert_eq!(of(&drawn), [Rest::Keep, Rest::Reduce]);
        assert_eq!(of(&planted), [Rest::Keep, Rest::Reduce]);
    }
}
