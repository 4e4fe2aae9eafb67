//! The lessons as a web site: static files that work from a disk and from any web server.
//!
//! Every page has its first run recorded. With the simulator beside them, the pages run all others themselves, and
//! what the reader changes. Without it, the changes that a page offers are recorded, too.

mod chapter;
mod simulator;
mod sizes;

use serde::Serialize;
use serde_json::{Value, json};

pub use self::{
    chapter::{Chapter, ChapterChange, RecordedChange, RecordedChapter, chapter},
    sizes::{HEALTHY, RecordedSizes, recorded_sizes},
};
use crate::{
    escape::html::text as escaped,
    lesson::{self, Lesson},
    picture::Film,
    studio::{
        self, RunAnswer,
        page::{self, Source},
    },
};

/// A file of the site.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SiteFile {
    /// Its name in the folder of the site.
    pub name: String,
    /// Its content.
    pub text: String,
}

/// A lesson and its runs.
pub struct RecordedLesson {
    /// The name, such as `04-a-leader-dies`.
    pub name: &'static str,
    /// The text.
    pub lesson: Lesson,
    /// The run of its scenario.
    pub run: RunAnswer,
    /// The runs that its steps show side by side.
    pub beside: Vec<FilmBeside>,
    /// The run that decides the guess.
    pub guessed: Variant,
    /// The runs of the changes to try, and last the run that goes wrong.
    pub variants: Vec<Variant>,
}

/// One of several runs that play on one clock.
#[derive(Serialize)]
pub struct FilmBeside {
    /// What tells it from the others.
    pub title: String,
    /// The run. `None` if it is the one that the page shows anyway.
    pub film: Option<Film>,
}

/// A changed run.
pub struct Variant {
    /// The change in a few words.
    pub what: String,
    /// What to look for.
    pub look: String,
    /// The command that runs it.
    pub command: String,
    /// The name of its scenario. Empty if it is the lesson's own.
    pub origin: String,
    /// The run. Only its text is needed if the site has the simulator.
    pub run: RunAnswer,
}

impl Variant {
    fn data(&self) -> Value {
        let Variant { what, look, command, origin, run } = self;
        let answer = run.run.is_some().then_some(run);
        json!({ "what": what, "text": look, "command": command, "origin": origin, "scenario": run.text, "answer": answer })
    }
}

/// The runs of the start page.
pub struct RecordedStart {
    /// The first chapter.
    pub sizes: RecordedSizes,
    /// The run of the second chapter, in which a leader dies.
    pub run: RunAnswer,
    /// The changes that it offers. `look` is the question before each.
    pub variants: Vec<Variant>,
    /// The third chapter.
    pub chapter: RecordedChapter,
}

/// The scenario of the start page's second chapter.
pub const START: &str = "lessons/living-cluster";

/// The changes that the start page offers: the button, what the question says before it, and what `--set` would take.
pub const START_VARIANTS: [(&str, &str, &[&str]); 3] = [
    (
        "The same crash, but shop gets acks before replication",
        "Now a record gets its ✓ as soon as the leader alone has it. The leader crashes.",
        &["workload.0.producer.acks=\"1\""],
    ),
    (
        "Isolate the leader, with acks before replication",
        "The leader lives, and shop can reach it. But the other brokers and the controller cannot.",
        &[
            "workload.0.producer.acks=\"1\"",
            r#"faults=[{"id":"cut","when":{"at":"4300ms"},"do":{"network_partition":{"sides":[["broker-1"],["broker-2","broker-3","controller-1"]]}},"for":"4s"}]"#,
        ],
    ),
    (
        "Crash both followers",
        "The leader lives on, and shop waits for copies. Both followers crash.",
        &[
            r#"faults=[{"id":"crash","when":{"at":"4300ms"},"do":{"crash":{"node":"followers:orders-0"}},"for":"4s"}]"#,
        ],
    ),
];

/// The mark of a folder that this module has written.
pub const MARK: &str = "<meta name=\"generator\" content=\"trial lessons\">";

/// All files of the site. `simulator` is the simulator as WebAssembly.
pub fn files(start: &RecordedStart, lessons: &[RecordedLesson], simulator: Option<&[u8]>) -> Vec<SiteFile> {
    let file = |name: &str, text| SiteFile { name: name.into(), text };
    let mut files = vec![
        file("index.html", index(start, lessons, simulator.is_some())),
        file("studio.css", page::style()),
        file("studio.js", page::programs()),
    ];
    if let Some(simulator) = simulator {
        files.push(file("simulator.js", simulator::packed(simulator)));
        // A lesson opens no other scenario.
        let mut forms = studio::catalogue::all();
        forms["scenarios"] = json!([]);
        files.push(file("forms.js", format!("globalThis.trialForms = {forms};\n")));
    } else {
        files.push(file("clusters.js", start.sizes.script()));
    }
    files.extend((0..lessons.len()).map(|nth| lesson_page(lessons, nth, simulator.is_some())));
    files
}

fn lesson_page(lessons: &[RecordedLesson], nth: usize, simulator: bool) -> SiteFile {
    let RecordedLesson { name, lesson, run, beside, guessed, variants } = &lessons[nth];
    let address = |name: &str| format!("{name}.html");
    let about = run.content.as_ref().and_then(|content| content["about"].as_str()).unwrap_or_default();
    let note = format!(
        "The runs of this page are recorded. To change the scenario yourself, install Trial and type: \
         trial studio lessons/{name}"
    );
    let data = json!({
        "name": name,
        "text": run.text,
        "first": run,
        "lesson": {
            "text": lesson::written(name).and_then(|text| serde_json::from_str::<Value>(text).ok()),
            "number": nth + 1,
            "about": about,
            "beside": beside,
            "guessed": guessed.data(),
            "variants": variants.iter().map(Variant::data).collect::<Vec<_>>(),
            "next": lessons.get(nth + 1).map(|next| json!([address(next.name), next.lesson.title])),
        },
        "places": [["index.html", "Trial", false]],
        "engine": simulator.then_some("browser"),
        "note": (!simulator).then_some(note),
    });
    let title = format!("{}. {}: Kafka by watching, with Trial", nth + 1, lesson.title);
    SiteFile { name: address(name), text: page::page(&title, &data, Source::Folder { simulator }).html }
}

/// The start page: a living cluster, and the list of the lessons.
fn index(start: &RecordedStart, lessons: &[RecordedLesson], simulator: bool) -> String {
    let entry = |it: &RecordedLesson| {
        let (title, intro) = (escaped(&it.lesson.title), escaped(&it.lesson.intro));
        format!("<li><a href=\"{}.html\">{title}</a><p>{intro}</p></li>\n", it.name)
    };
    let entries: String = lessons.iter().map(entry).collect();
    let frame = include_str!("index.html").replace("{{mark}}", MARK).replace("{{lessons}}", &entries);
    let data = json!({
        "start": { "sizes": start.sizes.data(), "first": start.run, "chapter": start.chapter.data(), "variants": start.variants.iter().map(Variant::data).collect::<Vec<_>>() },
        "engine": simulator.then_some("browser"),
    });
    page::framed(&frame, "Trial: Kafka by watching", &data, Source::Folder { simulator }).html
}
