//! Which requests an episode disturbs, when the program sends them, and for how long they fail.

use std::time::Duration;

use trial_model::{event::EventKind, protocol::ApiKey};

use crate::{
    scenario::{
        file::{Action, DelayMessages, DropMessages, EventPattern, When},
        values::{Api, Chance, NodeKind, Selector, Span, Spread},
    },
    search::explore::{Dice, Occasion, ProgramUsage, RequestUsage, Schedule, millis, secs},
};

/// A time in which one instance sends requests of some APIs.
pub struct Aim<'a> {
    pub node: Selector,
    pub requests: Vec<(&'a RequestUsage, Extent)>,
    when: When,
    begins: Duration,
    /// Within this time it sends the first of them.
    pub window: Duration,
    /// The time from one to the next, or to its retry.
    every: Duration,
}

/// How much of an API fails.
#[derive(Clone, Copy)]
pub enum Extent {
    /// So many requests.
    Count(u32),
    /// All requests for this time.
    Time(Duration),
}

impl Extent {
    /// Libraries often give up after 3, 5 or 10 retries, or at a timeout.
    fn draw(program: &ProgramUsage, dice: &mut Dice, schedule: &Schedule<'_>) -> Extent {
        match dice.below(10) {
            0..3 => Extent::Count(1),
            3..8 => Extent::Count(dice.one(&[2, 2, 3, 4, 6, 12])),
            8 => Extent::Time(dice.duration(secs(2), secs(13))),
            _ => Extent::Time(schedule.beyond_timeout(program, dice, secs(300))),
        }
    }
}

/// A request that changes something, or moves records, has more ways to go wrong.
pub fn weight(api: ApiKey) -> u64 {
    match api {
        ApiKey::Produce => 8,
        ApiKey::Fetch | ApiKey::OffsetCommit | ApiKey::EndTxn | ApiKey::ShareFetch => 5,
        ApiKey::TxnOffsetCommit | ApiKey::ShareAcknowledge => 4,
        ApiKey::ApiVersions | ApiKey::LeaveGroup => 1,
        _ => 2,
    }
}

impl<'a> Aim<'a> {
    /// Draws one of the APIs that are `wanted`, and makes the program use it. Up to two more APIs of the same occasion
    /// join, unless a long failure of the first would keep the program from them.
    pub fn draw(
        program: &'a ProgramUsage,
        dice: &mut Dice,
        schedule: &mut Schedule<'_>,
        wanted: impl Fn(&RequestUsage) -> bool,
    ) -> Option<Aim<'a>> {
        let all: Vec<_> =
            program.requests.iter().filter(|it| wanted(it)).map(|it| (weight(it.api), it)).collect();
        let first = *dice.weighted(&all)?;
        let occasion = *if dice.one_in(3) { dice.pick(&first.occasions) } else { first.occasions.first() }?;
        let mut aim = Aim::at(first, occasion, program, dice, schedule)?;
        let extent = Extent::draw(program, dice, schedule);
        aim.requests.push((first, extent));
        if matches!(extent, Extent::Count(..=4)) {
            let mut others: Vec<_> = all
                .iter()
                .map(|it| it.1)
                .filter(|it| it.api != first.api && it.occasions.contains(&occasion))
                .collect();
            for _ in 0..dice.below(3).min(others.len() as u64) {
                let other = others.remove(dice.below(others.len() as u64) as usize);
                aim.requests.push((other, Extent::Count(dice.one(&[1, 1, 2]))));
                aim.window += secs(2);
            }
        }
        Some(aim)
    }

    /// Makes an instance send a request on one of its occasions.
    pub fn at(
        request: &RequestUsage,
        occasion: Occasion,
        program: &ProgramUsage,
        dice: &mut Dice,
        schedule: &mut Schedule<'_>,
    ) -> Option<Aim<'a>> {
        let node = schedule.instance(program, dice);
        // A restart finds committed offsets. Only the first assignment, seconds into the run, looks offsets up.
        let commits =
            program.request(ApiKey::OffsetCommit).or(program.request(ApiKey::TxnOffsetCommit)).is_some();
        let is_first_start = occasion == Occasion::Start
            && request.api == ApiKey::ListOffsets
            && commits
            && schedule.delay().is_zero();
        let first = schedule.nemesis.between[0].0.min(schedule.now());
        let [begins, ends] = if is_first_start {
            [first, first + secs(5)]
        } else {
            schedule.provoke(occasion, program, &node, dice)?
        };
        let every = request.every.filter(|_| occasion == Occasion::Steady).unwrap_or_default();
        let every = millis(every.as_millis() as u64).clamp(millis(500), secs(15));
        let when = match occasion {
            // The old process must not use the fault up.
            Occasion::Start if !is_first_start => When {
                event: Some(EventPattern {
                    node: Some(node.clone()),
                    ..EventPattern::of(EventKind::ProgramStarted)
                }),
                ..When::default()
            },
            _ => When::at(Span(begins)),
        };
        Some(Aim { node, requests: Vec::new(), when, begins, window: (ends - begins).max(every), every })
    }

    /// How long a fault of this extent lasts.
    pub fn length(&self, extent: Extent) -> Duration {
        self.window
            + match extent {
                Extent::Count(count) => (self.every * (count - 1)).min(secs(12)),
                Extent::Time(time) => time,
            }
    }

    /// Adds a fault. The episode lasts for `aftermath` beyond the first request that it hits.
    pub fn add(&self, mut act: Action, extent: Extent, aftermath: Duration, schedule: &mut Schedule<'_>) {
        schedule.wait_until(self.begins + self.window + aftermath);
        // A correct client with a long timeout would otherwise wait beyond the end of the run.
        if let Action::Drop(it) = &mut act {
            let longest = schedule.nemesis.longest_fault();
            let silence = (aftermath + secs(2)).min(longest);
            it.reset_after = Some(Span(silence));
            schedule.wait_until(self.begins + self.length(extent).min(longest) + silence);
        }
        schedule.add(self.when.clone(), act, self.length(extent));
    }
}

fn ends(node: &Selector, response: bool) -> (Selector, Selector) {
    let brokers = Selector::All(NodeKind::Brokers);
    if response { (brokers, node.clone()) } else { (node.clone(), brokers) }
}

/// Delays the requests or the responses of an instance.
pub fn late(node: &Selector, api: ApiKey, response: bool, by: Duration) -> Action {
    let ((from, to), by) = (ends(node, response), Spread::fixed(Span(by)));
    Action::Delay(DelayMessages { from, to, api: Some(Api(api)), response, chance: Chance::ALWAYS, by })
}

/// Drops them.
pub fn lost(node: &Selector, api: ApiKey, response: bool) -> Action {
    let (from, to) = ends(node, response);
    Action::Drop(DropMessages {
        from,
        to,
        api: Some(Api(api)),
        response,
        chance: Chance::ALWAYS,
        reset_after: None,
    })
}
