//! `trial replay --exec`: a command on the machine of a node.

use std::io::IsTerminal;

use trial_debug::Console;
use trial_sim::guests::visit::AfterVisit;

use super::{
    Exit, Moment, Output, interrupt,
    stop::{Lives, Target},
};

pub(super) const CONSOLE: Console =
    Console { tell: |text| Output::new().note(&format!("{text}\n")), is_interrupted: interrupt::interrupted };

/// Trial ends with the command's exit status.
pub(super) fn main(target: &Target<'_>, at: Option<Moment>, command: &[String]) -> Result<Exit, String> {
    let stop = target.stop(at)?;
    let (wanted, name, is_quiet) = (stop.clone(), target.name.clone(), target.common.quiet);
    let command = with_prompt(command, &name);
    let state = (None, Lives::default(), false);
    let ((status, lives, _), _, run) =
        target.visit(&target.launch(), Vec::new(), state, move |state, visit| {
            let (status, lives, is_too_early) = state;
            lives.note(visit);
            if !wanted.is_reached(visit) || !visit.machine.has_started() {
                *is_too_early |= wanted.is_reached(visit);
                return AfterVisit::Continue;
            }
            if !*is_too_early {
                if !is_quiet {
                    let ended = if visit.machine.is_running() { "" } else { "; its program is not running" };
                    (CONSOLE.tell)(&format!("on {name} {wanted}{ended}"));
                }
                let clocks = visit.clocks(wanted.at);
                *status = Some(trial_debug::exec(visit.machine, visit.stage, clocks, &command, CONSOLE));
            }
            AfterVisit::End
        });
    match status.ok_or_else(|| target.missed(&stop, &lives, &run))?? {
        0 => Ok(Exit::Ok),
        status => std::process::exit(status.into()),
    }
}

/// The machine has no terminal, so a shell must be told that a user types.
fn with_prompt(command: &[String], node: &str) -> Vec<String> {
    let shell = match command {
        [] => "sh",
        [only] if matches!(only.rsplit('/').next(), Some("sh" | "bash")) => only,
        _ => return command.into(),
    };
    if !std::io::stdin().is_terminal() {
        return vec![shell.into()];
    }
    let prompt = format!("PS1={}$ ", node.replace(['$', '`', '\\'], ""));
    let own: &[&str] = if shell.ends_with("bash") { &["--norc", "--noediting"] } else { &[] };
    [&["env", &prompt, shell], own, &["-i", "+m"]].concat().into_iter().map(String::from).collect()
}
