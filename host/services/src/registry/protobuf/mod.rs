//! Protobuf schemas as Confluent's registry understands them.
//!
//! It does not compile a file, as protoc and protox do. It only reads the syntax, and looks for the types of fields. So an
//! import may be missing, an option unknown, and a field's number taken twice.
//!
//! - `parse`: from a `.proto` file to declarations
//! - `text`: from declarations to the registry's spelling
//! - `names`: what a name refers to
//! - `imports`: the files that need no reference
//! - `normalize`: one order and one spelling for all equal schemas
//! - `compatibility`: whether one schema can read the data of another
//! - `wire`, `options`, `from_descriptor`, `to_descriptor`: schemas as a `FileDescriptorProto`

mod parse;
mod text;
mod names;
mod imports;
mod normalize;
mod compatibility;
mod wire;
mod options;
mod from_descriptor;
mod to_descriptor;

use std::collections::BTreeSet;

use base64::{Engine, prelude::BASE64_STANDARD};

pub use self::{imports::text as known_import, parse::check_nesting};
use super::formats::SchemaSource;

const MAX_NESTING: usize = 64;
const MAX_FIELD_NUMBER: i32 = (1 << 29) - 1;
/// By their numbers in a descriptor, from 1. Groups, messages and enums have no keyword.
const SCALARS: [&str; 18] = [
    "double", "float", "int64", "uint64", "int32", "fixed64", "fixed32", "bool", "string", "", "", "bytes",
    "uint32", "", "sfixed32", "sfixed64", "sint32", "sint64",
];

pub struct ProtobufSchema {
    own: NamedFile,
    references: Vec<NamedFile>,
}

struct NamedFile {
    name: String,
    file: ProtoFile,
}

#[derive(Clone, Default)]
struct ProtoFile {
    /// `proto2` or `proto3`.
    syntax: Option<String>,
    package: String,
    imports: Vec<String>,
    public_imports: Vec<String>,
    /// The options, messages, enums and extensions outside of any message.
    top: ProtoMessage,
    services: Vec<ProtoService>,
}

#[derive(Clone, Default)]
struct ProtoMessage {
    name: String,
    /// By statement.
    reserved: Vec<Vec<Reserved>>,
    options: Vec<ProtoOption>,
    fields: Vec<ProtoField>,
    oneofs: Vec<FieldBlock>,
    extension_ranges: Vec<ExtensionRanges>,
    /// Each has the name of the message that it extends.
    extends: Vec<FieldBlock>,
    messages: Vec<ProtoMessage>,
    enums: Vec<ProtoEnum>,
}

/// A `oneof` or an `extend`.
#[derive(Clone, Default)]
struct FieldBlock {
    name: String,
    options: Vec<ProtoOption>,
    fields: Vec<ProtoField>,
}

#[derive(Clone, Default)]
struct ProtoField {
    label: Option<Label>,
    /// The type of the keys, if this is a map.
    key: Option<String>,
    /// The type as it was written. For a map, that of its values.
    kind: String,
    name: String,
    number: i32,
    options: Vec<ProtoOption>,
    default: Option<String>,
    json_name: Option<String>,
    /// The fields, if this is a group.
    group: Option<Vec<ProtoField>>,
}

/// With their numbers in a descriptor.
#[derive(Clone, Copy, PartialEq)]
enum Label {
    Optional = 1,
    Required,
    Repeated,
}

#[derive(Clone)]
enum Reserved {
    Number(i32),
    /// The first and the last number.
    Range(i32, i32),
    Name(String),
}

#[derive(Clone)]
struct ExtensionRanges {
    ranges: Vec<Reserved>,
    options: Vec<ProtoOption>,
}

#[derive(Clone, Default)]
struct ProtoEnum {
    name: String,
    reserved: Vec<Vec<Reserved>>,
    options: Vec<ProtoOption>,
    /// Each has only a name, a number and options.
    values: Vec<ProtoField>,
}

#[derive(Clone, Default)]
struct ProtoService {
    name: String,
    options: Vec<ProtoOption>,
    methods: Vec<ProtoMethod>,
}

#[derive(Clone)]
struct ProtoMethod {
    name: String,
    /// The request and the response.
    sides: [MethodSide; 2],
    options: Vec<ProtoOption>,
}

#[derive(Clone)]
struct MethodSide {
    kind: String,
    is_stream: bool,
}

#[derive(Clone, PartialEq)]
struct ProtoOption {
    name: String,
    /// Whether the name stands in parentheses.
    is_custom: bool,
    value: Literal,
}

#[derive(Clone, PartialEq)]
enum Literal {
    Text(String),
    /// A number, a boolean or a value of an enum.
    Word(String),
    List(Vec<Literal>),
    Map(Vec<(String, Literal)>),
    /// The `.b = 1` of `(a).b = 1`.
    Member(Box<ProtoOption>),
}

impl ProtobufSchema {
    /// Each text is a `.proto` file, or a `FileDescriptorProto` in base64. The schema itself is the last.
    pub fn parse(sources: &[SchemaSource]) -> Result<ProtobufSchema, String> {
        let read = |source: &SchemaSource| {
            let file = match BASE64_STANDARD.decode(source.text) {
                Ok(bytes) => ProtoFile::from_descriptor(&bytes),
                Err(_) => ProtoFile::parse(source.text),
            };
            Ok(NamedFile { name: source.name.into(), file: file? })
        };
        let mut references = sources.iter().map(read).collect::<Result<Vec<_>, String>>()?;
        Ok(ProtobufSchema { own: references.pop().ok_or("it is empty")?, references })
    }

    pub fn text(&self) -> String {
        self.own.file.to_string()
    }

    /// The text of the file that this one stands for, if all that it does is to import that file publicly.
    pub fn imported_text(&self) -> Option<String> {
        self.imported().map(|it| it.file.to_string())
    }

    pub fn has_field(&self, name: &str) -> bool {
        self.effective().file.top.messages.iter().flat_map(|it| &it.fields).any(|it| it.name == name)
    }

    fn imported(&self) -> Option<&NamedFile> {
        let ProtoFile { top, imports, public_imports, services, .. } = &self.own.file;
        let is_empty =
            top.messages.is_empty() && top.enums.is_empty() && top.extends.is_empty() && services.is_empty();
        let [name] = &public_imports[..] else { return None };
        (is_empty && imports.iter().all(|it| it == "confluent/meta.proto")).then(|| self.file_named(name))?
    }

    /// The file whose messages the records have.
    fn effective(&self) -> &NamedFile {
        self.imported().unwrap_or(&self.own)
    }

    fn file_named(&self, name: &str) -> Option<&NamedFile> {
        let is_named = |it: &&NamedFile| it.name == name;
        self.references.iter().find(is_named).or_else(|| imports::BUILT_IN.iter().find(is_named))
    }
}

impl ProtoMessage {
    /// The fields of the oneofs, each with its oneof, and then the others.
    fn all_fields(&self) -> impl Iterator<Item = (&ProtoField, Option<&FieldBlock>)> {
        let in_oneofs =
            self.oneofs.iter().flat_map(|oneof| oneof.fields.iter().map(move |it| (it, Some(oneof))));
        in_oneofs.chain(self.fields.iter().map(|it| (it, None)))
    }

    /// A name that two of its messages or enums have.
    fn repeated_name(&self) -> Option<&String> {
        let mut seen = BTreeSet::new();
        self.messages
            .iter()
            .map(|it| &it.name)
            .chain(self.enums.iter().map(|it| &it.name))
            .find(|it| !seen.insert(*it))
    }

    /// The key and the value, if a descriptor has made this message for a map.
    fn map_entry(&self) -> Option<(&ProtoField, &ProtoField)> {
        let is_entry =
            self.options.iter().any(|it| it.name == "map_entry" && it.value.word() == Some("true"));
        let field = |name| self.fields.iter().find(|it| is_entry && it.name == name);
        field("key").zip(field("value"))
    }
}

impl Literal {
    /// The content of a word or a text.
    fn word(&self) -> Option<&str> {
        if let Literal::Text(it) | Literal::Word(it) = self { Some(it) } else { None }
    }

    /// The elements of a list, or else the value itself.
    fn elements(&self) -> &[Literal] {
        if let Literal::List(all) = self { all } else { std::slice::from_ref(self) }
    }

    /// `.b.c = 1` as `{ b: { c: 1 } }`.
    fn expanded(&self) -> Literal {
        match self {
            Literal::Member(it) => Literal::Map(vec![(it.name.clone(), it.value.expanded())]),
            other => other.clone(),
        }
    }
}

fn is_scalar(kind: &str) -> bool {
    !kind.is_empty() && SCALARS.contains(&kind)
}
