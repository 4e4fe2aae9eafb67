//! The `story` strategy: delays messages at one partition, then lets nodes fail there.
//!
//! Most historical replication bugs need two or three things in one order at one partition. For example, a
//! fetch response or a metadata update is late, and then the leader crashes, returns, or loses power right
//! after its restart. Faults all over a cluster disturb that order more often than they produce it. So a
//! story picks one partition, delays or drops messages there at most twice (the faults `g1` and `g2`), and
//! then lets one to three failures follow each other (`b1` to `b3`). The rest of the cluster stays calm. The
//! scenario file lists every fault.

use trial_model::{
    event::EventKind, group::OFFSETS_TOPIC, protocol::ApiKey, transaction::TRANSACTIONS_TOPIC,
};

use super::{
    area::{groups, transactions::TRANSACTION_MESSAGES},
    dice::Dice,
    draw::{DrawOptions, cluster, with},
    faults::{self, Messages},
    tempo::Tempo,
};
use crate::scenario::{
    Scenario,
    file::{Action, Crash, Cut, EventPattern, Fault, OnNode, When},
    values::{Api, NodeKind, PartitionName, Selector, Span, Spread, TriggerKind, WorldKind},
};

/// The delays between one failure and the next, or between an event and the failure that it triggers, in
/// milliseconds.
const GAPS: [u64; 8] = [1, 20, 100, 200, 400, 700, 1_200, 2_500];

/// The messages that a story may delay.
const MESSAGES: [LateMessage; 18] = [
    LateMessage::request(ApiKey::Fetch).between(Place::Follower, Place::Leader),
    LateMessage::response(ApiKey::Fetch).between(Place::Leader, Place::Follower),
    LateMessage::response(ApiKey::Fetch).between(Place::Leader, Place::All(NodeKind::Brokers)),
    LateMessage::response(ApiKey::Fetch).between(Place::Leader, Place::One),
    LateMessage::response(ApiKey::Fetch).between(Place::All(NodeKind::Controllers), Place::One),
    LateMessage::response(ApiKey::Fetch).between(Place::All(NodeKind::Controllers), Place::Follower),
    LateMessage::response(ApiKey::Fetch).between(Place::All(NodeKind::Controllers), Place::Leader),
    LateMessage::response(ApiKey::Fetch)
        .between(Place::All(NodeKind::Controllers), Place::All(NodeKind::Controllers)),
    LateMessage::response(ApiKey::Fetch).between(Place::Leader, Place::All(NodeKind::Clients)),
    LateMessage::request(ApiKey::Produce).between(Place::All(NodeKind::Clients), Place::Leader),
    LateMessage::request(ApiKey::Produce).between(Place::All(NodeKind::Clients), Place::One),
    LateMessage::response(ApiKey::Produce).between(Place::Leader, Place::All(NodeKind::Clients)),
    LateMessage::response(ApiKey::Produce),
    LateMessage::response(ApiKey::OffsetForLeaderEpoch).between(Place::All(NodeKind::Brokers), Place::One),
    LateMessage::request(ApiKey::AlterPartition).between(Place::Leader, Place::All(NodeKind::Controllers)),
    LateMessage::response(ApiKey::AlterPartition).between(Place::All(NodeKind::Controllers), Place::Leader),
    LateMessage::request(ApiKey::BrokerHeartbeat).between(Place::One, Place::All(NodeKind::Controllers)),
    LateMessage::response(ApiKey::Metadata),
];

/// Nodes of a story.
#[derive(Clone, Copy)]
pub enum Place {
    /// The leader of the story's partition.
    Leader,
    /// A follower of the story's partition.
    Follower,
    /// A broker that is chosen once for the story.
    One,
    /// All nodes of a kind.
    All(NodeKind),
}

/// A message that a story may delay.
#[derive(Clone, Copy)]
pub struct LateMessage {
    api: ApiKey,
    is_response: bool,
    /// The sender and the receiver, if not all nodes that exchange such messages.
    ends: Option<(Place, Place)>,
}

impl LateMessage {
    /// A request.
    pub const fn request(api: ApiKey) -> LateMessage {
        LateMessage { api, is_response: false, ends: None }
    }

    /// The response to a request.
    pub const fn response(api: ApiKey) -> LateMessage {
        LateMessage { api, is_response: true, ends: None }
    }

    /// The same message, but only from these nodes to those.
    pub const fn between(self, from: Place, to: Place) -> LateMessage {
        LateMessage { ends: Some((from, to)), ..self }
    }

    /// The sender and the receiver.
    fn ends(&self) -> (Place, Place) {
        if let Some(ends) = self.ends {
            return ends;
        }
        let (from, to) = self.api.routes()[0];
        let (from, to) = if self.is_response { (to, from) } else { (from, to) };
        (Place::All(from.into()), Place::All(to.into()))
    }
}

/// Draws the scenario of `seed`. The run uses the same seed.
pub fn draw(seed: u64, options: DrawOptions) -> Scenario {
    let (scenario, targets) = cluster(seed, DrawOptions { tempo: Tempo::Brisk, ..options });
    let dice = &mut Dice::new(seed, "story");
    let ends = targets.chaos().saturating_sub(1_000).max(3_500);
    let Some(partition) = targets.replicated_partition(dice) else { return scenario };
    let members = targets.members().to_vec();
    // At least half of the stories with groups are about the group coordinator.
    let partition =
        if members.is_empty() || dice.one_in(2) { partition } else { faults::partition(OFFSETS_TOPIC, 0) };
    // Likewise for the coordinator of transactions.
    let transactions = targets.have_transactions();
    let partition =
        if transactions && dice.one_in(2) { faults::partition(TRANSACTIONS_TOPIC, 0) } else { partition };
    let story = Story {
        partition,
        one: targets.one_broker(dice),
        members,
        modern: targets.are_modern(),
        transactions,
    };
    let mut at = dice.between(2_500, ends - 1_000);
    let mut faults: Vec<Fault> = Vec::new();
    let delays = dice.one(&[0, 1, 1, 1, 2]);
    for nth in 1..=delays {
        faults.push(story.late_messages(format!("g{nth}"), at, dice));
        at += dice.one(&[0, 0, 100, 500, 1_000]);
    }
    let failures = dice.between(if delays == 0 { 2 } else { 1 }, if options.unlimited { 5 } else { 3 });
    for nth in 1..=failures {
        let last = faults.last().map(|fault| fault.id.clone());
        let when = story.when(last.as_deref(), at, dice);
        // A cut has nodes on both sides, so its victim is not one node.
        let one = faults.last().is_some_and(|fault| !matches!(fault.act, Action::Cut(_)));
        let same = last.filter(|last| one && last.starts_with('b') && dice.one_in(2));
        faults.push(story.failure(format!("b{nth}"), when, same.as_deref(), dice));
        at = (at + dice.one(&GAPS)).min(ends);
    }
    with(scenario, faults)
}

/// The nodes and the partition of a story.
struct Story {
    partition: PartitionName,
    /// A broker by its number. It stays the same when the leader changes.
    one: Selector,
    /// The group members, if there are any.
    members: Vec<String>,
    /// Whether all of them use the protocol of KIP-848.
    modern: bool,
    /// Whether there are transactions.
    transactions: bool,
}

impl Story {
    fn node(&self, place: Place) -> Selector {
        match place {
            Place::Leader => Selector::Leader(self.partition.clone()),
            Place::Follower => Selector::Follower(self.partition.clone()),
            Place::One => self.one.clone(),
            Place::All(kind) => Selector::All(kind),
        }
    }

    /// A fault that delays or drops messages from `at` on, in milliseconds, or cuts a link.
    fn late_messages(&self, id: String, at: u64, dice: &mut Dice) -> Fault {
        let act = match dice.below(8) {
            0 => {
                let other = dice.one(&[Place::Follower, Place::One]);
                cut(self.node(Place::Leader), self.node(other))
            }
            1 => cut(self.node(Place::One), Selector::All(NodeKind::Controllers)),
            kind => {
                let of_groups = !self.members.is_empty() && dice.one_in(2);
                let of_transactions = self.transactions && dice.one_in(2);
                let late = dice.one(match (of_transactions, of_groups) {
                    (true, _) => &TRANSACTION_MESSAGES[..],
                    (_, true) => &groups::GROUP_MESSAGES,
                    _ => &MESSAGES,
                });
                let api = if self.modern { groups::modern_request(late.api) } else { late.api };
                let (from, to) = late.ends();
                let (from, to) = (self.node(from), self.node(to));
                let messages = Messages { from, to, api: Some(Api(api)), response: late.is_response };
                if kind == 2 {
                    messages.lost()
                } else {
                    messages.late(Spread::fixed(Span::millis(dice.one(&[50, 200, 500, 1_000, 2_000]))))
                }
            }
        };
        let lasts = Some(Span::millis(dice.one(&[300, 700, 1_500, 3_000, 5_000])));
        Fault { id, when: When::at(Span::millis(at)), act, lasts, times: None }
    }

    /// The trigger of a failure: its time, a delay after the `last` fault, or an event after that fault. Such
    /// events are a new leader, a change of the ISR, a new log segment, or the return of a node.
    fn when(&self, last: Option<&str>, at: u64, dice: &mut Dice) -> When {
        let Some(last) = last else { return When::at(Span::millis(at)) };
        let gap = Span::millis(dice.one(&GAPS));
        let after = Some(last.to_owned());
        match dice.below(4) {
            0 => When::at(Span::millis(at)),
            1 => When::after(last, gap),
            2 => {
                let kind = dice.one(&[
                    TriggerKind::Node(EventKind::BrokerUnfenced),
                    TriggerKind::World(WorldKind::Start),
                    TriggerKind::Node(EventKind::BrokerFenced),
                    TriggerKind::Node(EventKind::ControllerActivated),
                ]);
                When::on(EventPattern { after, ..EventPattern::of(kind) }, gap)
            }
            _ => {
                let kind = dice.one(&[
                    EventKind::LeaderStarted,
                    EventKind::LeaderStarted,
                    EventKind::FollowerStarted,
                    EventKind::IsrProposed,
                    EventKind::IsrExpanded,
                    EventKind::IsrShrunk,
                    EventKind::SegmentRolled,
                    EventKind::Truncated,
                ]);
                let partition = Some(self.partition.clone());
                let event = EventPattern { partition, after, ..EventPattern::of(kind) };
                When::on(event, Span::micros(dice.one(&[1, 1_000, 3_000, 20_000, 100_000, 300_000])))
            }
        }
    }

    /// A failure. It hits the victim of the fault `same`, if one is given.
    fn failure(&self, id: String, when: When, same: Option<&str>, dice: &mut Dice) -> Fault {
        let place = dice.one(&[Place::Leader, Place::Leader, Place::Leader, Place::Follower, Place::One]);
        if same.is_none() && !self.members.is_empty() && dice.one_in(3) {
            return self.member_failure(id, when, dice);
        }
        let node = same.map_or_else(|| self.node(place), |last| Selector::Victim(last.into()));
        let short = Span::millis(dice.one(&[50, 300, 300, 1_000, 3_000]));
        let long = Span::millis(dice.one(&[500, 1_500, 3_000, 6_000]));
        let [brokers, controllers] = [NodeKind::Brokers, NodeKind::Controllers].map(Selector::All);
        let (act, lasts) = match dice.below(12) {
            0 | 1 => (Action::Crash(Crash { node, lose_unsynced: false }), short),
            2 | 3 => (Action::Crash(Crash { node, lose_unsynced: true }), short),
            4 => (Action::Shutdown(OnNode { node }), short),
            5 => (Action::Pause(OnNode { node }), long),
            6 | 7 => (cut(node, controllers), long),
            8 => (cut(node, Selector::Rest), long),
            9 => {
                let others = dice.one(&[&controllers, &Selector::Rest, &brokers]).clone();
                (cut(Selector::ActiveController, others), long)
            }
            10 => (Action::Crash(Crash { node: Selector::ActiveController, lose_unsynced: false }), short),
            // Only brokers lose a disk: no quorum protects against voters that forget their votes.
            _ => {
                let place = dice.one(&[Place::Follower, Place::Leader, Place::One]);
                (Action::LoseDisk(OnNode { node: self.node(place) }), short)
            }
        };
        Fault { id, when, act, lasts: Some(lasts), times: None }
    }

    /// A group member crashes, shuts down, pauses, or is cut off from all brokers.
    fn member_failure(&self, id: String, when: When, dice: &mut Dice) -> Fault {
        let nth = dice.below(self.members.len() as u64) as usize;
        let node = Selector::Client(self.members[nth].clone());
        let act = match dice.below(5) {
            0 | 1 => Action::Crash(Crash { node, lose_unsynced: false }),
            2 => Action::Shutdown(OnNode { node }),
            3 => Action::Pause(OnNode { node }),
            _ => cut(node, Selector::All(NodeKind::Brokers)),
        };
        let lasts = Some(Span::millis(dice.one(&[1, 300, 1_000, 2_500, 5_000])));
        Fault { id, when, act, lasts, times: None }
    }
}

/// Cuts one side off from the other.
pub fn cut(one: Selector, other: Selector) -> Action {
    Action::Cut(Cut { sides: vec![vec![one], vec![other]], one_way: false })
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use super::*;
    use crate::search::fuzz::{draw::is_sound, searched};

    #[test]
    fn stories_are_short_and_can_be_loaded_and_many_delay_messages() {
        let many = searched(100, 300);
        let drawn: Vec<Scenario> =
            (0..many).map(|nth| draw(nth_seed(1, nth), DrawOptions::default())).collect();
        assert!(drawn.iter().all(is_sound));
        // The cluster brings faults of its own, such as damaged files.
        let brisk = DrawOptions { tempo: Tempo::Brisk, ..DrawOptions::default() };
        let own =
            |nth: u64| drawn[nth as usize].faults.len() - cluster(nth_seed(1, nth), brisk).0.faults.len();
        let own: Vec<usize> = (0..many).map(own).collect();
        assert!(own.iter().all(|it| *it <= 5), "{own:?}");
        // Some clusters have no followers, and then sometimes no valid story.
        assert!(own.iter().filter(|it| **it == 0).count() as u64 * 10 < many, "{own:?}");
        let late = |it: &&Scenario| it.faults.iter().any(|fault| matches!(fault.act, Action::Delay(_)));
        assert!(drawn.iter().filter(late).count() as u64 * 5 > many * 2);
        assert_eq!(draw(7, DrawOptions::default()), draw(7, DrawOptions::default()));
    }
}
