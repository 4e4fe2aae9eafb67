//! JSON that keeps the order of its keys, and is written as Java's Jackson writes it. A GUID is a hash of that text.

use std::{collections::BTreeMap, fmt};

use jsonc_parser::{CollectOptions, ParseOptions, ast, common::Ranged, parse_to_ast};

const MAX_NESTING: usize = 128;

#[derive(Clone, Debug, PartialEq)]
pub enum Json {
    Null,
    Bool(bool),
    Number(String),
    Text(String),
    List(Vec<Json>),
    Object(Members),
}

pub type Members = Vec<(String, Json)>;

#[derive(Clone, Copy, PartialEq)]
pub enum Dialect {
    /// Allows comments. A fraction is a `double`.
    Avro,
    /// Allows `NaN`, and ignores all after the first value. A fraction is a `BigDecimal`.
    JsonSchema,
}

impl Json {
    pub fn parse(text: &str, dialect: Dialect) -> Result<Json, String> {
        let options = ParseOptions {
            allow_comments: dialect == Dialect::Avro,
            allow_non_finite_numbers: dialect == Dialect::JsonSchema,
            allow_loose_object_property_names: false,
            allow_trailing_commas: false,
            allow_missing_commas: false,
            allow_single_quoted_strings: false,
            allow_hexadecimal_numbers: false,
            allow_unary_plus_numbers: false,
            allow_bare_decimal_point_numbers: false,
            allow_extended_string_escapes: false,
        };
        let parse = |end: usize| parse_to_ast(&text[..end], &CollectOptions::default(), &options);
        let value = parse(text.len()).map(|it| it.value).or_else(|error| {
            let end = text.floor_char_boundary(error.range().start);
            let first = parse(end).ok().and_then(|it| it.value).filter(|_| dialect == Dialect::JsonSchema);
            first.map(Some).ok_or_else(|| format!("it is not JSON: {error}"))
        })?;
        let value = value.ok_or("it is empty")?;
        if dialect == Dialect::Avro && !text[value.end()..].trim().is_empty() {
            return Err("a comment follows the end of the schema".into());
        }
        Json::of(value, text, dialect, 0)
    }

    fn of(value: ast::Value<'_>, source: &str, dialect: Dialect, depth: usize) -> Result<Json, String> {
        if depth > MAX_NESTING {
            return Err(format!("it is nested more than {MAX_NESTING} deep"));
        }
        let inner = |value| Json::of(value, source, dialect, depth + 1);
        Ok(match value {
            ast::Value::NullKeyword(_) => Json::Null,
            ast::Value::BooleanLit(it) => Json::Bool(it.value),
            ast::Value::NumberLit(it) => number(it.value, dialect),
            ast::Value::StringLit(it) if source[it.start()..it.end()].contains(|it| it < ' ') => {
                let line = source[..it.start()].matches('\n').count() + 1;
                return Err(format!("it is not JSON: a string on line {line} has a line break or a tab"));
            }
            ast::Value::StringLit(it) => Json::Text(it.value.into()),
            ast::Value::Array(it) => {
                Json::List(it.elements.into_iter().map(inner).collect::<Result<_, _>>()?)
            }
            ast::Value::Object(it) => {
                // A repeated key keeps its first place, and gets its last value.
                let (mut members, mut places) = (Members::new(), BTreeMap::new());
                for member in it.properties {
                    let (key, value) = (member.name.into_string(), inner(member.value)?);
                    let place = *places.entry(key.clone()).or_insert(members.len());
                    match members.get_mut(place) {
                        Some(earlier) => earlier.1 = value,
                        None => members.push((key, value)),
                    }
                }
                Json::Object(members)
            }
        })
    }

    /// Jackson writes a number that is not finite as a string.
    pub fn double(value: f64) -> Json {
        if !value.is_finite() {
            return Json::Text(value.to_string().replace("inf", "Infinity"));
        }
        if value == 0.0 || (1e-3..1e7).contains(&value.abs()) {
            return Json::Number(format!("{value:?}"));
        }
        let text = format!("{value:E}");
        Json::Number(if text.contains('.') { text } else { text.replace('E', ".0E") })
    }

    pub fn get(&self, key: &str) -> Option<&Json> {
        self.members().iter().find(|it| it.0 == key).map(|it| &it.1)
    }

    /// Empty for all but an object.
    pub fn members(&self) -> &[(String, Json)] {
        if let Json::Object(members) = self { members } else { &[] }
    }

    pub fn list(&self) -> Option<&[Json]> {
        if let Json::List(all) = self { Some(all) } else { None }
    }

    pub fn text(&self) -> Option<&str> {
        if let Json::Text(text) = self { Some(text) } else { None }
    }

    pub fn text_of(&self, key: &str) -> Option<&str> {
        self.get(key)?.text()
    }

    pub fn texts(&self) -> Option<Vec<String>> {
        self.list()?.iter().map(|it| it.text().map(Into::into)).collect()
    }

    pub fn number<T: std::str::FromStr>(&self) -> Option<T> {
        if let Json::Number(digits) = self { digits.parse().ok() } else { None }
    }

    /// With the keys of all objects in order.
    pub fn sorted(&self) -> Json {
        match self {
            Json::List(all) => Json::List(all.iter().map(Json::sorted).collect()),
            Json::Object(members) => Json::Object(sorted_members(members)),
            other => other.clone(),
        }
    }
}

pub fn sorted_members(members: &[(String, Json)]) -> Members {
    let sorted: BTreeMap<_, _> = members.iter().map(|(key, value)| (key.clone(), value.sorted())).collect();
    sorted.into_iter().collect()
}

impl From<&str> for Json {
    fn from(text: &str) -> Json {
        Json::Text(text.into())
    }
}

impl fmt::Display for Json {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Json::Null => f.write_str("null"),
            Json::Bool(it) => write!(f, "{it}"),
            Json::Number(digits) => f.write_str(digits),
            Json::Text(text) => write_string(text, f),
            Json::List(all) => {
                f.write_str("[")?;
                for (nth, it) in all.iter().enumerate() {
                    write!(f, "{}{it}", if nth == 0 { "" } else { "," })?;
                }
                f.write_str("]")
            }
            Json::Object(members) => {
                f.write_str("{")?;
                for (nth, (key, value)) in members.iter().enumerate() {
                    f.write_str(if nth == 0 { "" } else { "," })?;
                    write_string(key, f)?;
                    write!(f, ":{value}")?;
                }
                f.write_str("}")
            }
        }
    }
}

fn write_string(text: &str, f: &mut fmt::Formatter<'_>) -> fmt::Result {
    f.write_str("\"")?;
    for letter in text.chars() {
        match letter {
            '"' | '\\' | '\n' | '\r' | '\t' => write!(f, "{}", letter.escape_default()),
            '\x08' => f.write_str("\\b"),
            '\x0c' => f.write_str("\\f"),
            ..' ' => write!(f, "\\u{:04X}", u32::from(letter)),
            _ => write!(f, "{letter}"),
        }?;
    }
    f.write_str("\"")
}

/// A number as `digits` × 10^`exponent`.
pub struct Decimal {
    pub is_negative: bool,
    /// Without zeros in front.
    pub digits: String,
    pub exponent: i64,
}

impl Decimal {
    pub fn parse(text: &str) -> Option<Decimal> {
        let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
        let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
        let all = format!("{}{fraction}", whole.trim_start_matches('-'));
        let digits = all.trim_start_matches('0');
        digits.bytes().all(|it| it.is_ascii_digit()).then_some(Decimal {
            is_negative: text.starts_with('-') && !digits.is_empty(),
            digits: if digits.is_empty() { "0" } else { digits }.into(),
            exponent: i64::from(exponent.parse::<i32>().ok()?) - fraction.len() as i64,
        })
    }
}

/// As Java's `BigDecimal`.
impl fmt::Display for Decimal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Decimal { is_negative, digits, exponent } = self;
        let of_first_digit = exponent + digits.len() as i64 - 1;
        f.write_str(if *is_negative { "-" } else { "" })?;
        if *exponent > 0 || of_first_digit < -6 {
            let (first, rest) = digits.split_at(1);
            return write!(f, "{first}{}{rest}E{of_first_digit:+}", if rest.is_empty() { "" } else { "." });
        }
        let padded = "0".repeat(usize::try_from(-of_first_digit).unwrap_or(0)) + digits;
        let (whole, fraction) = padded.split_at(padded.len() - exponent.unsigned_abs() as usize);
        write!(f, "{whole}{}{fraction}", if fraction.is_empty() { "" } else { "." })
    }
}

fn number(text: &str, dialect: Dialect) -> Json {
    match Decimal::parse(text) {
        Some(it) if dialect == Dialect::JsonSchema || !text.contains(['.', 'e', 'E']) => {
            Json::Number(it.to_string())
        }
        _ => Json::double(text.parse().unwrap_or(f64::NAN)),
    }
}
