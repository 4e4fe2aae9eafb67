//! `trial museum list`: prints all planted bugs: historical ones and mutants.

use serde_json::{Value, json};
use trial_library::museum::unfixed;
use trial_model::museum::Bug;

use crate::{
    cli::{Common, Format, Output},
    report::words::{Column, table_row},
};

const COLUMNS: [Column; 4] = [Column::Left(44), Column::Left(22), Column::Left(40), Column::Left(0)];

/// Prints a line for each bug: its name, its ticket, the check that catches it, and its effect.
pub fn main(common: &Common, output: &mut Output) {
    let unfixed = unfixed();
    let row = |bug: &Bug| {
        let note = if unfixed.contains(bug) { " (Kafka 4.3.1 and every run have it)" } else { "" };
        table_row(&COLUMNS, [bug.slug(), bug.ticket(), bug.caught_by(), &format!("{}{note}", bug.breaks())])
    };
    let document = |bug: &Bug| {
        let (ticket, caught_by, breaks) = (bug.ticket(), bug.caught_by(), bug.breaks());
        let unfixed = unfixed.contains(bug);
        json!({ "bug": bug.slug(), "ticket": ticket, "caught_by": caught_by, "breaks": breaks, "unfixed": unfixed })
    };
    match common.format {
        Format::Human => output.say(&Bug::ALL.iter().map(row).collect::<String>()),
        _ => output.documents(common.format, &Bug::ALL.iter().map(document).collect::<Vec<Value>>()),
    }
}
