//! Checks which keys of an `input` go together. Its files and placeholders are checked where files can be read.

use trial_sim::scenario::input::Target;

use super::Checker;
use crate::scenario::{file::Actor, text::JsonLocation};

pub fn check(it: &mut Checker<'_>, actor: &Actor, of_actor: JsonLocation<'_>) {
    let Some(sender) = actor.sender() else { return };
    let (Some(input), at) = (sender.input, of_actor.key("input")) else { return };
    if it.scenario.second_cluster.is_some() {
        it.report_at(at, "`input` does not work with `second_cluster`", "remove one of them");
    }
    if let Actor::Producer(producer) = actor {
        let replaced = [
            ("keys", producer.keys.is_some(), "write \"keys\": 10 into `input`"),
            ("headers", !producer.headers.is_empty(), "write \"headers\": { NAME: TEXT } into `input`"),
            ("size", producer.size.0 != 100, "the values decide the size"),
            ("tombstones", producer.tombstones.is_some(), "each record needs a value for its id"),
        ];
        for (key, _, label) in replaced.into_iter().filter(|it| it.1) {
            it.report_at(of_actor.key(key), format!("`{key}` does not work beside `input`"), label);
        }
    }
    one_of(it, at, &[("value", input.value.is_some()), ("samples", input.samples.is_some())]);
    let schemas = [("avro", &input.avro), ("protobuf", &input.protobuf), ("json_schema", &input.json_schema)];
    let schema = one_of(it, at, &schemas.map(|(key, file)| (key, file.is_some())));
    let framings = [
        ("subject", input.subject.is_some()),
        ("schema_id", input.schema_id.is_some()),
        ("plain", input.plain),
    ];
    let framing = one_of(it, at, &framings);
    let registers = framing.map_or(matches!(sender.target, Target::Topic(_)), |it| it == "subject");
    let has_registry = it.scenario.workload.iter().any(|it| matches!(it, Actor::SchemaRegistry(_)));
    match (schema, framing) {
        (None, Some(key)) => {
            it.report_at(
                at.key(key),
                format!("`{key}` needs a schema"),
                "add `avro`, `protobuf` or `json_schema`",
            );
        }
        (Some(key), _) if registers && !has_registry => it.report_at(
            at.key(key),
            "there is no registry for this schema",
            "add a `schema_registry` to the workload, or set `schema_id` or `plain`",
        ),
        _ => {}
    }
    if input.schema_header && (schema.is_none() || input.plain || !matches!(sender.target, Target::Topic(_)))
    {
        let problem = "`schema_header` needs a producer with a schema";
        it.report_at(at.key("schema_header"), problem, "it does not work with `plain`, nor for HTTP");
    }
    if input.message.is_some() && input.protobuf.is_none() {
        it.report_at(at.key("message"), "`message` needs a Protobuf schema", "add `protobuf`");
    }
    if input.keys == Some(0) {
        it.report_at(at.key("keys"), "there must be at least 1 key", "not 0");
    }
    if let Some(field) = input.id.as_ref().filter(|it| !it.starts_with('/')) {
        let pointer = format!("/{}", field.trim_start_matches(['$', '.']).replace('.', "/"));
        it.report_at(at.key("id"), "`id` must be a JSON pointer", format!("such as {pointer:?}"));
    }
}

/// The first of the keys that is given. Reports a second one.
fn one_of(it: &mut Checker<'_>, at: JsonLocation<'_>, keys: &[(&'static str, bool)]) -> Option<&'static str> {
    let mut given = keys.iter().filter(|it| it.1).map(|it| it.0);
    let first = given.next()?;
    if let Some(second) = given.next() {
        it.report_at(at.key(second), format!("`{first}` and `{second}` exclude each other"), "remove one");
    }
    Some(first)
}
