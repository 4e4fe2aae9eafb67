//! A campaign as test cases for JUnit: one suite for each scenario, one test case for each check that held, and one for
//! each kind of failure. Seeds have no test cases of their own, because thousands of them would hide the failures.

use super::{
    Bucket, CampaignSummary, Objection, RUN_CRASH, RUN_MEMORY, RUN_TIMEOUT, Regression, ScenarioRuns,
    base_text,
};
use crate::report::{
    Verdict,
    commands::path,
    test_report::{self, Outcome, TestCase, TestReport, TestSuite},
};

/// The XML document.
pub fn xml(summary: &CampaignSummary) -> String {
    test_report::junit(&tested(summary))
}

/// The test cases. If the campaign exits with another code than 0, at least one of them has not passed.
pub fn tested(summary: &CampaignSummary) -> TestReport {
    let mut suites: Vec<TestSuite> = summary.scenarios.iter().map(|ran| suite(summary, ran)).collect();
    let gone = summary.gone.iter().map(|it| TestCase::of(&it.name, Outcome::Passed, it.advice("trial")));
    let regressions = summary.regressions.iter().map(regression).chain(gone).collect();
    for (name, cases) in [("regressions", regressions), ("campaign", of_campaign(summary))] {
        if !cases.is_empty() {
            suites.push(TestSuite { name: name.into(), cases, ..TestSuite::default() });
        }
    }
    TestReport { name: "trial fuzz".into(), took_ms: summary.took_ms, suites }
}

fn suite(summary: &CampaignSummary, ran: &ScenarioRuns) -> TestSuite {
    let here: Vec<&Bucket> =
        summary.buckets.iter().filter(|bucket| bucket.times.contains_key(&ran.name)).collect();
    let facts = [
        ("base", base_text(summary.what.base)),
        ("seeds", ran.runs.to_string()),
        ("shard", summary.shard()),
        ("build", summary.build.to_string()),
    ];
    let own = [RUN_TIMEOUT, RUN_MEMORY, RUN_CRASH];
    let held = ran.checks.iter().map(String::as_str).chain(own);
    let held = held.filter(|check| !here.iter().any(|bucket| is_broken(check, bucket)));
    let mut cases: Vec<TestCase> = held.map(|check| of_check(ran, check)).collect();
    cases.extend(here.iter().map(|bucket| of_bucket(summary, bucket)));
    // Random clusters are no system that anyone needs.
    let against = ran
        .against
        .iter()
        .filter(|it| !summary.what.scenarios.is_empty() || it.requirement.starts_with(super::OF_EXCUSE));
    cases.extend(against.map(|Objection { requirement, runs, seed, headline }| {
        let why = format!("not required, and broken by {runs} runs; with seed {seed}, {headline}");
        TestCase::of(requirement, Outcome::Skipped, why)
    }));
    let findings = ran.client_findings.iter().zip(ran.finding_lines());
    let findings = findings.filter(|it| !ran.checks.contains(&it.0.requirement));
    cases.extend(findings.map(|(it, why)| TestCase::of(&it.requirement, Outcome::Skipped, why)));
    let outcome = if ran.is_inconclusive() { Outcome::Undecided } else { Outcome::Skipped };
    cases.extend(ran.why_inconclusive().map(|why| TestCase::of("verdict", outcome, why)));
    cases.extend(ran.why_unchecked().map(|why| TestCase::of("results", Outcome::Skipped, why)));
    TestSuite {
        name: ran.name.clone(),
        took_ms: ran.took_ms,
        properties: facts
            .into_iter()
            .chain(ran.requests.properties())
            .chain(here.iter().map(|it| ("bucket", it.kind.clone())))
            .collect(),
        cases,
        output: String::new(),
    }
    .with_programs_first(&ran.checks)
}

/// A check that has held in no run is skipped.
fn of_check(ran: &ScenarioRuns, check: &str) -> TestCase {
    match ran.not_held.get(check).filter(|it| it.runs == ran.runs) {
        Some(it) => TestCase::of(check, Outcome::Skipped, format!("held in no run; {}", it.why)),
        None => TestCase::passed(check),
    }
}

/// Whether a check has failed in a run of this bucket.
fn is_broken(check: &str, bucket: &Bucket) -> bool {
    let mut noticed = bucket.noticed.iter().map(|kind| trial_library::bucket::check_of(kind));
    bucket.check() == check || noticed.any(|noticed| noticed == check)
}

/// The test case of a kind of failure has its name: several kinds may violate the same check.
fn of_bucket(summary: &CampaignSummary, bucket: &Bucket) -> TestCase {
    let is_deterministic = bucket.parts.is_empty();
    let (outcome, message) = match () {
        () if summary.what.canary && is_deterministic => (Outcome::Passed, "the planted bug is found".into()),
        () if bucket.counts() || !is_deterministic => match &bucket.back {
            Some(name) => (Outcome::Failed, format!("{name} is back: {}", bucket.headline)),
            None => (Outcome::Failed, bucket.headline.clone()),
        },
        () if bucket.is_of_machine() => {
            (Outcome::Skipped, format!("only once, so the machine was in trouble: {}", bucket.headline))
        }
        () => (Outcome::Skipped, format!("known before: {}", bucket.headline)),
    };
    let (kind, details) = match outcome {
        Outcome::Failed => (bucket.kind.clone(), summary.report(bucket, "trial", bucket.place())),
        _ => (String::new(), String::new()),
    };
    TestCase { kind, details, ..TestCase::of(&bucket.kind, outcome, message) }
}

fn regression(it: &Regression) -> TestCase {
    // The test case is named after the file, because several repros may have the same name.
    let outcome = match it.verdict {
        Verdict::Pass => return TestCase::passed(&it.file),
        Verdict::Fail => Outcome::Failed,
        Verdict::Inconclusive => Outcome::Undecided,
    };
    let because = it.because.as_deref().unwrap_or("a check is violated");
    let back = if it.was_fixed && outcome == Outcome::Failed { "it was fixed, and is back: " } else { "" };
    let details = format!("repeat with: trial run {}", path(&it.file));
    TestCase { details, ..TestCase::of(&it.file, outcome, format!("{back}{because}")) }
}

/// What keeps a campaign without failures from passing.
fn of_campaign(summary: &CampaignSummary) -> Vec<TestCase> {
    let missing: Vec<String> = summary.missing().iter().map(u64::to_string).collect();
    let is_missed = summary.what.canary && summary.counted().next().is_none();
    let mut cases = Vec::new();
    let mut undecided = |name: &str, why: &str| cases.push(TestCase::of(name, Outcome::Undecided, why));
    if summary.interrupted {
        undecided("interrupted", "the campaign was interrupted before its end");
    }
    if summary.runs == 0 {
        undecided("runs", "there was no run");
    }
    if !summary.broken.is_empty() && summary.counted().next().is_none() {
        let names: Vec<&str> = summary.broken.iter().map(String::as_str).collect();
        undecided("programs", &format!("the programs of {} do not work without faults", names.join(", ")));
    }
    // The summary of a single shard has not been merged with the others yet, so they are not missing.
    if summary.shards.len() > 1 && !missing.is_empty() {
        undecided("shards", &format!("missing: shard {} of {}", missing.join(", "), summary.of));
    }
    if is_missed && !summary.interrupted {
        cases.push(TestCase::of("canary", Outcome::Failed, "the planted bug was not found"));
    }
    cases
}

#[cfg(test)]
mod tests {
    use super::{super::tests::one, *};

    #[test]
    fn each_check_is_a_test_case_and_failures_contain_the_report() {
        let mut it = one(2);
        it.buckets[0].report = "gone \u{1b}[31m<b> & more\n".into();
        it.regressions.push(Regression {
            name: "old".into(),
            file: "old.repro.json".into(),
            verdict: Verdict::Inconclusive,
            because: Some("x occurred 0 of 1 times".into()),
            was_fixed: false,
        });
        let text = xml(&it);
        for expected in [
            r#"<testsuites name="trial fuzz" tests="6" failures="1" errors="1" time="615.000">"#,
            r#"<testsuite name="leader-crash" tests="5" failures="1" errors="0" skipped="0" time="20.000">"#,
            r#"<property name="base" value="1273098364"/>"#,
            r#"<property name="seeds" value="500"/>"#,
            r#"<property name="shard" value="2/4"/>"#,
            r#"<property name="build" value="trial 0.1.0, build 4be1f07c"/>"#,
            "trial explain buckets/acked_records_are_readable-3f7a\n",
            r#"<property name="bucket" value="acked_records_are_readable/3f7a"/>"#,
            r#"message="an acknowledged record is gone" type="acked_records_are_readable/3f7a">"#,
            "&amp; more",
            r#"<testcase name="no_panics" classname="leader-crash"/>"#,
            r#"<testcase name="run_memory" classname="leader-crash"/>"#,
            r#"<error message="x occurred 0 of 1 times">repeat with: trial run old.repro.json</error>"#,
        ] {
            assert!(text.contains(expected), "unexpected output: {expected}\n{text}");
        }
        assert!(!text.contains('\u{1b}'), "unexpected output:\n{text}");
        it.buckets[0].new = Some(false);
        let text = xml(&it);
        assert!(
            text.contains(r#"<skipped message="known before: an acknowledged record is gone"/>"#),
            "unexpected output:\n{text}"
        );
    }

    #[test]
    fn each_kind_of_failure_has_its_own_test_case_and_message() {
        let mut it = one(1);
        let other = Bucket {
            kind: "acked_records_are_readable/77aa".into(),
            headline: "another record is gone".into(),
            ..it.buckets[0].clone()
        };
        it.buckets.push(other);
        let report = tested(&it);
        let failed: Vec<(&str, &str)> = report
            .cases()
            .filter(|case| case.outcome == Outcome::Failed)
            .map(|case| (case.name.as_str(), case.message.as_str()))
            .collect();
        assert_eq!(
            failed,
            [
                ("acked_records_are_readable/3f7a", "an acknowledged record is gone"),
                ("acked_records_are_readable/77aa", "another record is gone"),
            ]
        );
        assert!(
            report.cases().all(|case| case.name != "acked_records_are_readable"),
            "the check did not hold"
        );
    }

    /// A build that is red has a red test case, and a green one has none.
    #[test]
    fn the_test_cases_agree_with_the_exit_code() {
        let good = |change: &dyn Fn(&mut CampaignSummary)| {
            let mut it = one(1);
            change(&mut it);
            tested(&it).is_good()
        };
        let regression = |verdict| {
            let (name, file) = ("a".to_string(), "a".to_string());
            Regression { name, file, verdict, because: None, was_fixed: false }
        };
        let bad: [&dyn Fn(&mut CampaignSummary); 8] = [
            &|_| {},
            &|it| {
                (it.buckets[0].new, it.buckets[0].parts) = (Some(false), vec![("here".into(), "aa".into())])
            },
            &|it| (it.buckets, it.interrupted) = (Vec::new(), true),
            &|it| (it.buckets, it.runs) = (Vec::new(), 0),
            &|it| (it.buckets, it.shards) = (Vec::new(), vec![1, 2]),
            &|it| (it.buckets, it.what.canary) = (Vec::new(), true),
            &|it| (it.buckets, it.regressions) = (Vec::new(), vec![regression(Verdict::Inconclusive)]),
            &|it| (it.buckets, it.regressions) = (Vec::new(), vec![regression(Verdict::Fail)]),
        ];
        assert_eq!(bad.map(good), [false; 8]);
        let fine: [&dyn Fn(&mut CampaignSummary); 4] = [
            &|it| it.buckets.clear(),
            &|it| it.buckets[0].new = Some(false),
            &|it| it.what.canary = true,
            &|it| (it.buckets, it.regressions) = (Vec::new(), vec![regression(Verdict::Pass)]),
        ];
        assert_eq!(fine.map(good), [true; 4]);
    }
}
