//! Families of seeds. Their runs are the same until the branch time, so real processes start only once for all.
//!
//! A seed holds its family and that time, and so names the same run everywhere. In `0xb7a9c_01e_3fa27c_05`, `b7a9c` is the
//! tag, `01e` the time in tenths of a second, `3fa27c` the family and `05` the branch. Other seeds are ordinary.
//!
//! The tags `b7aa1` to `b7aaf` stand for runs with so many [rounds](crate::rounds) of faults before their own. Four
//! neighbouring branches are a *limb*: their runs have those rounds in common.

use std::time::Duration;

use crate::{
    Scenario,
    file::{Action, Fault, Trigger},
    rounds::{self, MOST_ROUNDS},
    values::Span,
};
use trial_model::rng::Rng;

const TAG: u64 = 0xb7a9c;
/// The number of shared rounds is added to it.
const LIMB_TAG: u64 = 0xb7aa0;
const TAG_SHIFT: u32 = 44;
/// How many runs a limb has.
pub(crate) const LIMB: u64 = 4;
const TIME_MASK: u64 = 0xfff;
const FAMILY_MASK: u64 = 0xffff_ff00;
const BRANCH_MASK: u64 = 0xff;
const TIME_UNIT: Duration = Duration::from_millis(100);
/// The seeds of a campaign come in blocks: a family, and one ordinary seed. The first two blocks have half this size.
const BLOCK: u64 = 32;
/// Without a nemesis, the start is much of what a seed varies. So families have this size, after as many ordinary seeds.
pub const SMALL_FAMILY: u64 = 4;
/// Branches part so long before a fault with a fixed time, so that it meets another state in each.
const LEAD: Duration = Duration::from_secs(1);

/// The time of the scenario from which the whole seed decides. `None` for an ordinary seed.
pub fn branch_time(seed: u64) -> Option<Duration> {
    (seed >> TAG_SHIFT == TAG || shared_rounds(seed) > 0)
        .then(|| TIME_UNIT * ((seed >> 32) & TIME_MASK) as u32)
}

/// The seed that decides everything before the branch time. An ordinary seed is its own.
pub fn trunk_seed(seed: u64) -> u64 {
    if branch_time(seed).is_some() { with_tag(seed & !BRANCH_MASK, TAG) } else { seed }
}

/// How many rounds of faults a run shares with its limb. Its own round follows them.
pub fn shared_rounds(seed: u64) -> u32 {
    let rounds = (seed >> TAG_SHIFT).checked_sub(LIMB_TAG).filter(|it| *it < MOST_ROUNDS.into());
    rounds.unwrap_or(0) as u32
}

/// The same member of a family with another number of shared rounds. An ordinary seed stays as it is.
pub fn with_shared_rounds(seed: u64, rounds: u32) -> u64 {
    match (branch_time(seed), rounds.min(MOST_ROUNDS - 1)) {
        (None, _) => seed,
        (_, 0) => with_tag(seed, TAG),
        (_, rounds) => with_tag(seed, LIMB_TAG + u64::from(rounds)),
    }
}

/// The seed that decides the world from the branch time on, and the shared rounds. A run without those has its own.
pub fn limb_seed(seed: u64) -> u64 {
    if shared_rounds(seed) == 0 {
        return seed;
    }
    with_tag(seed & !BRANCH_MASK, LIMB_TAG) | (place_of(seed) / LIMB)
}

/// The place of a seed in its block, from 0 on. Its siblings have the same.
pub(crate) fn place_of(seed: u64) -> u64 {
    seed.wrapping_sub(1) % BLOCK
}

fn with_tag(seed: u64, tag: u64) -> u64 {
    (tag << TAG_SHIFT) | (seed & ((1 << TAG_SHIFT) - 1))
}

/// The `nth` other seed of the same family, counted from 1. A family has 256. An ordinary seed has unrelated ones.
pub fn sibling(seed: u64, nth: u64) -> u64 {
    match branch_time(seed) {
        // The first seven are no other seeds of the campaign, nor their siblings.
        Some(_) => seed ^ u64::from((nth as u8).rotate_left(BLOCK.ilog2())),
        None => nth_seed(seed, nth),
    }
}

/// The seed of a scenario's `nth` run in a campaign.
pub fn campaign_seed(scenario: &Scenario, base: u64, nth: u64) -> u64 {
    match shared_start(scenario) {
        Ok(time) if scenario.nemesis.is_some() => {
            rounds::lengthened(scenario, seed_in_families(base, nth, time), nth)
        }
        Ok(time) if nth >= SMALL_FAMILY => seed_in_small_families(base, nth, time),
        _ => nth_seed(base, nth),
    }
}

/// The `nth` seed of a series whose families branch at `time`, or up to 100 ms earlier.
pub fn seed_in_families(base: u64, nth: u64, time: Duration) -> u64 {
    let block = if nth < BLOCK { BLOCK / 2 } else { BLOCK };
    if nth % block == block - 1 { nth_seed(base, nth) } else { member(base, nth, block, time) }
}

/// The same with families of [`SMALL_FAMILY`] seeds, and no ordinary ones.
pub fn seed_in_small_families(base: u64, nth: u64, time: Duration) -> u64 {
    member(base, nth, SMALL_FAMILY, time)
}

fn member(base: u64, nth: u64, block: u64, time: Duration) -> u64 {
    let units = ((time.as_millis() / TIME_UNIT.as_millis()) as u64).min(TIME_MASK);
    (TAG << TAG_SHIFT) | (units << 32) | (nth_seed(base, nth - nth % block) & FAMILY_MASK) | (nth % block + 1)
}

/// Until which time the runs of a scenario may be the same, or why they share no start.
pub fn shared_start(scenario: &Scenario) -> Result<Duration, &'static str> {
    if !scenario.has_real_processes() {
        return Err("the model starts at no cost");
    }
    if scenario.second_cluster.is_some() {
        return Err("the scenario has two clusters");
    }
    if scenario.ranges.iter().any(|it| !it.path.starts_with("faults.") && !it.path.starts_with("phases.")) {
        return Err("each seed draws times of the workload");
    }
    let fixed = scenario.faults.iter().filter_map(earliest_time).map(|at| at - LEAD.min(at / 2));
    let first = fixed.chain(scenario.nemesis.iter().map(|it| it.between[0].0)).min();
    match first {
        _ if scenario.waits_for_stack() => Ok(first.unwrap_or_default().min(scenario.phases.chaos.0 / 2)),
        None => Err("the scenario has no faults"),
        Some(time) if time < TIME_UNIT => Err("a fault may begin during the start"),
        Some(time) => Ok(time.min(scenario.phases.chaos.0.saturating_sub(TIME_UNIT))),
    }
}

/// `None` if the fault follows another one.
fn earliest_time(fault: &Fault) -> Option<Duration> {
    match fault.when.trigger()? {
        Trigger::At(time) => Some(time),
        Trigger::Event(it) if it.after.is_none() => Some(it.from.unwrap_or_default().0),
        _ => None,
    }
}

/// Lets drawn faults count their events from this time on.
pub fn count_from(faults: &mut [Fault], time: Option<Duration>) {
    let time = time.filter(|it| !it.is_zero()).map(Span);
    for event in faults.iter_mut().filter_map(|it| it.when.event.as_mut()).filter(|it| it.after.is_none()) {
        event.from = event.from.or(time);
    }
}

impl Scenario {
    /// Whether programs or Apache Kafka's servers run.
    pub fn has_real_processes(&self) -> bool {
        self.starts_commands() || self.kafka.is_some()
    }

    /// Whether a fault takes the power of a machine.
    pub fn has_power_loss(&self) -> bool {
        self.faults.iter().any(|fault| matches!(&fault.act, Action::Crash(it) if it.lose_unsynced))
    }

    /// Whether a fault delays or fails the operations of a disk.
    pub fn has_disk_faults(&self) -> bool {
        use Action::*;
        let mut all = self.faults.iter().map(|fault| &fault.act);
        all.any(|it| {
            matches!(it, SlowDisk(_) | SlowLog(_) | DiskError(_) | FullDisk(_) | FailDir(_) | LyingFlush(_))
        })
    }

    /// The seed with which a run begins. Only real processes in one cluster have families.
    pub fn first_seed(&self, seed: u64) -> u64 {
        if self.has_families() { trunk_seed(seed) } else { seed }
    }

    /// The seed that decides the rest of a run, apart from the draw of its faults.
    pub fn later_seed(&self, seed: u64) -> u64 {
        if self.has_families() { limb_seed(seed) } else { seed }
    }

    pub fn has_families(&self) -> bool {
        self.has_real_processes() && self.second_cluster.is_none()
    }
}

/// The seed of run number `index` in a series that begins with the seed `base`.
pub fn nth_seed(base: u64, index: u64) -> u64 {
    Rng::named(base, &format!("seed/{index}")).next_u64()
}
