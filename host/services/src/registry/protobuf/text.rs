//! Writes a `.proto` file as Confluent's registry does: without comments, and with each kind of declaration in its place.

use std::fmt;

use super::*;

/// The letter after a backslash, and what it stands for.
pub const ESCAPES: [(char, char); 10] = [
    ('a', '\x07'),
    ('b', '\x08'),
    ('f', '\x0c'),
    ('n', '\n'),
    ('r', '\r'),
    ('t', '\t'),
    ('v', '\x0b'),
    ('\\', '\\'),
    ('\'', '\''),
    ('"', '"'),
];

impl fmt::Display for ProtoFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(syntax) = &self.syntax {
            writeln!(f, "syntax = \"{syntax}\";")?;
        }
        if !self.package.is_empty() {
            writeln!(f, "package {};", self.package)?;
        }
        let plain = self.imports.iter().map(|it| format!("import \"{it}\";\n"));
        let public = self.public_imports.iter().map(|it| format!("import public \"{it}\";\n"));
        let sections = [
            plain.chain(public).collect(),
            statements(&self.top.options),
            types(&self.top),
            extends(&self.top),
            self.services.iter().map(service).collect(),
        ];
        sections.iter().filter(|it| !it.is_empty()).try_for_each(|it| write!(f, "\n{it}"))
    }
}

fn types(owner: &ProtoMessage) -> String {
    owner.messages.iter().map(message).chain(owner.enums.iter().map(enumeration)).collect()
}

fn extends(owner: &ProtoMessage) -> String {
    let extend = |it: &FieldBlock| block("extend", &it.name, &[it.fields.iter().map(field).collect()]);
    owner.extends.iter().map(extend).collect()
}

fn message(it: &ProtoMessage) -> String {
    let oneof = |it: &FieldBlock| {
        let [fields, groups] = fields_and_groups(&it.fields);
        block("oneof", &it.name, &[statements(&it.options), fields, groups])
    };
    let extensions =
        |it: &ExtensionRanges| format!("extensions {}{};\n", ranges(&it.ranges), bracketed(&it.options));
    let [fields, groups] = fields_and_groups(&it.fields);
    let sections = [
        reserved(&it.reserved),
        statements(&it.options),
        fields,
        it.oneofs.iter().map(oneof).collect(),
        groups,
        it.extension_ranges.iter().map(extensions).collect(),
        extends(it),
        types(it),
    ];
    block("message", &it.name, &sections)
}

fn fields_and_groups(all: &[ProtoField]) -> [String; 2] {
    [false, true]
        .map(|are_groups| all.iter().filter(|it| it.group.is_some() == are_groups).map(field).collect())
}

fn field(it: &ProtoField) -> String {
    let ProtoField { name, number, kind, .. } = it;
    let label = it.label.map_or(String::new(), |it| format!("{} ", it.keyword()));
    if let Some(fields) = &it.group {
        return block(
            &format!("{label}group"),
            &format!("{name} = {number}"),
            &[fields.iter().map(field).collect()],
        );
    }
    let kind = it.key.as_ref().map_or_else(|| kind.clone(), |key| format!("map<{key}, {kind}>"));
    format!("{label}{kind} {name} = {number}{};\n", bracketed(&it.written_options()))
}

fn enumeration(it: &ProtoEnum) -> String {
    let values =
        it.values.iter().map(|it| format!("{} = {}{};\n", it.name, it.number, bracketed(&it.options)));
    block(
        "enum",
        &it.name,
        &[reserved(&it.reserved) + &statements(&it.options) + &values.collect::<String>()],
    )
}

fn service(it: &ProtoService) -> String {
    let method = |it: &ProtoMethod| {
        let side = |it: &MethodSide| format!("{}{}", if it.is_stream { "stream " } else { "" }, it.kind);
        let head = format!("rpc {} ({}) returns ({})", it.name, side(&it.sides[0]), side(&it.sides[1]));
        match it.options.is_empty() {
            true => format!("{head};\n"),
            false => format!("{head} {{\n{}}};\n", indented(&statements(&it.options))),
        }
    };
    block("service", &it.name, &[statements(&it.options), it.methods.iter().map(method).collect()])
}

fn reserved(statements: &[Vec<Reserved>]) -> String {
    statements.iter().map(|it| format!("reserved {};\n", ranges(it))).collect()
}

fn ranges(all: &[Reserved]) -> String {
    let each = all.iter().map(|it| match it {
        Reserved::Number(number) => number.to_string(),
        Reserved::Range(first, MAX_FIELD_NUMBER..) => format!("{first} to max"),
        Reserved::Range(first, last) => format!("{first} to {last}"),
        Reserved::Name(name) => format!("\"{name}\""),
    });
    each.collect::<Vec<_>>().join(", ")
}

fn statements(options: &[ProtoOption]) -> String {
    options.iter().map(|it| format!("option {};\n", option(it))).collect()
}

fn bracketed(options: &[ProtoOption]) -> String {
    match options {
        [] => String::new(),
        [only] => format!(" [{}]", option(only)),
        _ => format!(" [\n{}]", lines(options.iter().map(option))),
    }
}

fn option(it: &ProtoOption) -> String {
    let name = if it.is_custom { format!("({})", it.name) } else { it.name.clone() };
    match &it.value {
        Literal::Member(inner) => format!("{name}.{}", option(inner)),
        Literal::List(all) if let [only] = &all[..] => format!("{name} = [{}]", literal(only)),
        value => format!("{name} = {}", literal(value)),
    }
}

fn literal(it: &Literal) -> String {
    match it {
        Literal::Word(word) => word.clone(),
        Literal::Text(text) => {
            let escaped = text.chars().flat_map(|letter| match ESCAPES.iter().find(|it| it.1 == letter) {
                Some((name, _)) => [Some('\\'), Some(*name)],
                None => [None, Some(letter)],
            });
            format!("\"{}\"", escaped.flatten().collect::<String>())
        }
        Literal::List(all) => format!("[\n{}]", lines(all.iter().map(literal))),
        Literal::Map(all) => {
            format!("{{\n{}}}", lines(all.iter().map(|it| format!("{}: {}", it.0, literal(&it.1)))))
        }
        Literal::Member(inner) => option(inner),
    }
}

fn lines(elements: impl Iterator<Item = String>) -> String {
    indented(&elements.collect::<Vec<_>>().join(",\n"))
}

/// A line break comes before each section that is not empty.
fn block(keyword: &str, name: &str, sections: &[String]) -> String {
    let body: String =
        sections.iter().filter(|it| !it.is_empty()).map(|it| format!("\n{}", indented(it))).collect();
    format!("{keyword} {name} {{{body}}}\n")
}

fn indented(text: &str) -> String {
    text.split_terminator('\n').map(|it| format!("  {it}\n")).collect()
}

impl ProtoField {
    /// The options with `default` and `json_name`.
    pub(super) fn written_options(&self) -> Vec<ProtoOption> {
        let default =
            self.default.clone().map(if self.kind == "string" { Literal::Text } else { Literal::Word });
        let special = [("default", default), ("json_name", self.json_name.clone().map(Literal::Text))];
        let special = special
            .into_iter()
            .filter_map(|(name, it)| Some(ProtoOption { name: name.into(), is_custom: false, value: it? }));
        self.options.iter().cloned().chain(special).collect()
    }
}

impl Label {
    pub(super) fn keyword(self) -> &'static str {
        match self {
            Label::Optional => "optional",
            Label::Required => "required",
            Label::Repeated => "repeated",
        }
    }
}
