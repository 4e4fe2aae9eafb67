//! The faults of one run, while themes add them.
//!
//! A run is a series of episodes. Each is one call of a theme's `draw`, and begins at [`Schedule::now`]. The next one begins
//! when its faults have ended, or on purpose in their midst. The chaos phase stretches to fit.

use std::time::Duration;

use trial_model::{event::EventKind, protocol::ApiKey};
use trial_sim::scenario::{faults::Roll, node_sets::SetKind};

use super::{Dice, Occasion, ProgramUsage, ThemeName, Usage, themes::instances};
use crate::scenario::{
    Scenario,
    file::{Action, Crash, Cut, EventPattern, Fault, KeepRule, Length, Nemesis, OnNode, Program, When},
    values::{NodeKind, Selector, Span},
};

/// So many milliseconds.
pub const fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// So many seconds.
pub const fn secs(count: u64) -> Duration {
    Duration::from_secs(count)
}

/// A broker that starts again is back in the ISR after about this time.
const RECOVERY: Duration = secs(2);

/// A scenario that gets its faults.
pub struct Schedule<'a> {
    /// What all programs do.
    pub usage: &'a Usage,
    pub(super) nemesis: &'a Nemesis,
    /// `nemesis.between`, moved to the current round.
    pub(super) between: [Duration; 2],
    pub(super) faults_of_earlier_rounds: usize,
    pub(super) scenario: Scenario,
    pub(super) theme: ThemeName,
    pub(super) now: Duration,
    /// When the faults so far have ended, as far as that can be known.
    pub(super) ends: Duration,
    /// From when no broker is down.
    pub(super) brokers_return: Duration,
}

/// An event of a program that a fault can wait for.
pub struct Ambush {
    /// The trigger.
    pub when: When,
    /// When it has probably fired.
    pub by: Duration,
}

impl Schedule<'_> {
    /// The scenario so far, without its nemesis.
    pub fn scenario(&self) -> &Scenario {
        &self.scenario
    }

    /// When this episode begins. No fault may begin earlier.
    pub fn now(&self) -> Duration {
        self.now
    }

    /// Begins a further round once the cluster and the programs have recovered. Returns a time before its first fault.
    pub(super) fn begin_round(&mut self) -> Duration {
        let calm = secs(self.now.max(self.ends).max(self.brokers_return).as_secs() + 1) + RECOVERY;
        let begins = calm + secs(1);
        self.between = [begins, begins + self.between[1].saturating_sub(self.between[0])];
        (self.now, self.ends, self.brokers_return) = (begins, begins, begins);
        self.faults_of_earlier_rounds = self.scenario.faults.len();
        calm
    }

    /// How much later than the first round this one begins.
    pub(super) fn delay(&self) -> Duration {
        self.between[0] - self.nemesis.between[0].0
    }

    /// Whether the user allows a theme.
    pub fn allows(&self, theme: ThemeName) -> bool {
        self.nemesis.has_theme(theme)
    }

    /// Whether a theme may kill a program or a service on its way.
    pub(crate) fn may_kill(&self) -> bool {
        !self.nemesis.except.contains(&ThemeName::Kills)
    }

    /// A program's entry in the workload.
    pub fn entry(&self, program: &ProgramUsage) -> Option<&Program> {
        self.scenario.programs().find(|it| it.name == program.name)
    }

    /// One of a program's instances.
    pub fn instance(&self, program: &ProgramUsage, dice: &mut Dice) -> Selector {
        let actor = self.scenario.workload.iter().find(|it| it.name() == program.name);
        let name = actor.map(|it| it.process(dice.below(it.count().into()) as u32));
        Selector::Client(name.unwrap_or_else(|| program.name.clone()))
    }

    /// All its instances.
    pub fn instances(&self, program: &ProgramUsage) -> Selector {
        match self.entry(program).is_some_and(|it| it.max_count.unwrap_or(it.count) == 1) {
            true => Selector::Client(program.name.clone()),
            false => Selector::Set(SetKind::App, program.name.clone()),
        }
    }

    /// The leader of a partition that a program uses, or else any broker.
    pub fn leader(&self, program: &ProgramUsage, dice: &mut Dice) -> Selector {
        dice.pick(&program.partitions()).cloned().map_or(Selector::Any(NodeKind::Brokers), Selector::Leader)
    }

    /// The coordinator of a program's group or transactions.
    pub fn coordinator(&self, program: &ProgramUsage, dice: &mut Dice) -> Option<Selector> {
        let of_group = (!program.groups.is_empty()).then(|| Selector::CoordinatorOf(program.name.clone()));
        let of_transactions = (!program.transactional_ids.is_empty())
            .then(|| Selector::TransactionCoordinatorOf(program.name.clone()));
        dice.pick(&of_group.into_iter().chain(of_transactions).collect::<Vec<_>>()).cloned()
    }

    /// The length of a fault: mostly 0.2 to 13 s, and one in five beyond a timeout of up to a minute.
    pub fn length(&self, program: &ProgramUsage, dice: &mut Dice) -> Duration {
        match dice.one_in(5) {
            true => self.beyond_timeout(program, dice, secs(60)),
            false => dice.duration(millis(200), secs(13)),
        }
    }

    /// A time that is a little longer than one of a program's timeouts of at most `most`. Short ones cost less, and are likelier.
    pub(crate) fn beyond_timeout(&self, program: &ProgramUsage, dice: &mut Dice, most: Duration) -> Duration {
        // Most libraries also have a request or socket timeout of 30 or 60 s, which no request states.
        let all = program.timeouts.values().copied().filter(|it| *it <= most).chain([secs(30), secs(60)]);
        let weighted: Vec<_> = all.map(|it| (3_600 / it.as_secs().clamp(30, 3_600), it)).collect();
        dice.weighted(&weighted).copied().unwrap_or(most) + dice.duration(secs(1), secs(8))
    }

    /// Adds a fault and returns its id. A fault that happens at once ignores `lasts`.
    ///
    /// An event counts from now on, unless its pattern has `from` or `after`. The episode gives it a second to occur; see
    /// [`Schedule::wait_until`].
    pub fn add(&mut self, mut when: When, act: Action, lasts: Duration) -> String {
        let mut begins = when.at.map_or(self.now, |it| it.0);
        if let Some(event) = &mut when.event {
            event.from = event.from.or(event.after.is_none().then_some(Span(self.now)));
            begins = event.from.map_or(self.now, |it| it.0) + secs(1);
        }
        let lasts = lasts.min(self.nemesis.longest_fault()).max(Duration::from_micros(1));
        let lasts = (act.about().length != Length::AtOnce).then_some(Span(lasts));
        self.wait_until(begins + when.delay() + lasts.unwrap_or_default().0);
        let mut ids = (1..).map(|nth| format!("{}-{nth}", self.theme.name()));
        let id = ids.find(|id| self.scenario.faults.iter().all(|it| it.id != *id)).unwrap_or_default();
        self.scenario.faults.push(Fault { id: id.clone(), when, act, lasts, times: None });
        id
    }

    /// Adds a fault at a time of the run.
    pub fn at(&mut self, time: Duration, act: Action, lasts: Duration) -> String {
        self.add(When::at(Span(time)), act, lasts)
    }

    /// The fault that was added last.
    pub fn last(&mut self) -> Option<&mut Fault> {
        self.scenario.faults.last_mut()
    }

    /// The episode lasts at least until this time.
    pub fn wait_until(&mut self, time: Duration) {
        self.ends = self.ends.max(time);
    }

    /// Keeps all other episodes away for a time. Returns when that begins.
    pub(crate) fn claim_all(&mut self, lasts: Duration) -> Duration {
        let begins = self.now.max(self.ends + RECOVERY);
        self.now = begins + lasts.min(self.nemesis.longest_fault());
        begins
    }

    /// A moment right after something that `instance` does all the time: a request, a response or a write.
    pub fn ambush(&self, program: &ProgramUsage, instance: &Selector, dice: &mut Dice) -> Ambush {
        let mut all = Vec::new();
        for (api, every) in program.requests.iter().filter_map(|it| Some((it.api, it.every?))) {
            // A request that changes something divides the program's work into a before and an after.
            let weight = match api {
                ApiKey::OffsetCommit | ApiKey::EndTxn | ApiKey::ShareAcknowledge | ApiKey::DeleteRecords => 6,
                ApiKey::Produce | ApiKey::TxnOffsetCommit => 4,
                ApiKey::Fetch | ApiKey::ShareFetch | ApiKey::AddOffsetsToTxn | ApiKey::AddPartitionsToTxn => {
                    2
                }
                ApiKey::Heartbeat | ApiKey::ConsumerGroupHeartbeat | ApiKey::ShareGroupHeartbeat => 1,
                _ => continue,
            };
            all.extend(
                [EventPattern::request(api), EventPattern::response(api)].map(|it| (weight, (it, every))),
            );
        }
        all.extend(program.writes_files_every.map(|it| (6, (EventPattern::of(EventKind::ProgramWrote), it))));
        all.extend(program.syncs_every.map(|it| (6, (EventPattern::of(EventKind::ProgramSynced), it))));
        match dice.weighted(&all).cloned() {
            Some((event, every)) => self.ambush_at(event, every, instance, dice),
            None => Ambush { when: When::at(Span(self.now)), by: self.now },
        }
    }

    /// A moment right after one of the next such events of `instance`, which it has once in `every`.
    pub(crate) fn ambush_at(
        &self,
        event: EventPattern,
        every: Duration,
        instance: &Selector,
        dice: &mut Dice,
    ) -> Ambush {
        let nth = dice.between(1, (1_000 / every.as_millis().max(1)).clamp(1, 16) as u64) as u32;
        // The next write follows within microseconds.
        let is_write = event.kind == EventKind::ProgramWrote.into();
        let delay = if is_write { 0 } else { dice.one(&[0, 0, 0, 1, 2, 10, 50]) };
        let event = EventPattern { node: Some(instance.clone()), nth: Some(nth), ..event };
        Ambush { when: When::on(event, Span::millis(delay)), by: self.now + every * nth }
    }

    /// Adds a fault at such a moment.
    pub(crate) fn add_ambush(&mut self, ambush: Ambush, act: Action, lasts: Duration) -> String {
        self.wait_until(ambush.by + lasts.min(self.nemesis.longest_fault()));
        self.add(ambush.when, act, lasts)
    }

    /// How long a broker's session outlives it. Only then can it register again, also after a controlled shutdown.
    pub(crate) fn broker_session(&self) -> Duration {
        let topology = &self.scenario.topology;
        let set = [&topology.controller_config, &topology.broker_config]
            .into_iter()
            .find_map(|it| it.get("broker.session.timeout.ms")?.0.trim().parse().ok());
        set.map_or(secs(if topology.has_zookeeper() { 18 } else { 9 }), millis)
    }

    /// Reserves the brokers for a fault that takes one of them down, and returns when it may begin. `None` if `keep` forbids it.
    pub(crate) fn claim_broker(&mut self, lasts: Duration) -> Option<Duration> {
        (spare_brokers(self.nemesis, &self.scenario) > 0).then(|| {
            let begins = self.now.max(self.brokers_return);
            self.brokers_return =
                begins + lasts.min(self.nemesis.longest_fault()).max(self.broker_session()) + RECOVERY;
            begins
        })
    }

    /// The same for a fault that cannot wait. It may overlap with others only if all brokers may be down.
    pub(crate) fn claim_broker_now(&mut self, lasts: Duration) -> bool {
        let former = self.brokers_return;
        let may_overlap = self.allows(ThemeName::AllBrokersDown)
            && spare_brokers(self.nemesis, &self.scenario) >= self.scenario.topology.brokers;
        self.brokers_return = self.now;
        let is_claimed = (former <= self.now || may_overlap) && self.claim_broker(lasts).is_some();
        self.brokers_return = self.brokers_return.max(former);
        is_claimed
    }

    /// Takes a broker away, so that others take over. Returns the fault's id, and when they have.
    pub(crate) fn fail_over(
        &mut self,
        node: Selector,
        lasts: Duration,
        dice: &mut Dice,
    ) -> Option<(String, Duration)> {
        // Without a controlled shutdown, the election waits for the end of the broker's session.
        let session = self.broker_session() + secs(1);
        let (act, noticed) = match dice.below(8) {
            0 | 1 => (Action::Crash(Crash { node, lose_unsynced: false }), session),
            2 => {
                (Action::Cut(Cut { sides: vec![vec![node], vec![Selector::Rest]], one_way: false }), session)
            }
            3 => (Action::Pause(OnNode { node }), session),
            _ => (Action::Shutdown(OnNode { node }), millis(200)),
        };
        let begins = self.claim_broker(noticed + lasts)?;
        Some((self.at(begins, act, noticed + lasts), begins + noticed))
    }

    /// Restarts all brokers in turn, each for `down`. Returns when that begins and ends.
    pub(crate) fn roll_brokers(&mut self, down: Duration) -> Option<[Duration; 2]> {
        let every = down + RECOVERY;
        let begins = self.claim_broker(down)?;
        let turn = down.max(self.broker_session()) + RECOVERY;
        let ends = begins + turn * (self.scenario.topology.brokers - 1) + every;
        let roll =
            Roll { node: Selector::All(NodeKind::Brokers), every: Some(Span(every)), wait_for_isr: true };
        self.at(begins, Action::Roll(roll), down);
        self.brokers_return = ends + turn - every;
        self.wait_until(ends);
        Some([begins, ends])
    }

    /// Makes `instance` send the requests of an occasion. Returns the times between which it does, from now on. `None` if
    /// the scenario forbids it.
    pub(crate) fn provoke(
        &mut self,
        occasion: Occasion,
        program: &ProgramUsage,
        instance: &Selector,
        dice: &mut Dice,
    ) -> Option<[Duration; 2]> {
        let (now, node, session) = (self.now, instance.clone(), program.session_timeout());
        let [begins, ends] = match occasion {
            Occasion::Steady => return Some([now, now + secs(1)]),
            Occasion::Election => self.roll_brokers(dice.duration(millis(300), secs(2)))?,
            Occasion::Rebalance
                if self.allows(ThemeName::Instances)
                    && instances::add(program, now, secs(8), self).is_some() =>
            {
                [now, now + secs(14)]
            }
            // The group drops a silent member, which then joins again.
            Occasion::Rebalance => {
                self.at(now, Action::Pause(OnNode { node }), session + secs(1));
                [now + session, now + session + secs(9)]
            }
            Occasion::Start | Occasion::Stop => {
                if !self.may_kill() {
                    return None;
                }
                self.at(now + millis(1), Action::Shutdown(OnNode { node }), millis(500));
                [now, now + secs(6) + program.lingers()]
            }
        };
        // Such a fault does not count as one of the theme.
        let nth = self.scenario.faults.len();
        self.last()?.id += &format!(".cause{nth}");
        self.wait_until(ends);
        Some([begins, ends])
    }
}

/// How many brokers may be down at once.
pub(super) fn spare_brokers(nemesis: &Nemesis, scenario: &Scenario) -> u32 {
    let others = scenario.topology.brokers.saturating_sub(1);
    match nemesis.keep.brokers {
        KeepRule::Majority => others / 2,
        KeepRule::AllButOne => 1,
        KeepRule::One => others,
        KeepRule::Nothing => others + 1,
    }
}
