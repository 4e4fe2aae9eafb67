//! The failures that a repository keeps, and whether they are fixed.
//!
//! The folder of a repro says its state. `regressions/open/` has failures that are known and not fixed, `regressions/`
//! those that are fixed. `regressions/known-buckets.txt` names further open ones, without a repro.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use trial_sim::judge::failure::without_origin;

use super::renamed::FormerRepro;
use crate::{
    explain::{former_names, has_identity_hash, is_program_failure, is_requirement, program_words},
    json,
    report::campaign::CampaignSummary,
    scenario::{Scenario, file::Origin, named},
    shown::ShowPath,
};

/// The folders with the repros of failures.
pub const FOLDERS: [&str; 2] = ["regressions", "scenarios/regressions"];
/// The folder below them with the repros of open failures.
pub const OPEN: &str = "open";
/// A list of open failures without repros, one a line.
pub const LIST: &str = "regressions/known-buckets.txt";

/// Whether a failure still occurs, as far as its owners know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    /// It is known and not fixed. It does not break the build.
    Open,
    /// It is fixed. If it comes back, it is the most important failure of all.
    Fixed,
}

/// A failure that a repository keeps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeptFailure {
    /// The name of its file without the ending, or its line in a list.
    pub name: String,
    /// The state.
    pub state: State,
    /// Its repro. `None` if only a list names it.
    pub file: Option<PathBuf>,
    /// The name of its cause, such as `truncated-committed`. Older repros have none.
    pub cause: Option<String>,
    /// For a broken requirement with a repro: the name of its scenario.
    pub scenario: Option<String>,
    /// What checks report about it: `CHECK/HASH`.
    pub noticed: BTreeSet<String>,
    /// The date since when it has this state.
    pub since: Option<String>,
    /// What its owners have written about it, such as the number of a ticket.
    pub ticket: Option<String>,
    /// Its repro, if it is the failure of a program and may have another name now.
    pub former: Option<Arc<FormerRepro>>,
}

impl KeptFailure {
    /// Whether a kind of failure of a campaign is this one. `noticed` is what the checks have reported about it.
    fn is(&self, kind: &str, noticed: &BTreeSet<String>) -> bool {
        if is_program_failure(kind) {
            return self.is_of_program(kind, noticed);
        }
        if self.is_of_requirement(kind)
            || former_names(kind).contains(self.cause.as_ref().unwrap_or(&self.name))
        {
            return true;
        }
        match &self.cause {
            Some(cause) if self.scenario.is_some() => cause == kind || self.noticed.contains(kind),
            // A run that could not be explained has the name of its violation.
            Some(cause) => cause == kind || self.noticed.contains(kind) || noticed.contains(cause),
            None => self.name == kind || self.noticed.iter().any(|it| it == kind || noticed.contains(it)),
        }
    }

    /// Whether this is that failure of a program.
    fn is_of_program(&self, kind: &str, noticed: &BTreeSet<String>) -> bool {
        let name = self.cause.as_ref().unwrap_or(&self.name);
        name == kind
            || match (&self.file, &self.former) {
                // A fixed repro shows nothing.
                (Some(file), Some(former)) => self.state == State::Open && former.shows(file, kind),
                (Some(_), None) => false,
                // Earlier versions kept only the first words of a message. A single word is the type of an exception.
                (None, _) => {
                    let words = program_words(name).filter(|_| without_origin(name) == name);
                    let is_message = words.is_some_and(|it| it.matches('-').count() >= 2);
                    noticed.contains(name)
                        || without_origin(kind) == name
                        || is_message && has_identity_hash(kind) && kind.starts_with(&format!("{name}-"))
                }
            }
    }

    /// Whether this is the broken requirement of a bucket, under a shorter name. The name from `trial shrink` lacks the
    /// scenario, and that from an earlier version also the cause. A line of a list then stands for all scenarios.
    fn is_of_requirement(&self, kind: &str) -> bool {
        let (name, scenario) = (self.cause.as_ref().unwrap_or(&self.name), self.scenario.as_deref());
        let is_here = scenario.map_or(kind.contains(IN), |it| kind.ends_with(&in_scenario("", it)));
        (scenario.is_some() || self.file.is_none()) && is_here && kind.starts_with(&format!("{name}-"))
    }

    /// A failure that only a list names.
    fn of_line(name: &str, ticket: &str) -> KeptFailure {
        KeptFailure {
            name: name.into(),
            state: State::Open,
            file: None,
            cause: None,
            scenario: None,
            noticed: BTreeSet::from([name.into()]),
            since: None,
            ticket: (!ticket.is_empty()).then(|| ticket.into()),
            former: None,
        }
    }

    /// The failure that a repro shows. `None` if the file does not come from a failure. Fails if the text is damaged.
    pub fn of_repro(file: &Path, text: &str) -> Result<Option<KeptFailure>, String> {
        let mut value = json::value(text)?;
        let origin = value.get_mut("origin").map(serde_json::Value::take).unwrap_or_default();
        let is_required = |origin: &Origin| {
            origin.bucket.iter().any(|it| is_requirement(trial_library::bucket::check_of(it)))
        };
        let origin: Option<Origin> =
            crate::scenario::part_from_json(&origin).map_err(|why| format!("`origin`: {why}"))?;
        let origin = origin.filter(|it| it.bucket.is_some() || it.cause.is_some());
        Ok(origin.map(|origin| KeptFailure {
            name: name_of(file),
            state: if is_open(file) { State::Open } else { State::Fixed },
            file: Some(file.into()),
            scenario: value["name"].as_str().filter(|_| is_required(&origin)).map(String::from),
            former: origin
                .cause
                .as_ref()
                .or(origin.bucket.as_ref())
                .and_then(|it| FormerRepro::of(it, text))
                .map(Arc::new),
            cause: origin.cause,
            noticed: origin.bucket.into_iter().collect(),
            since: origin.since,
            ticket: origin.ticket,
        }))
    }
}

const IN: &str = "-in-";

/// The name of a broken requirement with this cause in this scenario.
fn in_scenario(cause: &str, scenario: &str) -> String {
    format!("{cause}{IN}{}", scenario.replace(|it: char| !it.is_ascii_alphanumeric() && it != '_', "-"))
}

/// The name of the bucket for a cause in a given scenario. What a scenario requires is a failure of that scenario alone.
pub fn kind_in(check: &str, cause: &str, scenario: &Scenario) -> String {
    if is_requirement(check) { in_scenario(cause, &scenario.name) } else { cause.into() }
}

/// Whether a file is in a folder of open failures.
pub fn is_open(file: &Path) -> bool {
    // The first folder also ends the path of the second one.
    file.ancestors().any(|dir| dir.ends_with(Path::new(FOLDERS[0]).join(OPEN)))
}

/// Whether a scenario was made from a failure.
pub fn is_failure(scenario: &Scenario) -> bool {
    scenario.origin.as_ref().is_some_and(|it| it.bucket.is_some() || it.cause.is_some())
}

/// The name of a failure's file. A file with a general name is called after its folder.
pub fn name_of(file: &Path) -> String {
    let name = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let own = name(file);
    let short = [".repro.json", ".scenario.json", ".json"].iter().find_map(|ending| own.strip_suffix(ending));
    match short {
        Some("repro" | "scenario") => file.parent().map(name).unwrap_or(own),
        Some(short) => short.into(),
        None => own,
    }
}

/// What a campaign has to do with a failure that is kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Standing<'a> {
    /// No kept failure is like it.
    New,
    /// It is known and not fixed.
    Known,
    /// It was fixed.
    Back(&'a KeptFailure),
}

/// A repro that cannot be read.
#[derive(Debug)]
pub struct DamagedRepro {
    pub file: PathBuf,
    /// A sentence that names the file.
    pub why: String,
}

/// The failures that a repository keeps.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FailureList(pub Vec<KeptFailure>);

impl FailureList {
    /// Adds the failure of a file. A file with another name than a repro's counts if it is one, and may be anything else.
    pub fn add(&mut self, file: &Path, text: Result<String, String>, damaged: &mut Vec<DamagedRepro>) {
        let named = |why| format!("{}: {why}", file.shown());
        match text.and_then(|text| KeptFailure::of_repro(file, &text).map_err(named)) {
            Ok(failure) => self.0.extend(failure),
            Err(why) if named::is_scenario(file) => damaged.push(DamagedRepro { file: file.into(), why }),
            Err(_) => {}
        }
    }

    /// The failures that are kept below `dir`, the root of a repository.
    pub fn below(dir: &Path, damaged: &mut Vec<DamagedRepro>) -> Result<FailureList, String> {
        let mut all = FailureList::default();
        for folder in FOLDERS.iter().map(|folder| dir.join(folder)).filter(|folder| folder.is_dir()) {
            for file in named::walk(&folder)? {
                all.add(&file, json::text_of(&file), damaged);
            }
        }
        let list = dir.join(LIST);
        if list.is_file() {
            all.0.extend(FailureList::listed(&json::text_of(&list)?, &list.shown().to_string())?.0);
        }
        Ok(all)
    }

    /// Parses a list with one open failure per line. `#` begins a comment.
    pub fn listed(text: &str, shown: &str) -> Result<FailureList, String> {
        let mut all = Vec::new();
        // Some editors end lines with a carriage return alone.
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
        for (nth, line) in text.lines().enumerate() {
            let (name, ticket) = line.split_once('#').unwrap_or((line, ""));
            let name = name.trim();
            if name.is_empty() {
                continue;
            }
            let plain = |c: char| c.is_ascii_alphanumeric() || "_/-".contains(c);
            if !name.chars().all(plain) {
                return Err(format!(
                    "{shown}:{}: `{name}` is not a kind of failure; expected a name such as truncated-committed or \
                     no_panics/3f7a",
                    nth + 1
                ));
            }
            all.push(KeptFailure::of_line(name, ticket.trim()));
        }
        Ok(FailureList(all))
    }

    /// The failures that a campaign has found, as open ones.
    pub fn of_campaign(summary: &CampaignSummary) -> FailureList {
        let kept = summary.buckets.iter().map(|bucket| {
            let noticed = bucket.noticed.iter().cloned().chain([bucket.kind.clone()]).collect();
            KeptFailure { noticed, ..KeptFailure::of_line(&bucket.kind, "") }
        });
        FailureList(kept.collect())
    }

    /// The same for a campaign in `dir`. A bucket whose name may be of an earlier version counts for what its repro shows.
    pub(crate) fn of_campaign_in(summary: &CampaignSummary, dir: &Path) -> FailureList {
        let mut all = FailureList::of_campaign(summary);
        for (kept, bucket) in all.0.iter_mut().zip(&summary.buckets) {
            let file = dir.join(&bucket.repro);
            if !summary.build.is_this()
                && let Some(former) =
                    json::text_of(&file).ok().and_then(|text| FormerRepro::of(&bucket.kind, &text))
            {
                (kept.file, kept.former) = (Some(file), Some(Arc::new(former)));
            }
        }
        all
    }

    /// What a kind of failure of a campaign is. `noticed` is what the checks have reported about it.
    pub fn standing(&self, kind: &str, noticed: &BTreeSet<String>) -> Standing<'_> {
        // An exact name saves the runs of repros from earlier versions.
        if self.in_state(State::Open).any(|it| it.cause.as_deref() == Some(kind)) {
            return Standing::Known;
        }
        let like = |state: State| self.0.iter().find(|it| it.state == state && it.is(kind, noticed));
        match (like(State::Open), like(State::Fixed)) {
            (Some(_), _) => Standing::Known,
            (None, Some(fixed)) => Standing::Back(fixed),
            (None, None) => Standing::New,
        }
    }

    /// Whether a kind of failure is open, and is not the failure called `own`.
    pub(crate) fn is_open_beside(&self, own: &str, kind: &str, noticed: &BTreeSet<String>) -> bool {
        let like = || self.0.iter().filter(|it| it.is(kind, noticed));
        like().any(|it| it.state == State::Open) && like().all(|it| it.name != own)
    }

    /// The failures in this state.
    pub fn in_state(&self, state: State) -> impl Iterator<Item = &KeptFailure> {
        self.0.iter().filter(move |it| it.state == state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(list: &FailureList) -> Vec<&str> {
        list.0.iter().map(|it| it.name.as_str()).collect()
    }

    #[test]
    fn a_list_has_one_failure_per_line() {
        let list = FailureList::listed("# known\nno_panics/0a1b  # ticket 7\n\nappended-twice\n", "it")
            .expect("the list of known failures is valid");
        assert_eq!(names(&list), ["no_panics/0a1b", "appended-twice"]);
        assert_eq!(list.0[0].ticket.as_deref(), Some("ticket 7"));
        let mac = FailureList::listed("# known\rno_panics/0a1b\rrun_timeout\r", "it");
        assert_eq!(mac.map(|list| list.0.len()), Ok(2));
        let why = FailureList::listed("\nno panics\n", "it").expect_err("a space is refused");
        assert!(
            why.starts_with("it:2: `no panics` is not a kind of failure; expected a name such as"),
            "{why}"
        );
    }

    #[test]
    fn the_folder_of_a_repro_says_whether_it_is_fixed() {
        let text =
            "\u{feff}{ // a comment\n \"origin\": { \"bucket\": \"no_panics/0a1b\", \"cause\": \"x-y\" }, }";
        let text = trial_model::encoding::decode(text.into()).expect("it is text");
        let kept = |file: &str| {
            KeptFailure::of_repro(Path::new(file), &text).expect("it is JSON").expect("it has an origin")
        };
        assert_eq!(kept("regressions/open/lost.repro.json").state, State::Open);
        assert_eq!(kept("regressions/lost.repro.json").state, State::Fixed);
        assert_eq!(kept("/a/b/scenarios/regressions/open/lost/repro.json").name, "lost");
        assert_eq!(KeptFailure::of_repro(Path::new("regressions/x"), "{}"), Ok(None));
    }

    #[test]
    fn an_open_failure_is_known_and_a_fixed_one_is_back() {
        let noticed = |names: &[&str]| names.iter().map(|name| name.to_string()).collect::<BTreeSet<_>>();
        let repro = |state, cause: Option<&str>| KeptFailure {
            state,
            cause: cause.map(str::to_string),
            ..KeptFailure::of_line("isr_members_agree/e708", "")
        };
        let list = FailureList(vec![repro(State::Open, None), repro(State::Fixed, Some("appended-twice"))]);
        // The first versions named a failure after the check that had noticed it.
        let seen = noticed(&["candidates_have_all_committed/3a35", "isr_members_agree/e708"]);
        assert_eq!(list.standing("committed-without-waiting", &seen), Standing::Known);
        assert_eq!(
            list.standing("appended-twice", &noticed(&["no_duplicates/0001"])),
            Standing::Back(&list.0[1])
        );
        // A run whose cause was not found has only the name of the violation.
        let unexplained = FailureList(vec![repro(State::Open, Some("appended-twice"))]);
        assert_eq!(unexplained.standing("isr_members_agree/e708", &noticed(&[])), Standing::Known);
        assert_eq!(list.standing("voted-twice", &noticed(&["quorum_roles_are_valid/0001"])), Standing::New);
        let both = FailureList(vec![repro(State::Fixed, None), repro(State::Open, None)]);
        assert_eq!(both.standing("isr_members_agree/e708", &noticed(&[])), Standing::Known);
    }
}
