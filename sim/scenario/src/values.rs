//! The values that a scenario file writes as text: durations, rates, sizes, probabilities, seeds and names.
//!
//! Every quantity has a unit and is read exactly, without floating point.

use std::{borrow::Cow, fmt, str::FromStr, time::Duration};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{Error as _, MapAccess, Visitor, value::MapAccessDeserializer},
};
use trial_model::time::{billionths, parse_duration};
pub use trial_model::units::Ratio;

pub use super::names::{
    Api, BugName, CheckName, ErrorName, ExcuseName, NodeKind, PartitionName, Selector, Setting, TriggerKind,
    WorldKind,
};

/// Implements serde and JSON Schema for a value that is written as a string. `FromStr` reads it, `Display` writes it.
/// `$about` is the help that editors show.
macro_rules! in_a_string {
    ($name:ident, $pattern:literal, $about:literal) => {
        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
                struct Text;
                impl Visitor<'_> for Text {
                    type Value = $name;
                    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                        f.write_str($about)
                    }
                    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<$name, E> {
                        text.parse().map_err(E::custom)
                    }
                    fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<$name, E> {
                        Err(E::custom(bare_number::<$name>(&number.to_string())))
                    }
                    fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<$name, E> {
                        Err(E::custom(bare_number::<$name>(&number.to_string())))
                    }
                    fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<$name, E> {
                        Err(E::custom(bare_number::<$name>(&number.to_string())))
                    }
                }
                d.deserialize_any(Text)
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                s.collect_str(self)
            }
        }

        impl JsonSchema for $name {
            fn schema_name() -> Cow<'static, str> {
                stringify!($name).into()
            }
            fn json_schema(_: &mut SchemaGenerator) -> Schema {
                json_schema!({ "type": "string", "pattern": $pattern, "description": $about })
            }
        }
    };
}

pub(super) use in_a_string;

/// The error for a number where a string is expected: the number lacks its unit, or only the quotes.
pub(super) fn bare_number<T: FromStr<Err = String>>(number: &str) -> String {
    match number.parse::<T>() {
        Err(why) => why,
        Ok(_) => format!("write this in quotes: \"{number}\""),
    }
}

/// Splits `12.5 MB` into its number and its unit.
fn number_and_unit(text: &str) -> (&str, &str) {
    let text = text.trim();
    let (number, unit) =
        text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    (number, unit.trim_start())
}

/// The billionths of a number that may end in `k` for a thousand or `M` for a million, such as `10k`.
fn count_in_billionths(text: &str) -> Option<u64> {
    let (number, unit) = number_and_unit(text);
    let times = match unit {
        "" => 1,
        "k" | "K" => 1_000,
        "M" => 1_000_000,
        _ => return None,
    };
    billionths(number)?.checked_mul(times)
}

/// A duration in whole microseconds: `500us`, `20ms`, `1.5s`, `2m`, `1h30m`. [`parse_duration`] reads it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Span(pub Duration);

impl Span {
    /// A duration in milliseconds.
    pub const fn millis(millis: u64) -> Span {
        Span(Duration::from_millis(millis))
    }

    /// A duration in microseconds.
    pub const fn micros(micros: u64) -> Span {
        Span(Duration::from_micros(micros))
    }

    /// The duration in nanoseconds, the unit of simulated time.
    pub fn nanos(self) -> u64 {
        u64::try_from(self.0.as_nanos()).unwrap_or(u64::MAX)
    }
}

impl FromStr for Span {
    type Err = String;
    fn from_str(text: &str) -> Result<Span, String> {
        const LONGEST: Duration = Duration::from_secs(10 * 365 * 86_400);
        match parse_duration(text)? {
            span if span <= LONGEST => Ok(Span(span)),
            _ => Err(format!("`{text}` is too long: the longest duration is ten years")),
        }
    }
}

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let micros = self.0.as_micros();
        if micros == 0 {
            return f.write_str("0s");
        }
        for (unit, size) in [("h", 3_600_000_000), ("m", 60_000_000), ("s", 1_000_000), ("ms", 1_000)] {
            if micros.is_multiple_of(size) {
                return write!(f, "{}{unit}", micros / size);
            }
        }
        // No larger unit fits exactly: write a decimal number.
        match micros {
            1_000_000.. => write!(
                f,
                "{}s",
                format!("{}.{:06}", micros / 1_000_000, micros % 1_000_000).trim_end_matches('0')
            ),
            1_000.. => {
                write!(f, "{}ms", format!("{}.{:03}", micros / 1_000, micros % 1_000).trim_end_matches('0'))
            }
            _ => write!(f, "{micros}us"),
        }
    }
}

in_a_string!(
    Span,
    r"^\s*([0-9.]+\s*[a-zA-Zµμ]+\s*)+$",
    "a duration with its unit: \"500us\", \"20ms\", \"1.5s\", \"2m\""
);

/// A change of a wall clock: `30s` forward, `-30s` back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Shift {
    /// Whether the clock moves back.
    pub back: bool,
    /// How far it moves.
    pub by: Span,
}

impl Shift {
    /// The change in nanoseconds, negative if the clock moves back.
    pub fn nanos(self) -> i64 {
        let nanos = i64::try_from(self.by.nanos()).unwrap_or(i64::MAX);
        if self.back { -nanos } else { nanos }
    }
}

impl FromStr for Shift {
    type Err = String;
    fn from_str(text: &str) -> Result<Shift, String> {
        let text = text.trim();
        // Typeset text has the longer minus sign.
        let (back, rest) = match text.strip_prefix(['-', '\u{2212}']) {
            Some(rest) => (true, rest),
            None => (false, text.strip_prefix('+').unwrap_or(text)),
        };
        Ok(Shift { back, by: rest.parse()? })
    }
}

impl fmt::Display for Shift {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", if self.back { "-" } else { "" }, self.by)
    }
}

in_a_string!(
    Shift,
    r"^\s*[-−+]?\s*([0-9.]+\s*[a-zA-Zµμ]+\s*)+$",
    "a change of a clock: \"30s\" forward, \"-30s\" back"
);

/// A rate: `400/s`, `0.5/s`, `30/m`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Rate {
    billionths: u64,
    per: Span,
}

impl Rate {
    /// The time from one event to the next, rounded down to whole microseconds, at least one.
    pub fn interval(self) -> Duration {
        let nanos = u128::from(self.per.nanos()) * 1_000_000_000 / u128::from(self.billionths.max(1));
        Duration::from_micros(u64::try_from((nanos / 1_000).max(1)).unwrap_or(u64::MAX))
    }
}

impl FromStr for Rate {
    type Err = String;
    fn from_str(text: &str) -> Result<Rate, String> {
        let wrong = || format!("`{text}` is not a rate: write a number per s, m or h, such as \"400/s\"");
        let (count, per) = text.split_once('/').or_else(|| text.split_once(" per ")).ok_or_else(wrong)?;
        let billionths = count_in_billionths(count).ok_or_else(wrong)?;
        let per = match per.trim() {
            "s" | "sec" | "second" => Span::millis(1_000),
            "m" | "min" | "minute" => Span::millis(60_000),
            "h" | "hr" | "hour" => Span::millis(3_600_000),
            _ => return Err(format!("`{text}` is not a rate: write it per s, m or h")),
        };
        if billionths == 0 {
            return Err("the rate is zero: leave the client out instead".into());
        }
        if billionths / 1_000_000_000 > 1_000_000 {
            return Err(format!("`{text}` is too high: the highest rate is \"1000000/s\""));
        }
        Ok(Rate { billionths, per })
    }
}

impl fmt::Display for Rate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_decimal(f, self.billionths)?;
        f.write_str(match self.per.0.as_secs() {
            1 => "/s",
            60 => "/m",
            _ => "/h",
        })
    }
}

in_a_string!(
    Rate,
    r"^\s*[0-9.]+\s*[kKM]?\s*(/| per )\s*(s|sec|second|m|min|minute|h|hr|hour)\s*$",
    "a rate: \"400/s\", \"0.5/s\", \"30/m\""
);

fn write_decimal(f: &mut fmt::Formatter<'_>, billionths: u64) -> fmt::Result {
    let (whole, rest) = (billionths / 1_000_000_000, billionths % 1_000_000_000);
    match rest {
        0 => write!(f, "{whole}"),
        _ => write!(f, "{whole}.{}", format!("{rest:09}").trim_end_matches('0')),
    }
}

/// The number of bytes in a unit of size. `None` for other units, also for `Mb`, which means megabits.
fn bytes_per(unit: &str) -> Option<u128> {
    Some(match unit {
        "B" | "b" | "byte" | "bytes" | "Byte" | "Bytes" => 1,
        "kB" | "KB" | "kb" => 1_000,
        "MB" | "mb" => 1_000_000,
        "GB" | "gb" => 1_000_000_000,
        "KiB" | "kiB" | "kib" | "KIB" => 1 << 10,
        "MiB" | "mib" | "MIB" => 1 << 20,
        "GiB" | "gib" | "GIB" => 1 << 30,
        _ => return None,
    })
}

/// A number of bytes: `512B`, `1KiB`, `64MiB`, `10MB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Size(pub u64);

impl FromStr for Size {
    type Err = String;
    fn from_str(text: &str) -> Result<Size, String> {
        let (number, unit) = number_and_unit(text);
        let Some(billionths) = billionths(number) else {
            return Err(format!("`{text}` is not a size: write a number and its unit, such as \"1KiB\""));
        };
        let Some(bytes) = bytes_per(unit) else {
            return Err(match unit {
                "" => format!("`{text}` has no unit: write \"{number}B\" or \"{number}KiB\""),
                "k" | "K" | "m" | "M" | "g" | "G" => {
                    let k = unit.to_uppercase();
                    let thousands = if k == "K" { "k" } else { &k };
                    format!(
                        "`{text}` may mean two sizes: write \"{number}{k}iB\" or \"{number}{thousands}B\""
                    )
                }
                _ => format!("`{unit}` is not a unit of size: use B, KiB, MiB, GiB, kB, MB or GB"),
            });
        };
        let total = u128::from(billionths) * bytes;
        if !total.is_multiple_of(1_000_000_000) {
            return Err(format!("`{text}` is not a whole number of bytes"));
        }
        u64::try_from(total / 1_000_000_000).map(Size).map_err(|_| format!("`{text}` is too large"))
    }
}

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (unit, size) in [
            ("GiB", 1 << 30),
            ("MiB", 1 << 20),
            ("KiB", 1 << 10),
            ("GB", 1_000_000_000),
            ("MB", 1_000_000),
            ("kB", 1_000),
        ] {
            if self.0 >= size && self.0.is_multiple_of(size) {
                return write!(f, "{}{unit}", self.0 / size);
            }
        }
        write!(f, "{}B", self.0)
    }
}

in_a_string!(
    Size,
    r"^\s*[0-9.]+\s*([kKmMgG]?[iI]?[bB]|[bB]ytes?)\s*$",
    "a size with its unit: \"512B\", \"1KiB\", \"10MB\""
);

/// A number of bytes per second: `10MB/s`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Bandwidth(pub u64);

impl FromStr for Bandwidth {
    type Err = String;
    fn from_str(text: &str) -> Result<Bandwidth, String> {
        let wrong = || format!("`{text}` is not a bandwidth: write bytes per second, such as \"10MB/s\"");
        let (number, unit) = number_and_unit(text);
        let unit: String = unit.chars().filter(|c| !c.is_whitespace()).collect();
        let Some(unit) =
            unit.strip_suffix("/s").or_else(|| unit.strip_suffix("/sec")).or(unit.strip_suffix("ps"))
        else {
            return Err(wrong());
        };
        let bits: u64 = match unit {
            "bit" => 1,
            "kbit" | "Kbit" | "Kb" => 1_000,
            "Mbit" | "Mb" => 1_000_000,
            "Gbit" | "Gb" => 1_000_000_000,
            "kb" | "mb" | "gb" | "b" => {
                return Err(format!("`{text}` may mean bits or bytes: write \"MB/s\" or \"Mbit/s\""));
            }
            _ => 0,
        };
        let bytes = match bits {
            0 => format!("{number}{unit}").parse::<Size>()?,
            bits => {
                let total =
                    u128::from(billionths(number).ok_or_else(wrong)?) * u128::from(bits) / 8_000_000_000;
                Size(u64::try_from(total).map_err(|_| format!("`{text}` is too large"))?)
            }
        };
        match bytes {
            Size(0) => Err("the bandwidth is zero: use the fault `network_partition` instead".into()),
            Size(bytes) => Ok(Bandwidth(bytes)),
        }
    }
}

impl fmt::Display for Bandwidth {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/s", Size(self.0))
    }
}

in_a_string!(
    Bandwidth,
    r"^\s*[0-9.]+\s*([kKMG]?i?B|[kKMG]?bit|[KMG]b)\s*(/\s*s(ec)?|ps)\s*$",
    "bytes per second: \"10MB/s\""
);

/// A 64-bit seed. It is written as a string because JSON numbers lose digits above 2^53.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Seed(pub u64);

impl FromStr for Seed {
    type Err = String;
    fn from_str(text: &str) -> Result<Seed, String> {
        let text = text.trim();
        match text.strip_prefix("0x").or_else(|| text.strip_prefix("0X")) {
            Some(hex) => u64::from_str_radix(hex, 16).ok(),
            None => text.parse().ok(),
        }
        .map(Seed)
        .ok_or_else(|| format!("`{text}` is not a seed: write \"0x9c1f2ab4\" or a decimal number below 2^64"))
    }
}

impl fmt::Display for Seed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:#x}", self.0)
    }
}

in_a_string!(Seed, r"^\s*(0[xX][0-9a-fA-F]{1,16}|[0-9]+)\s*$", "a 64-bit seed: \"0x9c1f2ab4\"");

/// A probability from 0 to 1, kept as the exact fraction that was written: `0.001`, `"1/50"`, `"3%"`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Chance(pub Ratio);

impl Chance {
    /// Probability 0.
    pub const NEVER: Chance = Chance(Ratio::NEVER);
    /// Probability 1.
    pub const ALWAYS: Chance = Chance(Ratio::ALWAYS);

    /// A probability in percent, as a reduced fraction, like one that is read from a scenario file. Random draws depend
    /// on numerator and denominator, not only on their quotient.
    pub fn percent(percent: u64) -> Chance {
        let common = gcd(percent, 100);
        Chance(Ratio(percent / common, 100 / common))
    }
}

impl FromStr for Chance {
    type Err = String;
    fn from_str(text: &str) -> Result<Chance, String> {
        let wrong = || format!("`{text}` is not a chance: write a number from 0 to 1, \"1/50\" or \"3%\"");
        let (above, below) = if let Some((above, below)) = text.split_once('/') {
            (above.trim().parse().map_err(|_| wrong())?, below.trim().parse().map_err(|_| wrong())?)
        } else if let Some(percent) = text.trim_end().strip_suffix('%') {
            (billionths(percent.trim()).ok_or_else(wrong)?, 100_000_000_000)
        } else {
            (billionths(text.trim()).ok_or_else(wrong)?, 1_000_000_000)
        };
        if below == 0 || above > below {
            return Err(wrong());
        }
        let common = gcd(above, below);
        Ok(Chance(Ratio(above / common, below / common)))
    }
}

fn gcd(a: u64, b: u64) -> u64 {
    if b == 0 { a.max(1) } else { gcd(b, a % b) }
}

/// Written as a decimal number if that is exact, otherwise as a fraction.
impl fmt::Display for Chance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Ratio(above, below) = self.0;
        if below != 0 && 1_000_000_000 % below == 0 {
            write_decimal(f, above * (1_000_000_000 / below))
        } else {
            write!(f, "{above}/{below}")
        }
    }
}

impl<'de> Deserialize<'de> for Chance {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Text;
        impl Visitor<'_> for Text {
            type Value = Chance;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a chance from 0 to 1")
            }
            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Chance, E> {
                text.parse().map_err(E::custom)
            }
            fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Chance, E> {
                self.visit_str(&number.to_string())
            }
            fn visit_i64<E: serde::de::Error>(self, number: i64) -> Result<Chance, E> {
                self.visit_str(&number.to_string())
            }
            // `to_string` gives the shortest decimal that reads as this number. Up to 15 digits, that is what was
            // written.
            fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<Chance, E> {
                self.visit_str(&number.to_string())
            }
        }
        d.deserialize_any(Text)
    }
}

impl Serialize for Chance {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        let text = self.to_string();
        match text.parse::<f64>() {
            Ok(number) => s.serialize_f64(number),
            Err(_) => s.serialize_str(&text),
        }
    }
}

impl JsonSchema for Chance {
    fn schema_name() -> Cow<'static, str> {
        "Chance".into()
    }
    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "a chance from 0 to 1: 0.001, \"1/50\", \"3%\"",
            "anyOf": [
                { "type": "number", "minimum": 0, "maximum": 1 },
                { "type": "string", "pattern": r"^\s*[0-9.]+\s*%?\s*$|^\s*[0-9]+\s*/\s*[0-9]+\s*$" }
            ]
        })
    }
}

/// A duration that is drawn anew each time. Written as `"2ms"`, which is always the same, or as
/// `{ "min": "1ms", "mean": "2ms", "max": "10ms" }`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Spread {
    /// The shortest duration.
    pub min: Span,
    /// The average, as far as the bounds allow it.
    pub mean: Span,
    /// The longest duration.
    pub max: Span,
}

#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SpreadFields {
    /// The shortest duration. Default: a tenth of `mean`.
    min: Option<Span>,
    /// The average, such as `"2ms"`.
    mean: Span,
    /// The longest duration. Default: ten times `mean`.
    max: Option<Span>,
}

impl Spread {
    /// Always the same duration.
    pub const fn fixed(span: Span) -> Spread {
        Spread { min: span, mean: span, max: span }
    }
}

impl fmt::Display for Spread {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.min == self.max {
            write!(f, "{}", self.mean)
        } else {
            write!(f, "{} to {}", self.min, self.max)
        }
    }
}

impl<'de> Deserialize<'de> for Spread {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Either;
        impl<'de> Visitor<'de> for Either {
            type Value = Spread;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a duration such as \"2ms\", or { \"min\", \"mean\", \"max\" }")
            }
            fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<Spread, E> {
                text.parse().map(Spread::fixed).map_err(E::custom)
            }
            fn visit_u64<E: serde::de::Error>(self, number: u64) -> Result<Spread, E> {
                Err(E::custom(bare_number::<Span>(&number.to_string())))
            }
            fn visit_f64<E: serde::de::Error>(self, number: f64) -> Result<Spread, E> {
                Err(E::custom(bare_number::<Span>(&number.to_string())))
            }
            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Spread, A::Error> {
                let SpreadFields { min, mean, max } =
                    SpreadFields::deserialize(MapAccessDeserializer::new(map))?;
                let min = min.unwrap_or(Span::micros(mean.nanos() / 10_000));
                let max = max.unwrap_or(Span(mean.0 * 10));
                if min > mean || mean > max {
                    return Err(A::Error::custom(format!(
                        "the mean ({mean}) is not between min ({min}) and max ({max})"
                    )));
                }
                Ok(Spread { min, mean, max })
            }
        }
        d.deserialize_any(Either)
    }
}

impl Serialize for Spread {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        if self.min == self.max {
            return self.mean.serialize(s);
        }
        SpreadFields { min: Some(self.min), mean: self.mean, max: Some(self.max) }.serialize(s)
    }
}

impl JsonSchema for Spread {
    fn schema_name() -> Cow<'static, str> {
        "Spread".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let (one, three) = (generator.subschema_for::<Span>(), generator.subschema_for::<SpreadFields>());
        json_schema!({
            "description": "a duration: always the same (\"2ms\"), or random between min and max with this mean",
            "anyOf": [one, three]
        })
    }
}

#[cfg(test)]
mod tests;
