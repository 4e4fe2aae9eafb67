//! Runs past failures again before a campaign starts, to see whether they still pass.

use std::{
    path::{Path, PathBuf},
    sync::Mutex,
};

use trial_model::museum::Museum;

use super::{Fuzz, desk::RunExecutor, pool::WorkerSlot, wire::JudgeEngine};
use crate::{
    cli::{
        Exit, Output,
        failures::{
            list::{FOLDERS, FailureList, is_failure, is_open, name_of},
            occurs::{self, Rerun},
        },
        input, variables,
    },
    report::{
        Verdict,
        campaign::{GoneFailure, Regression},
    },
    saved::findings::is_run_file,
    scenario::{Scenario, values::Seed},
    search::fuzz::{Corpus, StrategyKind},
    shown::ShowPath,
};

/// At most this many seeds are tried before the campaign to see whether an open failure still occurs.
const MOST_SEEDS: u64 = 300;

/// A scenario that failed in the past.
pub struct PastFailure {
    file: PathBuf,
    scenario: Scenario,
    /// It is known and not fixed.
    open: bool,
    /// It was made from a failure, and not written by hand.
    found: bool,
}

/// What running the past failures has shown.
#[derive(Clone, Debug, Default)]
pub struct PastResults {
    /// The results of those that are fixed.
    pub fixed: Vec<Regression>,
    /// The open ones that no longer occur.
    pub gone: Vec<GoneFailure>,
}

/// True if past failures run before the campaign.
pub fn go_first(it: &Fuzz) -> bool {
    !it.canary && !it.no_regressions
}

/// Prints a note for every file among the past failures that is not run. Without the note, its owner may think that the
/// file guards against a failure.
pub fn name_ignored(it: &Fuzz, output: &mut Output) {
    if !go_first(it) && it.strategy != StrategyKind::Corpus {
        return;
    }
    for folder in FOLDERS.iter().map(Path::new).filter(|folder| folder.is_dir()) {
        for file in input::walk(folder).unwrap_or_default().iter().filter(|file| is_ignored(file)) {
            output.note(&format!("{} is not run: the name of a repro ends with .repro.json\n", file.shown()));
        }
    }
}

/// True for a file that is not run, but may be meant as a past failure: `x.repro.json.bak`. False for notes, and for
/// the files that `trial` writes beside a repro in a bucket or in the directory of a run, if that one is there, too.
fn is_ignored(file: &Path) -> bool {
    const BESIDE: [&str; 4] = ["found.json", "result.json", "summary.json", "junit.xml"];
    let name = file.file_name().unwrap_or_default().to_string_lossy();
    let has_repro = || ["repro.json", "scenario.json"].iter().any(|it| file.with_file_name(it).is_file());
    let is_text = [".md", ".txt", ".jsonl.zst"].iter().any(|ending| name.ends_with(ending));
    !(input::is_scenario(file)
        || is_text
        || name.starts_with('.')
        || ((BESIDE.contains(&&*name) || is_run_file(&name)) && has_repro()))
}

/// Reads the past failures in the current directory that belong to shard `nth` of `of`. Refuses an invalid file.
///
/// A planted bug stands for one of the program, so failures run with it. Scenarios that were written by hand do not: many
/// planted bugs make them fail.
pub fn all(nth: u64, of: u64, planted: Museum, output: &mut Output) -> Result<Vec<PastFailure>, Exit> {
    let folders: Vec<PathBuf> = FOLDERS.iter().map(PathBuf::from).filter(|folder| folder.is_dir()).collect();
    let mut files = Vec::new();
    for folder in folders {
        // A folder without scenarios is no error: it may contain only the list of known kinds of failure.
        files.extend(input::files_below(&folder).map_err(|why| output.fail(Exit::Usage, &why))?);
    }
    let mine = files.into_iter().enumerate().filter(|(index, _)| *index as u64 % of == nth - 1);
    let read = mine.map(|(_, file)| {
        let scenario = input::load_quietly(&file, &[], output)?.scenario;
        let (open, found) = (is_open(&file), is_failure(&scenario));
        if !open {
            variables::require(&scenario, output)?;
        }
        Ok(PastFailure { scenario, file, open, found })
    });
    let read: Vec<PastFailure> = read.collect::<Result<_, Exit>>()?;
    let is_plain = planted.bugs().next().is_none();
    Ok(read.into_iter().filter(|once| is_plain || once.found).collect())
}

/// The past failures as a starting point for fuzzing strategies. Refuses an invalid file.
pub fn corpus(output: &mut Output) -> Result<Corpus, Exit> {
    let fixed = all(1, 1, Museum::default(), output)?.into_iter().filter(|once| !once.open);
    Ok(Corpus::of(fixed.map(|once| once.scenario)))
}

/// Runs the past failures, in parallel. None of them fails because of another one that is open in `kept`.
pub fn run(executor: &RunExecutor<'_>, all: Vec<PastFailure>, kept: &FailureList) -> PastResults {
    let waiting = Mutex::new(all.into_iter());
    let done = Mutex::new(PastResults::default());
    std::thread::scope(|scope| {
        for _ in 0..executor.campaign.jobs.max(1) {
            scope.spawn(|| {
                let mut worker = executor.worker();
                while (executor.keeps_waiting)() {
                    let next = waiting.lock().map(|mut all| all.next());
                    let Ok(Some(once)) = next else { return };
                    let (fixed, gone) = if once.open {
                        (None, no_longer(executor, &mut worker, once, kept))
                    } else {
                        (repeated(executor, &mut worker, once, kept), None)
                    };
                    if let Ok(mut done) = done.lock() {
                        done.fixed.extend(fixed);
                        done.gone.extend(gone);
                    }
                }
            });
        }
    });
    let mut done = done.into_inner().unwrap_or_default();
    done.fixed.sort_by(|one, other| one.file.cmp(&other.file));
    done.gone.sort_by(|one, other| one.name.cmp(&other.name));
    done
}

/// The verdict of one run of a past failure, and its reason. `None` after an interruption.
fn judged(
    executor: &RunExecutor<'_>,
    worker: &mut WorkerSlot,
    rerun: Rerun<'_>,
    seed: Seed,
) -> Option<(Verdict, Option<String>)> {
    let judged = executor.judge(worker, rerun.regression, seed, JudgeEngine::Direct);
    if !(executor.keeps_waiting)() {
        return None;
    }
    let (summary, noticed) = match judged {
        Ok(judged) => judged,
        Err(why) => return Some((Verdict::Fail, Some(why))),
    };
    if summary.verdict == Verdict::Fail && rerun.shows_only_others(seed, noticed) {
        return Some((Verdict::Pass, None));
    }
    let headline = summary.violations.first().map(|broken| broken.headline.clone());
    Some((summary.verdict, summary.because.or(headline)))
}

/// Runs a past failure that is fixed. `None` after an interruption.
fn repeated(
    executor: &RunExecutor<'_>,
    worker: &mut WorkerSlot,
    once: PastFailure,
    kept: &FailureList,
) -> Option<Regression> {
    let name = if once.found { name_of(&once.file) } else { once.scenario.name.clone() };
    let scenario = if once.found { occurs::as_regression(&once.scenario) } else { once.scenario };
    let seed = scenario.seed.unwrap_or(Seed(1));
    let rerun = Rerun { name: &name, regression: &scenario, planted: executor.campaign.museum, kept };
    let (verdict, because) = judged(executor, worker, rerun, seed)?;
    let because = because.filter(|_| verdict != Verdict::Pass);
    let file = once.file.shown().to_string();
    Some(Regression { name, file, verdict, because, was_fixed: once.found })
}

/// Runs an open failure with so many seeds that it would occur. `None` if it does, or after an interruption.
fn no_longer(
    executor: &RunExecutor<'_>,
    worker: &mut WorkerSlot,
    once: PastFailure,
    kept: &FailureList,
) -> Option<GoneFailure> {
    let seeds = occurs::enough_seeds(occurs::strength_of(&once.scenario)).min(MOST_SEEDS);
    let regression = occurs::as_regression(&once.scenario);
    let name = name_of(&once.file);
    let rerun = Rerun { name: &name, regression: &regression, planted: executor.campaign.museum, kept };
    let found = occurs::find(&regression, seeds, |seed| {
        Some(judged(executor, worker, rerun, seed)?.0 == Verdict::Fail)
    });
    let (None, seeds) = found? else { return None };
    Some(GoneFailure { name, seeds })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_notes_and_companions_are_ignored_in_silence() {
        let named =
            ["lost-record.json", "x.repro (1).json", "x.repro.json.bak", "x.repro.jsonc", "lost-record"];
        for name in named {
            assert!(is_ignored(&Path::new("regressions").join(name)), "{name}");
        }
        let silent = ["repro.json", "x.repro.json", "README.md", "known-buckets.txt", ".gitkeep"];
        for name in silent {
            assert!(!is_ignored(&Path::new("regressions").join(name)), "{name}");
        }
    }

    #[test]
    fn a_file_that_belongs_to_a_repro_is_named_only_without_it() {
        let bucket = std::env::temp_dir().join(format!("trial-bucket-{}", std::process::id()));
        std::fs::create_dir_all(&bucket).expect("a directory for the test");
        let found = bucket.join("found.json");
        let alone = is_ignored(&found);
        std::fs::write(bucket.join("repro.json"), "{}").expect("a file can be written");
        let beside = is_ignored(&found);
        std::fs::remove_dir_all(&bucket).expect("it was just created");
        assert_eq!((alone, beside), (true, false));
    }
}
