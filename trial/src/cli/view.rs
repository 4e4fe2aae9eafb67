//! `trial view`: writes a run, two runs or a campaign as a web page and opens it.

mod index;
mod loaded;

use std::{
    ffi::OsStr,
    fs,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use clap::Args;
use serde_json::json;
use trial_model::time::Instant;

use self::loaded::{LoadedRun, RunToRepeat};
use super::{Common, Exit, Format, Output, run_options::RunOptions, rundir, subject};
use crate::{
    live::recording,
    report::{
        commands,
        words::{grouped, size},
    },
    scenario::values::Span,
    shown::ShowPath,
    view::{self, Window},
};

/// Open one or two runs as a web page, with the state of every node over time.
///
/// The page is one file that needs no network. Runs are repeated to record their messages. With two runs, --set, --properties,
/// --on and --plant change only the second one: `trial view FILE FILE --plant BUG` shows a run without the bug and with it.
#[derive(Args)]
pub struct View {
    /// Up to two runs: run directories, repros, scenarios or their names, or recordings of real clusters. A seed and
    /// bugs may follow: FILE@SEED+BUG. Default: the latest run.
    #[arg(value_name = "RUN", num_args = 0..=2)]
    what: Vec<PathBuf>,
    /// Write the failures of a campaign, each with a page of its own. DIR is the directory of the campaign. Default:
    /// the latest campaign.
    #[arg(long, value_name = "DIR", num_args = 0..=1, conflicts_with_all = ["seed", "plant", "set", "env", "on", "kafka", "properties"])]
    index: Option<Option<PathBuf>>,
    /// Where to write the page. Default: view.html in the directory of the run or campaign, else a file in the folder
    /// `view` of the results.
    #[arg(short = 'o', long = "output", value_name = "FILE")]
    file: Option<PathBuf>,
    /// Do not open the page in a browser.
    #[arg(long)]
    no_open: bool,
    /// Show the run from this time on.
    #[arg(long, value_name = "T")]
    from: Option<Span>,
    /// Show the run up to this time.
    #[arg(long, value_name = "T")]
    to: Option<Span>,
    /// Show at most this many events: those around the violation, else around the first fault.
    #[arg(long, value_name = "N", default_value_t = 2_000_000, value_parser = clap::value_parser!(u32).range(1..))]
    max_events: u32,
    /// Maximum number of variants to run to find out which faults a failure needs. Default: up to 40, and 0 for long runs,
    /// with programs and on Kafka.
    #[arg(long, value_name = "N")]
    runs: Option<u64>,
    #[command(flatten)]
    options: RunOptions,
}

impl View {
    /// The part of the run to show, if one is given.
    fn window(&self) -> Option<Window> {
        let at = |time: Option<Span>, otherwise| time.map_or(otherwise, |time| Instant(time.nanos()));
        let range = Window { from: at(self.from, Window::ALL.from), to: at(self.to, Window::ALL.to) };
        self.from.or(self.to).map(|_| range)
    }
}

/// A page that is written.
struct WrittenPage {
    file: PathBuf,
    bytes: usize,
    events: usize,
    left_out: Option<String>,
}

pub fn main(it: &View, common: &Common, output: &mut Output) -> Exit {
    if let (Some(from), Some(to)) = (it.from, it.to)
        && from > to
    {
        return output.fail(Exit::Usage, &format!("--from {from} is after --to {to}"));
    }
    let written = match (&it.index, &it.what[..]) {
        (Some(place), what) => index::write(it, place.as_deref(), what, common, output),
        (None, [one, other]) => pair(it, [one, other], common, output),
        (None, what) => one(it, what.first(), common, output),
    };
    match written {
        Ok(page) => {
            tell(common, &page, output);
            if !it.no_open && common.format == Format::Human && !open(&page.file) {
                output.note("no browser was found: open the file yourself\n");
            }
            Exit::Ok
        }
        Err(exit) => exit,
    }
}

fn one(it: &View, what: Option<&PathBuf>, common: &Common, output: &mut Output) -> Result<WrittenPage, Exit> {
    let (place, run) = load(it, what.map(PathBuf::as_path), true, it.window(), common, output)?;
    let made = view::page(&run.viewed(), it.window().unwrap_or(Window::ALL), it.max_events as usize);
    let page = made.map_err(|why| output.fail(Exit::Usage, &why))?;
    let in_run =
        || if place.is_dir() { place.join("view.html") } else { below_results(common, &name_of(&place)) };
    let written = write(it.file.clone().unwrap_or_else(in_run), &page, output);
    // The program ends now. Freeing a million events one by one would only take time.
    std::mem::forget(run);
    written
}

fn pair(it: &View, what: [&PathBuf; 2], common: &Common, output: &mut Output) -> Result<WrittenPage, Exit> {
    let (place_a, a) = load(it, Some(what[0]), false, None, common, output)?;
    let (place_b, b) = load(it, Some(what[1]), true, None, common, output)?;
    let window = it.window().unwrap_or(Window::ALL);
    let page = view::pair(&[a.compared(), b.compared()], window, it.max_events as usize)
        .map_err(|why| output.fail(Exit::Usage, &why))?;
    let name = format!("{}-and-{}", name_of(&place_a), name_of(&place_b));
    write(it.file.clone().unwrap_or_else(|| below_results(common, &name)), &page, output)
}

/// Loads a run. Also returns the path that stands for it. `changed` says whether `--plant` and `--set` change this run.
/// Of a simulated run only `window` is recorded, if it is given.
fn load(
    it: &View,
    what: Option<&Path>,
    changed: bool,
    window: Option<Window>,
    common: &Common,
    output: &mut Output,
) -> Result<(PathBuf, LoadedRun), Exit> {
    let out = &common.out;
    if what.is_none() && !out.join("latest").exists() && rundir::latest_campaign(out).is_none() {
        let why = format!("there is no run in {} yet: `trial run FILE` makes one", out.shown());
        return Err(output.fail(Exit::Usage, &why));
    }
    if let Some(place) = what.filter(|place| is_recording(place)) {
        if changed && it.options.changes_scenario() {
            return Err(output.fail(Exit::Usage, "options cannot change the recording of a real cluster"));
        }
        return Ok((place.into(), LoadedRun::recording(place, output)?));
    }
    let (what, options) = it.options.of_side(what, changed, output)?;
    let subject = subject::find(what.as_deref(), common, output)?;
    let seeded = subject.seeded(&options, output)?.planned();
    let command = subject.run_command(&options, seeded.seed);
    // The link `latest` may soon point to another run.
    let linked = subject.path.is_symlink().then(|| fs::canonicalize(&subject.path).ok()).flatten();
    let place = linked.unwrap_or(subject.path);
    let is_changed = options.changes_run();
    let own_seed = seeded.scenario.seed.or(seeded.scenario.origin.as_ref().and_then(|it| it.seed));
    let is_replayable = !is_changed && (subject.saved.is_some() || own_seed.is_some());
    let again = if is_changed {
        options.command(&format!("trial run {}", commands::path(&subject.file)), seeded.seed)
    } else if is_replayable {
        format!("trial replay {}", commands::path(&place))
    } else {
        format!("trial replay {} --seed {}", commands::path(&place), seeded.seed)
    };
    let run = RunToRepeat {
        scenario: seeded.scenario,
        seed: seeded.seed,
        // A changed run does not end like the recorded one.
        before: subject.saved.map(|saved| saved.summary).filter(|_| !is_changed),
        without: Vec::new(),
        window,
        place: is_replayable.then(|| place.clone()),
        again,
        command,
        variants: it.runs,
    };
    Ok((place, LoadedRun::repeat(run, Vec::new(), common, output)?))
}

fn is_recording(place: &Path) -> bool {
    place.is_dir() && !place.join("result.json").exists() && recording::is_one(place)
}

/// The name of a page about a path: of its last part, without the endings of scenarios and repros.
fn name_of(place: &Path) -> String {
    const LONGEST: usize = 80;
    let name = place.file_name().map_or("run".into(), |name| name.to_string_lossy());
    let name = name.trim_end_matches(".json").trim_end_matches(".scenario").trim_end_matches(".repro");
    name.chars().take(LONGEST).collect()
}

/// The file of a page that belongs to no single run.
fn below_results(common: &Common, name: &str) -> PathBuf {
    common.out.join("view").join(format!("{name}.html"))
}

fn write(file: PathBuf, page: &view::ViewedPage, output: &mut Output) -> Result<WrittenPage, Exit> {
    write_html(&file, &page.html).map_err(|why| output.fail(Exit::Usage, &why))?;
    Ok(WrittenPage { file, bytes: page.html.len(), events: page.events, left_out: page.left_out.clone() })
}

fn write_html(file: &Path, html: &str) -> Result<(), String> {
    let written = file.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(file, html));
    written
        .map_err(|error| format!("{} cannot be written: {error}; choose another file with -o", file.shown()))
}

fn tell(common: &Common, page: &WrittenPage, output: &mut Output) {
    let left_out = page.left_out.as_deref();
    if common.format != Format::Human {
        let told =
            json!({ "page": page.file, "bytes": page.bytes, "events": page.events, "left_out": left_out });
        return output.say(&format!("{told}\n"));
    }
    if let Some(left_out) = left_out {
        output.note(&format!("{left_out} See others with --from, --to or --max-events.\n"));
    }
    let (events, file) = (grouped(page.events as u64), page.file.shown());
    output.say(&format!("{events} events, {}   {file}\n", size(page.bytes as u64)));
}

/// Opens a file in the browser of the desktop. False if there is no desktop.
fn open(file: &Path) -> bool {
    let file = fs::canonicalize(file).unwrap_or_else(|_| file.into());
    open_in_browser(file.as_os_str())
}

/// Opens a file or an address in the browser of the desktop. False if there is no desktop.
pub fn open_in_browser(what: &OsStr) -> bool {
    let mut command = if cfg!(target_os = "macos") {
        Command::new("open")
    } else if cfg!(windows) {
        Command::new("explorer")
    } else if ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| std::env::var_os(name).is_some()) {
        Command::new("xdg-open")
    } else {
        return false;
    };
    command.arg(what).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().is_ok()
}
