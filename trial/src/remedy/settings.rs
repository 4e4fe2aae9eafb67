//! The settings that may prevent an outage.
//!
//! To add one, add a row to the list below. A setting whose effect a simulation cannot show does not belong there.

use trial_sim::judge::totals::timeline::Hindrance::{self, *};

use super::editing::Edit;
use crate::scenario::file::{Acks, CommitPolicy, Guarantee};

/// A setting that may prevent an outage.
#[derive(Debug)]
pub struct Remedy {
    /// The setting, as a table shows it.
    pub name: &'static str,
    /// The requirements that it may keep.
    pub keeps: &'static [&'static str],
    /// What it costs although a run does not show it; may be empty.
    pub price: &'static str,
    /// Whether records are less safe with it. Such a setting is shown, but never recommended.
    pub weakens_durability: bool,
    /// What it acts on. If records waited for that, it comes before the settings that do as well otherwise.
    pub acts_on: &'static [Hindrance],
    /// Whether it is tried only then.
    pub needs_cause: bool,
    /// Changes a scenario. If nothing changes, the setting does not apply there.
    pub edit: fn(&mut Edit<'_>),
}

const LOSS: &str = "no_loss";
const REPEATS: &str = "no_repeats";
const GAPS: &str = "no_gaps";
const WAIT: &str = "wait";
const LAG: &str = "lag";
const CONTROLLER: &str = "controller_gap";
const STEPS: &str = "no_failed_steps";
const BUGS: &str = "no_kafka_bugs";
const REFUSED: &[&str] = &[WAIT, LAG, STEPS, CONTROLLER];

impl Remedy {
    const fn on(self, acts_on: &'static [Hindrance]) -> Remedy {
        Remedy { acts_on, ..self }
    }

    /// Whether it is worth a try for this requirement. Most excuses begin with lost records or with a bug of Kafka.
    pub(super) fn may_keep(&self, name: &str) -> bool {
        self.keeps.iter().any(|it| *it == name || name == "no_excuse" && [LOSS, BUGS].contains(it))
    }
}

const fn remedy(
    name: &'static str,
    keeps: &'static [&'static str],
    price: &'static str,
    edit: fn(&mut Edit<'_>),
) -> Remedy {
    Remedy { name, keeps, price, weakens_durability: false, acts_on: &[], needs_cause: false, edit }
}

/// A setting that takes away a cause of waits. It is tried only where that cause was found.
const fn cure(
    name: &'static str,
    acts_on: &'static [Hindrance],
    price: &'static str,
    edit: fn(&mut Edit<'_>),
) -> Remedy {
    Remedy { acts_on, needs_cause: true, ..remedy(name, &[WAIT, LAG], price, edit) }
}

/// A setting that shortens waits, and makes records less safe.
const fn risk(name: &'static str, price: &'static str, edit: fn(&mut Edit<'_>)) -> Remedy {
    Remedy { weakens_durability: true, ..remedy(name, &[WAIT], price, edit) }
}

/// All settings to try. Of two that hold equally well and cost the same, the first one is recommended. In a pair, the
/// first one is set first.
pub const REMEDIES: &[Remedy] = &[
    remedy("add the missing ACLs", REFUSED, "", |it| it.grant_rights()),
    remedy("the servers are super users", REFUSED, "all who share their principal may do everything", |it| {
        it.trust_servers()
    }),
    remedy("renew the certificates in time", REFUSED, "", |it| it.renew_certificates()),
    remedy("a client library that re-authenticates", REFUSED, "", |it| it.authenticate_again()),
    remedy("connections.max.reauth.ms=0", REFUSED, "a connection outlives its password", |it| {
        it.let_sessions_last()
    }),
    cure("remove the replication throttle", &[Throttle], "", |it| it.remove_throttle()),
    cure("ten times the replication throttle", &[Throttle], "", |it| it.raise_throttles(10)),
    cure("throttle moves to a quarter of the link", &[Move], "moves take longer", |it| it.throttle_moves(4)),
    cure("throttle moves to a tenth of the link", &[Move], "moves take longer", |it| it.throttle_moves(10)),
    cure("twice the quota", &[Quota], "", |it| it.raise_quotas(2)),
    cure("ten times the quota", &[Quota], "", |it| it.raise_quotas(10)),
    cure("a hundred times the quota", &[Quota], "", |it| it.raise_quotas(100)),
    cure("the roll waits for the ISR", &[Roll], "the roll takes longer", |it| it.pace_rolls(true, 1)),
    cure("the roll goes a third as fast", &[Roll], "the roll takes longer", |it| it.pace_rolls(false, 3)),
    cure("replica.fetch.max.bytes=65536", &[FullLink], "followers catch up more slowly", |it| {
        it.lower_in_brokers("replica.fetch.max.bytes", 1_048_576, 65_536);
    }),
    cure("fetch.min.bytes=1", &[Fetch], "more requests", |it| it.lower_in_consumers("fetch.min.bytes", 1, 1)),
    cure("fetch.max.wait.ms=100", &[Fetch], "more requests", |it| {
        it.lower_in_consumers("fetch.max.wait.ms", 500, 100)
    }),
    cure("replica.fetch.min.bytes=1", &[Fetch], "more requests", |it| {
        it.lower_in_brokers("replica.fetch.min.bytes", 1, 1)
    }),
    cure("replica.fetch.wait.max.ms=100", &[Fetch], "more requests", |it| {
        it.lower_in_brokers("replica.fetch.wait.max.ms", 500, 100)
    }),
    cure("replica.fetch.backoff.ms=100", &[Fetch], "", |it| {
        it.lower_in_brokers("replica.fetch.backoff.ms", 1_000, 100)
    }),
    cure("request.timeout.ms=5000 for consumers", &[FormerLeader], "", |it| {
        it.lower_in_consumers("request.timeout.ms", 30_000, 5_000)
    }),
    remedy("moves without a throttle", &[STEPS], "a move may fill the network", |it| {
        it.moves().for_each(|it| *it = None)
    }),
    remedy(
        "share.record.lock.duration.ms=60000",
        &[LOSS, REPEATS],
        "the records of a member that hangs come back later",
        |it| {
            it.share_groups("group.share.record.lock.duration.ms", 30_000, |now| now.max(60_000));
        },
    ),
    remedy("share.record.lock.duration.ms=15000", &[LAG], "slow work is done twice", |it| {
        it.share_groups("group.share.record.lock.duration.ms", 30_000, |now| now.min(15_000));
    }),
    remedy(
        "share.delivery.count.limit=10",
        &[LOSS],
        "a record that always fails is tried more often",
        |it| {
            it.share_groups("group.share.delivery.count.limit", 5, |now| now.max(10));
        },
    ),
    remedy("acks=all", &[LOSS], "", |it| it.producers(|producer| producer.acks = Acks::All)),
    remedy("unclean.leader.election.enable=false", &[LOSS], "", |it| {
        it.replace_everywhere("unclean.leader.election.enable", "true", "false");
    }),
    remedy("replication factor 3", &[LOSS, WAIT], "more disk space", |it| it.replicate(3))
        .on(&[NoLeader, ShortIsr]),
    remedy("min.insync.replicas=2", &[LOSS], "", |it| it.raise_min_insync(2)),
    remedy("broker.rack of each broker", &[LOSS, WAIT], "", |it| it.tell_racks()).on(&[NoLeader, ShortIsr]),
    remedy("flush.messages=1", &[LOSS], "", |it| it.topics("flush.messages", 1)),
    remedy("flush.ms=1000, log flusher every 1000 ms", &[LOSS], "", |it| {
        it.topics("flush.ms", 1_000);
        it.brokers("log.flush.scheduler.interval.ms", 1_000);
        it.brokers("log.initial.task.delay.ms", 0);
    }),
    remedy("min.insync.replicas=3", &[LOSS], "", |it| it.raise_min_insync(3)),
    remedy("enable.idempotence=true", &[LOSS, REPEATS], "", |it| {
        it.producers(|producer| {
            if producer.idempotent == Some(false) || producer.acks != Acks::All {
                (producer.acks, producer.idempotent) = (Acks::All, Some(true));
            }
        });
    }),
    remedy("max.in.flight.requests.per.connection=1", &[BUGS], "less throughput", |it| {
        it.lower_in_producers("max.in.flight.requests.per.connection", 5, 1);
    }),
    remedy("processing.guarantee=exactly_once_v2", &[REPEATS], "", |it| {
        it.processors(|processor| processor.guarantee = Guarantee::ExactlyOnce);
    }),
    remedy("isolation.level=read_committed", &[REPEATS], "", |it| {
        if it.has_transactions() {
            it.consumers("isolation.level", "read_committed");
        }
    }),
    remedy(
        "group.instance.id for each member",
        &[LAG, REPEATS],
        "a member that stays away is replaced after session.timeout.ms",
        |it| {
            it.members(|member| {
                member.instance.get_or_insert_with(|| member.name.clone());
            });
        },
    )
    .on(&[Rebalance, GoneMember]),
    remedy("session.timeout.ms=300000", &[REPEATS], "a dead member is replaced later", |it| {
        it.raise_in_groups("session.timeout.ms", 45_000, 300_000);
    }),
    remedy("max.poll.interval.ms=1800000", &[REPEATS], "a member that hangs is replaced later", |it| {
        it.raise_in_groups("max.poll.interval.ms", 300_000, 1_800_000);
    }),
    remedy("max.poll.records=10", &[REPEATS, LAG], "", |it| it.lower_in_groups("max.poll.records", 500, 10))
        .on(&[Application, Rebalance]),
    remedy("commitSync after each poll", &[REPEATS, GAPS], "", |it| {
        it.members(|member| member.commits = Some(CommitPolicy::After));
    }),
    remedy("partition.assignment.strategy=cooperative-sticky", &[LAG, REPEATS], "", |it| {
        it.in_groups("partition.assignment.strategy", "cooperative-sticky");
    })
    .on(&[Rebalance, GoneMember]),
    remedy("group.protocol=consumer", &[LAG, REPEATS], "", |it| it.modern_groups())
        .on(&[Rebalance, GoneMember]),
    remedy("sync.group.offsets.enabled=true, every second", &[REPEATS, GAPS], "", |it| {
        it.sync_group_offsets()
    }),
    remedy("offset.lag.max=0", &[REPEATS], "an offset sync for each copied record", |it| {
        it.mirror(|mirror| drop(mirror.config.insert("offset.lag.max".into(), Edit::value(0))));
    }),
    remedy("the mirror's offset.flush.interval.ms=1000", &[REPEATS], "", |it| {
        it.mirror(|mirror| drop(mirror.config.insert("offset.flush.interval.ms".into(), Edit::value(1_000))));
    }),
    remedy("the mirror's isolation.level=read_committed", &[REPEATS], "", |it| {
        if it.has_transactions() {
            let committed = || Edit::value("read_committed");
            it.mirror(|mirror| drop(mirror.consumer_config.insert("isolation.level".into(), committed())));
        }
    }),
    remedy("the mirror goes on after the failover", &[LOSS, GAPS], "the last records arrive late", |it| {
        it.keep_mirror()
    }),
    remedy("auto.offset.reset=earliest", &[GAPS], "", |it| it.read_from_the_start()),
    remedy("share.auto.offset.reset=earliest", &[GAPS], "a new group gets all old records", |it| {
        it.share_from_the_start()
    }),
    remedy("retention.ms=604800000", &[GAPS], "more disk space", |it| {
        it.raise_retention("retention.ms", "log.retention.ms", 604_800_000);
    }),
    remedy("retention.bytes=-1", &[GAPS], "more disk space", |it| {
        it.raise_retention("retention.bytes", "log.retention.bytes", -1);
    }),
    remedy("session.timeout.ms=10000", &[LAG], "a member that pauses for as long is replaced", |it| {
        it.lower_in_groups("session.timeout.ms", 45_000, 10_000);
    })
    .on(&[GoneMember]),
    remedy("twice as many partitions", &[LAG, WAIT], "", |it| it.double_partitions()).on(&[Application]),
    remedy("twice as many members", &[LAG, GAPS], "", |it| it.double_members()).on(&[Application]),
    remedy("max.partition.fetch.bytes=10485760", &[LAG], "", |it| {
        it.every_consumer(|consumer| {
            consumer.config.insert("max.partition.fetch.bytes".into(), Edit::value(10_485_760));
        });
    })
    .on(&[Fetch]),
    remedy("transaction.timeout.ms=10000", &[LAG], "longer transactions are aborted", |it| {
        it.transactional_producers("transaction.timeout.ms", 10_000);
    })
    .on(&[Transaction]),
    remedy(
        "transaction.timeout.ms=900000",
        &[LAG],
        "a transaction that hangs blocks its readers for longer",
        |it| {
            it.processors(|processor| {
                if processor.guarantee == Guarantee::ExactlyOnce {
                    processor.producer_config.insert("transaction.timeout.ms".into(), Edit::value(900_000));
                }
            });
        },
    ),
    remedy("replica.lag.time.max.ms=10000", &[WAIT, LAG], "slow followers leave the ISR sooner", |it| {
        it.lower_in_brokers("replica.lag.time.max.ms", 30_000, 10_000)
    })
    .on(&[Follower]),
    remedy("replica.lag.time.max.ms=3000", &[WAIT, LAG], "slow followers leave the ISR sooner", |it| {
        it.lower_in_brokers("replica.lag.time.max.ms", 30_000, 3_000)
    })
    .on(&[Follower]),
    remedy("num.io.threads=32", &[WAIT, LAG], "", |it| it.more_request_handlers()).on(&[Queue]),
    remedy("num.io.threads=32 for controllers", &[WAIT, LAG], "", |it| it.more_controller_handlers())
        .on(&[Queue]),
    remedy(
        "broker.session.timeout.ms=3000",
        &[WAIT, LAG],
        "a broker that pauses for as long loses its partitions",
        |it| it.fence_sooner(),
    )
    .on(&[NoLeader, Follower]),
    remedy("request.timeout.ms=5000", &[WAIT], "", |it| {
        it.lower_in_producers("request.timeout.ms", 30_000, 5_000);
    })
    .on(&[FormerLeader]),
    remedy("linger.ms=0", &[WAIT], "more requests", |it| it.lower_in_producers("linger.ms", 5, 0))
        .on(&[Sending]),
    remedy("delivery.timeout.ms=600000", &[WAIT], "", |it| {
        it.raise_in_producers("delivery.timeout.ms", 120_000, 600_000);
    }),
    remedy(
        "two more controllers, or servers of ZooKeeper",
        &[CONTROLLER, STEPS],
        "two more machines",
        |it| it.add_voters(2),
    ),
    remedy(
        "controller.quorum.fetch.timeout.ms=1000",
        &[CONTROLLER],
        "a controller that pauses for as long is replaced",
        |it| it.elect_sooner(),
    ),
    remedy(
        "zookeeper.session.timeout.ms=6000",
        &[CONTROLLER],
        "a broker that pauses for as long loses its partitions",
        |it| it.expire_sooner(),
    ),
    risk("min.insync.replicas=1", "a record may be on a single broker", |it| it.lower_min_insync()),
    risk("acks=1", "a record may be lost with its leader", |it| {
        // Transactions need acks=all.
        it.some_producers(
            |producer| producer.transactions.is_none(),
            |producer| {
                if producer.acks == Acks::All {
                    (producer.acks, producer.idempotent) = (Acks::Leader, producer.idempotent.map(|_| false));
                }
            },
        );
    }),
    risk("unclean.leader.election.enable=true", "acknowledged records may be lost", |it| {
        it.topics("unclean.leader.election.enable", "true");
    }),
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use trial_model::security::{Acl, Operation, Resource};
    use trial_sim::judge::require::REQUIREMENTS;

    use super::{
        super::{changes::applied, concern::Concern},
        REMEDIES,
    };
    use crate::scenario;

    /// A scenario in which most settings can be better. `producer` and `consumer` are further fields.
    fn careless(producer: &str, consumer: &str) -> String {
        format!(
            r#"{{ "version": 1, "name": "careless",
              "topology": {{ "controllers": 3, "brokers": 3, "racks": 3, "request_costs": {{}},
                "broker_config": {{ "broker.rack": "" }}, "topics": [
                {{ "name": "orders", "partitions": 4, "replication": 2,
                   "config": {{ "retention.ms": 5000, "retention.bytes": 5000, "min.insync.replicas": 1 }} }},
                {{ "name": "safe", "replication": 3, "config": {{ "min.insync.replicas": 2 }} }},
                {{ "name": "unclean", "config": {{ "unclean.leader.election.enable": true }} }} ] }},
              "workload": [
                {{ "producer": {{ "name": "shop", "topic": "orders", "rate": "5/s", {producer} }} }},
                {{ "producer": {{ "name": "bank", "topic": "safe", "rate": "5/s", "transactions": {{ "records": 5 }} }} }},
                {{ "producer": {{ "name": "log", "topic": "unclean", "rate": "5/s" }} }},
                {{ "processor": {{ "name": "app", "from": ["orders"], "to": "safe" }} }},
                {{ "consumer": {{ "name": "billing", "topic": "orders", "group": "billing", {consumer} }} }} ],
              "second_cluster": {{ "topology": {{ "controllers": 1, "brokers": 3 }}, "failover": {{ "at": "3s" }} }},
              "phases": {{ "chaos": "5s" }} }}"#
        )
    }

    #[test]
    fn every_setting_applies_somewhere_and_leaves_a_valid_scenario() {
        let texts = [
            careless(r#""acks": "1""#, r#""from": "latest""#),
            careless(r#""acks": "all""#, r#""commits": "before""#),
            r#"{ "version": 1, "name": "operated",
              "topology": { "controllers": 1, "brokers": 3, "network": { "bandwidth": "1MB/s" },
                "broker_config": { "replica.fetch.min.bytes": 999, "leader.replication.throttled.rate": 5000 },
                "quotas": [{ "client_id": "billing", "consumer_byte_rate": 500 }],
                "security": { "clients": { "protocol": "SASL_SSL" }, "acls": [], "users": [{ "name": "billing", "reauthenticates": false }],
                  "certificates": [{ "node": "broker-1", "expires": "9s" }], "config": { "connections.max.reauth.ms": 900, "super.users": "User:op" } },
                "topics": [{ "name": "orders", "config": { "leader.replication.throttled.replicas": "*" } }] },
              "workload": [
                { "consumer": { "name": "billing", "topic": "orders", "config": { "fetch.min.bytes": 999 } } },
                { "share_consumer": { "name": "worker", "group": "workers", "topic": "orders" } },
                { "admin": { "name": "op", "steps": [{ "at": "3s", "do": { "evacuate": { "broker": 1, "throttle": "1MB/s" } } }] } } ],
              "faults": [{ "id": "roll", "when": { "at": "2s" }, "do": { "roll": { "node": "all:brokers" } } }],
              "phases": { "chaos": "25s" } }"#
                .into(),
            careless(r#""acks": "all""#, r#""commits": "after""#)
                .replace(r#""controllers": 3"#, r#""coordination": "zookeeper""#)
                .replace(r#""to": "safe""#, r#""to": "safe", "guarantee": "exactly_once""#),
        ];
        let scenarios = texts.map(|text| scenario::load(&text, &[]).expect("the scenario is valid"));
        for remedy in REMEDIES {
            let quotas = [("consumer_byte_rate=500".into(), "client billing".into())].into();
            let rights = ["User:billing", "User:broker-1"]
                .map(|it| Acl::allowing(it.into(), Operation::ClusterAction, Resource::cluster()));
            let concern = Concern { quotas, rights: rights.into(), ..Concern::default() };
            let applies = |scenario| applied(scenario, &concern, &[remedy]).is_ok();
            assert!(scenarios.iter().any(applies), "{} applies nowhere", remedy.name);
            for name in remedy.keeps {
                assert!(REQUIREMENTS.iter().any(|it| it.name == *name), "{}: no {name}", remedy.name);
            }
        }
        let names: BTreeSet<&str> = REMEDIES.iter().map(|it| it.name).collect();
        assert_eq!(names.len(), REMEDIES.len(), "two settings have the same name");
        for requirement in REQUIREMENTS {
            let keeps = |it: &&super::Remedy| it.may_keep(requirement.name);
            let least = match requirement.name {
                // These are about the code of a program.
                "no_refusals" | "no_rewinds" => 0,
                name if trial_sim::judge::client::is_client_requirement(name) => 0,
                super::CONTROLLER | super::STEPS | super::BUGS => 1,
                _ => 4,
            };
            assert!(REMEDIES.iter().filter(keeps).count() >= least, "few settings keep {}", requirement.name);
        }
    }
}
