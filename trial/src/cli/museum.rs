//! `trial museum`: the historical bugs that can be switched back on.

mod list;
mod show;

use clap::{Args, Subcommand};

use super::{Common, Exit, Output, names::bug_name};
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
}

pub fn main(it: &Museum, common: &Common, output: &mut Output) -> Exit {
    match &it.command {
        MuseumCommand::List => list::main(common, output),
        MuseumCommand::Show { bug } => show::main(*bug, common, output),
    }
    Exit::Ok
}
