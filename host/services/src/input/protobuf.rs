//! Compiles a `.proto` file with its imports, and writes JSON as one of its messages.

use std::{
    cell::RefCell,
    collections::BTreeMap,
    ops::Range,
    path::{Path, PathBuf},
    rc::Rc,
};

use prost_reflect::{
    DynamicMessage, FileDescriptor, MessageDescriptor,
    prost::{
        Message,
        encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field},
    },
};
use protox::file::{File, FileResolver, GoogleFileResolver};
use serde_json::Value;

use super::{
    avro::{read_count, write_long},
    samples,
};
use crate::registry::{Format, Reference, Registry, Schema, check_nesting, known_import, split_subject};

/// The path and the text of each file, by the name that imports it.
type Sources = BTreeMap<String, (PathBuf, String)>;

/// Looks for imports beside the schema, and then in each folder above it, up to the scenario's.
struct Imports {
    folder: PathBuf,
    schema: PathBuf,
    read: Rc<RefCell<Sources>>,
}

impl FileResolver for Imports {
    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        GoogleFileResolver::new().open_file(name).or_else(|missing| {
            let mut paths = self.schema.ancestors().skip(1).map(|it| it.join(name));
            let Some(path) = paths.find(|it| self.folder.join(it).exists()) else {
                return File::from_source(name, &known_import(name).ok_or(missing)?);
            };
            let text = samples::read(&self.folder, &path.to_string_lossy()).map_err(protox::Error::new)?;
            check_nesting(&text).map_err(|why| protox::Error::new(format!("{name}: {why}")))?;
            let file = File::from_source(name, &text);
            self.read.borrow_mut().insert(name.into(), (path, text));
            file
        })
    }
}

pub(super) struct Compiled {
    file: FileDescriptor,
    sources: Sources,
}

impl Compiled {
    pub fn new(folder: &Path, path: &str) -> Result<Compiled, String> {
        let (name, read) = (path.rsplit('/').next().unwrap_or(path), Rc::default());
        let imports = Imports { folder: folder.into(), schema: path.into(), read: Rc::clone(&read) };
        let mut compiler = protox::Compiler::with_file_resolver(imports);
        // Only the debug form has the line. It lacks the file if that ends too early.
        compiler.open_file(name).map_err(|error| match (error.file(), format!("{error:?}")) {
            (Some(file), text) if text.starts_with(&format!("{file}:")) => text,
            (Some(file), _) => format!("{file}: {error}"),
            (None, _) => error.to_string(),
        })?;
        let file = compiler.descriptor_pool().get_file_by_name(name);
        Ok(Compiled { file: file.ok_or_else(|| format!("{path} cannot be compiled"))?, sources: read.take() })
    }

    pub fn paths(&self) -> impl Iterator<Item = PathBuf> {
        self.sources.values().map(|it| it.0.clone())
    }

    /// The message with this full or short name, or else the first.
    pub fn message(&self, name: Option<&str>) -> Result<MessageDescriptor, String> {
        let file = self.file.name();
        let Some(name) = name else {
            return self.file.messages().next().ok_or_else(|| format!("{file} has no message"));
        };
        let all = self.file.parent_pool().all_messages();
        let all: Vec<_> = all.filter(|it| it.parent_file() == self.file && !it.is_map_entry()).collect();
        let named = all.iter().filter(|it| format!(".{}", it.full_name()).ends_with(&format!(".{name}")));
        named.min_by_key(|it| it.path().len()).cloned().ok_or_else(|| {
            let names: Vec<&str> = all.iter().map(MessageDescriptor::full_name).collect();
            format!("{file} has no message {name}; it has {}", names.join(", "))
        })
    }

    /// Registers each import under its name, in the context of `subject`, as Confluent's serializers do. Returns the
    /// references of the file itself.
    pub fn register_imports(&self, subject: &str, registry: &mut Registry) -> Result<Vec<Reference>, String> {
        let references = |file: &FileDescriptor| {
            let own = file.dependencies().filter(|it| self.sources.contains_key(it.name()));
            own.map(|it| Reference { name: it.name().into(), subject: it.name().into(), version: -1 })
                .collect()
        };
        // The pool has each file after its imports.
        for file in self.file.parent_pool().files().filter(|it| *it != self.file) {
            let Some((_, text)) = self.sources.get(file.name()) else { continue };
            let mut schema = Schema::new(Format::Protobuf, text.clone());
            schema.references = references(&file);
            let id = registry.register(&format!("{}{}", split_subject(subject).0, file.name()), schema);
            id.map_err(|error| format!("the registry rejects {}: {error}", file.name()))?;
        }
        Ok(references(&self.file))
    }
}

/// Writes the place of a message in its file, as Confluent's wire format has it.
///
/// The registered text has no messages for the entries of maps, so those do not count.
pub(super) fn write_indexes(message: &MessageDescriptor, out: &mut Vec<u8>) {
    let index = |message: MessageDescriptor| {
        let siblings: Vec<_> = match message.parent_message() {
            Some(parent) => parent.child_messages().collect(),
            None => message.parent_file().messages().collect(),
        };
        siblings.iter().take_while(|it| **it != message).filter(|it| !it.is_map_entry()).count()
    };
    let mut indexes: Vec<usize> =
        std::iter::successors(Some(message.clone()), MessageDescriptor::parent_message).map(index).collect();
    indexes.reverse();
    if indexes != [0] {
        write_long(indexes.len() as i64, out);
    }
    indexes.into_iter().for_each(|it| write_long(it as i64, out));
}

pub(super) fn read_indexes(file: &FileDescriptor, bytes: &mut &[u8]) -> Option<MessageDescriptor> {
    let count = read_count(bytes)?;
    let outermost = file.messages().nth(if count == 0 { 0 } else { read_count(bytes)? as usize })?;
    (1..count).try_fold(outermost, |outer, _| outer.child_messages().nth(read_count(bytes)? as usize))
}

pub(super) fn encode(message: &MessageDescriptor, json: &Value) -> Result<Vec<u8>, String> {
    let parse = |json: &Value| DynamicMessage::deserialize(message.clone(), json);
    let parsed = parse(json).map_err(|error| {
        // The error does not name its field.
        let mut fields = json.as_object().into_iter().flatten();
        let wrong = fields.find(|(name, value)| parse(&serde_json::json!({ *name: value })).is_err());
        format!(
            "{}{error} (message {})",
            wrong.map_or(String::new(), |it| format!("/{}: ", it.0)),
            message.name()
        )
    })?;
    let mut bytes = parsed.encode_to_vec();
    sort_maps(message, &mut bytes).ok_or("it is nested too deeply")?;
    Ok(bytes)
}

/// Sorts the entries of all maps. The library writes them in a random order, which would change a run.
fn sort_maps(message: &MessageDescriptor, bytes: &mut [u8]) -> Option<()> {
    let (mut entries, mut at, mut packed) = (BTreeMap::<u32, Vec<Range<usize>>>::new(), 0, None);
    while at < bytes.len() {
        let mut rest = &bytes[at..];
        let (number, wire_type) = decode_key(&mut rest).ok()?;
        if wire_type == WireType::EndGroup {
            break;
        }
        let mut body = rest;
        skip_field(wire_type, number, &mut rest, DecodeContext::default()).ok()?;
        if wire_type == WireType::LengthDelimited {
            decode_varint(&mut body).ok()?;
        }
        let body = bytes.len() - body.len()..bytes.len() - rest.len();
        let kind = message.get_field(number).map(|it| it.kind());
        let kind = kind.or_else(|| message.get_extension(number).map(|it| it.kind()))?;
        if let Some(inner) = packed.take().or_else(|| kind.as_message().cloned()) {
            sort_maps(&inner, &mut bytes[body.clone()])?;
            if inner.is_map_entry() {
                entries.entry(number).or_default().push(at..body.end);
            }
        } else if message.full_name() == "google.protobuf.Any" && number == 1 {
            let name = str::from_utf8(&bytes[body.clone()]).ok()?.rsplit('/').next()?;
            packed = message.parent_pool().get_message_by_name(name);
        }
        at = body.end;
    }
    for spans in entries.values() {
        let mut sorted: Vec<&[u8]> = spans.iter().map(|it| &bytes[it.clone()]).collect();
        sorted.sort_unstable();
        let sorted = sorted.concat();
        bytes[spans[0].start..][..sorted.len()].copy_from_slice(&sorted);
    }
    Some(())
}
