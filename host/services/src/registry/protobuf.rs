//! Whether a Protobuf schema is valid, and whether it can read the data of another.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base64::{Engine, prelude::BASE64_STANDARD};
use prost_reflect::{
    DynamicMessage, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, OneofDescriptor,
    ReflectMessage,
    prost::{Message, encoding as wire},
    prost_types::FileDescriptorProto,
};
use protox::file::{File, FileResolver, GoogleFileResolver};

use super::{
    formats::{OWN_NAME, SchemaSource},
    proto_imports,
    proto_text::{label, oneof, type_name},
};

/// The library parses the values of options by recursion, without a limit.
const MAX_NESTING: usize = 64;

struct ProtoFiles(BTreeMap<String, File>);

impl FileResolver for ProtoFiles {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        match (self.0.get(name), proto_imports::text(name)) {
            (Some(file), _) => Ok(file.clone()),
            (_, Some(text)) => File::from_source(name, &text),
            _ => GoogleFileResolver::new().open_file(name),
        }
    }
}

pub fn compile(sources: &[SchemaSource]) -> Result<FileDescriptor, String> {
    let files =
        sources.iter().map(|it| Ok((it.name.to_owned(), file(it)?))).collect::<Result<_, String>>()?;
    let mut compiler = protox::Compiler::with_file_resolver(ProtoFiles(files));
    compiler.open_file(OWN_NAME).map_err(with_line)?;
    compiler.descriptor_pool().get_file_by_name(OWN_NAME).ok_or_else(|| "it is empty".into())
}

fn file(source: &SchemaSource) -> Result<File, String> {
    if let Ok(mut bytes) = BASE64_STANDARD.decode(source.text) {
        // The last value of a field counts. Decoding and encoding would lose custom options.
        bytes.extend(
            FileDescriptorProto { name: Some(source.name.into()), ..Default::default() }.encode_to_vec(),
        );
        return File::decode_file_descriptor_proto(&bytes[..])
            .map_err(|_| "expected a .proto file, or a FileDescriptorProto in base64".into());
    }
    check_nesting(source.text)?;
    File::from_source(source.name, source.text).map_err(with_line)
}

pub fn check_nesting(text: &str) -> Result<(), String> {
    let mut depth = 0_usize;
    for token in tokens(text) {
        match token {
            "{" | "<" | "[" if depth == MAX_NESTING => {
                return Err(format!("it is nested more than {MAX_NESTING} deep"));
            }
            "{" | "<" | "[" => depth += 1,
            "}" | ">" | "]" => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    Ok(())
}

/// The words, strings and brackets outside of comments.
fn tokens(text: &str) -> Vec<&str> {
    let token =
        regex_lite::Regex::new(r#"//.*|(?s:/\*.*?\*/)|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\w+|[{}<>\[\]]"#);
    let all = token.iter().flat_map(|it| it.find_iter(text));
    all.map(|it| it.as_str()).filter(|it| !it.starts_with('/')).collect()
}

fn with_line(error: protox::Error) -> String {
    let text = format!("{error:?}");
    match text.strip_prefix(&format!("{OWN_NAME}:")) {
        Some(rest) if rest.starts_with(|it: char| it.is_ascii_digit()) => format!("line {rest}"),
        rest => rest.unwrap_or(&text).trim().into(),
    }
}

pub fn is_descriptor(text: &str) -> bool {
    BASE64_STANDARD.decode(text).is_ok()
}

pub fn has_edition(text: &str) -> bool {
    match BASE64_STANDARD.decode(text) {
        Ok(bytes) => FileDescriptorProto::decode(&bytes[..]).is_ok_and(|it| it.syntax() == "editions"),
        Err(_) => text.contains("edition") && tokens(text).first() == Some(&"edition"),
    }
}

/// The `FileDescriptorProto` in base64.
pub fn serialized(file: &FileDescriptor) -> Option<String> {
    let kind = file.file_descriptor_proto().descriptor();
    let mut descriptor = DynamicMessage::decode(kind, &file.encode_to_vec()[..]).ok()?;
    descriptor.clear_field_by_name("source_code_info");
    let mut bytes = descriptor.encode_to_vec();
    // Only a file that imports this message can have custom options.
    if let Some(kind) = file.parent_pool().get_message_by_name("google.protobuf.FileDescriptorProto") {
        bytes = with_sorted_maps(&mut &bytes[..], &kind)?;
    }
    Some(BASE64_STANDARD.encode(bytes))
}

/// Rewrites an encoded message or group. The library writes the entries of a map in the order of a hash map.
fn with_sorted_maps(rest: &mut &[u8], message: &MessageDescriptor) -> Option<Vec<u8>> {
    let mut fields = Vec::new();
    while !rest.is_empty() {
        let (number, wire_type) = wire::decode_key(rest).ok()?;
        let (field, mut bytes) = (message.get_field(number), Vec::new());
        wire::encode_key(number, wire_type, &mut bytes);
        let kind = field.as_ref().map(|it| it.kind()).or(message.get_extension(number).map(|it| it.kind()));
        match (wire_type, kind) {
            (wire::WireType::EndGroup, _) => break,
            (wire::WireType::StartGroup, Some(Kind::Message(inner))) => {
                bytes.extend(with_sorted_maps(rest, &inner)?);
                wire::encode_key(number, wire::WireType::EndGroup, &mut bytes);
            }
            (wire::WireType::LengthDelimited, Some(Kind::Message(inner))) => {
                let length = wire::decode_varint(rest).ok()?;
                wire::encode_varint(length, &mut bytes);
                bytes.extend(with_sorted_maps(&mut rest.split_off(..length as usize)?, &inner)?);
            }
            _ => {
                let start = *rest;
                wire::skip_field(wire_type, number, rest, Default::default()).ok()?;
                bytes.extend(&start[..start.len() - rest.len()]);
            }
        }
        let position = if field.is_some_and(|it| it.is_map()) { 0 } else { fields.len() };
        fields.push((number, position, bytes));
    }
    fields.sort();
    Some(fields.into_iter().flat_map(|it| it.2).collect())
}

/// Messages are paired by name, and fields by number.
pub fn can_read(writer: &FileDescriptor, reader: &FileDescriptor) -> Result<(), String> {
    let (from, to) = (writer.package_name(), reader.package_name());
    if from != to {
        return Err(format!("the package '{from}' cannot be read as '{to}'"));
    }
    let mut pending = VecDeque::from(pairs(writer.messages(), &Vec::from_iter(reader.messages()))?);
    let mut compared = BTreeSet::new();
    while let Some((writer, reader)) = pending.pop_front() {
        if !compared.insert((writer.full_name().to_owned(), reader.full_name().to_owned())) {
            continue;
        }
        pending.extend(pairs(writer.child_messages(), &Vec::from_iter(reader.child_messages()))?);
        check_presence(&writer, &reader)?;
        for (from, to) in writer.fields().filter_map(|it| Some((it.clone(), reader.get_field(it.number())?)))
        {
            check_field(&from, &to)?;
            if let (Kind::Message(from), Kind::Message(to)) = (from.kind(), to.kind()) {
                pending.push_back((from, to));
            }
        }
    }
    Ok(())
}

fn pairs(
    written: impl Iterator<Item = MessageDescriptor>,
    known: &[MessageDescriptor],
) -> Result<Vec<(MessageDescriptor, MessageDescriptor)>, String> {
    let pair = |from: MessageDescriptor| match known.iter().find(|it| it.name() == from.name()) {
        Some(to) => Ok((from, to.clone())),
        None => Err(format!("the reader has no message {}", from.full_name())),
    };
    written.filter(|it| !it.is_map_entry()).map(pair).collect()
}

/// Required fields and oneofs.
fn check_presence(writer: &MessageDescriptor, reader: &MessageDescriptor) -> Result<(), String> {
    for (one, other) in [(writer, reader), (reader, writer)] {
        if let Some(field) =
            one.fields().find(|it| it.is_required() && other.get_field(it.number()).is_none())
        {
            return Err(format!("only one schema has the required field {}", field.full_name()));
        }
    }
    let is_read = |field: &FieldDescriptor| reader.get_field(field.number()).is_some();
    let remains = |group: OneofDescriptor| {
        reader.oneofs().any(|it| it.name() == group.name()) || group.fields().any(|it| is_read(&it))
    };
    if let Some(field) = writer.fields().find(|it| !is_read(it) && oneof(it).is_some_and(remains)) {
        return Err(format!("the reader lacks {}, a field of a oneof", field.full_name()));
    }
    for group in reader.oneofs() {
        let written: Vec<_> = group.fields().filter_map(|it| writer.get_field(it.number())).collect();
        if let Some([one, other]) =
            written.windows(2).find(|it| oneof(&it[0]).is_none() || oneof(&it[0]) != oneof(&it[1]))
        {
            let (one, other) = (one.name(), other.name());
            return Err(format!(
                "the data may have both {one} and {other}, but {} is a oneof",
                group.full_name()
            ));
        }
    }
    Ok(())
}

fn check_field(from: &FieldDescriptor, to: &FieldDescriptor) -> Result<(), String> {
    let is_number = !matches!(from.kind(), Kind::String | Kind::Bytes | Kind::Message(_));
    // As in Confluent's registry, only labels that are written out count.
    let labels = [label(from), label(to)];
    if encoding(from) == encoding(to) && (!is_number || labels[0] == labels[1] || labels.contains(&"")) {
        return Ok(());
    }
    let [written, read] = [from, to].map(|it| format!("{}{}", label(it), type_name(&it.kind())));
    Err(format!("{} = {}: {written} cannot be read as {read}", to.full_name(), to.number()))
}

/// The same text for all types that can replace each other.
fn encoding(field: &FieldDescriptor) -> String {
    match field.kind() {
        Kind::Int64 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => "int32".into(),
        Kind::Sint64 => "sint32".into(),
        Kind::Sfixed32 => "fixed32".into(),
        Kind::Sfixed64 => "fixed64".into(),
        Kind::String => "bytes".into(),
        Kind::Message(it) if it.is_map_entry() => "map".into(),
        Kind::Message(it) => {
            format!(".{}", it.full_name()[it.package_name().len()..].trim_start_matches('.'))
        }
        kind => type_name(&kind),
    }
}
