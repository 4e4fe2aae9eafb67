//! `trial view --index`: the failures of a campaign on one page, and a page for each of them beside it.

use std::{
    fs,
    path::{Path, PathBuf},
};

use super::{View, WrittenPage, loaded::LoadedRun, loaded::RunToRepeat, write_html};
use crate::{
    cli::{Common, Exit, Format, Output, interrupt, merge, rundir, subject},
    report::{
        campaign::{self, Bucket, CampaignSummary},
        commands,
        words::counted,
    },
    shown::ShowPath,
    story::{Ending, Story},
    view::{
        self, ViewedRun, Window,
        campaign::{BucketRun, ViewedBucket},
    },
};

/// How many moments tell what happened in a run.
const MOMENTS: usize = 4;
/// The name of every page.
const PAGE: &str = "view.html";

/// Writes the page of a campaign, and beside it the page of each failure. `place` and `what` are the directories that
/// the command line names.
pub fn write(
    it: &View,
    place: Option<&Path>,
    what: &[PathBuf],
    common: &Common,
    output: &mut Output,
) -> Result<WrittenPage, Exit> {
    let named: Vec<&Path> = place.into_iter().chain(what.iter().map(PathBuf::as_path)).collect();
    let dir = match named[..] {
        [] => rundir::latest_campaign(&common.out).ok_or_else(|| {
            let why = format!("there is no campaign in {} yet: `trial fuzz` makes one", common.out.shown());
            output.fail(Exit::Usage, &why)
        })?,
        [place] => merge::campaign_dir(place),
        _ => return Err(output.fail(Exit::Usage, "--index takes one campaign; `trial merge` joins several")),
    };
    let summary = CampaignSummary::read(&dir).map_err(|why| match why {
        campaign::Unreadable::Damaged(why) => output.fail(Exit::Usage, &why),
        campaign::Unreadable::OtherFormat(why) => output.fail(Exit::OtherFormat, &why),
    })?;
    let file = it.file.clone().unwrap_or_else(|| dir.join(PAGE));
    let beside = file.parent().unwrap_or(Path::new(""));
    let index = view::campaign::address(&file.file_name().unwrap_or_default().to_string_lossy());
    // The pages have commands with this path, and the link `latest` may soon point to another campaign.
    let dir = dir.is_symlink().then(|| fs::canonicalize(&dir).ok()).flatten().unwrap_or(dir);
    let mut buckets = Vec::new();
    let (mut events, mut pages) = (0, 0);
    for (nth, bucket) in summary.buckets.iter().enumerate() {
        if common.format == Format::Human && !common.quiet {
            output.note(&format!("{} of {}   {}\n", nth + 1, summary.buckets.len(), bucket.kind));
        }
        let run = match bucket_run(it, &dir, &index, bucket, &summary, common, output) {
            Ok((page, mut run)) => {
                // The link is relative, so that the folder can be moved.
                write_html(&beside.join(&run.page), &page.html)
                    .map_err(|why| output.fail(Exit::Usage, &why))?;
                run.page = run.page.replace('\\', "/");
                events += page.events;
                pages += 1;
                Ok(run)
            }
            // An interrupted command leaves no page that looks complete.
            Err(_) if interrupt::interrupted() => return Err(Exit::Interrupted),
            Err(why) => Err(why),
        };
        buckets.push(ViewedBucket { bucket, run });
    }
    let html = view::campaign::page(&summary, &buckets);
    write_html(&file, &html).map_err(|why| output.fail(Exit::Usage, &why))?;
    if common.format == Format::Human {
        output.note(&format!("{} beside it\n", counted(pages, "page")));
    }
    Ok(WrittenPage { file, bytes: html.len(), events, left_out: None })
}

/// Repeats the run that shows a failure best. If that is impossible, returns the reason. `index` is the address of the
/// campaign's page within its folder.
fn bucket_run(
    it: &View,
    dir: &Path,
    index: &str,
    bucket: &Bucket,
    summary: &CampaignSummary,
    common: &Common,
    output: &mut Output,
) -> Result<(view::ViewedPage, BucketRun), String> {
    if [campaign::RUN_TIMEOUT, campaign::RUN_MEMORY, campaign::RUN_CRASH, campaign::RUN_DIFFERS]
        .contains(&bucket.check())
    {
        return Err("A run that exceeds a limit or crashes cannot be shown.".into());
    }
    let repro = dir.join(&bucket.repro);
    if !repro.is_file() {
        return Err(format!("{} is missing.", bucket.repro));
    }
    let unreadable = |_| format!("{} cannot be read.", bucket.repro);
    let subject = subject::of_path(&repro, output).map_err(unreadable)?;
    let seeded = subject.seeded(&it.options, output).map_err(unreadable)?.planned();
    let (story, reader) = Story::new(&seeded.scenario);
    let run = RunToRepeat {
        scenario: seeded.scenario,
        seed: seeded.seed,
        before: None,
        without: summary.what.without.clone(),
        command: vec![format!("trial run {} --seed {}", commands::path(&repro), seeded.seed)],
        variants: it.runs,
        window: None,
        place: None,
        again: bucket
            .next_steps("trial", commands::joined(dir, bucket.place()), &summary.what.without)
            .first(),
    };
    let run = LoadedRun::repeat(run, vec![Box::new(reader)], common, output)
        .map_err(|_| "The run cannot be repeated.".to_string())?;
    let up = "../".repeat(Path::new(bucket.place()).components().count());
    let viewed = ViewedRun { name: &bucket.kind, campaign: Some(up + index), ..run.viewed() };
    let page = view::page(&viewed, it.window().unwrap_or(Window::ALL), it.max_events as usize)?;
    let ending = run.summary.as_ref().map(Ending::from).unwrap_or_default();
    let moments = story.moments(&ending, MOMENTS);
    let schedule = run.viewed().faults.iter().map(|fault| (fault.at, fault.what.clone())).collect();
    let run = BucketRun {
        page: commands::joined(bucket.place(), PAGE).to_string_lossy().into_owned(),
        schedule,
        decision: run.viewed().decision,
        story: moments.iter().map(|moment| (moment.at, moment.to_string())).collect(),
    };
    Ok((page, run))
}
