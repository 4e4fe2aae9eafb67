//! The result directory of a campaign: one bucket per kind of failure, with a repro, a report and all seeds.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::{Path, PathBuf},
};

use super::rundir;
use crate::{
    report::{
        Build,
        campaign::{base_text, below},
        origin,
    },
    scenario::{
        Scenario,
        file::Origin,
        values::{BugName, Seed},
    },
    search::{
        fuzz::{BestRun, Campaign, Failure, FinishedRun},
        shrink::written,
    },
    shown::ShowPath,
};

/// How many of its first runs a bucket keeps whole. One bucket may have several causes, and a learning strategy cannot
/// draw a run again from its seed.
pub(crate) const KEPT_RUNS: u64 = 20;

/// The name of a kept run in its bucket.
pub fn run_file(index: u64) -> String {
    format!("run-{index}.json")
}

/// Whether `run_file` gives such a name.
pub fn is_run_file(name: &str) -> bool {
    let index = name.strip_prefix("run-").and_then(|it| it.strip_suffix(".json"));
    index.and_then(|it| it.parse().ok()).is_some_and(|index| run_file(index) == name)
}

/// The result directory of one campaign.
pub struct CampaignDir {
    dir: PathBuf,
    build: Build,
}

impl CampaignDir {
    /// Creates the directory below `out`, and lets the link `fuzz/latest` point to it. Fails if it cannot be written.
    pub fn begin(out: &Path, campaign: &Campaign) -> Result<CampaignDir, String> {
        let fuzz = out.join("fuzz");
        let failed = |error: io::Error| rundir::no_place(&fuzz, &error);
        fs::create_dir_all(&fuzz).map_err(failed)?;
        let (base, shard) = (campaign.base, campaign.shard);
        let part = if shard.of == 1 { String::new() } else { format!("-{}of{}", shard.nth, shard.of) };
        for nth in 1..10_000 {
            let again = if nth == 1 { String::new() } else { format!("-{nth}") };
            let dir = fuzz.join(format!("{}{part}{again}", base_text(Seed(base)).trim_start_matches("0x")));
            match fs::create_dir(&dir) {
                Ok(()) => {
                    rundir::point_to(&fuzz.join("latest"), &dir);
                    return Ok(CampaignDir { dir, build: Build::this() });
                }
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(failed(error)),
            }
        }
        Err(format!("{} contains too many campaigns with base {}", fuzz.shown(), base_text(Seed(base))))
    }

    /// The path of the directory.
    pub fn place(&self) -> &Path {
        &self.dir
    }

    /// The directory of the bucket for a kind of failure.
    pub fn bucket(&self, kind: &str) -> PathBuf {
        self.dir.join(below(kind))
    }

    /// Adds a failing run to the `seeds.txt` of its bucket: index, seed and scenario.
    pub fn note(&self, kind: &str, tried: &FinishedRun) -> Result<(), String> {
        let file = self.bucket(kind).join("seeds.txt");
        let line = format!("{} {:#x} {}\n", tried.index, tried.seed, tried.scenario.name);
        let append = || -> io::Result<()> {
            fs::create_dir_all(self.bucket(kind))?;
            OpenOptions::new().create(true).append(true).open(&file)?.write_all(line.as_bytes())
        };
        append().map_err(|error| format!("{} cannot be written: {error}", file.shown()))
    }

    /// Writes a file of a bucket, atomically.
    pub fn keep(&self, kind: &str, name: &str, text: &str) -> Result<(), String> {
        write_file(&self.bucket(kind).join(name), text)
    }

    /// A failing run as a scenario that reproduces it: with its seed, planted bugs and origin.
    pub fn repro(&self, campaign: &Campaign, best: &BestRun, failure: &Failure, kind: &str) -> Scenario {
        let mut scenario = Scenario::clone(&best.scenario);
        scenario.seed = Some(Seed(best.seed));
        scenario.schema = None;
        // A goal belongs to the whole scenario. The smallest case need not reach it.
        scenario.properties.retain(|it| it.event.is_none());
        for bug in campaign.museum.bugs().map(BugName) {
            if !scenario.plant.contains(&bug) {
                scenario.plant.push(bug);
            }
        }
        let build = origin::build_entries(&self.build, &scenario);
        scenario.origin = Some(Origin {
            found_by: Some(format!("trial fuzz --seed {}", base_text(Seed(campaign.base)))),
            seed: Some(Seed(best.seed)),
            index: Some(best.index),
            build,
            // A replay runs all checks. If the campaign left some out, the replay may wait longer for the cluster to
            // settle, and its trace may differ.
            trace_hash: Some(best.digest.clone())
                .filter(|hash| !hash.is_empty() && campaign.without.is_empty()),
            bucket: Some(failure.kind()),
            cause: Some(kind.into()),
            report_first: scenario.origin.take().and_then(|it| it.report_first),
            ..Origin::default()
        });
        scenario
    }
}

/// The text of a repro file.
pub fn text(scenario: &Scenario) -> String {
    written(scenario)
}

/// Writes a file atomically: writes a temporary file and renames it. Creates missing directories.
pub fn write_file(file: &Path, text: &str) -> Result<(), String> {
    let draft = file.with_extension(format!("{}.part", std::process::id()));
    let write = || -> io::Result<()> {
        if let Some(dir) = file.parent() {
            fs::create_dir_all(dir)?;
        }
        let mut out = fs::File::create(&draft)?;
        if let Ok(replaced) = fs::metadata(file) {
            // Some file systems have no permissions.
            let _ = out.set_permissions(replaced.permissions());
        }
        out.write_all(text.as_bytes())?;
        // Some file systems report a full disk only here.
        out.sync_all()?;
        fs::rename(&draft, file)
    };
    write().map_err(|error| {
        // The caller reports the first error.
        let _ = fs::remove_file(&draft);
        format!("{} cannot be written: {error}", file.shown())
    })
}
