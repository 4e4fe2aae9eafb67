//! `trial new`: creates a scenario file from a template, from another scenario, or from a cluster that exists.

use std::{
    fs::{OpenOptions, create_dir_all},
    io::{ErrorKind, Write},
    path::{Path, PathBuf},
};

use clap::{Args, ValueEnum};
use jsonc_parser::{ParseOptions, cst::CstRootNode, json};

use trial_model::printable::printable;
use trial_serve::existing::{self as clusters, Addresses, ExistingCluster};

use super::{Common, Exit, Format, Output, input, named};
use crate::shown::ShowPath;
use crate::starter::{existing, programs};

/// The file name extension of scenarios.
const ENDING: &str = ".scenario.json";
/// Where a repository keeps the JSON Schema, relative to its root.
const SCHEMA: &str = "scenarios/schema/scenario-v1.json";

/// Create a scenario file from a template, for your program, or for a cluster that you have.
///
/// `--from` takes the files that describe your cluster: a server.properties, a compose file or an .env file, resources of
/// Strimzi (`kubectl get kafka,kafkanodepool,kafkatopic,kafkauser -o yaml`), Helm values, the output of `kafka-topics
/// --describe`, and the settings of clients (producer.properties, Spring's application.yml). With HOST:PORT it asks a
/// running cluster for its brokers, racks, topics, replicas, quotas, ACLs and settings; it reads no records and changes
/// nothing. No password, key or token goes into the scenario. `--from` also copies a scenario: a file, or a name from
/// `trial list scenarios`.
#[derive(Args)]
pub struct New {
    /// Name or file of the new scenario: `my-test`, `scenarios/my-test.scenario.json`. An existing file is not
    /// overwritten.
    file: PathBuf,
    /// The template to use.
    #[arg(long, value_enum, default_value_t = Template::LeaderCrash)]
    template: Template,
    /// The cluster to describe, or the scenario to copy. Can be repeated for several files.
    #[arg(long, value_name = "FILE|HOST:PORT", conflicts_with = "template")]
    from: Vec<PathBuf>,
    /// Further files for `--from`, as in `--from deploy/*.yaml`.
    #[arg(value_name = "FILE", requires = "from")]
    more: Vec<PathBuf>,
    /// Client configs for a cluster that requires TLS or SASL: the file that Kafka's CLI tools take, or that of kcat.
    #[arg(long, value_name = "FILE", requires = "from")]
    command_config: Option<PathBuf>,
    /// Your own program, such as "python app.py", to run in the simulation under random faults. Can be repeated.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["template", "from"])]
    program: Vec<String>,
    /// The command that judges the result of the programs by its exit code.
    #[arg(long, value_name = "COMMAND", requires = "program")]
    verify: Option<String>,
    /// A topic that the programs read. A producer of Trial's writes to it. Can be repeated.
    #[arg(long, value_name = "TOPIC", requires = "program")]
    input: Vec<String>,
}

/// A scenario to start from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Template {
    /// The leader crashes while records are being produced. An event triggers the fault.
    LeaderCrash,
    /// All brokers lose power at the same time.
    PowerLoss,
    /// A rack loses its power: which further fault loses records?
    RackOutage,
    /// A network partition separates the active controller from the others.
    Controllers,
    /// An unsafe configuration that must fail a check.
    Lesson,
    /// Random faults, different for each seed.
    Random,
}

impl Template {
    /// The text of the file, with `@NAME@` in place of the scenario's name.
    const fn text(self) -> &'static str {
        match self {
            Template::LeaderCrash => include_str!("new/leader-crash.scenario.json"),
            Template::PowerLoss => include_str!("new/power-loss.scenario.json"),
            Template::RackOutage => include_str!("new/rack-outage.scenario.json"),
            Template::Controllers => include_str!("new/controllers.scenario.json"),
            Template::Lesson => include_str!("new/lesson.scenario.json"),
            Template::Random => include_str!("new/random.scenario.json"),
        }
    }
}

/// The text of a new scenario.
struct Draft {
    text: String,
    /// What it has, for a cluster that exists.
    summary: Option<String>,
    notes: Vec<String>,
}

impl Draft {
    fn plain(text: String) -> Draft {
        Draft { text, summary: None, notes: Vec::new() }
    }
}

pub fn main(it: &New, common: &Common, output: &mut Output) -> Exit {
    let (file, name) = match file_and_name(&it.file) {
        Ok(found) => found,
        Err(why) => return output.fail(Exit::Usage, &why),
    };
    let schema = schema_from(&file);
    let draft = match &[&it.from[..], &it.more].concat()[..] {
        [] if !it.program.is_empty() => {
            let text =
                programs::text(&it.program, it.verify.as_deref(), &it.input, way_back(&file).as_deref());
            Draft::plain(filled_in(&text, &name, schema.as_deref()))
        }
        [] => Draft::plain(filled_in(it.template.text(), &name, schema.as_deref())),
        from => match draft_from(from, it.command_config.as_deref(), &name, schema.as_deref()) {
            Ok(draft) => draft,
            Err(why) => return output.fail(Exit::Usage, &why),
        },
    };
    if let Err(problems) = crate::scenario::load(&draft.text, &[]) {
        // What was copied is valid, so only the name can be wrong. What is described can contradict itself.
        let why = problems.first().map(|problem| match &problem.label {
            label if label.is_empty() => problem.title.clone(),
            label => format!("{}: {label}", problem.title),
        });
        return output.fail(Exit::Usage, &printable(&why.unwrap_or_default()));
    }
    if let Err(why) = write_new(&file, &draft.text) {
        return output.fail(Exit::Usage, &why);
    }
    if common.format != Format::Human {
        let document =
            serde_json::json!({ "file": file, "name": name, "has": draft.summary, "notes": draft.notes });
        output.document(common.format, &document);
        return Exit::Ok;
    }
    if !common.quiet {
        let shown = crate::report::commands::path(&file);
        let next = match it.template {
            _ if !it.program.is_empty() => format!("trial fuzz {shown} --stop-after 1"),
            Template::Random if it.from.is_empty() => format!("trial fuzz {shown} --seeds 100"),
            Template::RackOutage if it.from.is_empty() => {
                format!("trial fuzz {shown} --nemesis default --stop-after 1")
            }
            _ => format!("trial run {shown}"),
        };
        let has = draft.summary.map_or(String::new(), |summary| format!("  has     {summary}\n"));
        output.say(&format!("wrote {shown}\n{has}  check   trial check {shown}\n  run     {next}\n"));
        if schema.is_none() {
            output.say(
                "  schema  trial schema -o scenarios/schema/scenario-v1.json   (for completion in your editor)\n",
            );
        }
    }
    draft.notes.iter().for_each(|note| output.note(&format!("note: {note}\n")));
    Exit::Ok
}

/// The scenario for what `--from` names: files that describe a cluster, a running cluster, or another scenario.
fn draft_from(
    from: &[PathBuf],
    client: Option<&Path>,
    name: &str,
    schema: Option<&str>,
) -> Result<Draft, String> {
    let addresses = |path: &PathBuf| path.to_str().filter(|_| !path.exists())?.parse::<Addresses>().ok();
    let (running, files): (Vec<&PathBuf>, Vec<_>) = from.iter().partition(|path| addresses(path).is_some());
    let files: Vec<PathBuf> = files.into_iter().cloned().collect();
    if client.is_some() && running.is_empty() {
        return Err("--command-config is for a running cluster: expected --from HOST:PORT".into());
    }
    let in_source = |why: String| match &files[..] {
        [only] => format!("{}: {why}", only.shown()),
        _ => why,
    };
    if let ([only], []) = (&files[..], &running[..])
        && !clusters::is_compose_project(only)
        && (!only.is_file() || is_scenario(only))
    {
        return Ok(Draft::plain(copy_of(only, name, schema)?));
    }
    let mut cluster = ExistingCluster::read_all(&files).map_err(in_source)?;
    if let Some(first) = running.first().copied().and_then(addresses) {
        // The brokers know all but the settings of their clients.
        if running.len() > 1 || !cluster.nodes.is_empty() || !cluster.topics.is_empty() {
            return Err(format!(
                "{first} describes the whole cluster: besides it, expected only the settings of clients"
            ));
        }
        let mut asked = clusters::ask_as(
            &first,
            &client.map(clusters::client_security).transpose()?.unwrap_or_default(),
        )?;
        asked.notes.extend(cluster.notes);
        cluster = ExistingCluster { producer: cluster.producer, consumer: cluster.consumer, ..asked };
    }
    if cluster.is_empty() {
        let notes = cluster.notes.iter().map(|note| format!("\nnote: {note}"));
        return Err(in_source(format!("this file has no settings{}", notes.collect::<String>())));
    }
    let mut settings = cluster.settings().map_err(|error| in_source(error.to_string()))?;
    if settings.security.0.is_some() {
        settings.left_out.not_simulated.retain(|it| !clusters::ExistingSecurity::reads(&it.key));
    }
    let short = |path: &PathBuf| match addresses(path) {
        Some(addresses) => addresses.to_string(),
        None => path.file_name().map_or(path.as_path(), Path::new).shown().to_string(),
    };
    let mut source: Vec<String> = from.iter().take(3).map(short).collect();
    source.extend((from.len() > 3).then(|| "and others".to_owned()));
    let described = existing::scenario(&cluster, &settings, &source.join(", "), name, schema);
    let notes = described.notes.into_iter().chain(settings.left_out.notes()).collect();
    Ok(Draft { text: described.text, summary: Some(described.summary), notes })
}

/// Whether a file is a scenario, and not the description of a cluster. Both can be JSON: `kubectl get -o json`.
fn is_scenario(file: &Path) -> bool {
    let Ok(text) = clusters::text_of(file) else { return input::is_scenario(file) };
    let may_be_json = text.trim_start().starts_with(['{', '/']);
    match may_be_json.then(|| crate::json::value(&text).ok()).flatten() {
        Some(value) => {
            input::is_scenario(file)
                || ["topology", "phases", "workload"].iter().any(|key| value.get(key).is_some())
        }
        // A scenario with a mistake must not be taken for anything else.
        None => input::is_scenario(file) || file.extension().is_some_and(|ending| ending == "json"),
    }
}

/// The file to write and the name of the scenario in it.
fn file_and_name(wanted: &Path) -> Result<(PathBuf, String), String> {
    let last = wanted.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    let name = last.strip_suffix(ENDING).or_else(|| last.strip_suffix(".json")).unwrap_or(&last).to_string();
    if name.is_empty() {
        return Err(format!("{} is not a file name; expected a name such as my-test", wanted.shown()));
    }
    Ok((wanted.with_file_name(format!("{name}{ENDING}")), name))
}

/// The present directory as seen from a new file, if that lies elsewhere. The user's commands count from here.
fn way_back(file: &Path) -> Option<String> {
    let steps: Vec<_> =
        file.parent()?.components().filter(|it| *it != std::path::Component::CurDir).collect();
    match steps.iter().all(|it| matches!(it, std::path::Component::Normal(_))) {
        true => (!steps.is_empty()).then(|| vec![".."; steps.len()].join("/")),
        false => Some(std::env::current_dir().ok()?.to_string_lossy().into_owned()),
    }
}

fn filled_in(template: &str, name: &str, schema: Option<&str>) -> String {
    let text = template.replace("@NAME@", name);
    match schema {
        Some(schema) => text.replacen("{\n", &format!("{{\n  \"$schema\": \"{schema}\",\n"), 1),
        None => text,
    }
}

/// The text of another scenario under a new name. Comments stay; the origin of a repro does not, because the new
/// scenario has none.
fn copy_of(from: &Path, name: &str, schema: Option<&str>) -> Result<String, String> {
    let source = named::read(from)?;
    if crate::scenario::load(&source.text, &[]).is_err() {
        let path = crate::report::commands::path(&source.path);
        return Err(format!("{path} has mistakes and cannot be copied; `trial check {path}` shows them"));
    }
    let root =
        CstRootNode::parse(&source.text, &ParseOptions::default()).map_err(|error| error.to_string())?;
    let all = root.object_value_or_set();
    if let Some(own) = all.get("name") {
        own.set_value(json!(name));
    }
    if let Some(origin) = all.get("origin") {
        origin.remove();
    }
    match (all.get("$schema"), schema) {
        (Some(own), Some(schema)) => own.set_value(json!(schema)),
        (Some(own), None) => own.remove(),
        (None, Some(schema)) => drop(all.insert(0, "$schema", json!(schema))),
        (None, None) => {}
    }
    Ok(root.to_string())
}

/// The relative path from the directory of `file` to the schema of its repository, if there is one.
fn schema_from(file: &Path) -> Option<String> {
    let folder = match file.parent() {
        Some(folder) if !folder.as_os_str().is_empty() => folder,
        _ => Path::new("."),
    };
    let folder = folder.canonicalize().ok()?;
    let above = folder.ancestors().position(|ancestor| ancestor.join(SCHEMA).is_file())?;
    // Below `scenarios/`, the path goes up only to that directory, not to the root.
    let root = folder.ancestors().nth(above)?;
    match folder.strip_prefix(root.join("scenarios")) {
        Ok(below) => Some(format!("{}schema/scenario-v1.json", "../".repeat(below.components().count()))),
        Err(_) => Some(format!("{}{SCHEMA}", "../".repeat(above))),
    }
}

fn write_new(file: &Path, text: &str) -> Result<(), String> {
    let failed = |error: std::io::Error| match error.kind() {
        ErrorKind::AlreadyExists => {
            format!("{} exists already and is not overwritten", file.shown())
        }
        _ => format!("{} cannot be written: {error}", file.shown()),
    };
    if let Some(folder) = file.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        create_dir_all(folder).map_err(|error| format!("{} cannot be written: {error}", file.shown()))?;
    }
    let mut new = OpenOptions::new().write(true).create_new(true).open(file).map_err(failed)?;
    new.write_all(text.as_bytes()).map_err(|error| {
        // Do not leave an incomplete scenario.
        let _ = std::fs::remove_file(file);
        failed(error)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_or_a_path_gives_the_file_and_the_scenario_name() {
        let of = |text: &str| file_and_name(Path::new(text)).expect("the name is valid");
        assert_eq!(of("my-test"), ("my-test.scenario.json".into(), "my-test".into()));
        assert_eq!(of("a/b.scenario.json"), ("a/b.scenario.json".into(), "b".into()));
        assert_eq!(of("a/b.json"), ("a/b.scenario.json".into(), "b".into()));
        assert!(file_and_name(Path::new("..")).is_err() && file_and_name(Path::new("/")).is_err());
    }

    #[test]
    fn every_template_is_a_valid_scenario() {
        for template in Template::value_variants() {
            for schema in [None, Some("../schema/scenario-v1.json")] {
                let text = filled_in(template.text(), "mine", schema);
                assert!(!text.contains("@NAME@"));
                let scenario = crate::scenario::load(&text, &[]).expect("the template is a valid scenario");
                assert_eq!(scenario.name, "mine");
            }
        }
    }
}
