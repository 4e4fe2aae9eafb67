//! Writes a schema as a `FileDescriptorProto`: for clients that ask for one, and for reading records.
//!
//! The numbers are those of `google/protobuf/descriptor.proto`. The entries of maps come after the nested messages, which
//! so keep their indexes.

use std::collections::BTreeSet;

use base64::{Engine, prelude::BASE64_STANDARD};
use prost_reflect::{DescriptorPool, FileDescriptor};

use super::{
    names::{ProtoNames, within},
    options::*,
    wire::WireMessage,
    *,
};

const GROUP_TYPE: i32 = 10;
const MESSAGE_TYPE: i32 = 11;
const ENUM_TYPE: i32 = 14;

impl ProtobufSchema {
    /// The descriptor in base64. It fails where Protobuf's Java library would reject it.
    pub fn serialized(&self) -> Result<String, String> {
        let (names, file) = (self.names(), &self.own.file);
        let mut writer = DescriptorWriter {
            names: &names,
            file,
            is_for_values: false,
            used: BTreeSet::new(),
            problem: None,
        };
        let (mut imports, mut public) = (Vec::new(), Vec::new());
        for name in file.imports.iter().chain(&file.public_imports).filter(|it| self.file_named(it).is_some())
        {
            if !imports.contains(&name) {
                public.extend(file.public_imports.contains(name).then_some(imports.len() as i32));
                imports.push(name);
            }
        }
        let wire = writer.file(&self.own.name).with_texts(3, &imports).with_numbers(10, public);
        let mut nth = 0;
        while let Some(import) = imports.get(nth).and_then(|it| self.file_named(it)) {
            imports
                .extend(Vec::from_iter(import.file.public_imports.iter().filter(|it| !imports.contains(it))));
            nth += 1;
        }
        let missing =
            writer.used.iter().find(|it| **it != self.own.name && !imports.iter().any(|name| name == *it));
        match writer
            .problem
            .or(missing.map(|it| format!("it uses a type of {it}, but does not import that file")))
        {
            Some(why) => Err(why),
            None => Ok(BASE64_STANDARD.encode(wire.with_texts(12, &file.syntax).encode())),
        }
    }

    /// The file whose messages the records have, for the library that reads values.
    pub fn for_values(&self) -> Result<FileDescriptor, String> {
        let (names, mut pool, mut seen) = (self.names(), DescriptorPool::new(), BTreeSet::new());
        for file in self.references.iter().chain([self.effective()]) {
            self.add_to_pool(file, &names, &mut pool, &mut seen)?;
        }
        pool.get_file_by_name(&self.effective().name).ok_or_else(|| "it is empty".into())
    }

    /// A file imports those whose types it uses. As proto2, it is spared the library's rules for names in JSON.
    fn add_to_pool<'a>(
        &'a self,
        file: &'a NamedFile,
        names: &ProtoNames<'a>,
        pool: &mut DescriptorPool,
        seen: &mut BTreeSet<&'a str>,
    ) -> Result<(), String> {
        if !seen.insert(&file.name) {
            return Ok(());
        }
        let mut writer = DescriptorWriter {
            names,
            file: &file.file,
            is_for_values: true,
            used: BTreeSet::new(),
            problem: None,
        };
        let wire = writer.file(&file.name);
        writer.used.remove(file.name.as_str());
        for used in writer.used.iter().filter_map(|it| self.file_named(it)) {
            self.add_to_pool(used, names, pool, seen)?;
        }
        pool.decode_file_descriptor_proto(&wire.with_texts(3, writer.used).encode()[..])
            .map_err(|it| it.to_string())
    }
}

struct DescriptorWriter<'a, 'n> {
    names: &'n ProtoNames<'a>,
    file: &'a ProtoFile,
    /// Then names are written in full, groups are kept, and all else that values do not need is left out.
    is_for_values: bool,
    /// The files of the types so far.
    used: BTreeSet<&'a str>,
    /// The first thing that makes the descriptor invalid.
    problem: Option<String>,
}

impl DescriptorWriter<'_, '_> {
    fn file(&mut self, name: &str) -> WireMessage {
        let ProtoFile { package, top, services, .. } = self.file;
        let is_for_values = self.is_for_values;
        let services: Vec<_> =
            services.iter().filter(|_| !is_for_values).map(|it| self.service(it, package)).collect();
        let wire = WireMessage::named(name)
            .with_texts(2, Some(package).filter(|it| !it.is_empty()))
            .with_messages(4, top.messages.iter().map(|it| self.message(it, package)))
            .with_messages(5, top.enums.iter().map(|it| self.enumeration(it)))
            .with_messages(6, services)
            .with_messages(7, self.extensions(top, package));
        self.with_options(wire, &FILE, &top.options)
    }

    fn message(&mut self, message: &ProtoMessage, outer: &str) -> WireMessage {
        let scope = &within(outer, &message.name);
        if let Some(name) = message.repeated_name() {
            self.problem.get_or_insert(format!("{scope}.{name} is defined twice"));
        }
        let mut nested: Vec<_> = message.messages.iter().map(|it| self.message(it, scope)).collect();
        let mut oneofs: Vec<String> = message.oneofs.iter().map(|it| it.name.clone()).collect();
        let (mut fields, mut numbers, mut names) = (Vec::new(), BTreeSet::new(), BTreeSet::new());
        let is_for_values = self.is_for_values;
        for (field, oneof) in message.all_fields().filter(|it| is_for_values || it.0.group.is_none()) {
            let is_valid = (1..=MAX_FIELD_NUMBER).contains(&field.number)
                && field.name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
                && (oneof.is_none() || field.key.is_none());
            if !is_valid || !numbers.insert(field.number) || !names.insert(&field.name) {
                self.problem.get_or_insert(format!(
                    "{scope}.{} = {} is not valid, or not unique",
                    field.name, field.number
                ));
            }
            let mut index = oneof.and_then(|oneof| oneofs.iter().position(|it| *it == oneof.name));
            let is_proto3 = self.file.syntax.as_deref() == Some("proto3") && !is_for_values;
            let has_own_oneof = is_proto3 && field.label == Some(Label::Optional);
            if has_own_oneof {
                index = Some(oneofs.len());
                oneofs.push(format!("_{}", field.name));
            }
            let label = if oneof.is_some() { Some(Label::Optional) } else { field.label };
            let wire = self.field(&ProtoField { label, ..field.clone() }, scope, &mut nested);
            fields.push(
                wire.with_numbers(9, index.map(|it| it as i32)).with_numbers(17, has_own_oneof.then_some(1)),
            );
        }
        // The registry gives each oneof and each range of extensions empty options.
        let no_options = || [WireMessage::default()];
        let extension_ranges = message.extension_ranges.iter().flat_map(|it| &it.ranges);
        let wire = WireMessage::named(&message.name)
            .with_messages(2, fields)
            .with_messages(3, nested)
            .with_messages(4, message.enums.iter().map(|it| self.enumeration(it)))
            .with_messages(
                5,
                extension_ranges.filter_map(|it| Some(range(it, 1)?.with_messages(3, no_options()))),
            )
            .with_messages(6, self.extensions(message, scope))
            .with_messages(8, oneofs.iter().map(|it| WireMessage::named(it).with_messages(2, no_options())));
        MESSAGE.write(self.with_reserved(wire, &message.reserved, 9, 1), &message.options)
    }

    /// Adds the message of a map or a group to `nested`.
    fn field(&mut self, field: &ProtoField, scope: &str, nested: &mut Vec<WireMessage>) -> WireMessage {
        let name = if field.group.is_some() { field.name.to_lowercase() } else { field.name.clone() };
        let (mut wire, mut label) = (WireMessage::named(&name).with_numbers(3, [field.number]), field.label);
        if let Some(key) = &field.key {
            let part = |name: &str, number, kind: &String| ProtoField {
                name: name.into(),
                number,
                kind: kind.clone(),
                ..ProtoField::default()
            };
            let entry = ProtoMessage {
                name: entry_name(&field.name),
                fields: vec![part("key", 1, key), part("value", 2, &field.kind)],
                options: vec![ProtoOption {
                    name: "map_entry".into(),
                    is_custom: false,
                    value: Literal::Word("true".into()),
                }],
                ..ProtoMessage::default()
            };
            nested.push(self.message(&entry, scope));
            wire =
                wire.with_numbers(5, self.is_for_values.then_some(MESSAGE_TYPE)).with_texts(6, [entry.name]);
            label = Some(Label::Repeated);
        } else if let Some(fields) = field.group.clone() {
            nested.push(self.message(
                &ProtoMessage { name: field.name.clone(), fields, ..ProtoMessage::default() },
                scope,
            ));
            wire = wire.with_numbers(5, [GROUP_TYPE]).with_texts(6, [&field.name]);
        } else if let Some(index) = SCALARS.iter().position(|it| *it == field.kind) {
            wire = wire.with_numbers(5, [index as i32 + 1]);
        } else {
            let (name, number) = self.type_name(&field.kind, scope);
            wire = wire.with_numbers(5, number).with_texts(6, [name]);
        }
        if self.is_for_values {
            return wire.with_numbers(4, [label.unwrap_or(Label::Optional) as i32]).with_texts(10, [name]);
        }
        let wire = wire.with_numbers(4, label.map(|it| it as i32)).with_texts(7, &field.default);
        FIELD.write(wire.with_texts(10, &field.json_name), &field.options)
    }

    /// The name to write, and the number of its kind.
    fn type_name(&mut self, name: &str, scope: &str) -> (String, Option<i32>) {
        let Some(found) = self.names.find_type(name, scope) else {
            self.problem.get_or_insert(format!("{scope} uses the unknown type {name}"));
            return (name.into(), None);
        };
        self.used.insert(&found.file.name);
        let number = if found.message.is_some() { MESSAGE_TYPE } else { ENUM_TYPE };
        (if self.is_for_values { format!(".{}", found.name) } else { name.into() }, Some(number))
    }

    fn extensions(&mut self, owner: &ProtoMessage, scope: &str) -> Vec<WireMessage> {
        let mut all = Vec::new();
        for extend in &owner.extends {
            let extended = self.type_name(&extend.name, scope).0;
            let fields = extend.fields.iter().filter(|it| it.group.is_none() && it.key.is_none());
            all.extend(fields.map(|it| self.field(it, scope, &mut Vec::new()).with_texts(2, [&extended])));
        }
        all
    }

    fn enumeration(&mut self, it: &ProtoEnum) -> WireMessage {
        if it.values.is_empty() {
            self.problem.get_or_insert(format!("the enum {} has no values", it.name));
        }
        let value = |it: &ProtoField| {
            self.with_options(
                WireMessage::named(&it.name).with_numbers(2, [it.number]),
                &ENUM_VALUE,
                &it.options,
            )
        };
        let wire = WireMessage::named(&it.name).with_messages(2, it.values.iter().map(value));
        ENUM.write(self.with_reserved(wire, &it.reserved, 4, 0), &it.options)
    }

    fn service(&mut self, service: &ProtoService, scope: &str) -> WireMessage {
        let method = |it: &ProtoMethod| {
            let wire = it.sides.iter().zip(2..).fold(WireMessage::named(&it.name), |wire, (side, field)| {
                wire.with_texts(field, [self.type_name(&side.kind, scope).0])
                    .with_numbers(field + 3, [side.is_stream.into()])
            });
            METHOD.write(wire, &it.options)
        };
        SERVICE.write(
            WireMessage::named(&service.name).with_messages(2, service.methods.iter().map(method)),
            &service.options,
        )
    }

    fn with_options(&self, wire: WireMessage, table: &OptionTable, options: &[ProtoOption]) -> WireMessage {
        if self.is_for_values { wire } else { table.write(wire, options) }
    }

    /// Puts the ranges into this field, and the names into the next.
    fn with_reserved(
        &self,
        wire: WireMessage,
        statements: &[Vec<Reserved>],
        field: u32,
        beyond: i32,
    ) -> WireMessage {
        let all = || statements.iter().flatten().filter(|_| !self.is_for_values);
        let names = all().filter_map(|it| if let Reserved::Name(name) = it { Some(name) } else { None });
        wire.with_messages(field, all().filter_map(|it| range(it, beyond))).with_texts(field + 1, names)
    }
}

/// The end lies `beyond` after the last number: 1 in a message, and 0 in an enum.
fn range(it: &Reserved, beyond: i32) -> Option<WireMessage> {
    let (first, last) = match *it {
        Reserved::Number(only) => (only, only),
        Reserved::Range(first, last) => (first, last),
        Reserved::Name(_) => return None,
    };
    Some(WireMessage::default().with_numbers(1, [first]).with_numbers(2, [last.saturating_add(beyond)]))
}

/// Unlike protoc, the registry capitalizes only a name that has an underscore.
fn entry_name(field: &str) -> String {
    let capitalized = |word: &str| {
        let mut letters = word.chars();
        letters
            .next()
            .map(|it| it.to_ascii_uppercase())
            .into_iter()
            .chain(letters.map(|it| it.to_ascii_lowercase()))
            .collect::<String>()
    };
    let name =
        if field.contains('_') { field.split('_').map(capitalized).collect() } else { field.to_owned() };
    name + "Entry"
}
