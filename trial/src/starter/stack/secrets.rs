//! Keeps secrets out of a scenario. They go to a file of variables for each program, which git ignores.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use trial_serve::existing::stack::ComposeService;

/// Parts of the name of a secret.
const PARTS: [&str; 13] = [
    "password",
    "passwd",
    "passphrase",
    "requirepass",
    "masterauth",
    "secret",
    "token",
    "credential",
    "jaas",
    "api_key",
    "_key_",
    "dsn",
    "webhook",
];
/// Last words of such a name.
const ENDINGS: [&str; 10] =
    ["pass", "pwd", "pw", "key", "apikey", "auth", "authorization", "salt", "cookie", "bearer"];
/// A shorter password is found only by its place, because it would be a part of many words.
const SHORTEST: usize = 4;

pub fn is_secret_name(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    let last = name.rsplit(['_', '-', '.']).next().unwrap_or_default();
    let is_about_one = ["file", "path", "serializer", "deserializer", "converter"].contains(&last)
        || name.contains("allow_empty");
    !is_about_one
        && (PARTS.iter().any(|it| name.contains(it))
            || ENDINGS.contains(&last)
            || name.ends_with("user_info"))
}

/// Whether a value is a short word, a number, a path, or a list of addresses.
fn is_plain(value: &str) -> bool {
    let is_word = |it: &str| {
        let letters = it.trim_end_matches(|it: char| it.is_ascii_digit());
        let is_of = |case: fn(&u8) -> bool| letters.as_bytes().iter().all(case);
        let digits = if letters.is_empty() { 6 } else { 1 };
        it.len() <= 14
            && it.len() - letters.len() <= digits
            && (is_of(u8::is_ascii_lowercase) || is_of(u8::is_ascii_uppercase))
    };
    value.split([':', '/', '.', ',', '-', '_']).all(is_word)
}

/// The passwords in a text: `://user:PASSWORD@`, `password=PASSWORD`, `--password PASSWORD`, `mysql -pPASSWORD`.
fn passwords(text: &str) -> Vec<&str> {
    let words: Vec<&str> =
        text.split([' ', '\n', ';', '&', '?', '"', '\'', ',']).filter(|it| !it.is_empty()).collect();
    let has = |tools: &[&str]| words.iter().any(|word| tools.iter().any(|it| word.starts_with(it)));
    let (mysql, redis, mongo, curl) =
        (has(&["mysql", "mariadb"]), has(&["redis-cli"]), has(&["mongo"]), has(&["curl"]));
    let mut found = Vec::new();
    for (nth, word) in words.iter().enumerate() {
        let after = || words[nth + 1..].iter().copied().find(|it| ![":", "Bearer", "Basic"].contains(it));
        let next = after().filter(|it| !it.starts_with('-'));
        let login = word.split_once("://").map_or(*word, |it| it.1).rsplit_once('@');
        found.extend(login.and_then(|it| Some(it.0.split_once(':')?.1)));
        let is_label = word.starts_with('-') || word.ends_with(':') || words.get(nth + 1) == Some(&":");
        found.extend(match word.split_once('=') {
            Some((name, "")) if is_secret_name(name) => next,
            Some((name, value)) if is_secret_name(name) => Some(value),
            None if is_label && !word.starts_with("--no-") && is_secret_name(word.trim_end_matches(':')) => {
                next
            }
            None if redis && *word == "-a" || mongo && *word == "-p" => next,
            None if curl && *word == "-u" => next.and_then(|it| Some(it.split_once(':')?.1)),
            _ => word.strip_prefix("-p").filter(|_| mysql),
        });
    }
    found.retain(|it| !it.is_empty() && !it.starts_with(['$', '{']));
    found
}

/// The secrets of a project.
pub struct Secrets {
    known: BTreeSet<String>,
}

impl Secrets {
    pub fn of(services: &[ComposeService]) -> Secrets {
        let mut known = BTreeSet::new();
        // A password such as `postgres` is also the name of a user or a host, which the scenario shows anyway.
        let mut public =
            BTreeSet::from(["postgres", "mysql", "redis", "mongo", "root", "password", "true", "false"]);
        for service in services {
            public.insert(&service.name);
            for (name, value) in service.outside.iter().chain(&service.environment) {
                let is_private = service.outside.contains_key(name) && !is_plain(value);
                if (is_private || is_secret_name(name)) && name != "PWD" {
                    known.insert(value.clone());
                } else if ["USER", "USERNAME", "DB", "DATABASE"].iter().any(|it| name.ends_with(it)) {
                    public.insert(value);
                }
            }
        }
        known.retain(|value| value.len() >= SHORTEST && !public.contains(value.as_str()));
        Secrets { known }
    }

    /// Takes the secret variables out of `env`.
    pub fn take(&self, env: &mut BTreeMap<String, String>) -> BTreeMap<String, String> {
        let is_secret = |(name, value): &(String, String)| {
            let has_one =
                !passwords(value).is_empty() || self.known.iter().any(|it| has_word(value, it).is_some());
            !value.is_empty() && value != "{password}" && (is_secret_name(name) || has_one)
        };
        let secret;
        (secret, *env) = std::mem::take(env).into_iter().partition(is_secret);
        secret
    }

    /// Puts `{env:NAME}` in the place of each secret of a command, and adds its value to `hidden`.
    pub fn mask(&self, words: &mut [String], hidden: &mut BTreeMap<String, String>) {
        let line = words.join(" ");
        let mut all: Vec<&str> = self.known.iter().map(String::as_str).chain(passwords(&line)).collect();
        all.sort_by_key(|it| std::cmp::Reverse(it.len()));
        for word in words {
            let (mut masked, mut rest) = (String::new(), word.as_str());
            while let Some((at, secret)) =
                all.iter().filter_map(|it| Some((has_word(rest, it)?, *it))).min_by_key(|it| it.0)
            {
                // A new name, because the program might act on that of another service's variable.
                let own = hidden.iter().find(|it| it.1 == secret).map(|it| it.0.clone());
                let name = own.unwrap_or_else(|| format!("TRIAL_SECRET_{}", hidden.len() + 1));
                masked += &format!("{}{{env:{name}}}", &rest[..at]);
                rest = &rest[at + secret.len()..];
                hidden.insert(name, secret.into());
            }
            *word = masked + rest;
        }
    }
}

/// Where a text has a secret, other than as a part of a longer word. It may follow an option: `-pSECRET`.
fn has_word(text: &str, secret: &str) -> Option<usize> {
    text.match_indices(secret).map(|it| it.0).find(|at| {
        let (before, after) = (&text[..*at], &text[at + secret.len()..]);
        (before.ends_with("-p") || !before.ends_with(char::is_alphanumeric))
            && !after.starts_with(char::is_alphanumeric)
    })
}

/// The text of an `env_file`.
pub fn env_file(variables: &BTreeMap<String, String>) -> String {
    variables.iter().map(|(name, value)| format!("{name}={}\n", Value::from(value.as_str()))).collect()
}
