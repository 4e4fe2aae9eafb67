//! `trial museum page`: prints the contents of `MUSEUM.md`.

use std::path::{Path, PathBuf};

use clap::Args;

use crate::{
    cli::{Exit, Output},
    museum::{page::page, results},
    shown::ShowPath,
};

#[derive(Args)]
pub struct Page {
    /// Results written by `trial museum bench --save`. Default: museum/results.json, also below scenarios/. Without it,
    /// the page has no figures. Those of `--no-hint` are read from no-hint.json beside it.
    #[arg(long, value_name = "FILE")]
    results: Option<PathBuf>,
}

pub fn main(it: &Page, output: &mut Output) -> Exit {
    if let Some(missing) = it.results.as_ref().filter(|path| !path.exists()) {
        return output.fail(Exit::Usage, &format!("there is no file {}", missing.shown()));
    }
    let own = Some(Path::new("museum/results.json")).filter(|it| it.exists());
    let place = it.results.as_deref().or(own).unwrap_or(Path::new("scenarios/museum/results.json"));
    let no_hint = results::read(&place.with_file_name("no-hint.json"));
    match results::read(place).and_then(|results| Ok((results, no_hint?))) {
        Ok((results, no_hint)) => {
            output.say(&page(&results, &no_hint));
            Exit::Ok
        }
        Err(why) => output.fail(Exit::Usage, &why),
    }
}
