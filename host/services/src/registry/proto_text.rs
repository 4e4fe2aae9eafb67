//! Writes a Protobuf descriptor as a `.proto` file, for clients that ask for text.
//!
//! The entry of a map is written as a nested message. So the message indexes in records stay valid.

use prost_reflect::{
    DynamicMessage, EnumDescriptor, ExtensionDescriptor, FieldDescriptor, FileDescriptor, Kind,
    MessageDescriptor, OneofDescriptor, ServiceDescriptor, Syntax, Value,
    prost_types::{
        FieldDescriptorProto,
        field_descriptor_proto::{Label, Type},
    },
};

pub fn of(file: &FileDescriptor) -> String {
    let mut text = format!("syntax = \"proto{}\";\n", if file.syntax() == Syntax::Proto3 { 3 } else { 2 });
    if !file.package_name().is_empty() {
        text += &format!("package {};\n", file.package_name());
    }
    for import in file.dependencies() {
        let public = if file.public_dependencies().any(|it| it == import) { "public " } else { "" };
        text += &format!("import {public}{};\n", quoted(import.name()));
    }
    text += &option_lines(&file.options());
    text += &messages(file.messages(), &file.file_descriptor_proto().extension.iter().collect::<Vec<_>>());
    text.extend(file.enums().map(enumeration));
    text.extend(file.extensions().map(extension));
    text.extend(file.services().map(service));
    text
}

/// The oneof of a field, but not the one that stands for `optional`.
pub fn oneof(field: &FieldDescriptor) -> Option<OneofDescriptor> {
    field.containing_oneof().filter(|it| !it.is_synthetic())
}

/// The label with a space after it, if the field is written with one.
pub fn label(field: &FieldDescriptor) -> &'static str {
    label_in(&field.parent_file(), field.field_descriptor_proto())
}

pub fn type_name(kind: &Kind) -> String {
    match kind {
        Kind::Message(it) => format!(".{}", it.full_name()),
        Kind::Enum(it) => format!(".{}", it.full_name()),
        scalar => format!("{scalar:?}"),
    }
}

fn label_in(file: &FileDescriptor, field: &FieldDescriptorProto) -> &'static str {
    match field.label() {
        Label::Repeated => "repeated ",
        Label::Required => "required ",
        _ if field.proto3_optional() || (file.syntax() == Syntax::Proto2 && field.oneof_index.is_none()) => {
            "optional "
        }
        _ => "",
    }
}

/// Leaves out the messages that groups among `fields` define.
fn messages(all: impl Iterator<Item = MessageDescriptor>, fields: &[&FieldDescriptorProto]) -> String {
    let is_group =
        |name: &str| fields.iter().any(|it| it.r#type() == Type::Group && it.name() == name.to_lowercase());
    all.filter(|it| !is_group(it.name()))
        .map(|it| block(&format!("message {}", it.name()), &message_body(&it)))
        .collect()
}

fn message_body(message: &MessageDescriptor) -> String {
    let proto = message.descriptor_proto();
    let line =
        |it: FieldDescriptor| field(&it.parent_file(), it.field_descriptor_proto(), it.kind(), it.options());
    let mut text = option_lines(&message.options());
    text.extend(
        message
            .reserved_ranges()
            .map(|it| format!("reserved {} to {};\n", it.start, it.end.saturating_sub(1))),
    );
    text.extend(message.reserved_names().map(|it| format!("reserved {};\n", quoted(it))));
    let declared = proto.field.iter().filter_map(|it| message.get_field_by_name(it.name()));
    text.extend(declared.filter(|it| oneof(it).is_none()).map(line));
    for group in message.oneofs().filter(|it| !it.is_synthetic()) {
        let body = option_lines(&group.options()) + &group.fields().map(line).collect::<String>();
        text += &block(&format!("oneof {}", group.name()), &body);
    }
    text.extend(
        message
            .extension_ranges()
            .map(|it| format!("extensions {} to {};\n", it.start, it.end.saturating_sub(1))),
    );
    text +=
        &messages(message.child_messages(), &proto.field.iter().chain(&proto.extension).collect::<Vec<_>>());
    text.extend(message.child_enums().map(enumeration));
    text.extend(message.child_extensions().map(extension));
    text
}

fn field(file: &FileDescriptor, proto: &FieldDescriptorProto, kind: Kind, own: DynamicMessage) -> String {
    let mut all = options(&own);
    all.extend(proto.default_value.iter().map(|value| match kind {
        Kind::String => format!("default = {}", quoted(value)),
        // A descriptor has these escaped already.
        Kind::Bytes => format!("default = \"{value}\""),
        _ => format!("default = {value}"),
    }));
    let json_name = proto.json_name.iter().filter(|it| **it != camel_case(proto.name()));
    all.extend(json_name.map(|it| format!("json_name = {}", quoted(it))));
    let (label, rest) = (label_in(file, proto), format!("= {}{}", proto.number(), bracketed(&all)));
    match &kind {
        Kind::Message(group) if proto.r#type() == Type::Group && defines(proto, group) => {
            block(&format!("{label}group {} {rest}", group.name()), &message_body(group))
        }
        _ => format!("{label}{} {} {rest};\n", type_name(&kind), proto.name()),
    }
}

/// Whether the field stands beside its group's message. In a malformed descriptor, a group may contain itself.
fn defines(field: &FieldDescriptorProto, group: &MessageDescriptor) -> bool {
    let is_among = |all: &[FieldDescriptorProto]| all.iter().any(|it| std::ptr::eq(it, field));
    match group.parent_message() {
        Some(parent) => {
            is_among(&parent.descriptor_proto().field) || is_among(&parent.descriptor_proto().extension)
        }
        None => is_among(&group.parent_file_descriptor_proto().extension),
    }
}

fn extension(it: ExtensionDescriptor) -> String {
    let body = field(&it.parent_file(), it.field_descriptor_proto(), it.kind(), it.options());
    block(&format!("extend .{}", it.containing_message().full_name()), &body)
}

fn enumeration(it: EnumDescriptor) -> String {
    let mut body = option_lines(&it.options());
    body.extend(it.reserved_ranges().map(|it| format!("reserved {} to {};\n", it.start(), it.end())));
    body.extend(it.reserved_names().map(|it| format!("reserved {};\n", quoted(it))));
    for value in
        it.enum_descriptor_proto().value.iter().filter_map(|value| it.get_value_by_name(value.name()))
    {
        body += &format!("{} = {}{};\n", value.name(), value.number(), bracketed(&options(&value.options())));
    }
    block(&format!("enum {}", it.name()), &body)
}

fn service(it: ServiceDescriptor) -> String {
    let mut body = option_lines(&it.options());
    for method in it.methods() {
        let sides =
            [(method.is_client_streaming(), method.input()), (method.is_server_streaming(), method.output())];
        let [input, output] =
            sides.map(|(streams, it)| format!("{}.{}", if streams { "stream " } else { "" }, it.full_name()));
        body += &block(
            &format!("rpc {}({input}) returns ({output})", method.name()),
            &option_lines(&method.options()),
        );
    }
    block(&format!("service {}", it.name()), &body)
}

/// Each option as `name = value`.
fn options(message: &DynamicMessage) -> Vec<String> {
    assignments(message, " = ", ['(', ')'])
}

/// The library's text format would write maps in the order of a hash map.
fn assignments(message: &DynamicMessage, sign: &str, [open, close]: [char; 2]) -> Vec<String> {
    let own = message.fields().map(|(it, value)| (it.name().to_owned(), it.kind(), value));
    let custom = message
        .extensions()
        .map(|(it, value)| (format!("{open}{}{close}", it.full_name()), it.kind(), value));
    let each =
        |(name, kind, value)| literals(&kind, value).into_iter().map(move |it| format!("{name}{sign}{it}"));
    own.chain(custom).flat_map(each).collect()
}

/// One literal, or one for each element of a list or map.
fn literals(kind: &Kind, value: &Value) -> Vec<String> {
    match (kind, value) {
        (_, Value::List(all)) => all.iter().flat_map(|it| literals(kind, it)).collect(),
        (Kind::Message(entry), Value::Map(all)) => {
            let text = |value| literals(&entry.map_entry_value_field().kind(), value).concat();
            let mut entries: Vec<String> = all
                .iter()
                .map(|(key, value)| {
                    format!("{{ key: {}, value: {} }}", Value::from(key.clone()), text(value))
                })
                .collect();
            entries.sort();
            entries
        }
        (_, Value::Message(it)) => vec![format!("{{ {} }}", assignments(it, ": ", ['[', ']']).join(", "))],
        (Kind::Enum(names), Value::EnumNumber(number)) => {
            vec![names.get_value(*number).map_or(number.to_string(), |it| it.name().into())]
        }
        _ => vec![value.to_string()],
    }
}

fn option_lines(message: &DynamicMessage) -> String {
    options(message).iter().map(|it| format!("option {it};\n")).collect()
}

fn bracketed(options: &[String]) -> String {
    if options.is_empty() { String::new() } else { format!(" [{}]", options.join(", ")) }
}

fn block(head: &str, body: &str) -> String {
    format!("{head} {{\n{}}}\n", body.lines().map(|it| format!("  {it}\n")).collect::<String>())
}

fn quoted(text: &str) -> String {
    Value::String(text.into()).to_string()
}

/// A field's default `json_name`.
fn camel_case(name: &str) -> String {
    let letters = " ".chars().chain(name.chars()).zip(name.chars()).filter(|it| it.1 != '_');
    letters.map(|(before, it)| if before == '_' { it.to_ascii_uppercase() } else { it }).collect()
}
