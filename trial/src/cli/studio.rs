//! `trial studio`: a page that changes a scenario and runs it again, and the process that runs its scenarios.

use std::{
    collections::BTreeMap,
    env, fs,
    io::{self, Write},
    path::{Path, PathBuf},
    process::{self, Command},
    sync::{Mutex, mpsc},
    thread,
    time::Duration,
};

use clap::Args;
use serde::Deserialize;
use serde_json::json;

use super::{
    Common, Exit, Format, Output, fuzz::worker::limit_memory, interrupt, named, run_options::RunOptions,
    view::open_in_browser,
};
use crate::{
    report::commands::{path, program},
    scenario::{Source, shipped, values::Size},
    studio::{
        self, Limits,
        engine::Engine,
        page::{self, StudioPage},
        server::{Content, Server},
    },
};

/// The scenario that a studio without an argument begins with.
const FIRST: &str = "lessons/04-a-leader-dies";
/// How long a run may take.
const PATIENCE: Duration = Duration::from_secs(30);
/// How much memory a run may take.
const MEMORY: Size = Size(3 << 30);

/// Change a scenario in the browser, and see at once what the change does to the run.
///
/// The page moves faults, kills nodes with a click, and changes every setting. It shows the new run beside the run
/// before. Only this machine can reach it, and only with the address that is printed. Ctrl-C ends it.
#[derive(Args)]
pub struct Studio {
    /// The scenario: a file, or a name from `trial list scenarios`. Default: a lesson about a leader that dies.
    pub file: Option<PathBuf>,
    /// The port to listen on. Default: a free one.
    #[arg(long, value_name = "PORT", default_value_t = 0, hide_default_value = true)]
    port: u16,
    /// Do not open the page in a browser.
    #[arg(long)]
    no_open: bool,
    #[command(flatten)]
    pub options: RunOptions,
}

/// Run scenarios for `trial studio`.
#[derive(Args)]
pub struct StudioWorker {}

pub fn main(it: &Studio, common: &Common, output: &mut Output) -> Exit {
    let asked = it.file.as_deref().unwrap_or(Path::new(FIRST));
    let source = match source(asked, &it.options, output) {
        Ok(source) => source,
        Err(exit) => return exit,
    };
    interrupt::listen();
    match start(it, &source, asked) {
        Ok(address) => {
            match common.format {
                Format::Human => output.say(&format!("{address}\n")),
                Format::Json | Format::Jsonl => output.say(&format!("{}\n", json!({ "address": address }))),
            }
            if common.format == Format::Human {
                let opened = !it.no_open && open_in_browser(address.as_ref());
                let how = if opened { "" } else { "open this address in a browser; " };
                output.note(&format!("{how}Ctrl-C ends the studio\n"));
            }
        }
        Err(why) => return output.fail(Exit::Usage, &why),
    }
    while !interrupt::interrupted() {
        thread::sleep(Duration::from_millis(50));
    }
    Exit::Ok
}

/// The text that the page begins with. If options change it, it is no longer that of its file, and is saved to a new one.
fn source(asked: &Path, options: &RunOptions, output: &mut Output) -> Result<Source, Exit> {
    if !options.changes_run() {
        return named::read(asked).map_err(|why| output.fail(Exit::Usage, &why));
    }
    let mut scenario = super::input::load(asked, &options.set, output)?.scenario;
    options.apply(&mut scenario, output)?;
    scenario.seed = options.seed().or(scenario.seed);
    Ok(Source {
        path: String::new(),
        file: None,
        text: serde_json::to_string_pretty(&scenario).unwrap_or_default(),
    })
}

/// Starts the server. Returns the address of the page.
fn start(it: &Studio, source: &Source, asked: &Path) -> Result<String, String> {
    let taken =
        |error: io::Error| format!("port {} cannot be used: {error}; --port names another one", it.port);
    let server = Server::bind(it.port).map_err(taken)?;
    let address = server.address().map_err(|error| error.to_string())?;
    let name = asked.file_name().map_or("scenario".into(), |name| name.to_string_lossy());
    let name = name.trim_end_matches(".json").trim_end_matches(".scenario").trim_end_matches(".repro");
    let data = json!({
        "name": name, "text": source.text, "first": null, "lesson": null, "places": [], "engine": "server",
        "note": null,
    });
    let StudioPage { html, policy } =
        page::page(&format!("{name}: Trial studio"), &data, page::Source::Server);
    let engine = Engine::new(worker, PATIENCE);
    let files = Mutex::new(BTreeMap::from([(String::new(), SavedFile::of(source, asked, name))]));
    let answer = move |path: &str, body: &str| match path {
        "ask" if is_run(body) => Some(engine.ask(body)),
        "ask" => Some(Ok(studio::answer(body, Limits::default()))),
        "save" => Some(save(&files, body)),
        _ => None,
    };
    server
        .start(Content { page: html, policy, answer: Box::new(answer) })
        .map_err(|error| error.to_string())?;
    Ok(address)
}

/// Whether a request runs a scenario. Others are answered without the engine, which a run may keep busy.
fn is_run(body: &str) -> bool {
    let request: Result<studio::Request, _> = serde_json::from_str(body);
    matches!(request, Ok(studio::Request::Run(_) | studio::Request::View { .. }))
}

fn worker() -> Command {
    let mut command = Command::new(env::current_exe().unwrap_or_else(|_| "trial".into()));
    command.arg("studio-worker").envs(trial_sim::scenario::variables::for_child_process());
    command
}

/// A file that the page saves to.
struct SavedFile {
    path: PathBuf,
    /// What the file contained when it was read or saved last. `None` if it did not exist.
    known: Option<String>,
}

/// The files that the page saves to, by the name of the scenario that was opened on the page. The file of the scenario
/// that the page began with has an empty name.
type SavedFiles = BTreeMap<String, SavedFile>;

impl SavedFile {
    /// The file that the user named. A scenario that was opened by its name is saved to a new file in the current
    /// directory, because the scenarios of a checkout belong to its tests.
    fn of(source: &Source, asked: &Path, name: &str) -> SavedFile {
        let read = Path::new(&source.path);
        // The ending may have been left out.
        match read.is_file() && read.parent() == asked.parent() {
            true => SavedFile { path: read.into(), known: Some(source.text.clone()) },
            false => SavedFile::new(name),
        }
    }

    /// A new file in the current directory. `name` is a scenario's name; its last part names the file.
    fn new(name: &str) -> SavedFile {
        let last = name.rsplit('/').next().unwrap_or(name);
        SavedFile { path: format!("{last}.scenario.json").into(), known: None }
    }
}

/// What the page sends to save the scenario.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ToSave {
    text: String,
    /// The name of the scenario that was opened on the page.
    #[serde(default)]
    of: String,
}

/// Writes the scenario, unless its file has been changed by others.
fn save(files: &Mutex<SavedFiles>, body: &str) -> Result<String, String> {
    let ToSave { text, of } = serde_json::from_str(body).map_err(|error| error.to_string())?;
    let mut files = files.lock().map_err(|_| "an earlier attempt to save has failed")?;
    if !files.contains_key(&of) && !shipped().iter().any(|it| it.name == of) {
        return Err(format!("there is no scenario `{of}`"));
    }
    let file = files.entry(of).or_insert_with_key(|name| SavedFile::new(name));
    let shown = path(&file.path);
    let now = match Source::read(&file.path) {
        Ok(source) => Some(source.text),
        Err(why) if file.path.exists() => return Err(format!("{why}. The file is not overwritten.")),
        Err(_) => None,
    };
    if now != file.known && now.as_ref() != Some(&text) {
        let what = if file.known.is_some() { "has changed since it was opened" } else { "exists already" };
        return Err(format!("{shown} {what}, and is not overwritten. Download the scenario instead."));
    }
    fs::write(&file.path, &text).map_err(|error| format!("{shown} cannot be written: {error}"))?;
    file.known = Some(text);
    let saved = format!("Saved. {} run {shown} runs it.", program());
    Ok(json!({ "saved": saved }).to_string())
}

/// Answers a request a line. Ends with its input, also in the middle of a run: then the studio has ended.
pub fn work(_: &StudioWorker, output: &mut Output) -> Exit {
    if let Err(why) = limit_memory(MEMORY) {
        return output.fail(Exit::Internal, &why);
    }
    let (sender, requests) = mpsc::channel();
    thread::spawn(move || {
        for line in io::stdin().lines().map_while(Result::ok) {
            if sender.send(line).is_err() {
                break;
            }
        }
        process::exit(i32::from(Exit::Ok.code()));
    });
    for request in requests {
        let mut out = io::stdout().lock();
        let answer = studio::answer(&request, Limits::default());
        if writeln!(out, "{answer}").and_then(|()| out.flush()).is_err() {
            break;
        }
    }
    Exit::Ok
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_others_have_changed_is_not_overwritten() {
        let dir = env::temp_dir().join(format!("trial-studio-{}", process::id()));
        fs::create_dir_all(&dir).expect("the directory can be created");
        let place = dir.join("a.scenario.json");
        let body = |text: &str| json!({ "text": text }).to_string();
        let written = || fs::read_to_string(&place).expect("the file can be read");
        let files = || {
            let file = SavedFile { path: place.clone(), known: None };
            Mutex::new(BTreeMap::from([(String::new(), file)]))
        };
        let new = files();
        assert!(save(&new, &body("1")).is_ok_and(|said| said.contains("a.scenario.json")));
        assert!(save(&new, &body("2")).is_ok(), "the studio's own file may be saved again");
        fs::write(&place, "3").expect("the file can be written");
        assert!(save(&new, &body("4")).is_err_and(|why| why.contains("has changed")));
        assert!(save(&files(), &body("5")).is_err_and(|why| why.contains("exists")));
        let foreign = json!({ "text": "6", "of": "../other" }).to_string();
        assert!(save(&new, &foreign).is_err_and(|why| why.contains("no scenario")));
        assert_eq!(written(), "3");
        fs::write(&place, [0xff, 0x00, 0xff]).expect("the file can be written");
        assert!(save(&files(), &body("7")).is_err_and(|why| why.contains("not overwritten")));
        fs::remove_dir_all(&dir).expect("the directory can be removed");
    }
}
