//! `trial museum`: the historical bugs that can be switched back on, and how quickly fuzzing finds them.

mod list;
mod page;
mod show;

use clap::{Args, Subcommand};

use super::{Common, Exit, Output, bench, names::bug_name};
use crate::scenario::values::BugName;

/// Historical bugs of Kafka that can be switched back on.
#[derive(Args)]
pub struct Museum {
    #[command(subcommand)]
    command: MuseumCommand,
}

#[derive(Subcommand)]
enum MuseumCommand {
    /// List the bugs with their tickets, the checks that catch them, and their effects.
    List,
    /// Describe one bug: cause, trigger, effect, fix, and the code that contains it here.
    Show {
        /// The bug, or a ticket that names one bug: KIP-101.
        #[arg(value_parser = bug_name)]
        bug: BugName,
    },
    /// Print the contents of `MUSEUM.md`: all bugs with the results of the benchmark.
    #[command(hide = true)]
    Page(page::Page),
    /// Measure how long fuzzing takes to find each bug.
    #[command(hide = true)]
    Bench(bench::Bench),
    /// Show that every check can fail, by running a scenario that violates it.
    #[command(hide = true)]
    Gate(super::gate::Gate),
}

pub fn main(it: &Museum, common: &Common, output: &mut Output) -> Exit {
    match &it.command {
        MuseumCommand::List => {
            list::main(common, output);
            Exit::Ok
        }
        MuseumCommand::Show { bug } => {
            show::main(*bug, common, output);
            Exit::Ok
        }
        MuseumCommand::Page(it) => page::main(it, output),
        MuseumCommand::Bench(it) => bench::main(it, common, output),
        MuseumCommand::Gate(it) => super::gate::main(it, common, output),
    }
}
