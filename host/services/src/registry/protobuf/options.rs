//! The options that a schema keeps on its way to or from a descriptor: the standard ones, and Confluent's `meta`.

use super::{Literal, ProtoOption, wire::WireMessage};

const META: u32 = 1088;
const RULE_KEYS: [&str; 4] = ["name", "doc", "expr", "sql"];

/// The options of one kind of declaration.
pub struct OptionTable {
    /// The field of the declaration that holds them.
    field: u32,
    /// The name of Confluent's option, without its package.
    meta: &'static str,
    /// The name, the number, and the values from 0 on. A text has none.
    standard: &'static [(&'static str, u32, &'static [&'static str])],
}

const FLAG: &[&str] = &["false", "true"];
const TARGETS: &[&str] = &[
    "TARGET_TYPE_UNKNOWN",
    "TARGET_TYPE_FILE",
    "TARGET_TYPE_EXTENSION_RANGE",
    "TARGET_TYPE_MESSAGE",
    "TARGET_TYPE_FIELD",
    "TARGET_TYPE_ONEOF",
    "TARGET_TYPE_ENUM",
    "TARGET_TYPE_ENUM_ENTRY",
    "TARGET_TYPE_SERVICE",
    "TARGET_TYPE_METHOD",
];

pub const FILE: OptionTable = OptionTable {
    field: 8,
    meta: "file_meta",
    standard: &[
        ("java_package", 1, &[]),
        ("java_outer_classname", 8, &[]),
        ("java_multiple_files", 10, FLAG),
        ("java_generate_equals_and_hash", 20, FLAG),
        ("java_string_check_utf8", 27, FLAG),
        ("optimize_for", 9, &["", "SPEED", "CODE_SIZE", "LITE_RUNTIME"]),
        ("go_package", 11, &[]),
        ("cc_generic_services", 16, FLAG),
        ("java_generic_services", 17, FLAG),
        ("py_generic_services", 18, FLAG),
        ("deprecated", 23, FLAG),
        ("cc_enable_arenas", 31, FLAG),
        ("objc_class_prefix", 36, &[]),
        ("csharp_namespace", 37, &[]),
        ("swift_prefix", 39, &[]),
        ("php_class_prefix", 40, &[]),
        ("php_namespace", 41, &[]),
        ("php_metadata_namespace", 44, &[]),
        ("ruby_package", 45, &[]),
    ],
};
pub const MESSAGE: OptionTable = OptionTable {
    field: 7,
    meta: "message_meta",
    standard: &[
        ("no_standard_descriptor_accessor", 2, FLAG),
        ("deprecated", 3, FLAG),
        ("map_entry", 7, FLAG),
    ],
};
pub const FIELD: OptionTable = OptionTable {
    field: 8,
    meta: "field_meta",
    standard: &[
        ("ctype", 1, &["STRING", "CORD", "STRING_PIECE"]),
        ("packed", 2, FLAG),
        ("jstype", 6, &["JS_NORMAL", "JS_STRING", "JS_NUMBER"]),
        ("deprecated", 3, FLAG),
        ("debug_redact", 16, FLAG),
        ("retention", 17, &["RETENTION_UNKNOWN", "RETENTION_RUNTIME", "RETENTION_SOURCE"]),
        ("targets", 19, TARGETS),
    ],
};
pub const ENUM: OptionTable = OptionTable {
    field: 3,
    meta: "enum_meta",
    standard: &[("allow_alias", 2, FLAG), ("deprecated", 3, FLAG)],
};
pub const ENUM_VALUE: OptionTable = OptionTable {
    field: 3,
    meta: "enum_value_meta",
    standard: &[("deprecated", 1, FLAG), ("debug_redact", 3, FLAG)],
};
pub const SERVICE: OptionTable = OptionTable { field: 3, meta: "", standard: &[("deprecated", 33, FLAG)] };
pub const METHOD: OptionTable = OptionTable {
    field: 4,
    meta: "",
    standard: &[
        ("deprecated", 33, FLAG),
        ("idempotency_level", 34, &["IDEMPOTENCY_UNKNOWN", "NO_SIDE_EFFECTS", "IDEMPOTENT"]),
    ],
};

impl OptionTable {
    /// `dot` stands before the name of Confluent's option.
    pub(super) fn read(&self, declaration: &WireMessage, dot: &str) -> Option<Vec<ProtoOption>> {
        let (wire, mut all) = (declaration.each(self.field, Some)?.pop().unwrap_or_default(), Vec::new());
        for &(name, field, values) in self.standard {
            let word = |it: i32| Some(Literal::Word((*values.get(usize::try_from(it).ok()?)?).into()));
            let texts = wire.texts(field).filter(|_| values.is_empty()).map(Literal::Text);
            let literals = texts.chain(wire.numbers(field).filter_map(word));
            all.extend(literals.map(|value| ProtoOption { name: name.into(), is_custom: false, value }));
        }
        let meta =
            wire.each(META, |it| read_meta(&it))?.pop().filter(|it| !it.is_empty() && !self.meta.is_empty());
        let name = format!("{dot}confluent.{}", self.meta);
        all.extend(meta.map(|it| ProtoOption { name, is_custom: true, value: Literal::Map(it) }));
        Some(all)
    }

    pub(super) fn write(&self, declaration: WireMessage, options: &[ProtoOption]) -> WireMessage {
        let named = |name: String| options.iter().filter(move |it| it.name.trim_start_matches('.') == name);
        let mut wire = WireMessage::default();
        for &(name, field, values) in self.standard {
            let words = named(name.into()).filter_map(|it| it.value.word());
            wire = match values {
                [] => wire.with_texts(field, words),
                _ => wire.with_numbers(
                    field,
                    words.filter_map(|word| (0..).zip(values).find(|it| *it.1 == word)).map(|it| it.0),
                ),
            };
        }
        let parts: Vec<Literal> =
            named(format!("confluent.{}", self.meta)).map(|it| it.value.expanded()).collect();
        let wire = wire.with_messages(META, Some(write_meta(&parts)).filter(|it| !it.is_empty()));
        declaration.with_messages(self.field, Some(wire).filter(|it| !it.is_empty()))
    }
}

fn read_meta(meta: &WireMessage) -> Option<Vec<(String, Literal)>> {
    let parameter = |entry: WireMessage| {
        let text = |key: &str, field| (key.to_owned(), Literal::Text(entry.text(field).unwrap_or_default()));
        let mut pair = vec![text("key", 1), text("value", 2)];
        // The registry writes these two the other way round.
        if matches!(entry.text(1).as_deref(), Some("precision" | "scale")) {
            pair.reverse();
        }
        Some(Literal::Map(pair))
    };
    let rule = |rule: WireMessage| {
        let parts = RULE_KEYS
            .into_iter()
            .zip(1..)
            .filter_map(|(key, it)| Some((key.into(), Literal::Text(rule.text(it)?))));
        Some(Literal::Map(parts.collect()))
    };
    let lists = [
        ("params", meta.each(2, parameter)?),
        ("tags", meta.texts(3).map(Literal::Text).collect()),
        ("rules", meta.each(4, rule)?),
    ];
    let lists = lists.into_iter().filter(|it| !it.1.is_empty()).map(|it| (it.0.into(), Literal::List(it.1)));
    Some(meta.text(1).map(|it| ("doc".into(), Literal::Text(it))).into_iter().chain(lists).collect())
}

fn write_meta(parts: &[Literal]) -> WireMessage {
    /// The values of a key in all these maps.
    fn values<'a>(maps: &'a [Literal], key: &'a str) -> impl Iterator<Item = &'a Literal> {
        let entries =
            maps.iter().flat_map(|it| if let Literal::Map(entries) = it { &entries[..] } else { &[] });
        entries.filter(move |it| it.0 == key).flat_map(|it| it.1.elements())
    }
    let numbered = |map: &Literal, keys: &[&str]| {
        let text = |key| values(std::slice::from_ref(map), key).filter_map(Literal::word).last();
        keys.iter()
            .zip(1..)
            .fold(WireMessage::default(), |wire, (key, field)| wire.with_texts(field, text(key)))
    };
    WireMessage::default()
        .with_texts(1, values(parts, "doc").filter_map(Literal::word).last().filter(|it| !it.is_empty()))
        .with_messages(2, values(parts, "params").map(|it| numbered(it, &["key", "value"])))
        .with_texts(3, values(parts, "tags").filter_map(Literal::word))
        .with_messages(4, values(parts, "rules").map(|it| numbered(it, &RULE_KEYS)))
}
