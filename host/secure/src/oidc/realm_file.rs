//! Reads Keycloak's realm files, as its import does.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use trial_model::printable::printable;

use super::realm::{Realm, list};

/// The keys of a realm that must have a list of objects, each with the key that names such an object.
const LISTS: [(&str, &str); 4] =
    [("clients", "clientId"), ("users", "username"), ("groups", "name"), ("clientScopes", "name")];

/// The realms of some files.
#[derive(Default)]
pub struct RealmFiles {
    realms: Vec<Value>,
    /// The names of the variables whose values the files have taken.
    pub variables: BTreeSet<String>,
}

impl RealmFiles {
    /// Adds a file with a realm, with a list of realms, or with further users of one. The error begins with `name`.
    pub fn add(
        &mut self,
        name: &str,
        text: &str,
        variables: &BTreeMap<String, String>,
    ) -> Result<(), String> {
        let name = printable(name);
        let text = with_variables(text.trim_start_matches('\u{feff}'), variables, &mut |name| {
            self.variables.insert(name.into());
        });
        let whole: Value =
            serde_json::from_str(&text).map_err(|error| format!("{name} is not JSON: {error}"))?;
        for realm in if let Value::Array(all) = whole { all } else { vec![whole] } {
            if !realm["realm"].is_string() {
                return Err(format!("{name} is no realm file: it lacks the key `realm`"));
            }
            for (key, id) in LISTS {
                let is_list = realm[key].is_null() || realm[key].is_array();
                if !is_list || list(&realm[key]).iter().any(|it| !it[id].is_string()) {
                    return Err(format!("{name}: `{key}` must be a list of objects with `{id}`"));
                }
            }
            match self.realms.iter_mut().find(|known| known["realm"] == realm["realm"]) {
                Some(known) => join(known, realm),
                None => self.realms.push(realm),
            }
        }
        Ok(())
    }

    /// The realms, with all that Keycloak adds to them.
    pub fn realms(self) -> Vec<Realm> {
        self.realms.into_iter().map(Realm::imported).collect()
    }
}

/// Replaces `${NAME}`, `${env.NAME}` and `${NAME:default}`. One without a value stays, such as `${role_admin}`. `used` gets
/// the name of each variable that it takes.
pub fn with_variables(
    text: &str,
    variables: &BTreeMap<String, String>,
    used: &mut dyn FnMut(&str),
) -> String {
    let mut pieces = text.split("${");
    let mut filled = String::from(pieces.next().unwrap_or_default());
    for piece in pieces {
        let replaced = piece.split_once('}').filter(|it| !it.0.contains('"')).and_then(|(inside, rest)| {
            let (name, default) = inside.split_once(':').map_or((inside, None), |it| (it.0, Some(it.1)));
            let known = variables.get_key_value(name.trim_start_matches("env."));
            known.into_iter().for_each(|it| used(it.0));
            Some([known.map(|it| it.1.as_str()).or(default)?, rest])
        });
        filled.extend(replaced.unwrap_or(["${", piece]));
    }
    filled
}

/// An export to a directory has the users in files of their own.
fn join(known: &mut Value, more: Value) {
    let Value::Object(more) = more else { return };
    for (key, value) in more {
        match (&mut known[&key], value) {
            (Value::Array(users), Value::Array(further)) if key == "users" => users.extend(further),
            (absent @ Value::Null, value) => *absent = value,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(texts: &[&str]) -> Result<Vec<Realm>, String> {
        let (mut files, variables) = (RealmFiles::default(), [("NAME".into(), "shop".into())].into());
        texts.iter().try_for_each(|text| files.add("a.json", text, &variables))?;
        Ok(files.realms())
    }

    #[test]
    fn the_files_of_an_export_are_joined() {
        let users = "\u{feff}{\"realm\": \"${env.NAME}\",\r\n\"users\": [{\"username\": \"${USER:buyer}\"}]}";
        let realms = read(&[users, r#"[{"realm": "${NAME}", "clients": [{"clientId": "${id}"}]}]"#]).unwrap();
        assert_eq!(Vec::from_iter(realms.iter().map(Realm::name)), ["shop"]);
        assert!(realms[0].user("buyer").is_some() && realms[0].client("${id}").is_some());
    }

    #[test]
    fn a_mistake_names_the_file() {
        for (text, expected) in [
            ("{\n\"realm\": }", "a.json is not JSON: expected value at line 2 column 10"),
            ("7", "a.json is no realm file: it lacks the key `realm`"),
            (r#"{"realm": "a", "users": [1]}"#, "a.json: `users` must be a list of objects with `username`"),
        ] {
            assert_eq!(read(&[text]).err().as_deref(), Some(expected));
        }
    }
}
