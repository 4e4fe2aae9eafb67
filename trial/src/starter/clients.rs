//! Gives the settings of a user's clients to the producers and consumers of a scenario. Some of Kafka's keys have fields
//! of their own there.

use serde_json::{Map, Value, json};
use trial_serve::existing::{ClusterSettings, Settings};

use crate::scenario::values::Setting;

/// The keys of a producer that are fields, with their names.
const PRODUCER_FIELDS: [(&str, &str); 3] = [
    ("acks", "acks"),
    ("enable.idempotence", "idempotent"),
    ("max.in.flight.requests.per.connection", "max_in_flight"),
];
const TRANSACTIONAL_ID: &str = "transactional.id";
const AUTO_COMMIT: &str = "enable.auto.commit";
const RESET: &str = "auto.offset.reset";
/// The keys of a consumer that name it, or that `commits` stands for.
const OF_MEMBERS: [&str; 3] = ["group.id", "group.instance.id", AUTO_COMMIT];

/// Fields of a client in a scenario, in the order in which they are written.
type ClientFields = Vec<(&'static str, Value)>;

/// The value as a scenario has it: numbers without quotes.
pub fn setting(value: &str) -> Value {
    serde_json::to_value(Setting(value.trim().to_owned())).unwrap_or_default()
}

/// The field `config` with all settings but these.
fn config(settings: &Settings, but: &[&str]) -> Option<(&'static str, Value)> {
    let kept = settings.iter().filter(|(key, _)| !but.contains(&key.as_str()));
    let all: Map<String, Value> = kept.map(|(key, value)| (key.clone(), setting(value))).collect();
    (!all.is_empty()).then_some(("config", Value::Object(all)))
}

/// Several producers with one `transactional.id` would fence each other, so each keeps its own.
fn producer(settings: &Settings) -> ClientFields {
    let own = PRODUCER_FIELDS.iter().filter_map(|(key, field)| Some((*field, setting(settings.get(*key)?))));
    let [(first, _), (second, _), (third, _)] = PRODUCER_FIELDS;
    own.chain(config(settings, &[first, second, third, TRANSACTIONAL_ID])).collect()
}

/// The fields of a producer in a new scenario.
pub fn new_producer(settings: &Settings) -> ClientFields {
    let transactions = settings.get(TRANSACTIONAL_ID).map(|_| ("transactions", json!({ "records": 10 })));
    producer(settings).into_iter().chain(transactions).collect()
}

/// The fields of a member of a group in a new scenario. What a user's file leaves open has Kafka's default.
pub fn new_member(settings: Option<&Settings>) -> ClientFields {
    let Some(settings) = settings else { return vec![("group", json!("app")), ("commits", json!("after"))] };
    let filled = |key: &str| settings.get(key).filter(|value| !value.is_empty());
    let commits = if filled(AUTO_COMMIT).is_some_and(|it| it == "false") { "after" } else { "auto" };
    let mut all =
        vec![("group", json!(filled("group.id").map_or("app", String::as_str))), ("commits", json!(commits))];
    all.extend(filled("group.instance.id").map(|instance| ("instance", json!(instance))));
    all.extend(new_lone_consumer(settings));
    all
}

/// The fields of a consumer without a group in a new scenario.
pub fn new_lone_consumer(settings: &Settings) -> ClientFields {
    let mut settings = settings.clone();
    settings.entry(RESET.into()).or_insert_with(|| "latest".into());
    config(&settings, &OF_MEMBERS).into_iter().collect()
}

/// Changes the producers and consumers in the JSON of a workload. Their names, groups and transactions stay: faults
/// refer to them.
pub fn change_workload(workload: &mut Value, settings: &ClusterSettings, notes: &mut Vec<String>) {
    let actors = workload.as_array_mut().map(Vec::as_mut_slice).unwrap_or_default();
    for (kind, settings) in [("producer", &settings.producer), ("consumer", &settings.consumer)] {
        let Some(settings) = settings.as_ref().filter(|settings| !settings.is_empty()) else { continue };
        let mut count = 0;
        for client in actors.iter_mut().filter_map(|actor| actor.get_mut(kind)?.as_object_mut()) {
            count += 1;
            if kind == "producer" {
                change_producer(client, settings)
            } else {
                change_consumer(client, settings)
            }
        }
        if count == 0 {
            notes.push(format!("the settings of a {kind} are left out: the scenario has none"));
        } else if actors.iter().any(|actor| actor.get("processor").is_some()) {
            notes.push(format!("the settings of a {kind} are not given to processors"));
        }
        for key in [TRANSACTIONAL_ID, OF_MEMBERS[0], OF_MEMBERS[1]]
            .into_iter()
            .filter(|key| settings.contains_key(*key))
        {
            notes.push(format!("`{key}` is left out: the clients keep their groups and transactions"));
        }
    }
}

fn change_producer(client: &mut Map<String, Value>, settings: &Settings) {
    // Kafka switches idempotence off if `acks` or `retries` rule it out, unless it is asked for.
    if settings.get("acks").is_some_and(|it| it != "all")
        || settings.get("retries").is_some_and(|it| it == "0")
    {
        client.remove("idempotent");
    }
    merge(client, producer(settings));
}

fn change_consumer(client: &mut Map<String, Value>, settings: &Settings) {
    if let Some(is_automatic) =
        settings.get(AUTO_COMMIT).filter(|_| client.contains_key("group")).map(|it| it == "true")
    {
        if let Some(own) = client.get_mut("config").and_then(Value::as_object_mut) {
            own.remove(AUTO_COMMIT);
        }
        if is_automatic || client.get("commits").is_none_or(|commits| commits == "auto") {
            client.insert("commits".into(), json!(if is_automatic { "auto" } else { "after" }));
        }
    }
    merge(client, config(settings, &OF_MEMBERS).into_iter().collect());
}

fn merge(client: &mut Map<String, Value>, fields: ClientFields) {
    for (field, value) in fields {
        match (client.get_mut(field), value) {
            (Some(Value::Object(own)), Value::Object(new)) => own.extend(new),
            (_, value) => drop(client.insert(field.into(), value)),
        }
    }
}
