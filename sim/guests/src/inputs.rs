//! The inputs of a scenario's clients: reads their files, and makes the records of producers.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

use trial_model::{command::NewRecord, event::RecordTag, time::Instant};
use trial_scenario::{
    Scenario,
    input::{Input, Sender, Target},
};
use trial_services::{
    ids,
    input::{Framing, Generator, InputError, InputSpec, SchemaFile, VALUE_SCHEMA_HEADER},
    registry::{Format, Registry},
};
use trial_world::{World, clock::EPOCH};

use super::ProgramOutcome;

/// The inputs of all clients.
#[derive(Default)]
pub struct Inputs {
    /// By the index of their actors in the workload.
    generators: BTreeMap<usize, Arc<Generator>>,
    /// The schema registry at the start of a run, with the schemas of the inputs.
    pub registry: Registry,
    /// Why a producer has stopped early.
    failure: OnceLock<String>,
}

impl Inputs {
    /// Reads the samples and schemas, with `$NAME` for each variable. An error has the index of its actor.
    pub fn load(scenario: &Scenario) -> Result<Inputs, (usize, InputError)> {
        Inputs::with_variables(scenario, |_| BTreeMap::new())
    }

    fn with_variables(
        scenario: &Scenario,
        variables: impl Fn(Sender<'_>) -> BTreeMap<String, String>,
    ) -> Result<Inputs, (usize, InputError)> {
        let (mut inputs, default) = (Inputs::default(), Input::default());
        for (nth, actor) in scenario.workload.iter().enumerate() {
            let Some(sender) = actor.sender() else { continue };
            let it = sender.input.unwrap_or(&default);
            let (target, is_http, needs_id) = match sender.target {
                Target::Topic(topic) => (topic, false, true),
                Target::Url { url, needs_id } => (url, true, needs_id),
            };
            let framing = match (it.schema_id, &it.subject) {
                (Some(id), _) => Framing::Id(id),
                (_, Some(subject)) => Framing::Subject(subject.clone()),
                _ if it.plain || is_http => Framing::Plain,
                _ => Framing::Subject(format!("{target}-value")),
            };
            let schemas =
                [(Format::Avro, &it.avro), (Format::Protobuf, &it.protobuf), (Format::Json, &it.json_schema)];
            let schema = schemas.into_iter().find_map(|(format, path)| Some((format, path.as_deref()?)));
            let spec = InputSpec {
                folder: &scenario.real_folder(),
                value: it.value.as_ref(),
                samples: it.samples.as_deref(),
                key: it.key.as_deref(),
                keys: it.keys,
                headers: &it.headers,
                variables: &variables(sender),
                id: it.id.as_deref(),
                schema: schema.map(|(format, path)| SchemaFile {
                    format,
                    path,
                    message: it.message.as_deref(),
                    framing,
                    in_header: it.schema_header,
                }),
                target,
                is_http,
                needs_id,
            };
            let generator = Generator::new(&spec, &mut inputs.registry).map_err(|error| (nth, error))?;
            inputs.generators.insert(nth, Arc::new(generator));
        }
        Ok(inputs)
    }

    /// The input of the actor with this index.
    pub fn of(&self, actor: usize) -> Option<&Arc<Generator>> {
        self.generators.get(&actor)
    }

    /// Adds the files and the failure of the inputs to the outcome.
    pub(super) fn report(&self, outcome: &mut ProgramOutcome) {
        outcome.files_read.extend(self.generators.values().flat_map(|it| it.files()).cloned());
        if let Some(why) = self.failure.get() {
            outcome.trouble.get_or_insert((None, why.clone()));
        }
    }
}

/// Gives the clients their inputs. If one cannot be read, the run ends before it begins.
pub fn add_inputs(world: &mut World, scenario: &Scenario, seed: u64) -> Arc<Inputs> {
    let read = scenario.check_variables().and_then(|()| {
        Inputs::with_variables(scenario, |sender| scenario.variables_of(sender))
            .map_err(|(_, error)| error.message)
    });
    let all = Arc::new(read.map_err(|why| world.give_up_programs(None, why)).unwrap_or_default());
    for client in scenario.clients() {
        let Some(generator) = all.of(client.actor).cloned() else { continue };
        let (inputs, node) = (all.clone(), client.id);
        let fill = move |record: NewRecord, now: Instant| {
            let filled = filled(record, &generator, node.nth(), seed, now);
            filled.map_err(|why| inputs.failure.set(format!("{} cannot send: {why}", client.name))).ok()
        };
        world.director.workload.set_input(node, Box::new(fill));
    }
    all
}

/// A numbered record with its content. Its tag becomes its id.
fn filled(
    record: NewRecord,
    input: &Generator,
    sender: u32,
    seed: u64,
    now: Instant,
) -> Result<NewRecord, String> {
    let id =
        ids::id(sender, record.tag.0 + 1).ok_or_else(|| format!("a client has only {} ids", ids::MOST))?;
    let item = input.item(seed, id, EPOCH.0 + now.since(Instant::ZERO).as_millis() as i64)?;
    let schema = input.schema_header().map(|it| (VALUE_SCHEMA_HEADER.into(), it.to_vec().into()));
    Ok(NewRecord {
        tag: RecordTag(id),
        key: item.key.map(Into::into),
        value: Some(item.value.into()),
        headers: item.headers.into_iter().map(|(name, value)| (name, value.into())).chain(schema).collect(),
        ..record
    })
}
