//! The text about a campaign that a terminal shows.

use std::path::Path;

use super::{Bucket, CampaignSummary};
use crate::report::{
    Verdict,
    commands::{joined, path, program},
    words::{clock, counted, long, shortened, wrapped},
};

/// The maximum width of the lines of [`unreached`].
const COLUMNS: usize = 100;
/// With fewer runs than this, most rare events are missing by chance, so missing events are not listed.
const ENOUGH_RUNS: u64 = 100;

/// A line for each kind of failure, the most important first, followed by the report of the first one. `place` is the
/// directory that contains the buckets.
pub fn text(summary: &CampaignSummary, place: impl AsRef<Path>) -> String {
    let mut text = head(summary);
    text.extend(super::cost::lines(summary).iter().map(|line| format!("  {line}\n")));
    for objection in summary
        .request_lines()
        .into_iter()
        .chain(summary.objections())
        .chain(summary.excuses())
        .chain(summary.starts.sentence())
    {
        text += &wrapped(&objection, COLUMNS - 2, 20)
            .iter()
            .map(|line| format!("  {line}\n"))
            .collect::<String>();
    }
    if !summary.assertions.is_empty() {
        let missed: Vec<&str> =
            summary.assertions.iter().filter(|it| *it.1 == 0).map(|it| it.0.as_str()).collect();
        let all = summary.assertions.len();
        text += &format!("  {} of {all} goals of assertions are reached\n", all - missed.len());
        text += &named("  never reached", &missed, "; ");
    }
    for (nth, bucket) in summary.buckets.iter().enumerate() {
        text += &line(nth, bucket, summary.interrupted);
        let other = summary.kinds.probably_with(&bucket.kind);
        if let Some(other) = other.filter(|other| summary.buckets.iter().any(|it| it.kind == *other)) {
            text += &format!("    probably one bug with {other}\n");
        }
    }
    for it in summary.regressed() {
        let because = it.because.as_deref().unwrap_or("a check is violated");
        let verdict = if it.was_fixed && it.verdict == Verdict::Fail { "BACK" } else { it.verdict.name() };
        text += &format!(
            " {verdict}  regression {}   {because}   {} run {}\n",
            it.name,
            program(),
            path(&it.file)
        );
    }
    for it in &summary.gone {
        text += &format!("{}\n", it.advice(program()));
    }
    // The owner of a known failure has read its report.
    if let Some(worst) = summary.counted().next() {
        text += &format!("\n{}", summary.report(worst, program(), joined(place, worst.place())));
    } else {
        text.extend(summary.scenarios.iter().map(super::met::text));
    }
    text
}

/// The kinds of events and the situations that no run reached: the campaign says nothing about them. One line each,
/// with as many names as fit.
pub fn unreached(summary: &CampaignSummary) -> String {
    // These are events of the cluster. For programs, `text` says what they have never met.
    if summary.runs < ENOUGH_RUNS || summary.scenarios.iter().any(|it| !super::met::text(it).is_empty()) {
        return String::new();
    }
    let situations: Vec<&str> = summary.unreached.iter().map(String::as_str).collect();
    named("events that never occurred", &summary.never(), ", ")
        + &named("situations never reached", &situations, "; ")
}

fn named(what: &str, names: &[&str], between: &str) -> String {
    let line = |shown: usize| {
        let more = match names.len() - shown {
            0 => String::new(),
            more => format!("{between}{more} more"),
        };
        format!("{what}: {}{more}", names[..shown].join(between))
    };
    let fits = |shown: &usize| line(*shown).chars().count() <= COLUMNS;
    match names.len() {
        0 => String::new(),
        all => line((1..=all).rev().find(fits).unwrap_or(1)) + "\n",
    }
}

/// The totals: failures, runs and times.
fn head(summary: &CampaignSummary) -> String {
    let interrupted = if summary.interrupted { "interrupted: " } else { "" };
    let cost = format!(
        "{}   {} simulated in {}",
        summary.runs_text(),
        long(summary.simulated_ms),
        clock(summary.took_ms)
    );
    let mut text = format!("{interrupted}{} in {cost}\n", summary.outcome());
    let missing: Vec<String> = summary.missing().iter().map(u64::to_string).collect();
    if summary.shards.len() > 1 && !missing.is_empty() {
        text += &format!("missing: shard {} of {}\n", missing.join(", "), summary.of);
    }
    let regressions = summary.regressions.len();
    let failed = summary.regressed().count();
    if regressions > 0 {
        text += &format!("regressions: {} of {regressions} passed\n", regressions - failed);
    }
    text
}

fn line(nth: usize, bucket: &Bucket, is_interrupted: bool) -> String {
    let faults = match &bucket.shrunk {
        Some(cut) if cut.faults != bucket.faults => format!("{} → {} faults", bucket.faults, cut.faults),
        Some(cut) => counted(cut.faults, "fault"),
        None => counted(bucket.faults, "fault"),
    };
    let mark = match bucket.new {
        _ if bucket.back.is_some() => "   BACK",
        Some(true) => "   new",
        Some(false) => "   known",
        None => "",
    };
    let seen = usize::try_from(bucket.seen()).unwrap_or(usize::MAX);
    let mut text = format!(
        " {}  {:<44} {:>9}   {:<24} {:<15} {}/report.txt{mark}\n",
        nth + 1,
        bucket.kind,
        counted(seen, "run"),
        shortened(&bucket.scenario, 24),
        faults,
        bucket.place()
    );
    let messages = bucket.messages.lines();
    for message in
        messages.iter().chain((messages.is_empty() && bucket.focus.is_some()).then_some(&bucket.headline))
    {
        text.extend(wrapped(message, COLUMNS - 4, 4).iter().map(|line| format!("    {line}\n")));
    }
    let names: Vec<&str> = bucket.other_names().collect();
    if !names.is_empty() {
        text += &format!("    also seen as {}\n", names.join(", "));
    }
    if !bucket.behind.is_empty() {
        text += &format!("    in runs that show {} first\n", bucket.behind.join(", "));
    }
    for (place, digest) in &bucket.parts {
        text += &format!("    not deterministic: {place} {digest}\n");
    }
    if !bucket.confirmed && bucket.parts.is_empty() {
        text += match bucket.is_of_machine() {
            _ if is_interrupted => "    not confirmed: the campaign was interrupted\n",
            true => "    no failure: it did not occur again, so the machine had too little time or memory\n",
            false => "    not confirmed: the failure did not occur again\n",
        };
    }
    text
}

#[cfg(test)]
mod tests {
    use super::{super::tests::one, *};

    #[test]
    fn the_first_failure_is_shown_with_its_report() {
        let mut it = one(1);
        it.buckets[0].parts = vec![("here".into(), "aaaa".into()), ("as tasks".into(), "bbbb".into())];
        let text = text(&it, "out");
        assert!(
            text.starts_with("1 bucket, 3 failing runs in 500 runs   6.9 days simulated in 10m15s\n"),
            "{text}"
        );
        for expected in [
            " 1  acked_records_are_readable/3f7a                 3 runs   leader-crash             41 → 2 faults   buckets/",
            "    not deterministic: here aaaa\n    not deterministic: as tasks bbbb\n",
            "\n\nFAIL  acked",
            &format!("  why       {} explain out/buckets/acked_records_are_readable-3f7a\n", program()),
        ] {
            assert!(text.contains(expected), "unexpected output: {expected}\n{text}");
        }
    }

    #[test]
    fn an_interrupted_campaign_does_not_claim_to_have_repeated_a_failure() {
        for interrupted in [false, true] {
            let mut it = one(1);
            (it.interrupted, it.buckets[0].confirmed) = (interrupted, false);
            assert_eq!(text(&it, "out").contains("did not occur again"), !interrupted);
        }
    }

    #[test]
    fn an_interrupted_campaign_says_so() {
        let mut it = one(1);
        it.buckets.clear();
        (it.interrupted, it.runs) = (true, 64);
        assert!(
            text(&it, "out").starts_with("interrupted: no failures in 64 of 500 runs "),
            "{}",
            text(&it, "out")
        );
    }

    #[test]
    fn what_no_run_reached_fits_on_two_lines() {
        let mut it = one(1);
        let text = unreached(&it);
        let lines: Vec<&str> = text.lines().collect();
        assert!(lines[0].starts_with("events that never occurred: ") && lines[0].ends_with(" more"));
        assert_eq!(lines[1..], ["situations never reached: no broker is up"]);
        assert!(lines.iter().all(|line| line.chars().count() <= COLUMNS), "{text}");
        it.runs = 60;
        assert_eq!(unreached(&it), "");
    }
}
