//! Settings that have to change together, such as a session timeout and its heartbeat interval.

use serde_json::Value;
use trial_model::config::Relation;
use trial_sim::acted::SettingScope::{self, Broker, Controller};

use super::places::{ConfigPlace, TABLES, default_of};

/// A key of one kind of node, topic or client.
struct ScopedKey {
    scope: SettingScope,
    name: &'static str,
}

/// Two settings that work only if the smaller one is at most half of the larger one.
struct WorkingOrder {
    smaller: ScopedKey,
    larger: ScopedKey,
    /// The usual ratio of their values.
    ratio: i64,
}

/// The working orders that the rows of all configs state.
fn working_orders() -> Vec<WorkingOrder> {
    let mut orders = Vec::new();
    for (scope, keys) in TABLES {
        for key in keys {
            for relation in key.relations {
                let (smaller, ratio) = match *relation {
                    Relation::WellAbove(name, ratio) => (ScopedKey { scope, name }, ratio),
                    Relation::WellAboveOfBrokers(name, ratio) => (ScopedKey { scope: Broker, name }, ratio),
                    _ => continue,
                };
                orders.push(WorkingOrder { smaller, larger: ScopedKey { scope, name: key.name }, ratio });
            }
        }
    }
    orders
}

/// The brokers' key that limits a setting from above or below, and its value.
pub fn bound(tree: &Value, place: &ConfigPlace, key: &str, is_upper: bool) -> Option<(String, i64)> {
    let (_, keys) = TABLES.into_iter().find(|(scope, _)| *scope == place.scope)?;
    let name = keys.iter().find(|known| known.name == key)?.limit(is_upper)?;
    let value = place.beside(Broker)?.number(tree, name)?;
    Some((name.into(), value))
}

/// Sets a key, and moves the settings that would contradict its new value.
pub fn set(tree: &mut Value, place: &ConfigPlace, key: &str, value: &str) {
    let before = place.number(tree, key);
    place.set(tree, key, value);
    // A combined node has one file for both roles.
    if tree.pointer(&format!("{}/topology/combined", place.cluster())).is_some()
        && matches!(place.scope, Broker | Controller)
        && !place.is_override
    {
        let roles = [Broker, Controller].into_iter().filter(|role| default_of(*role, key).is_some());
        roles.filter_map(|role| place.beside(role)).for_each(|it| it.set(tree, key, value));
    }
    let Some((before, now)) = before.zip(value.parse::<i64>().ok()) else { return };
    let rises = now > before;
    if let Some((name, limit)) = bound(tree, place, key, rises)
        && (if rises { now > limit } else { now < limit })
        && let Some(brokers) = place.beside(Broker)
    {
        brokers.set(tree, &name, value);
    }
    for WorkingOrder { smaller, larger, ratio } in working_orders() {
        let (own, other) = if rises { (smaller, larger) } else { (larger, smaller) };
        if own.scope == place.scope
            && own.name == key
            && let Some(there) = place.beside(other.scope)
            && let Some(theirs) = there.number(tree, other.name)
            && (if rises { now > theirs / 2 } else { theirs > now / 2 })
        {
            let fitting = if rises { now.saturating_mul(ratio) } else { now / ratio };
            set(tree, &there, other.name, &fitting.to_string());
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn related_settings_move_with_a_changed_one() {
        let mut tree = json!({ "topology": {}, "workload": [{ "consumer": { "name": "c" } }] });
        let places = ConfigPlace::all(&tree);
        let of =
            |scope| places.iter().find(|place| place.scope == scope).expect("the scenario has the place");
        set(&mut tree, of(SettingScope::Consumer), "session.timeout.ms", "3000");
        set(&mut tree, of(Controller), "broker.session.timeout.ms", "3000");
        let consumer = json!({ "session.timeout.ms": 3_000, "heartbeat.interval.ms": 1_000 });
        assert_eq!(tree["workload"][0]["consumer"]["config"], consumer);
        let brokers = json!({ "group.min.session.timeout.ms": 3_000, "broker.heartbeat.interval.ms": 500 });
        assert_eq!(tree["topology"]["broker_config"], brokers);
    }
}
