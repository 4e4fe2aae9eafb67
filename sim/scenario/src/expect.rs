//! The expected result of a scenario: every check passes, or some fail.

use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::values::{CheckName, ExcuseName};

/// The expected result of a scenario.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Expect {
    /// Every check passes.
    #[default]
    Pass,
    /// These checks fail. Checks that fail as a consequence may fail, too. For unsafe settings, and for lessons.
    Violates(CheckNames),
    /// Every check passes, and one needs this excuse for that.
    Excused(ExcuseName),
}

impl Expect {
    /// The checks that should fail: none if all should pass.
    pub fn violated(&self) -> &[CheckName] {
        match self {
            Expect::Pass | Expect::Excused(_) => &[],
            Expect::Violates(checks) => &checks.0,
        }
    }

    /// Whether a check should fail.
    pub fn violates(&self, check: &str) -> bool {
        self.violated().iter().any(|expected| expected.0 == check)
    }
}

/// At least one check. In JSON one name, or a list of names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CheckNames(Vec<CheckName>);

impl From<CheckName> for CheckNames {
    fn from(check: CheckName) -> CheckNames {
        CheckNames(vec![check])
    }
}

impl Serialize for CheckNames {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match &self.0[..] {
            [one] => one.serialize(to),
            several => several.serialize(to),
        }
    }
}

impl<'de> Deserialize<'de> for CheckNames {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<CheckNames, D::Error> {
        struct OneOrMore;
        impl<'de> de::Visitor<'de> for OneOrMore {
            type Value = CheckNames;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the name of a check, or a list of names")
            }
            fn visit_str<E: de::Error>(self, name: &str) -> Result<CheckNames, E> {
                CheckName::deserialize(de::value::StrDeserializer::new(name)).map(CheckNames::from)
            }
            fn visit_seq<A: de::SeqAccess<'de>>(self, mut names: A) -> Result<CheckNames, A::Error> {
                let mut found: Vec<CheckName> = Vec::new();
                while let Some(name) = names.next_element()? {
                    if found.contains(&name) {
                        return Err(de::Error::custom(format!("`{name}` is named twice")));
                    }
                    found.push(name);
                }
                match found.is_empty() {
                    true => Err(de::Error::custom("an empty list of checks: write \"expect\": \"pass\"")),
                    false => Ok(CheckNames(found)),
                }
            }
        }
        from.deserialize_any(OneOrMore)
    }
}

impl JsonSchema for CheckNames {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "CheckNames".into()
    }
    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let one = generator.subschema_for::<CheckName>();
        json_schema!({ "anyOf": [one, { "type": "array", "items": one, "minItems": 1, "uniqueItems": true }] })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_or_several_checks_can_be_named() {
        fn read(text: &str) -> serde_json::Result<Expect> {
            serde_json::from_str(text)
        }
        let one = read(r#"{ "violates": "no_duplicates" }"#).expect("the name of one check is valid");
        assert_eq!(one.violated(), [CheckName("no_duplicates")]);
        assert_eq!(
            serde_json::to_string(&one).expect("the expectation can be written as JSON"),
            r#"{"violates":"no_duplicates"}"#
        );
        let two = read(r#"{ "violates": ["no_duplicates", "replicas_agree"] }"#)
            .expect("a list of checks is valid");
        assert!(two.violates("replicas_agree") && !two.violates("no_panics"));
        assert!(!read(r#""pass""#).expect("`pass` is valid").violates("no_panics"));
        for wrong in ["[]", r#"["no_duplicates", "no_duplicates"]"#, "1"] {
            assert!(
                read(&format!(r#"{{ "violates": {wrong} }}"#)).is_err(),
                "the expectation must be refused: {wrong}"
            );
        }
    }
}
