//! Draws the random faults of a scenario (`nemesis`) from the seed.
//!
//! Before the run begins, they become ordinary faults with fixed times. So a run can be saved, edited and shrunk.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    protocol::{ApiKey, api},
    rng::Rng,
    units::{NodeId, Ratio},
};
use trial_scenario::{
    Scenario,
    family::{branch_time, count_from},
    file::{
        Action, BetweenNodes, Crash, Cut, DamageFile, DelayMessages, DiskErrorKind, DropMessages, FailDisk,
        Fault, Keep, KeepRule, Length, LossyLink, Nemesis, NemesisKind, OnNode, ShiftClock, SlowLink,
        SlowNode, When,
    },
    rounds::seeds_of_rounds,
    values::{Api, Chance, NodeKind, Selector, Shift, Span, Spread},
};

use super::ambush;
use crate::latency::Latency;

/// The faults that `seed` draws for a scenario, without the scenario's own. Empty if it has no `nemesis`.
///
/// Faults whose times overlap never harm more brokers or controllers than `keep` allows. `keep` does not limit faults
/// of clients, of a single link or of some messages.
pub fn draw(scenario: &Scenario, seed: u64) -> Vec<Fault> {
    let Some(nemesis) = &scenario.nemesis else { return Vec::new() };
    let of_round = |seed| Rng::named(scenario.cluster_seed(seed), "nemesis");
    let mut drawing =
        NemesisDraw { scenario, keep: nemesis.keep, harmed: Vec::new(), damaged: None, rng: of_round(seed) };
    let mut faults = Vec::new();
    for (nth, round_seed) in (0..).zip(seeds_of_rounds(scenario, seed)) {
        let (first, delay) = (faults.len(), length_of_round(nemesis) * nth);
        drawing.rng = of_round(round_seed);
        drawing.add_round(nemesis, delay, &mut faults);
        count_from(&mut faults[first..], branch_time(seed).map(|time| time + delay));
    }
    faults
}

fn length_of_round(nemesis: &Nemesis) -> Duration {
    nemesis.between[1].0.saturating_sub(nemesis.between[0].0)
}

/// How long the rounds last that a run shares with its limb.
pub fn shared_time(scenario: &Scenario, seed: u64) -> Duration {
    let shared = seeds_of_rounds(scenario, seed).count() as u32 - 1;
    scenario.nemesis.as_ref().map_or(Duration::ZERO, length_of_round) * shared
}

/// Rounds down to whole milliseconds, which are easier to read in a saved scenario.
fn round(time: Duration) -> Duration {
    Duration::from_millis(time.as_millis() as u64)
}

/// The kind that `drawn` selects. `drawn` is a random number below the sum of all weights.
fn pick(kinds: &[(NemesisKind, u32)], mut drawn: u64) -> NemesisKind {
    for (kind, weight) in kinds {
        if drawn < u64::from(*weight) {
            return *kind;
        }
        drawn -= u64::from(*weight);
    }
    kinds[0].0
}

/// The requests that may be lost or delayed.
const REQUESTS: [ApiKey; 7] = [
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::AlterPartition,
    ApiKey::BrokerHeartbeat,
    ApiKey::BrokerRegistration,
    ApiKey::Vote,
    ApiKey::BeginQuorumEpoch,
];

/// The same with ZooKeeper.
const REQUESTS_ON_ZOOKEEPER: [ApiKey; 7] = [
    ApiKey::Produce,
    ApiKey::Fetch,
    ApiKey::LeaderAndIsr,
    ApiKey::UpdateMetadata,
    ApiKey::ControlledShutdown,
    ApiKey::ZooKeeper,
    ApiKey::Zab,
];

struct NemesisDraw<'a> {
    scenario: &'a Scenario,
    /// How many nodes must stay unharmed.
    keep: Keep,
    /// The nodes that active faults harm, and until when.
    harmed: Vec<(NodeId, Duration)>,
    /// The broker whose files are damaged. All damage of a run hits the same one, because it does not end.
    damaged: Option<NodeId>,
    rng: Rng,
}

impl NemesisDraw<'_> {
    /// Adds the faults of one pass through `between`, which begins so much later.
    fn add_round(&mut self, nemesis: &Nemesis, delay: Duration, faults: &mut Vec<Fault>) {
        let spread = |s: Spread| Latency::new(s.min.0, s.mean.0, s.max.0);
        let (every, lasts) = (spread(nemesis.every), spread(nemesis.lasts));
        let kinds: Vec<(NemesisKind, u32)> = nemesis
            .weights
            .iter()
            .filter(|_| nemesis.swarm.is_none_or(|chance| self.rng.chance(chance.0)))
            .map(|(kind, weight)| (*kind, *weight))
            .collect();
        let total: u64 = kinds.iter().map(|(_, weight)| u64::from(*weight)).sum();
        let mut at = nemesis.between[0].0 + delay;
        if total == 0 {
            return;
        }
        loop {
            at += every.draw(&mut self.rng).max(Duration::from_millis(1));
            if at >= nemesis.between[1].0 + delay {
                break;
            }
            let at = round(at);
            let ends = at + round(lasts.draw(&mut self.rng)).max(Duration::from_millis(1));
            let kind = pick(&kinds, self.rng.below(total));
            self.harmed.retain(|(_, until)| *until > at);
            let running =
                self.harmed.iter().map(|(_, until)| *until).collect::<std::collections::BTreeSet<_>>();
            if running.len() >= nemesis.at_most as usize {
                continue;
            }
            if let Some(act) = self.act(kind, ends) {
                let lasts = (act.about().length != Length::AtOnce).then_some(Span(ends - at));
                let when = ambush::moment(self.scenario, &mut self.rng, &act).unwrap_or(When::at(Span(at)));
                faults.push(Fault { id: format!("n{}", faults.len() + 1), when, act, lasts, times: None });
            }
        }
    }

    /// A fault of this kind, which ends at `ends`. `None` if `keep` allows no more victims.
    fn act(&mut self, kind: NemesisKind, ends: Duration) -> Option<Action> {
        if let Some(act) = self.on_program(kind) {
            return Some(act);
        }
        match kind {
            NemesisKind::ClientRestart => {
                Some(Action::Crash(Crash { node: self.client()?, lose_unsynced: false }))
            }
            NemesisKind::ClientPause => Some(Action::Pause(OnNode { node: self.client()? })),
            NemesisKind::SlowLink => {
                let (from, to) = self.link(ends)?;
                let by = Spread::fixed(Span::millis(self.rng.between(5, 500)));
                Some(Action::SlowLink(SlowLink { from, to, one_way: self.rng.below(2) == 0, by }))
            }
            NemesisKind::LossyLink => {
                let (from, to) = self.link(ends)?;
                let loss = Chance::percent(self.rng.between(1, 30));
                Some(Action::LossyLink(LossyLink { from, to, one_way: self.rng.below(2) == 0, loss }))
            }
            NemesisKind::OneWayCut => {
                let (from, to) = self.link(ends)?;
                Some(Action::Cut(Cut { sides: vec![vec![from], vec![to]], one_way: true }))
            }
            NemesisKind::Drop => {
                let Messages { from, to, api, response, chance } = self.messages()?;
                Some(Action::Drop(DropMessages { from, to, api, response, chance, reset_after: None }))
            }
            NemesisKind::Delay => {
                let Messages { from, to, api, response, chance } = self.messages()?;
                let by = Spread::fixed(Span::millis(self.rng.between(20, 2_000)));
                Some(Action::Delay(DelayMessages { from, to, api, response, chance, by }))
            }
            NemesisKind::Cut => self.cut(ends),
            NemesisKind::DamageFile => self.damage(),
            NemesisKind::Crash => {
                let node = self.victim(ends)?;
                Some(Action::Crash(Crash { node, lose_unsynced: false }))
            }
            NemesisKind::PowerLoss => {
                let node = self.victim(ends)?;
                Some(Action::Crash(Crash { node, lose_unsynced: true }))
            }
            NemesisKind::Shutdown => Some(Action::Shutdown(OnNode { node: self.victim(ends)? })),
            NemesisKind::Pause => Some(Action::Pause(OnNode { node: self.victim(ends)? })),
            NemesisKind::Reset => {
                let from = self.victim(ends)?;
                Some(Action::Reset(BetweenNodes { from, to: Selector::All(NodeKind::Nodes) }))
            }
            NemesisKind::SlowDisk => {
                let node = self.victim(ends)?;
                let by = Span::millis(self.rng.between(5, 200));
                Some(Action::SlowDisk(SlowNode { node, by: Spread::fixed(by) }))
            }
            NemesisKind::DiskError => {
                let node = self.victim(ends)?;
                let kinds = [DiskErrorKind::Read, DiskErrorKind::Write, DiskErrorKind::Flush];
                let kind = *self.rng.pick(&kinds)?;
                Some(Action::DiskError(FailDisk { node, kind, chance: Chance(Ratio(1, 20)) }))
            }
            NemesisKind::ClockJump => {
                let node = self.victim(ends)?;
                let by = Span::millis(self.rng.between(100, 60_000));
                Some(Action::ClockJump(ShiftClock { node, by: Shift { back: self.rng.below(2) == 0, by } }))
            }
        }
    }

    /// Programs get most faults of clients, and some of those that would hit a server's network, clock or disk.
    /// Only `client_restart` ends their processes.
    fn on_program(&mut self, kind: NemesisKind) -> Option<Action> {
        use NemesisKind as Kind;
        let chance = match kind {
            Kind::ClientRestart | Kind::ClientPause => Ratio(7, 8),
            Kind::SlowDisk if self.scenario.has_first_nemesis() => return None,
            Kind::Cut | Kind::OneWayCut | Kind::Reset | Kind::SlowLink | Kind::SlowDisk | Kind::ClockJump => {
                Ratio(1, 3)
            }
            _ => return None,
        };
        let (node, all) =
            (ambush::program(self.scenario, &mut self.rng, chance)?, Selector::All(NodeKind::Nodes));
        Some(match kind {
            Kind::ClientRestart => ambush::ending(self.scenario, &mut self.rng, node),
            Kind::ClientPause => Action::Pause(OnNode { node }),
            Kind::Cut => Action::Cut(Cut { sides: vec![vec![node], vec![Selector::Rest]], one_way: false }),
            // Its requests arrive, and the responses do not.
            Kind::OneWayCut => {
                Action::Cut(Cut { sides: vec![vec![Selector::Rest], vec![node]], one_way: true })
            }
            Kind::Reset => Action::Reset(BetweenNodes { from: node, to: all }),
            Kind::SlowDisk => {
                Action::SlowDisk(SlowNode { node, by: Spread::fixed(Span::millis(self.rng.between(5, 200))) })
            }
            Kind::SlowLink => {
                let by = Spread::fixed(Span::millis(self.rng.between(5, 500)));
                Action::SlowLink(SlowLink { from: node, to: all, one_way: false, by })
            }
            _ => {
                let by = Span::millis(self.rng.between(100, 60_000));
                Action::ClockJump(ShiftClock { node, by: Shift { back: self.rng.below(2) == 0, by } })
            }
        })
    }

    fn client(&mut self) -> Option<Selector> {
        let mut clients = self.scenario.clients();
        clients.retain(|it| self.scenario.workload[it.actor].takes_random_faults());
        Some(Selector::Client(self.rng.pick(&clients)?.name.clone()))
    }

    fn damage(&mut self) -> Option<Action> {
        let broker = match self.damaged {
            Some(broker) => broker,
            None => *self.rng.pick(&self.servers().1)?,
        };
        self.damaged = Some(broker);
        let (damage, file, place) = (None, None, None);
        let node = Selector::of_server(broker);
        Some(Action::DamageFile(DamageFile { node, damage, file, place, topic: None, partition: None }))
    }

    fn servers(&self) -> (Vec<NodeId>, Vec<NodeId>) {
        let topology = &self.scenario.topology;
        (topology.voters().collect(), (1..=topology.brokers).map(NodeId::broker).collect())
    }

    /// How many more of these nodes may be harmed.
    fn spare(&self, of: &[NodeId], keep: KeepRule) -> usize {
        let allowed = match keep {
            KeepRule::Majority => (of.len().max(1) - 1) / 2,
            KeepRule::AllButOne => 1,
            KeepRule::One => of.len().saturating_sub(1),
            KeepRule::Nothing => of.len(),
        };
        let harmed: std::collections::BTreeSet<_> =
            self.harmed.iter().map(|(node, _)| *node).filter(|node| of.contains(node)).collect();
        allowed.saturating_sub(harmed.len())
    }

    /// A broker or controller that no active fault harms, as far as `keep` allows.
    fn victim(&mut self, ends: Duration) -> Option<Selector> {
        let (voters, servers) = self.servers();
        let mut candidates = Vec::new();
        if self.spare(&voters, self.keep.controllers) > 0 {
            candidates.extend(voters);
        }
        if self.spare(&servers, self.keep.brokers) > 0 {
            candidates.extend(servers);
        }
        // A combined node counts against both rules.
        let (combined, allowed) = (self.scenario.topology.combined_nodes(), candidates.clone());
        candidates.retain(|node| combined.other_role(*node).is_none_or(|other| allowed.contains(&other)));
        candidates.retain(|node| self.harmed.iter().all(|(harmed, _)| harmed != node));
        let node = *self.rng.pick(&candidates)?;
        self.harmed.extend(combined.roles(node).map(|role| (role, ends)));
        Some(Selector::of_server(node))
    }

    /// Cuts one or more servers off from all other nodes, as far as `keep` allows.
    fn cut(&mut self, ends: Duration) -> Option<Action> {
        let mut side = vec![self.victim(ends)?];
        while self.rng.chance(Ratio(1, 3)) {
            match self.victim(ends) {
                Some(node) => side.push(node),
                None => break,
            }
        }
        Some(Action::Cut(Cut {
            sides: vec![side, vec![Selector::Rest]],
            one_way: self.rng.chance(Ratio(1, 4)),
        }))
    }

    /// Some requests of one kind, or some of their responses.
    fn messages(&mut self) -> Option<Messages> {
        let kinds = if self.scenario.topology.has_zookeeper() { &REQUESTS_ON_ZOOKEEPER } else { &REQUESTS };
        let requests: Vec<_> = api::routes(kinds).collect();
        let (api, from, to) = *self.rng.pick(&requests)?;
        let (api, from, to) = (Some(Api(api)), Selector::All(from.into()), Selector::All(to.into()));
        let response = self.rng.below(2) == 0;
        let chance = Chance::percent(self.rng.between(1, 30));
        // Responses go in the opposite direction.
        let (from, to) = if response { (to, from) } else { (from, to) };
        Some(Messages { from, to, api, response, chance })
    }

    /// Two servers.
    fn link(&mut self, ends: Duration) -> Option<(Selector, Selector)> {
        let (voters, servers) = self.servers();
        let all: Vec<NodeId> = voters.into_iter().chain(servers).collect();
        let from = *self.rng.pick(&all)?;
        let combined = self.scenario.topology.combined_nodes();
        let others: Vec<NodeId> =
            all.into_iter().filter(|node| !combined.same_process(*node, from)).collect();
        let to = *self.rng.pick(&others)?;
        self.harmed.extend(combined.roles(from).map(|role| (role, ends)));
        Some((Selector::of_server(from), Selector::of_server(to)))
    }
}

/// Messages that are lost or delayed.
struct Messages {
    from: Selector,
    to: Selector,
    api: Option<Api>,
    response: bool,
    chance: Chance,
}

/// The scenario with the faults that `seed` draws, and without `nemesis`.
///
/// A scenario with `explore` stays as it is, and cannot run: only `trial_search` can draw its faults.
pub fn written_out(scenario: &Scenario, seed: u64) -> Scenario {
    if scenario.explores() {
        return scenario.clone();
    }
    let (drawn, shared) = (draw(scenario, seed), shared_time(scenario, seed));
    let mut scenario = scenario.with_drawn_times(seed);
    scenario.phases.chaos.0 += shared;
    scenario.nemesis = None;
    let taken: BTreeMap<String, ()> = scenario.faults.iter().map(|fault| (fault.id.clone(), ())).collect();
    scenario.faults.extend(drawn.into_iter().map(|mut fault| {
        while taken.contains_key(&fault.id) {
            fault.id.push('x');
        }
        fault
    }));
    scenario
}
