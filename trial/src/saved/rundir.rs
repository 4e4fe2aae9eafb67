//! Reads run directories. `trial_library` writes them.

use std::{
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

pub use trial_library::saved::rundir::*;

use super::trace_file::{self};
use crate::{
    json,
    live::recording,
    report::{
        Summary, commands,
        summary::{FORMAT, TraceFile},
    },
    shown::ShowPath,
};

/// An earlier run, read from its directory.
pub struct SavedRun {
    /// The run directory.
    pub dir: PathBuf,
    /// The contents of `result.json`.
    pub summary: Summary,
}

/// Why a run directory cannot be read, as a message.
pub enum Unreadable {
    /// It is incomplete, was changed, or is not a run directory.
    Damaged(String),
    /// A version of trial with another format wrote it.
    OtherFormat(String),
}

/// Reads a run directory and verifies the size and hash of its trace file.
pub fn read(dir: &Path) -> Result<SavedRun, Unreadable> {
    let path = dir.join("result.json");
    if !path.exists() {
        return Err(Unreadable::Damaged(without_result(dir)));
    }
    let damaged = |why: String| Unreadable::Damaged(format!("{} is damaged: {why}", path.shown()));
    let text = json::text_of(&path).map_err(Unreadable::Damaged)?;
    let value = json::value(&text).map_err(damaged)?;
    match value.get("format").and_then(serde_json::Value::as_u64) {
        Some(format) if format == u64::from(FORMAT) => {}
        Some(format) => {
            let why = format!(
                "{} has format {format}, but this version of trial reads format {FORMAT}",
                path.shown()
            );
            return Err(Unreadable::OtherFormat(why));
        }
        None => return Err(damaged("the key `format` is missing".into())),
    }
    let summary: Summary = json::parse(&text).map_err(damaged)?;
    if let Some(expected) = &summary.trace {
        let trace = dir.join(TRACE);
        let found = measure(&trace).map_err(Unreadable::Damaged)?;
        if found != *expected {
            let why = format!(
                "{} is damaged: it has {} bytes and another hash than when it was written with {} bytes",
                trace.shown(),
                found.bytes,
                expected.bytes
            );
            return Err(Unreadable::Damaged(why));
        }
    }
    Ok(SavedRun { dir: dir.into(), summary })
}

/// What a directory without `result.json` is, as a message.
fn without_result(dir: &Path) -> String {
    let shown = dir.shown();
    let quoted = commands::path(dir);
    let header = trace_file::header(&dir.join(TRACE)).ok();
    if header.as_ref().is_some_and(|header| header.get("began").is_some()) {
        return format!(
            "{shown} is a recording of a real cluster and cannot be replayed; use `trial check {quoted}`"
        );
    }
    if let Some(why) = recording::repacking(dir) {
        return why;
    }
    if header.is_some() || dir.join("scenario.json").is_file() {
        let scenario = commands::path(dir.join("scenario.json"));
        return format!(
            "{shown} is incomplete: result.json is missing. Copy the whole directory, or use `trial run {scenario}`"
        );
    }
    format!("{shown} is not a run directory: it has no result.json")
}

fn measure(path: &Path) -> Result<TraceFile, String> {
    let failed = |error: io::Error| format!("{} cannot be read: {error}", path.shown());
    let mut hasher = blake3::Hasher::new();
    let mut file = File::open(path).map_err(failed)?;
    let mut buffer = vec![0; 1 << 16];
    let mut bytes = 0;
    loop {
        let read = file.read(&mut buffer).map_err(failed)?;
        if read == 0 {
            return Ok(TraceFile { bytes, hash: hasher.finalize().to_hex().to_string() });
        }
        hasher.update(&buffer[..read]);
        bytes += read as u64;
    }
}
