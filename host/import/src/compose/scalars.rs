//! What Compose makes of a single value: numbers, booleans, dates, times and sizes.

use std::time::Duration;

use crate::{PropertiesError, shown, yaml::Value};

/// A value as go-yaml types it, with the text that Go prints for it. So `1.10` without quotes reaches a program as `1.1`.
pub(super) enum Scalar<'a> {
    Text(&'a str),
    Number(String),
    Flag(bool),
    Time(String),
}

impl<'a> Scalar<'a> {
    /// `None` for null, a list or a map.
    pub(super) fn of(value: &'a Value) -> Option<Scalar<'a>> {
        let text = value.text()?;
        let typed = match text {
            _ if !value.is_plain => None,
            "true" | "True" | "TRUE" => Some(Scalar::Flag(true)),
            "false" | "False" | "FALSE" => Some(Scalar::Flag(false)),
            "-0" => Some(Scalar::Number(text.into())),
            _ if !text.starts_with(|it: char| it.is_ascii_digit() || "+-.".contains(it)) => None,
            _ => timestamp(text).map(Scalar::Time).or_else(|| number(text).map(Scalar::Number)),
        };
        Some(typed.unwrap_or(Scalar::Text(text)))
    }
}

/// The text that a program gets for a value. `None` for null, a list or a map.
pub(super) fn printed(value: &Value) -> Option<String> {
    Some(match Scalar::of(value)? {
        Scalar::Text(text) => text.into(),
        Scalar::Flag(flag) => flag.to_string(),
        Scalar::Number(text) | Scalar::Time(text) => text,
    })
}

/// The text behind these keys, unless it is empty.
pub(super) fn text_at(value: &Value, path: &[&str]) -> Option<String> {
    printed(value.at(path)?).filter(|it| !it.is_empty())
}

/// The value behind these keys as `read` understands it. The error says what is `expected`.
pub(super) fn parsed<T>(
    value: &Value,
    path: &[&str],
    expected: &str,
    read: impl FnOnce(&str) -> Option<T>,
) -> Result<Option<T>, PropertiesError> {
    let Some((field, text)) = value.at(path).and_then(|it| Some((it, printed(it)?))) else { return Ok(None) };
    let wrong = || {
        field.place().error(format!("expected {expected}, not `{}`{}", shown(&text), field.outside().hint()))
    };
    read(&text).map(Some).ok_or_else(wrong)
}

pub(super) fn flag_at(value: &Value, path: &[&str]) -> Result<Option<bool>, PropertiesError> {
    parsed(value, path, "`true` or `false`", flag)
}

pub(super) fn flag(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "y" | "yes" | "on" => Some(true),
        "false" | "n" | "no" | "off" => Some(false),
        _ => None,
    }
}

/// Reads `1.5g` or `512MB`. All units are powers of 1024. No limit is 0.
pub(super) fn size(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(char::is_alphabetic).unwrap_or(text.len()));
    let unit = unit.to_lowercase();
    let unit = unit.trim_end_matches('b').trim_end_matches('i');
    let power = ["", "k", "m", "g", "t", "p"].iter().position(|it| *it == unit)?;
    Some((number.trim().parse::<f64>().ok()? * (1_u64 << (10 * power)) as f64) as u64)
}

/// Reads `1m30s`.
pub(super) fn duration(mut text: &str) -> Option<Duration> {
    const SMALL: [(&str, f64); 4] = [("ns", 1.0), ("us", 1e3), ("µs", 1e3), ("ms", 1e6)];
    const LARGE: [(&str, f64); 5] =
        [("s", 1e9), ("m", 60e9), ("h", 3600e9), ("d", 86_400e9), ("w", 604_800e9)];
    let mut nanos = (!text.is_empty()).then_some(0.0)?;
    while !text.is_empty() && text != "0" {
        let (number, rest) = text.split_at(text.find(char::is_alphabetic)?);
        let (unit, factor) = SMALL.into_iter().chain(LARGE).find(|it| rest.starts_with(it.0))?;
        nanos += number.parse::<f64>().ok()? * factor;
        text = &rest[unit.len()..];
    }
    (0.0..i64::MAX as f64).contains(&nanos).then(|| Duration::from_nanos(nanos.round() as u64))
}

/// Integers have Go's prefixes, so `010` is 8. Underscores do not count.
fn number(written: &str) -> Option<String> {
    let text = written.replace('_', "").to_ascii_lowercase();
    let digits = text.strip_prefix(['+', '-']).unwrap_or(&text);
    let prefixes = [("0x", 16), ("0o", 8), ("0b", 2), ("0", 8), ("", 10)];
    let (radix, rest) =
        prefixes.into_iter().find_map(|(prefix, radix)| Some((radix, digits.strip_prefix(prefix)?)))?;
    match u64::from_str_radix(rest, radix).ok().filter(|_| !rest.starts_with('+')) {
        Some(integer) if !text.starts_with('-') || integer == 0 => return Some(integer.to_string()),
        Some(integer) if integer <= 1 << 63 => return Some(format!("-{integer}")),
        _ => {}
    }
    let is_decimal = digits.starts_with(|it: char| it.is_ascii_digit() || it == '.');
    let float = text.parse::<f64>().ok().filter(|it| is_decimal && it.is_finite())?;
    let scientific = format!("{float:e}");
    let (mantissa, exponent) = scientific.split_once('e')?;
    Some(match exponent.parse::<i32>().ok()? {
        -4..6 => float.to_string(),
        exponent => format!("{mantissa}e{exponent:+03}"),
    })
}

/// Reads `2024-01-31`, `2024-01-31 10:00:00` or `2024-01-31T10:00:00.5+01:00`.
fn timestamp(text: &str) -> Option<String> {
    let three = |text: &str, between: char| -> Option<[u32; 3]> {
        let part = |it: &str| it.parse().ok().filter(|_| it.len() <= 4 && !it.starts_with('+'));
        text.split(between).map(part).collect::<Option<Vec<_>>>()?.try_into().ok()
    };
    let (date, rest) = text.split_at(text.find(['T', 't', ' ']).unwrap_or(text.len()));
    let [year, month, day] = three(date, '-').filter(|_| date.find('-') == Some(4))?;
    let (clock, zone) = rest.split_at(rest.find(['Z', '+', '-']).unwrap_or(rest.len()));
    let clock = clock.get(1..).unwrap_or("0:0:0");
    let (clock, fraction) = clock.split_at(clock.find('.').unwrap_or(clock.len()));
    let [hour, minute, second] =
        three(clock, ':').filter(|_| fraction.bytes().skip(1).all(|it| it.is_ascii_digit()))?;
    let zone = match (rest.starts_with(['T', 't']), zone) {
        (false, "") | (true, "Z") => "+0000 UTC".into(),
        (true, _) if zone.len() == 6 => format!("{0} {0}", zone.replace(':', "")),
        _ => return None,
    };
    let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    let days = [31, 28 + u32::from(is_leap), 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
    let is_valid = (1..=*days.get(month.checked_sub(1)? as usize)?).contains(&day)
        && hour < 24
        && minute.max(second) < 60;
    let fraction = fraction.trim_end_matches('0').trim_end_matches('.');
    is_valid
        .then(|| format!("{year:04}-{month:02}-{day:02} {hour:02}:{minute:02}:{second:02}{fraction} {zone}"))
}
