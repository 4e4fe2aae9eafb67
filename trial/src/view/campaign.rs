//! The page of a fuzzing campaign: its kinds of failure, each with the run that shows it best.

use trial_model::time::Instant;

use super::html;
use crate::{
    escape::html::text as escaped,
    report::{
        campaign::{Bucket, CampaignSummary, base_text},
        commands::path,
        words::{clock, counted, grouped, long, seconds},
    },
};

/// With fewer runs than this, the page does not list what no run reached.
const ENOUGH_RUNS: u64 = 100;
/// At most this many faults of a schedule are listed.
const MOST_FAULTS: usize = 6;

/// A kind of failure on the page.
pub struct ViewedBucket<'a> {
    /// Its entry in the campaign's summary.
    pub bucket: &'a Bucket,
    /// The run that shows it best, or the reason why there is none.
    pub run: Result<BucketRun, String>,
}

/// The run that shows a failure best.
pub struct BucketRun {
    /// Its page, as a path relative to the page of the campaign.
    pub page: String,
    /// The faults: when each began, and what it was.
    pub schedule: Vec<(Instant, String)>,
    /// The wrong decision and what contradicts it, as in the report.
    pub decision: Option<(String, Option<String>)>,
    /// The moments that matter most, in plain sentences.
    pub story: Vec<(Instant, String)>,
}

/// The page. It works without JavaScript, which only adds buttons for colours and large letters.
pub fn page(summary: &CampaignSummary, buckets: &[ViewedBucket<'_>]) -> String {
    let failures = match buckets.len() {
        0 => "no failures".to_string(),
        many => counted(many, "kind") + " of failure",
    };
    let head = format!("{failures} in {}", summary.runs_text());
    let rows: String = buckets.iter().map(|it| row(summary, it)).collect();
    let table = if buckets.is_empty() {
        "<p>No run failed a check.</p>\n".into()
    } else {
        format!(
            "<p>Each name leads to the run that shows the failure best, open at the wrong decision. The commands work \
             in the directory of the campaign, which has <code>summary.json</code>.</p>\n\
             <div class=\"wide\" tabindex=\"0\" role=\"region\" aria-label=\"Kinds of failure\">\n\
             <table class=\"failures\">\n<thead><tr><th scope=\"col\">Failure</th><th scope=\"col\">Runs</th>\
             <th scope=\"col\">Smallest schedule</th><th scope=\"col\">Wrong decision</th>\
             <th scope=\"col\">What happened</th></tr></thead>\n<tbody>\n{rows}</tbody>\n</table>\n</div>\n"
        )
    };
    let body = format!(
        "<header>\n  <h1>{}</h1>\n  <p>{}</p>\n  <div id=\"tools\" role=\"toolbar\" aria-label=\"Look\">\n    \
         <button id=\"large\" title=\"Large letters, for a projector (l)\" hidden>Large</button>\n    \
         <button id=\"theme\" title=\"Light or dark (t)\" hidden>Light / dark</button>\n  </div>\n</header>\n\
         <main>\n{table}{}</main>\n",
        escaped(&head),
        escaped(&about(summary)),
        rest(summary)
    );
    html::campaign(&format!("{head}: Trial"), &body)
}

/// How the campaign was made, in a line.
fn about(summary: &CampaignSummary) -> String {
    let mut parts = vec![
        format!("base seed {}", base_text(summary.what.base)),
        format!("{} simulated in {}", long(summary.simulated_ms), clock(summary.took_ms)),
    ];
    if summary.of > 1 {
        parts.push(format!("shard {}", summary.shard()));
    }
    if !summary.what.planted.is_empty() {
        let bugs: Vec<String> = summary.what.planted.iter().map(ToString::to_string).collect();
        parts.push(format!("planted {}", bugs.join(", ")));
    }
    if summary.interrupted {
        parts.push("interrupted before its end".into());
    }
    parts.join("   ")
}

fn row(summary: &CampaignSummary, it: &ViewedBucket<'_>) -> String {
    let bucket = it.bucket;
    let mark = match (bucket.new, bucket.parts.is_empty()) {
        (_, false) => " <b class=\"bad\">not deterministic</b>",
        _ if bucket.back.is_some() => " <b class=\"bad\">is back</b>",
        (Some(true), _) => " <b>new</b>",
        (Some(false), _) => " known before",
        (None, _) => "",
    };
    // Long names may break behind an underscore.
    let kind = escaped(&bucket.kind).replace('_', "_<wbr>");
    let name = match &it.run {
        Ok(run) => format!("<a href=\"{}\">{kind}</a>", escaped(&address(&run.page))),
        Err(_) => kind,
    };
    let command = bucket.next_steps("trial", bucket.place(), &summary.what.without).first();
    let scenarios: Vec<String> =
        bucket.times.iter().map(|(name, runs)| format!("{} {name}", grouped(*runs))).collect();
    let (schedule, decision, story) = match &it.run {
        Ok(run) => (schedule(&run.schedule), decision(run), moments(&run.story)),
        Err(why) => (escaped(&counted(bucket.least_faults(), "fault")), escaped(why), String::new()),
    };
    format!(
        "<tr><th scope=\"row\"><p>{name}{mark}</p><p>{}</p><p><code>{}</code></p></th><td title=\"{}\">{}</td>\
         <td>{schedule}</td><td>{decision}</td><td>{story}</td></tr>\n",
        escaped(&bucket.headline),
        escaped(&command),
        escaped(&scenarios.join(", ")),
        grouped(bucket.seen()),
    )
}

fn schedule(faults: &[(Instant, String)]) -> String {
    if faults.is_empty() {
        return "no fault is scheduled".into();
    }
    let more = faults.len().saturating_sub(MOST_FAULTS);
    let more = if more > 0 { format!("<li>and {more} more</li>") } else { String::new() };
    format!("<ul>{}{more}</ul>", timed(&faults[..faults.len().min(MOST_FAULTS)]))
}

fn decision(run: &BucketRun) -> String {
    match &run.decision {
        None => "not known".into(),
        Some((what, None)) => format!("<p>{}</p>", escaped(what)),
        Some((what, Some(but))) => format!("<p>{}</p><p>because {}</p>", escaped(what), escaped(but)),
    }
}

fn moments(story: &[(Instant, String)]) -> String {
    if story.is_empty() { String::new() } else { format!("<ul>{}</ul>", timed(story)) }
}

fn timed(lines: &[(Instant, String)]) -> String {
    let line = |(at, text): &(Instant, String)| format!("<li>{}s {}</li>", seconds(at.0, 3), escaped(text));
    lines.iter().map(line).collect()
}

/// What else the campaign found out: past failures, and what no run has reached.
fn rest(summary: &CampaignSummary) -> String {
    let regressed = summary.regressed().map(|it| {
        let because = it.because.as_deref().unwrap_or("a check fails");
        format!(
            "<li>{} {}: {} <code>trial run {}</code></li>",
            it.verdict.name(),
            escaped(&it.name),
            escaped(because),
            escaped(&path(&it.file))
        )
    });
    let part = |title: &str, text: String| {
        if text.is_empty() { String::new() } else { format!("<h2>{title}</h2>\n{text}\n") }
    };
    let regressed: String = regressed.collect();
    let regressed = if regressed.is_empty() { regressed } else { format!("<ul>{regressed}</ul>") };
    let missing: Vec<String> = summary.missing().iter().map(u64::to_string).collect();
    let missing = match &missing[..] {
        [] => String::new(),
        missing => format!("<p>Shard {} of {}.</p>", missing.join(", "), summary.of),
    };
    let mut out = part("Past failures that are back", regressed) + &part("Missing", missing);
    // Few runs miss most rare events by chance.
    if summary.runs >= ENOUGH_RUNS {
        let listed = |names: &[&str], between| match names {
            [] => String::new(),
            names => format!("<p>{}.</p>", escaped(&names.join(between))),
        };
        let unreached: Vec<&str> = summary.unreached.iter().map(String::as_str).collect();
        out += &part("Situations that no run reached", listed(&unreached, "; "));
        out += &part("Events that no run had", listed(&summary.never(), ", "));
    }
    out
}

/// A relative path as an address: everything but plain characters is encoded.
pub fn address(path: &str) -> String {
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._~/".contains(&byte);
    path.bytes()
        .map(|byte| if plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The summary of a campaign in which a check has failed.
    const SUMMARY: &str = r#"{
        "format": 2, "build": {"trial": "0.1.0", "binary": "4be1f07c"},
        "what": {"base": "1", "scenarios": [], "strategy": "", "planted": [], "unlimited": false, "without": [], "canary": false},
        "of": 4, "shards": [1], "scenarios": [], "runs": 500, "simulated_ms": 600000000, "took_ms": 615000,
        "interrupted": false, "regressions": [], "events": {}, "unreached": ["no broker is up"], "exit": 1,
        "buckets": [{
            "kind": "acked_records_are_readable/3f7a", "headline": "an acknowledged record is gone",
            "times": {"leader-crash": 3}, "index": 5, "seed": "7", "scenario": "leader-crash", "faults": 41,
            "confirmed": true, "parts": [], "repro": "buckets/acked_records_are_readable-3f7a/repro.json", "report": ""
        }]
    }"#;

    fn made(change: impl FnOnce(&mut CampaignSummary), run: Result<BucketRun, String>) -> String {
        let mut summary = serde_json::from_str(SUMMARY).expect("the summary is valid");
        change(&mut summary);
        let buckets = [ViewedBucket { bucket: &summary.buckets[0], run }];
        page(&summary, &buckets)
    }

    #[test]
    fn a_failure_leads_to_its_run_and_tells_it() {
        let run = BucketRun {
            page: "buckets/a b/view.html".into(),
            schedule: vec![(Instant(2_000_000_000), "pause broker-3 for 900ms".into())],
            decision: Some((
                "broker-1 moved the high watermark".into(),
                Some("{1,2,3} was committed".into()),
            )),
            story: vec![(Instant(3_000_000_000), "broker-1 is gone.".into())],
        };
        let page = made(|_| {}, Ok(run));
        for part in [
            "<a href=\"buckets/a%20b/view.html\">acked_<wbr>records_<wbr>are_<wbr>readable/3f7a</a>",
            "an acknowledged record is gone",
            "<li>2.000s pause broker-3 for 900ms</li>",
            "because {1,2,3} was committed",
            "<li>3.000s broker-1 is gone.</li>",
            "<td title=\"3 leader-crash\">3</td>",
        ] {
            assert!(page.contains(part), "{part} is missing:\n{page}");
        }
    }

    #[test]
    fn a_failure_without_a_page_has_a_command_and_a_reason() {
        let page = made(|_| {}, Err("repro.json is missing.".into()));
        assert!(page.contains("repro.json is missing.") && !page.contains("<a href"));
        assert!(page.contains("<code>trial replay buckets/acked_records_are_readable-3f7a</code>"));
    }

    #[test]
    fn texts_stay_texts() {
        let page =
            made(|it| it.buckets[0].headline = "<script>x</script>\u{1b}[31m".into(), Err("<b>".into()));
        assert!(page.contains("&lt;script&gt;x&lt;/script&gt;␛[31m") && page.contains("&lt;b&gt;"));
    }
}
