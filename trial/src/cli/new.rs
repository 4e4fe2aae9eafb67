//! `trial new`: creates a scenario file from a template, from another scenario, or from a cluster or stack that exists.

use std::{
    collections::BTreeMap,
    fs::{OpenOptions, create_dir_all},
    io::{ErrorKind, Write},
    path::{Path, PathBuf},
};

use clap::{Args, ValueEnum};
use jsonc_parser::{ParseOptions, cst::CstRootNode, json};

use trial_model::printable::printable;
use trial_serve::existing::{self as clusters, Addresses, ExistingCluster, stack::ComposeService};

use super::{Common, Exit, Format, Output, input, named};
use crate::shown::ShowPath;
use crate::starter::{
    existing, programs,
    stack::{self, ServiceLine, StackOptions, StackRequest},
};

/// The file name extension of scenarios.
const ENDING: &str = ".scenario.json";
/// Where a repository keeps the JSON Schema, relative to its root.
const SCHEMA: &str = "scenarios/schema/scenario-v1.json";

const OUTAGE: &str = "To test an outage";
const CLUSTER: &str = "To test your cluster";
const PROGRAM: &str = "To test your program";
const FROM: &str = "\
A file or folder that describes your cluster. Can be repeated.
- server.properties, a compose file, an .env file, Helm values
- manifests: Strimzi, Confluent for Kubernetes, StatefulSets, kustomize
- the output of `kafka-topics --describe`
- client configs: producer.properties, Spring's application.yml
With HOST:PORT, Trial asks a running cluster for its brokers, racks, topics, replicas, quotas, ACLs and configs. It reads no \
records and changes nothing. No password, key or token goes into the scenario.
With a scenario's file, or a name from `trial list scenarios`, Trial copies that scenario";

/// Create a scenario file for an outage, or for your cluster, your program or your stack.
#[derive(Args)]
#[command(group(clap::ArgGroup::new("commands").args(["program", "run", "from"]).multiple(true)))]
pub struct New {
    /// Name or file of the new scenario: `my-test`, or `scenarios/my-test.scenario.json`.
    #[arg(value_name = "NAME")]
    file: PathBuf,
    /// Overwrite the scenario and the files beside it, if they exist.
    #[arg(long)]
    force: bool,

    #[arg(long, value_name = "NAME", value_enum, default_value_t = Template::LeaderCrash, conflicts_with = "StackOptions")]
    #[arg(help = Template::help(), hide_possible_values = true, hide_default_value = true, help_heading = OUTAGE)]
    template: Template,

    #[arg(long, value_name = "FILE|HOST:PORT", conflicts_with = "template", help = FROM, help_heading = CLUSTER)]
    from: Vec<PathBuf>,
    /// Further files for `--from`, as in `--from deploy/*.yaml`.
    #[arg(value_name = "FILE", requires = "from")]
    more: Vec<PathBuf>,
    /// Client configs for a cluster that requires TLS or SASL: the file that Kafka's CLI tools take, or that of kcat.
    #[arg(long, value_name = "FILE", requires = "from", help_heading = CLUSTER)]
    command_config: Option<PathBuf>,
    /// The version of Bitnami's chart that the Helm values are for, such as 26.8.5. Default: that of Chart.yaml, or a guess.
    #[arg(long, value_name = "VERSION", requires = "from", help_heading = CLUSTER)]
    chart_version: Option<clusters::ChartVersion>,
    /// The active profiles of a Spring application. Default: `spring.profiles.active`.
    #[arg(long, value_name = "NAME", value_delimiter = ',', requires = "from", help_heading = CLUSTER)]
    profile: Vec<String>,

    /// The command that starts your program. It runs in the simulation, under random faults. Can be repeated.
    #[arg(long, value_name = "COMMAND", conflicts_with = "template", help_heading = PROGRAM)]
    program: Vec<String>,
    /// A topic that your program reads. Trial produces records to it. Can be repeated.
    #[arg(long, value_name = "TOPIC", requires = "commands", help_heading = PROGRAM)]
    input: Vec<String>,
    /// A command that checks the result at the end of a run. The run fails unless it exits with 0.
    #[arg(long, value_name = "COMMAND", requires = "commands", help_heading = PROGRAM)]
    verify: Option<String>,

    #[command(flatten)]
    stack: StackOptions,
}

impl New {
    fn is_stack(&self) -> bool {
        let has_commands = !self.program.is_empty() || self.verify.is_some() || !self.input.is_empty();
        self.stack != StackOptions::default() || has_commands && !self.from.is_empty()
    }
}

/// A scenario to start from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Template {
    /// A leader crashes while records are being produced.
    LeaderCrash,
    /// All brokers lose power at the same time.
    PowerLoss,
    /// A rack loses its power.
    RackOutage,
    /// A network partition isolates the active controller.
    Controllers,
    /// An unsafe configuration that must fail a check.
    Lesson,
    /// Random faults, different for each seed.
    Random,
}

impl Template {
    /// The help of `--template`, with a line for each. Clap's own list would put all options of the command into its long layout.
    fn help() -> String {
        let values = Template::value_variants().iter().filter_map(ValueEnum::to_possible_value);
        values.fold("The outage to start from. Default: leader-crash.".into(), |help, value| {
            let about = value.get_help().map(ToString::to_string).unwrap_or_default();
            format!("{help}\n- {}: {about}", value.get_name())
        })
    }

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
#[derive(Default)]
struct Draft {
    text: String,
    /// What it has, for a cluster that exists.
    summary: Option<String>,
    notes: Vec<String>,
    /// What the services of a compose file have become.
    services: Vec<ServiceLine>,
    /// Further files, with their texts.
    files: BTreeMap<PathBuf, String>,
    /// The real folder of a stack, and a line for each client with what it sends first.
    folder: Option<PathBuf>,
    examples: String,
}

impl Draft {
    fn plain(text: String) -> Draft {
        Draft { text, ..Draft::default() }
    }
}

pub fn main(it: &New, common: &Common, output: &mut Output) -> Exit {
    let (file, name) = match file_and_name(&it.file) {
        Ok(found) => found,
        Err(why) => return output.fail(Exit::Usage, &why),
    };
    let schema = schema_from(&file);
    let mut draft = match &[&it.from[..], &it.more].concat()[..] {
        from if it.is_stack() => match draft_of_stack(it, from, &file, &name, schema.as_deref()) {
            Ok(draft) => draft,
            Err(why) => return output.fail(Exit::Usage, &printable(&why)),
        },
        [] if !it.program.is_empty() => {
            let text =
                programs::text(&it.program, it.verify.as_deref(), &it.input, way_back(&file).as_deref());
            Draft::plain(filled_in(&text, &name, schema.as_deref()))
        }
        [] => Draft::plain(filled_in(it.template.text(), &name, schema.as_deref())),
        from => match draft_from(from, it, &name, schema.as_deref()) {
            Ok(draft) => draft,
            Err(why) => return output.fail(Exit::Usage, &why),
        },
    };
    let loaded = crate::scenario::load(&draft.text, &[]);
    if let Err(problems) = &loaded {
        // What was copied is valid, so only the name can be wrong. What is described can contradict itself.
        let why = problems.first().map(|problem| match &problem.label {
            label if label.is_empty() => problem.title.clone(),
            label => format!("{}: {label}", problem.title),
        });
        return output.fail(Exit::Usage, &printable(&why.unwrap_or_default()));
    }
    if let (Ok(mut scenario), Some(folder)) = (loaded, &draft.folder) {
        scenario.folder = Some(folder.to_string_lossy().into());
        match super::samples::check(&scenario) {
            Ok(lines) => draft.examples = lines,
            Err((_, error)) => return output.fail(Exit::Usage, &printable(&error.message)),
        }
    }
    if let Err(why) = write_all(&file, &draft, it.force) {
        return output.fail(Exit::Usage, &why);
    }
    if common.format != Format::Human {
        let mut document =
            serde_json::json!({ "file": file, "name": name, "has": draft.summary, "notes": draft.notes });
        if !draft.services.is_empty() {
            document["services"] = serde_json::json!(draft.services);
            document["files"] = draft.files.keys().map(|it| it.to_string_lossy()).collect();
        }
        output.document(common.format, &document);
        return Exit::Ok;
    }
    if !common.quiet {
        let shown = crate::report::commands::path(&file);
        let next = match it.template {
            _ if !it.program.is_empty() || it.is_stack() => format!("trial fuzz {shown} --stop-after 1"),
            Template::Random if it.from.is_empty() => format!("trial fuzz {shown} --seeds 100"),
            Template::RackOutage if it.from.is_empty() => {
                format!("trial fuzz {shown} --nemesis default --stop-after 1")
            }
            _ => format!("trial run {shown}"),
        };
        let has = draft.summary.as_ref().map_or(String::new(), |summary| format!("  has     {summary}\n"));
        let has = has + &further_lines(&draft);
        output.say(&format!("wrote {shown}\n{has}  check   trial check {shown}\n  run     {next}\n"));
        if schema.is_none() && !it.is_stack() {
            output.say(
                "  schema  trial schema -o scenarios/schema/scenario-v1.json   (for completion in your editor)\n",
            );
        }
    }
    draft.notes.iter().for_each(|note| output.note(&existing::note_lines(note)));
    Exit::Ok
}

/// The secrets and the services of a stack.
fn further_lines(draft: &Draft) -> String {
    let secrets = draft.files.keys().find(|it| is_secret(it)).and_then(|it| it.parent());
    let secrets =
        secrets.map_or(String::new(), |it| format!("  secrets {}/, which git ignores\n", it.shown()));
    let examples: String = draft.examples.lines().map(|it| format!("  {}\n", it.trim())).collect();
    let secrets = secrets + &examples;
    if draft.services.is_empty() {
        secrets
    } else {
        format!("{secrets}\n{}\n", ServiceLine::table(&draft.services))
    }
}

fn addresses(path: &Path) -> Option<Addresses> {
    path.to_str().filter(|_| !path.exists())?.parse().ok()
}

/// An error that names its file. One of several files is named already.
fn in_source(from: &[PathBuf], why: String) -> String {
    match Vec::from_iter(from.iter().filter(|it| addresses(it).is_none()))[..] {
        [only] => format!("{}: {why}", only.shown()),
        _ => why,
    }
}

/// The cluster of the files and addresses, and the services of a compose file among them.
fn read_cluster(
    from: &[PathBuf],
    it: &New,
    is_stack: bool,
) -> Result<(ExistingCluster, Vec<ComposeService>), String> {
    let client = it.command_config.as_deref();
    let mut options = clusters::ImportOptions::default();
    (options.chart_version, options.profiles, options.is_for_programs) =
        (it.chart_version, it.profile.clone(), is_stack);
    let (running, files): (Vec<PathBuf>, Vec<_>) =
        from.iter().cloned().partition(|path| addresses(path).is_some());
    if client.is_some() && running.is_empty() {
        return Err("--command-config is for a running cluster: expected --from HOST:PORT".into());
    }
    let (mut cluster, services) =
        ExistingCluster::read_with(&files, &options).map_err(|why| in_source(from, why))?;
    if let Some(first) = running.first().and_then(|it| addresses(it)) {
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
    Ok((cluster, services))
}

fn draft_of_stack(
    it: &New,
    from: &[PathBuf],
    file: &Path,
    name: &str,
    schema: Option<&str>,
) -> Result<Draft, String> {
    if let Some(other) = from.iter().find(|it| it.is_file() && is_scenario(it)) {
        return Err(format!("{} is no compose file or cluster, so it takes no programs", other.shown()));
    }
    let (cluster, services) = read_cluster(from, it, true)?;
    let (options, programs, verify, inputs) =
        (&it.stack, &it.program[..], it.verify.as_deref(), &it.input[..]);
    let request = StackRequest { options, from, programs, verify, inputs, file, name, schema };
    let stack::DescribedStack { scenario, services, files, folder } =
        stack::describe(&request, cluster, &services)?;
    let notes = scenario.notes.iter().map(|it| printable(it).into_owned()).collect();
    Ok(Draft {
        text: scenario.text,
        summary: Some(scenario.summary),
        notes,
        services,
        files,
        folder: Some(folder),
        examples: String::new(),
    })
}

/// The scenario for what `--from` names: files that describe a cluster, a running cluster, or another scenario.
fn draft_from(from: &[PathBuf], it: &New, name: &str, schema: Option<&str>) -> Result<Draft, String> {
    if let ([only], None, None, []) = (from, &it.command_config, it.chart_version, &it.profile[..])
        && addresses(only).is_none()
        && !clusters::is_compose_project(only)
        && (!only.is_dir() || only.file_name().is_some_and(|it| it != name) && named::read(only).is_ok())
        && (!only.is_file() || is_scenario(only))
    {
        return Ok(Draft::plain(copy_of(only, name, schema)?));
    }
    let (cluster, services) = read_cluster(from, it, false)?;
    let in_source = |why| in_source(from, why);
    if cluster.is_empty() {
        let notes = cluster.notes.iter().map(|note| format!("\nnote: {note}"));
        let what = if from.iter().any(|it| it.is_dir()) {
            "no file of this folder describes a cluster"
        } else {
            "this file has no settings"
        };
        return Err(in_source(format!("{what}{}", notes.collect::<String>())));
    }
    let mut settings = cluster.settings().map_err(|error| in_source(error.to_string()))?;
    settings.left_out.not_simulated.retain(|it| {
        !clusters::ExistingSecurity::reads(&it.key) && !it.key.ends_with(".plain.sasl.jaas.config")
    });
    settings.left_out.forget(&[
        "listeners",
        "advertised.listeners",
        "inter.broker.listener.name",
        "controller.listener.names",
    ]);
    let short = |path: &PathBuf| match addresses(path) {
        Some(addresses) => addresses.to_string(),
        None => path.file_name().map_or(path.as_path(), Path::new).shown().to_string(),
    };
    let mut source: Vec<String> = from.iter().take(3).map(short).collect();
    source.extend((from.len() > 3).then(|| "and others".to_owned()));
    let described = existing::scenario(&cluster, &settings, &source.join(", "), name, schema);
    let notes = described.notes.into_iter().chain(settings.left_out.notes()).collect();
    let services = stack::without_programs(&services);
    Ok(Draft { summary: Some(described.summary), notes, services, ..Draft::plain(described.text) })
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

/// Writes nothing if one of the files exists with another text.
fn write_all(file: &Path, draft: &Draft, overwrites: bool) -> Result<(), String> {
    let further =
        draft.files.iter().filter(|(file, text)| !clusters::text_of(file).is_ok_and(|it| it == **text));
    let all: Vec<_> =
        [(file, &draft.text)].into_iter().chain(further.map(|it| (it.0.as_path(), it.1))).collect();
    for (file, _) in all.iter().filter(|it| it.0.exists()) {
        if !overwrites {
            return Err(format!("{} exists already and is not overwritten without `--force`", file.shown()));
        }
        std::fs::remove_file(file).map_err(|error| format!("{} cannot be written: {error}", file.shown()))?;
    }
    all.into_iter().try_for_each(|(file, text)| write_new(file, text))
}

fn is_secret(file: &Path) -> bool {
    file.parent().is_some_and(|it| it.ends_with(stack::SECRETS)) && !file.to_string_lossy().ends_with(ENDING)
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
    // The folder is private, and not the file: any user of a container may read a mounted secret.
    #[cfg(unix)]
    if let Some(folder) = file.parent().filter(|_| is_secret(file)) {
        std::fs::set_permissions(folder, std::os::unix::fs::PermissionsExt::from_mode(0o700))
            .map_err(failed)?;
    }
    let mut options = OpenOptions::new();
    // A recipe, or a script that a Dockerfile writes, is mounted as a command.
    #[cfg(unix)]
    if text.starts_with("#!") {
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o777);
    }
    let mut new = options.write(true).create_new(true).open(file).map_err(failed)?;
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
