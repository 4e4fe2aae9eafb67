//! The switches of the mutants. `tests/mutants` puts this file into its copy of the model.

extern crate std;

use core::sync::atomic::{AtomicU8, Ordering::Relaxed};
use std::{env, fs::OpenOptions, io::Write, string::ToString};

const UNKNOWN: u8 = 0;
const OFF: u8 = 1;
const ON: u8 = 2;

static SWITCHES: [AtomicU8; 1 << 16] = [const { AtomicU8::new(UNKNOWN) }; 1 << 16];

/// Whether `TRIAL_MUTANT` names this mutant.
#[inline(always)]
pub(crate) fn on(mutant: usize) -> bool {
    let known = SWITCHES[mutant].load(Relaxed);
    known != OFF && (known == ON || first_reached(mutant))
}

/// Also adds the mutant's number to the file that `TRIAL_REACHED` names.
#[cold]
fn first_reached(mutant: usize) -> bool {
    if let Some(path) = env::var_os("TRIAL_REACHED") {
        let file = OpenOptions::new().create(true).append(true).open(path);
        let written = file.and_then(|mut it| it.write_all(std::format!("{mutant}\n").as_bytes()));
        written.expect("the file of the reached mutants can be written");
    }
    let is_on = env::var("TRIAL_MUTANT").is_ok_and(|it| it == mutant.to_string());
    SWITCHES[mutant].store(if is_on { ON } else { OFF }, Relaxed);
    is_on
}
