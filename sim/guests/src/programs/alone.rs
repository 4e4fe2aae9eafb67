//! Runs a machine outside any world, with a fixed clock and without a network. Such a run fills an entry of the cache.

use std::time::Duration;

use trial_programs::{Ending, Exit, Machine, Report, Stage, Trouble};

pub const SEED: u64 = 1;
/// How long a command may take, in simulated time.
pub const LONGEST: Duration = Duration::from_secs(600);
/// 31 December 2025, in nanoseconds. That is the day before a run, so a certificate that the command makes is valid by then.
const WALL_CLOCK: u64 = 1_767_139_200_000_000_000;

pub enum AloneEnd {
    Exited(Exit),
    /// It still runs after [`LONGEST`], or waits for ever.
    TimedOut,
    Broken(Trouble),
}

/// Runs a started machine to its end. Also returns the lines that it has printed.
pub fn finish(machine: &mut Machine, stage: &mut Stage) -> (AloneEnd, Vec<String>) {
    let (mut lines, mut now) = (Vec::new(), 0);
    loop {
        for report in machine.take_reports() {
            match report {
                Report::Printed(line) => lines.push(line),
                Report::Connects(socket, _) => machine.sockets.end(socket, Ending::Refused),
                Report::Ended(exit) => return (AloneEnd::Exited(exit), lines),
                Report::Broken(trouble) => return (AloneEnd::Broken(trouble), lines),
                _ => {}
            }
        }
        let Some(due) = machine.due().filter(|it| Duration::from_nanos(*it) < LONGEST) else {
            machine.stop(stage);
            return (AloneEnd::TimedOut, lines);
        };
        now = due.max(now);
        machine.run(stage, now, WALL_CLOCK);
    }
}
