//! Makes a template of a JSON sample, and chooses the field that gets the id.
//!
//! It works on the text, so fields keep their order and numbers their digits.

use super::{
    Prepared,
    template::{Part, Placeholder, Template},
};

const DEEPEST: usize = 64;
/// Names of an id, in lower case and without separators. They rank after `id`, and after `orderid` for `orders`.
const ID_NAMES: [&str; 6] = ["uuid", "guid", "eventid", "messageid", "requestid", "idempotencykey"];

/// Where a sample gets its id.
pub(super) struct IdRule {
    /// The JSON pointer that the scenario names.
    pub field: Option<String>,
    /// The topic or the URL.
    pub target: String,
    /// Whether the value must have the id.
    pub is_needed: bool,
    /// Whether the URL or a header has it.
    pub is_outside: bool,
}

/// A string, a number, a boolean or null in a sample.
struct Scalar<'a> {
    pointer: String,
    token: &'a str,
    /// Its index in the template.
    part: usize,
}

enum Level {
    Array(usize),
    Object(String),
}

/// The tokens of valid JSON, each with its offset.
pub(super) fn tokens(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let (bytes, mut at) = (text.as_bytes(), 0);
    std::iter::from_fn(move || {
        while bytes.get(at)?.is_ascii_whitespace() {
            at += 1;
        }
        let start = at;
        at += 1;
        match bytes[start] {
            b'"' => {
                while *bytes.get(at)? != b'"' {
                    at += if bytes[at] == b'\\' { 2 } else { 1 };
                }
                at += 1;
            }
            b'{' | b'}' | b'[' | b']' | b',' | b':' => {}
            _ => {
                at += bytes[at..].iter().take_while(|it| !matches!(it, b',' | b']' | b'}' | ..=b' ')).count()
            }
        }
        Some((start, &text[start..at]))
    })
}

fn unquoted(token: &str) -> Option<String> {
    serde_json::from_str(token).ok()
}

pub(super) fn template(text: &str, rule: &IdRule, strict: bool) -> Result<Prepared, String> {
    let (mut parts, mut scalars, mut levels, mut previous) = (Vec::new(), Vec::new(), Vec::new(), "");
    for (_, token) in tokens(text) {
        let mut is_name = false;
        match (token, levels.last_mut()) {
            ("{", _) => levels.push(Level::Object(String::new())),
            ("[", _) => levels.push(Level::Array(0)),
            ("}" | "]", _) => drop(levels.pop()),
            (",", Some(Level::Array(index))) => *index += 1,
            ("," | ":", _) => {}
            (_, Some(Level::Object(name))) if previous != ":" => {
                *name = unquoted(token).unwrap_or_default().replace('~', "~0").replace('/', "~1");
                is_name = true;
            }
            _ => {
                let steps = levels.iter().map(|it| match it {
                    Level::Array(index) => format!("/{index}"),
                    Level::Object(name) => format!("/{name:.256}"),
                });
                scalars.push(Scalar { pointer: steps.collect(), token, part: parts.len() });
            }
        }
        if levels.len() > DEEPEST {
            return Err(format!("the sample is nested deeper than {DEEPEST} levels"));
        }
        parts.push(match Some(token).filter(|it| it.len() > 1 && it.contains('{')).and_then(unquoted) {
            Some(text) => match Template::parse(&text, strict)? {
                it if !is_name && text.starts_with("{#") && matches!(it.0[0], Part::Placeholder(_)) => {
                    Part::Unquoted(it)
                }
                it => Part::Quoted(it),
            },
            None => Part::Text(token.into()),
        });
        previous = token;
    }
    let has_id = |part: &Part| matches!(part, Part::Quoted(it) | Part::Unquoted(it) if it.has_id());
    let field = match &rule.field {
        Some(pointer) => Some(scalars.iter().find(|it| it.pointer == *pointer).ok_or_else(|| {
            format!("the sample has no string or number at {pointer}; its fields are {}", listed(&scalars))
        })?),
        None if parts.iter().any(has_id) || !(rule.is_needed || rule.is_outside) => None,
        None => rule.choose(&scalars)?,
    };
    if let Some(field) = field.filter(|it| !has_id(&parts[it.part])) {
        parts[field.part] = id_like(field.token);
    }
    Ok((Template(parts), field.map(|it| it.pointer.clone())))
}

fn listed<'a>(scalars: impl IntoIterator<Item = &'a Scalar<'a>>) -> String {
    let mut all: Vec<&str> = scalars.into_iter().take(13).map(|it| it.pointer.as_str()).collect();
    all.iter_mut().skip(12).for_each(|it| *it = "…");
    all.join(", ")
}

/// The id in the form of a sample's own: a number, a UUID, or a text with the same prefix, such as `ORD-`.
fn id_like(token: &str) -> Part {
    let id = Part::Placeholder(Placeholder::Id);
    let Some(text) = unquoted(token).filter(|it| !it.starts_with("{#")) else {
        return Part::Unquoted(Template(vec![id]));
    };
    if apache_avro::Uuid::parse_str(&text).is_ok() {
        return Part::Quoted(Template(vec![Part::Placeholder(Placeholder::Uuid)]));
    }
    let prefix = text.chars().take_while(|it| it.is_alphabetic() || "-_:".contains(*it)).collect();
    Part::Quoted(Template(vec![Part::Text(prefix), id]))
}

fn plain(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|it| it.to_ascii_lowercase()).collect()
}

impl IdRule {
    /// The outermost field with the best name. If the id is elsewhere too, `customer_id` is left alone.
    fn choose<'a>(&self, scalars: &'a [Scalar<'a>]) -> Result<Option<&'a Scalar<'a>>, String> {
        let path = self.target.splitn(4, '/').last().map(plain).unwrap_or_default();
        let rank = |it: &Scalar<'_>| {
            let (name, depth) = (it.pointer.rsplit('/').next()?, it.pointer.matches('/').count());
            let ends_in_id =
                ["_id", "-id", "Id", "_ID", "_uuid", "Uuid"].iter().any(|end| name.ends_with(end))
                    || name.strip_suffix("ID").is_some_and(|it| it.ends_with(char::is_lowercase));
            let name = plain(name);
            let rank = match name.strip_suffix("uuid").or(name.strip_suffix("id")) {
                _ if name == "id" => 0,
                Some(stem) if stem.len() > 2 && path.contains(stem) => 1,
                _ if ID_NAMES.contains(&name.as_str()) => 2,
                _ if ends_in_id => 3,
                _ => return None,
            };
            (self.is_needed || (depth == 1 && rank < 2)).then_some((depth, rank))
        };
        let best = scalars.iter().filter_map(rank).min();
        let fields: Vec<_> = scalars.iter().filter(|it| best.is_some() && rank(it) == best).collect();
        let advice = "write \"{id}\" into the sample, or name a field by `id`";
        match fields[..] {
            [only] => Ok(Some(only)),
            _ if !self.is_needed => Ok(None),
            [] => Err(format!("no field looks like an id: {advice}")),
            _ => Err(format!("several fields look like an id ({}): {advice}", listed(fields))),
        }
    }
}
