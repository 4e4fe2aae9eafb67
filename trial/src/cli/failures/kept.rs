//! Reads the failures that the current directory keeps, and reports damaged repros.

use std::path::Path;

use super::list::{DamagedRepro, FailureList};
use crate::cli::{Exit, Output, input};

/// The failures that are kept in the current directory. If a repro is damaged, prints why and returns the exit code.
pub(in crate::cli) fn here(output: &mut Output) -> Result<FailureList, Exit> {
    let mut damaged = Vec::new();
    let list =
        FailureList::below(Path::new(""), &mut damaged).map_err(|why| output.fail(Exit::Usage, &why))?;
    let Some(DamagedRepro { file, why }) = damaged.first() else { return Ok(list) };
    // Its error shows the line.
    input::load_quietly(file, &[], output)?;
    Err(output.fail(Exit::Usage, why))
}

/// The same, but a damaged repro only gets a note.
pub(in crate::cli) fn readable_here(output: &mut Output) -> Result<FailureList, Exit> {
    let mut damaged = Vec::new();
    let list = FailureList::below(Path::new(""), &mut damaged);
    for repro in damaged {
        output.note(&format!("note: a damaged repro does not count as known: {}\n", repro.why));
    }
    list.map_err(|why| output.fail(Exit::Usage, &why))
}
