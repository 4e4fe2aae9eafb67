//! The `orders` strategy: every order of three messages and a crash, around one event in a smallest cluster.
//!
//! After the event, time is cut into turns. Each of three kinds of message is held back until a turn of its own, and a node
//! crashes before, between or after them. The runs of a block differ in nothing else, and have one seed.

use serde_json::{Value, json};
use trial_sim::nth_seed;

use super::{
    BROKERS, CLIENTS, CONTROLLERS, Dice, DrawOptions, Drill, at, crash, cut, delay_answers, delay_requests,
    groups, ms, shutdown, transactions,
};
use crate::search::fuzz::{
    search::Series,
    strategy::{Proposed, Strategy, StrategyKind},
};

/// The turn in which each of three messages arrives.
const ORDERS: [[u64; 3]; 6] = [[1, 2, 3], [1, 3, 2], [2, 1, 3], [2, 3, 1], [3, 1, 2], [3, 2, 1]];
/// The crash comes at the start of one of the turns 1 to 4.
const BLOCK: u64 = ORDERS.len() as u64 * 4;
/// The length of a turn, in milliseconds. A message and all that it causes at once need far less.
const TURN: u64 = 60;

/// A request or its answers: what delays it, its API, and its two ends.
type Message = (fn(&str, &str, &str, u64) -> Value, &'static str, &'static str, &'static str);

/// A cluster whose fault `event` marks the event, with the messages and the nodes that matter then.
struct Race {
    drill: Drill,
    messages: Vec<Message>,
    victims: &'static [&'static str],
}

const RACES: [fn(&mut Dice) -> Race; 4] = [leader_leaves, member_joins, transaction_ends, controller_leaves];

fn leader_leaves(_: &mut Dice) -> Race {
    let mut drill = Drill::on(&[1, 2, 3], 3);
    drill.fault("event", at(1_200), shutdown("broker-1"), 100);
    let messages: Vec<Message> = vec![
        (delay_requests, "PRODUCE", CLIENTS, BROKERS),
        (delay_answers, "PRODUCE", BROKERS, CLIENTS),
        (delay_answers, "FETCH", BROKERS, "broker-2"),
        (delay_answers, "FETCH", BROKERS, "broker-3"),
        (delay_answers, "FETCH", CONTROLLERS, "broker-2"),
        (delay_requests, "ALTER_PARTITION", BROKERS, CONTROLLERS),
    ];
    Race { drill, messages, victims: &["broker-2", "broker-3", "controller-1"] }
}

fn member_joins(dice: &mut Dice) -> Race {
    let (mut drill, joins) = groups::with_rebalance(dice);
    drill.fault("event", at(joins), cut("c", &[CONTROLLERS]), 1);
    let messages: Vec<Message> = vec![
        (delay_requests, "JOIN_GROUP", "m1", BROKERS),
        (delay_answers, "JOIN_GROUP", BROKERS, "m2"),
        (delay_requests, "SYNC_GROUP", CLIENTS, BROKERS),
        (delay_requests, "OFFSET_COMMIT", "m1", BROKERS),
        (delay_answers, "OFFSET_FETCH", BROKERS, CLIENTS),
        (delay_answers, "FETCH", BROKERS, "m2"),
    ];
    Race { drill, messages, victims: &["coordinator:group", "m1", "m2"] }
}

fn transaction_ends(dice: &mut Dice) -> Race {
    let mut drill = transactions::with_writer(&[2, 1], dice);
    drill.fault("event", transactions::after_end("p", 2, 0), cut("c", &[CONTROLLERS]), 1);
    let messages: Vec<Message> = vec![
        (delay_answers, "END_TXN", BROKERS, "p"),
        (delay_requests, "WRITE_TXN_MARKERS", BROKERS, BROKERS),
        (delay_answers, "WRITE_TXN_MARKERS", BROKERS, BROKERS),
        (delay_requests, "PRODUCE", "p", BROKERS),
        (delay_answers, "ADD_PARTITIONS_TO_TXN", BROKERS, BROKERS),
    ];
    Race { drill, messages, victims: &["broker-1", "broker-2", "p"] }
}

fn controller_leaves(_: &mut Dice) -> Race {
    let mut drill = Drill::on(&[1, 2], 3);
    drill.topology["controllers"] = 3.into();
    drill.set_controllers("controller.quorum.fetch.timeout.ms", 400);
    drill.fault("event", at(1_200), shutdown("controller:active"), 100);
    let messages: Vec<Message> = vec![
        (delay_requests, "END_QUORUM_EPOCH", CONTROLLERS, CONTROLLERS),
        (delay_requests, "VOTE", CONTROLLERS, "controller-1"),
        (delay_answers, "VOTE", "controller-2", CONTROLLERS),
        (delay_requests, "BEGIN_QUORUM_EPOCH", CONTROLLERS, CONTROLLERS),
        (delay_requests, "BROKER_HEARTBEAT", BROKERS, CONTROLLERS),
    ];
    Race { drill, messages, victims: &["controller-1", "controller-2", "controller-3", "broker-1"] }
}

/// Proposes one block after the other.
pub struct Orders {
    pub options: DrawOptions,
    pub series: Series,
}

impl Strategy for Orders {
    fn propose(&mut self, nth: u64, _seed: u64) -> Proposed {
        let (index, races) = (self.series.shard.index(nth), RACES.len() as u64);
        // The blocks of all races go on side by side.
        let (race, place) = (index % races, index / races % BLOCK);
        let seed = nth_seed(self.series.base, index - place * races);
        let drill = ordered(RACES[race as usize], place, &mut Dice::new(seed, "orders"));
        let scenario = drill.into_scenario(seed, self.options);
        Proposed { by: StrategyKind::Orders.name(), seed, scenario, watched: false }
    }
}

/// The run at a place of its block.
fn ordered(race: fn(&mut Dice) -> Race, place: u64, dice: &mut Dice) -> Drill {
    let Race { mut drill, mut messages, victims } = race(dice);
    let start_of = |turn: u64| match turn {
        0 => json!({ "step": "event" }),
        _ => json!({ "step": "event", "delay": ms(turn * TURN) }),
    };
    for arrives in ORDERS[place as usize % ORDERS.len()] {
        let (delay, api, from, to) = messages.remove(dice.below(messages.len() as u64) as usize);
        for sent in 0..arrives {
            let held = delay(api, from, to, (arrives - sent) * TURN);
            drill.fault(&format!("held{arrives}-{sent}"), start_of(sent), held, TURN);
        }
    }
    let dies = crash(dice.one(victims), dice.one_in(2));
    drill.fault("dies", start_of(place / ORDERS.len() as u64 + 1), dies, dice.one(&[20, 500]));
    drill
}
