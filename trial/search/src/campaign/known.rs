//! `--new-since`: reads which failures were known at another place.

use std::{
    path::Path,
    process::{Command, Output},
};

use trial_model::{encoding::decode, printable::printable};

use crate::{
    campaign::failures::list::{DamagedRepro, FOLDERS, FailureList, LIST},
    json,
    report::campaign::{CampaignSummary, Unreadable},
    shown::ShowPath,
};

/// The failures that are known at `place`: a campaign's directory or summary, a list of failures, a checkout with its
/// `regressions/`, or a revision of the git repository in the current directory. Repros there that cannot be read are
/// added to `damaged`.
pub fn known(place: &str, damaged: &mut Vec<DamagedRepro>) -> Result<FailureList, Unreadable> {
    let path = Path::new(place);
    if path.is_file() {
        return of_file(path);
    }
    if path.is_dir() {
        let summary = path.join("summary.json");
        return if summary.is_file() {
            of_file(&summary)
        } else {
            FailureList::below(path, damaged).map_err(Unreadable::Damaged)
        };
    }
    of_revision(place, damaged).map_err(Unreadable::Damaged)
}

fn of_file(path: &Path) -> Result<FailureList, Unreadable> {
    if path.extension().is_some_and(|ending| ending == "json") {
        return Ok(FailureList::of_campaign_in(&CampaignSummary::read(path)?, path.parent().unwrap_or(path)));
    }
    let text = json::text_of(path).map_err(Unreadable::Damaged)?;
    FailureList::listed(&text, &path.shown().to_string()).map_err(Unreadable::Damaged)
}

fn of_revision(revision: &str, damaged: &mut Vec<DamagedRepro>) -> Result<FailureList, String> {
    let commit = format!("{revision}^{{commit}}");
    let output = git(&["rev-parse", "--quiet", "--verify", "--end-of-options", &commit])?;
    if !output.status.success() {
        return Err(format!("there is no file, directory or git revision `{}`", printable(revision)));
    }
    let commit = String::from_utf8_lossy(&output.stdout).trim().to_string();
    let output = git(&["ls-tree", "-r", "-z", "--name-only", &commit, "--", FOLDERS[0], FOLDERS[1]])?;
    let mut all = FailureList::default();
    for name in String::from_utf8_lossy(&output.stdout).split_terminator('\0') {
        let shown = format!("{commit}:./{name}");
        let text = git(&["show", &shown])?;
        let text = decode(text.stdout).map_err(|why| format!("{revision}:{name}: {why}"));
        if name == LIST {
            all.0.extend(FailureList::listed(&text?, &format!("{revision}:{name}"))?.0);
        } else {
            all.add(Path::new(name), text, damaged);
        }
    }
    Ok(all)
}

/// The default for `--new-since`: the merge base of `HEAD` and the target branch. The target branch of a pull request
/// on GitHub is `GITHUB_BASE_REF`. Elsewhere the target branch is the default branch of `origin`.
pub fn merge_base() -> Option<String> {
    let asked = std::env::var("GITHUB_BASE_REF").ok().filter(|name| !name.is_empty());
    let upstream = asked.map_or("origin/HEAD".into(), |name| format!("origin/{name}"));
    let output = git(&["merge-base", "HEAD", &upstream]).ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_string())
}

/// The current commit: `GITHUB_SHA` if it is set, otherwise git's `HEAD`.
pub fn head() -> Option<String> {
    let output = git(&["rev-parse", "--verify", "HEAD"]).ok()?;
    let asked = std::env::var("GITHUB_SHA").ok().filter(|commit| !commit.is_empty());
    asked.or_else(|| {
        output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_string())
    })
}

fn git(args: &[&str]) -> Result<Output, String> {
    Command::new("git").args(args).output().map_err(|error| format!("git cannot be started: {error}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_place_is_refused() {
        let why =
            known("no/such/place", &mut Vec::new()).expect_err("a missing file of known failures is refused");
        assert_eq!(
            why,
            Unreadable::Damaged("there is no file, directory or git revision `no/such/place`".into())
        );
    }
}
