//! How a run begins. The runs of a family take turns, so that a short campaign has each opening.
//!
//! Random themes seldom give these cases, and the feedback avoids them, because they are long and have few faults.

use std::time::Duration;

use trial_sim::{family, scenario::faults::explore::Explore};

use super::{
    Dice, Occasion, ProgramUsage, Schedule, Theme, ThemeName, secs,
    themes::{
        all_brokers_down, errors, kills,
        overlaps::{self, interruptions, waits},
        races,
    },
};

/// A new group needs this long to work and commit.
const WARM_UP: Duration = secs(6);

#[derive(Clone, Copy, Debug, PartialEq)]
enum Opening {
    /// The run has only episodes of [`overlaps`].
    Overlaps,
    /// A coordinator or leader stays away, and no other fault cures a client that waits for it.
    LostBroker,
    /// The group rebalances while the metadata still names a dead leader.
    LostMachine,
    /// All brokers crash at once.
    Outage,
    /// The program is killed while it has unfinished work.
    BusyKill,
    /// The run has only episodes of [`interruptions`].
    Interruptions,
    /// Many APIs get their errors in turn.
    ErrorSweep,
    /// The group has more members than partitions.
    Standby,
    /// The application hangs beyond `max.poll.interval.ms`.
    Hang,
    /// The input stops for longer than a session.
    Idle,
}

impl Opening {
    /// The seeds that compete for a run of a family have the same.
    fn of(seed: u64) -> Option<Opening> {
        use Opening::{
            BusyKill, ErrorSweep, Hang, Idle, Interruptions, LostBroker, LostMachine, Outage, Overlaps,
            Standby,
        };
        // Siblings differ from this bit on.
        let member = family::seed_in_families(0, 0, Duration::ZERO);
        // The first two families have only the places 1 to 15.
        match seed % (member ^ family::sibling(member, 1)) {
            2 | 8 | 12 | 18 | 22 => Some(Overlaps),
            3 | 11 | 19 | 23 | 27 | 31 => Some(Interruptions),
            4 | 24 => Some(BusyKill),
            6 | 26 => Some(LostBroker),
            7 | 20 => Some(Standby),
            9 | 25 => Some(Outage),
            15 | 28 => Some(LostMachine),
            10 | 30 => Some(ErrorSweep),
            14 => Some(Hang),
            16 => Some(Idle),
            _ => None,
        }
    }
}

/// Adds the opening of a seed, if the user has not listed themes. Returns whether the run has all its faults.
pub fn add(schedule: &mut Schedule<'_>, possible: &[(&Theme, Vec<&ProgramUsage>)], seed: u64) -> bool {
    let (usage, dice) = (schedule.usage, &mut Dice::new(seed, "explore/opening"));
    let clients: Vec<_> = usage.programs.iter().filter(|it| !it.requests.is_empty()).collect();
    let opening = Opening::of(seed).filter(|_| schedule.nemesis.explore == Some(Explore::All(true)));
    let (Some(opening), Some(&program)) = (opening, dice.pick(&clients)) else { return false };
    let own = possible.iter().filter(|it| it.1.iter().any(|it| it.name == program.name));
    let themes: Vec<ThemeName> = own.map(|it| it.0.name).collect();
    let (begins, faults) = (schedule.now, schedule.scenario.faults.len());
    let window = schedule.between[1].saturating_sub(begins);
    // Workers race only while they have work, which the faults of an opening take away.
    if themes.contains(&ThemeName::WorkerRaces) {
        schedule.theme = ThemeName::WorkerRaces;
        (races::OF_WORKERS.draw)(program, dice, schedule);
    }
    let with_stalls = schedule.scenario.faults.len();
    schedule.now =
        schedule.ends.max(begins + WARM_UP.min(window / 2)) + dice.duration(window / 64, window / 8);
    match opening {
        Opening::Overlaps => {
            // A consumer that resumes at committed offsets has another state than a new one.
            if program.leaves() && themes.contains(&ThemeName::Kills) && !dice.one_in(3) {
                schedule.theme = ThemeName::Kills;
                schedule.provoke(Occasion::Start, program, &schedule.instances(program), dice);
                schedule.now = schedule.ends + secs(1);
            }
            let ends = schedule.now + window + window.min(secs(25));
            while schedule.now < ends {
                overlaps::draw(program, &themes, dice, schedule);
                schedule.now = schedule.now.max(schedule.ends).max(schedule.brokers_return) + secs(1);
            }
        }
        Opening::LostBroker => lose_broker(program, &themes, dice, schedule),
        Opening::LostMachine => {
            let ends = schedule.now + window;
            while schedule.now < ends {
                overlaps::lose_machine(program, &themes, dice, schedule);
                schedule.now = schedule.now.max(schedule.ends).max(schedule.brokers_return) + secs(1);
            }
        }
        Opening::Outage if themes.contains(&ThemeName::AllBrokersDown) => {
            schedule.theme = ThemeName::AllBrokersDown;
            all_brokers_down::at_once(dice.duration(secs(8), secs(35)), schedule);
        }
        Opening::BusyKill if themes.contains(&ThemeName::Kills) => {
            schedule.theme = ThemeName::Kills;
            kills::after_commit(program, dice, schedule);
        }
        Opening::Interruptions => {
            // A new group has no committed offsets yet.
            if dice.one_in(4) {
                schedule.now = begins;
            }
            interruptions::draw(program, &themes, window, dice, schedule);
        }
        Opening::ErrorSweep if themes.contains(&ThemeName::Errors) => {
            schedule.theme = ThemeName::Errors;
            errors::sweep(program, window, dice, schedule);
        }
        Opening::Standby => waits::for_partition(program, &themes, dice, schedule),
        Opening::Hang => waits::for_disk(program, &themes, dice, schedule),
        Opening::Idle => waits::for_input(program, &themes, dice, schedule),
        Opening::BusyKill | Opening::ErrorSweep | Opening::Outage => {}
    }
    let is_impossible =
        schedule.scenario.kafka.is_some() && !schedule.scenario.impossible_on_kafka().is_empty();
    if is_impossible || schedule.scenario.faults.len() == with_stalls {
        schedule.scenario.faults.truncate(faults);
        (schedule.now, schedule.ends, schedule.brokers_return) = (begins, begins, begins);
        return false;
    }
    schedule.now = secs(schedule.ends.as_secs() + 1);
    !matches!(opening, Opening::LostBroker | Opening::BusyKill | Opening::Outage)
}

fn lose_broker(program: &ProgramUsage, themes: &[ThemeName], dice: &mut Dice, schedule: &mut Schedule<'_>) {
    // A coordinator mostly leads a partition, too.
    let (theme, broker) = match schedule.coordinator(program, dice) {
        Some(coordinator) => (ThemeName::Coordinators, coordinator),
        None => (ThemeName::Elections, schedule.leader(program, dice)),
    };
    // It crashes. A controlled shutdown would redirect the client, and a silent broker would let it wait for one timeout.
    let lasts = schedule.broker_session() + dice.duration(secs(28), secs(36));
    if themes.contains(&theme)
        && let Some(at) = schedule.claim_broker(lasts)
    {
        schedule.theme = theme;
        schedule.at(at, kills::action(broker, false), lasts);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_have_the_same_openings_whichever_siblings_are_chosen() {
        for sibling in 0..7 {
            let seeds = (0..6).map(|nth| family::sibling(family::seed_in_families(9, nth, secs(3)), sibling));
            let openings: Vec<_> = seeds.filter_map(Opening::of).collect();
            assert_eq!(
                openings,
                [Opening::Overlaps, Opening::Interruptions, Opening::BusyKill, Opening::LostBroker]
            );
        }
    }
}
