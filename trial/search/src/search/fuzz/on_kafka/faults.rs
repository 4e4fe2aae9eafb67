//! The faults of one run: incidents, one after the other. Each makes Kafka use one of its safeguards.
//!
//! The runs of a campaign take the incidents in turn, so a few runs have all. A new incident is one row.

use serde_json::{Value, json};

use super::{BRANCH, Dice, END, Features, ms};

/// Faults, each with its start within the incident and its length, in milliseconds.
type Incident = fn(&mut Dice) -> Vec<(u64, Value, u64)>;

const BROKERS: &str = "all:brokers";
const CONTROLLERS: &str = "all:controllers";
const CLIENTS: &str = "all:clients";
const EACH_BROKER: [&str; 3] = ["broker-1", "broker-2", "broker-3"];
const LEADER: &str = "leader:orders-0";
const FOLLOWER: &str = "follower:orders-0";
const FOLLOWERS: &str = "followers:orders-0";
const ACTIVE: &str = "controller:active";
const STANDBY: &str = "controller:standby";
const TRANSACTIONS: &str = "leader:__transaction_state-0";
const COORDINATORS: [&str; 2] = ["coordinator:billing", "coordinator:shipping"];

const OF_SERVERS: &[Incident] = &[
    // The logs diverge.
    |dice| vec![(0, cut(dice.one(&[LEADER, "leader:clicks-0"]), "all:servers"), 1_600)],
    // The ISR shrinks and expands.
    |_| vec![(0, cut(FOLLOWER, BROKERS), 1_700)],
    // The ISR is too small. Then its last member is fenced.
    |_| vec![(0, cut(LEADER, BROKERS), 2_400), (1_400, cut(LEADER, CONTROLLERS), 1_300)],
    // A new leader lacks the high watermark, and gets retries.
    |_| vec![(0, delay(LEADER, FOLLOWERS, "FETCH", true, 300), 700), (600, pause(LEADER), 1_400)],
    // A change of the ISR is late.
    |dice| {
        vec![
            (0, delay(BROKERS, CONTROLLERS, "ALTER_PARTITION", false, dice.one(&[700, 1_400])), 2_000),
            (0, cut(FOLLOWER, BROKERS), 1_400),
            (700, cut(LEADER, CONTROLLERS), 1_200),
        ]
    },
    // Coordinators load their state, and the former ones go on.
    |dice| vec![(0, cut(dice.one(&COORDINATORS), dice.one(&[CONTROLLERS, "all:servers"])), 1_500)],
    |_| {
        vec![
            (0, delay(TRANSACTIONS, BROKERS, "WRITE_TXN_MARKERS", false, 1_800), 800),
            (300, cut(TRANSACTIONS, CONTROLLERS), 1_400),
        ]
    },
    // A controller is replaced, with records that are not committed.
    |dice| vec![(0, dice.one(&[cut(ACTIVE, "rest"), pause(ACTIVE)]), 2_000)],
    // A broker has old metadata.
    |_| vec![(0, lose_responses(CONTROLLERS, FOLLOWER, "FETCH"), 1_800), (0, pause(LEADER), 1_200)],
    // Two leaders in a row write alone. The third has never seen the epoch of the second.
    |_| {
        vec![
            (0, cut(LEADER, FOLLOWER), 500),
            (400, cut(LEADER, "all:servers"), 2_400),
            (400, delay(BROKERS, BROKERS, "FETCH", false, 1_500), 1_300),
            (1_600, cut(LEADER, "all:servers"), 1_200),
        ]
    },
    // A leader rejects a batch, and could take the next before the producer knows.
    |_| vec![(0, cut(LEADER, BROKERS), 1_700), (1_200, delay(BROKERS, CLIENTS, "PRODUCE", true, 500), 1_400)],
    // A follower falls behind again while it is proposed for the ISR.
    |dice| {
        let follower = dice.one(&EACH_BROKER);
        vec![
            (0, pause(follower), 1_200),
            (1_200, delay(BROKERS, CONTROLLERS, "ALTER_PARTITION", dice.one_in(2), 900), 700),
            (1_700, cut(follower, BROKERS), 900),
        ]
    },
    // Fetches of a former leader epoch arrive.
    |dice| {
        vec![
            (0, cut(LEADER, CONTROLLERS), 1_200),
            (500, delay(BROKERS, BROKERS, "FETCH", dice.one_in(2), 700), 500),
        ]
    },
    // Servers must repeat their requests.
    |_| {
        vec![
            (0, cut(FOLLOWER, BROKERS), 1_500),
            (0, lose_responses(CONTROLLERS, BROKERS, "ALTER_PARTITION"), 1_700),
            (0, lose_responses(BROKERS, BROKERS, "WRITE_TXN_MARKERS"), 1_000),
            (1_700, reset("all:servers", "all:servers"), 0),
        ]
    },
];

/// These need three controllers.
const OF_QUORUM: &[Incident] = &[
    // A former leader returns with a long log of an old epoch, when its successor is gone.
    |_| vec![(0, cut(ACTIVE, "rest"), 1_900), (1_850, cut(ACTIVE, "rest"), 1_600)],
    // A voter that lacks committed records is the first candidate.
    |_| vec![(0, cut(STANDBY, "rest"), 1_300), (0, pause(LEADER), 1_200), (1_250, pause(ACTIVE), 1_600)],
    // A single voter would lose committed metadata here: see `docs/reference/kafka-bugs.md`.
    |_| vec![(0, crash(ACTIVE, true), 200)],
    // The vote is split, and brokers stay with the former leader.
    |dice| {
        vec![
            (0, cut(ACTIVE, CONTROLLERS), 2_600),
            (0, delay(CONTROLLERS, CONTROLLERS, "VOTE", dice.one_in(2), dice.one(&[100, 250])), 2_000),
            (0, cut(FOLLOWER, BROKERS), 1_500),
        ]
    },
];

const RESTARTS: &[Incident] = &[
    |dice| vec![(0, crash(dice.one(&[LEADER, TRANSACTIONS]), true), dice.one(&[100, 1_000]))],
    |dice| vec![(0, shutdown(dice.one(&[LEADER, "leader:prices-0", COORDINATORS[0]])), 500)],
    |_| vec![(0, cut(LEADER, BROKERS), 500), (400, crash(LEADER, false), 1_200)],
    |_| vec![(0, crash(ACTIVE, false), 200)],
    |_| vec![(0, json!({ "lose_disk": { "node": FOLLOWER } }), 300)],
    // The last member of the ISR returns after an unclean shutdown.
    |dice| vec![(0, cut(LEADER, BROKERS), 1_800), (1_600, crash(LEADER, !dice.one_in(4)), 100)],
    // A follower loses its log while it is proposed for the ISR.
    |dice| {
        let follower = dice.one(&EACH_BROKER);
        vec![
            (0, cut(follower, BROKERS), 1_500),
            (1_500, delay(BROKERS, CONTROLLERS, "ALTER_PARTITION", false, 1_900), 500),
            (1_900, crash(follower, true), 50),
        ]
    },
];

const OF_CLIENTS: &[Incident] = &[
    // Batches that are stored come again.
    |_| vec![(0, lose_responses(BROKERS, "shop", "PRODUCE"), 1_000)],
    |dice| vec![(0, lose_responses(BROKERS, "atomic", dice.one(&["PRODUCE", "END_TXN"])), 1_000)],
    // Requests arrive after their retries.
    |_| vec![(0, delay("shop", BROKERS, "PRODUCE", false, 1_800), 400)],
    |dice| vec![(0, delay("atomic", BROKERS, dice.one(&["PRODUCE", "END_TXN"]), false, 2_000), 600)],
    // A transaction times out, or its producer is replaced.
    |_| vec![(0, pause("atomic"), 3_200)],
    |dice| {
        let producer = dice.one(&["atomic", "ledger"]);
        vec![(0, delay(producer, BROKERS, "PRODUCE", false, 1_200), 400), (400, crash(producer, false), 100)]
    },
    // Members are expelled and go on.
    |_| vec![(0, pause("billing-1"), 2_400), (0, pause("shipping-1"), 2_400)],
    |_| {
        vec![
            (0, delay(CLIENTS, BROKERS, "OFFSET_COMMIT", false, 2_500), 700),
            (700, shutdown("billing-2"), 300),
        ]
    },
    // Members leave, die and join.
    |_| vec![(0, shutdown("billing-2"), 900), (0, crash("shipping-2", false), 300)],
    |_| vec![(0, crash("billing-1", false), 300), (0, shutdown("shipping-1"), 900)],
    |_| vec![(0, reset(CLIENTS, BROKERS), 0)],
    // A transaction ends while its partition is verified.
    |_| {
        vec![
            (0, delay(BROKERS, BROKERS, "ADD_PARTITIONS_TO_TXN", true, 900), 600),
            (600, crash("atomic", false), 50),
            (600, crash("ledger", false), 50),
        ]
    },
    // A member dies in a rebalance.
    |_| {
        vec![
            (0, shutdown("billing-2"), 100),
            (0, delay(CLIENTS, BROKERS, "SYNC_GROUP", false, 600), 700),
            (700, crash("billing-1", false), 100),
        ]
    },
];

const OF_PROCESSORS: &[Incident] = &[
    |dice| vec![(0, dice.one(&[pause("sums-1"), crash("sums-1", false)]), 2_200)],
    // Partitions get a new owner while offsets are pending.
    |_| vec![(0, delay("sums-1", BROKERS, "END_TXN", false, 2_500), 1_000), (600, pause("sums-1"), 2_200)],
    |_| {
        vec![
            (0, delay(BROKERS, BROKERS, "WRITE_TXN_MARKERS", false, 900), 1_500),
            (700, shutdown("sums-2"), 900),
        ]
    },
    // The former owner commits.
    |_| {
        vec![
            (0, delay("sums-2", BROKERS, "TXN_OFFSET_COMMIT", false, 2_000), 1_000),
            (700, pause("sums-2"), 2_000),
        ]
    },
];

/// How many incidents of servers a run has, and how many of them restart one. It has all those of clients.
const PER_RUN: (u64, u64) = (7, 2);
/// The time from the upgrade of one server to the next.
const UPGRADE_EVERY: u64 = 2_500;

pub(super) fn draw(features: &Features, base: u64, index: u64, dice: &mut Dice) -> Vec<Value> {
    let (of_servers, restarts) = PER_RUN;
    let dealt = |all: &[Incident], many: u64| -> Vec<Incident> {
        (0..many).map(|nth| all[((base % 1_000 + index * many + nth) % all.len() as u64) as usize]).collect()
    };
    let mut clients = OF_CLIENTS.to_vec();
    if features.shares {
        clients.push(|dice| vec![(0, dice.one(&[pause("worker-1"), crash("worker-1", false)]), 1_800)]);
    }
    let mut all = spread(clients, dice);
    if features.processor {
        all.extend(spread(OF_PROCESSORS.to_vec(), dice));
    }
    let of_quorum = if features.controllers > 1 { 2 } else { 0 };
    match features.upgrade {
        true => all.extend(upgrade(features).into_iter().chain(spread(dealt(OF_SERVERS, 2), dice))),
        false => all.extend(spread(
            [
                dealt(OF_SERVERS, of_servers - restarts - of_quorum),
                dealt(OF_QUORUM, of_quorum),
                dealt(RESTARTS, restarts),
            ]
            .concat(),
            dice,
        )),
    }
    all.sort_by_key(|it| it.0);
    let fault = |(nth, (at, act, lasts)): (u32, (u64, Value, u64))| {
        let mut it = json!({ "id": format!("f{nth}"), "when": { "at": ms(at) }, "do": act });
        if lasts > 0 {
            it["for"] = ms(lasts).into();
        }
        it
    };
    (1..).zip(all).map(fault).collect()
}

/// Spreads incidents over the chaos phase, in a random order.
fn spread(mut incidents: Vec<Incident>, dice: &mut Dice) -> Vec<(u64, Value, u64)> {
    let (many, mut all) = (incidents.len() as u64, Vec::new());
    let gap = (END - BRANCH - 1_000) / many;
    for nth in 0..many {
        let incident = incidents.swap_remove(dice.below(many - nth) as usize);
        let begins = BRANCH + 100 + nth * gap + dice.below(gap / 3);
        all.extend(incident(dice).into_iter().map(|(after, act, lasts)| (begins + after, act, lasts)));
    }
    all
}

/// First the controllers, then the brokers.
fn upgrade(features: &Features) -> [(u64, Value, u64); 2] {
    let roll = |node: &str, every| json!({ "upgrade": { "node": node, "to": "4.3", "every": ms(every) } });
    let first = BRANCH + 2_000;
    [
        (first, roll(CONTROLLERS, 2 * UPGRADE_EVERY / u64::from(features.controllers)), 300),
        (first + 2 * UPGRADE_EVERY, roll(BROKERS, UPGRADE_EVERY), 300),
    ]
}

fn cut(one: &str, others: &str) -> Value {
    json!({ "network_partition": { "sides": [[one], [others]] } })
}

fn reset(from: &str, to: &str) -> Value {
    json!({ "reset": { "from": from, "to": to } })
}

fn pause(node: &str) -> Value {
    json!({ "pause": { "node": node } })
}

fn shutdown(node: &str) -> Value {
    json!({ "shutdown": { "node": node } })
}

fn crash(node: &str, loses_power: bool) -> Value {
    json!({ "crash": { "node": node, "lose_unsynced": loses_power } })
}

fn lose_responses(from: &str, to: &str, api: &str) -> Value {
    json!({ "drop": { "from": from, "to": to, "api": api, "response": true } })
}

fn delay(from: &str, to: &str, api: &str, response: bool, by: u64) -> Value {
    let by = json!({ "min": ms(by), "mean": ms(by), "max": ms(by) });
    json!({ "delay": { "from": from, "to": to, "api": api, "response": response, "by": by } })
}
