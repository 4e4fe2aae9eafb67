//! Whether a Protobuf schema can read the data of another. Messages are paired by name, and fields by number.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::{
    names::{DeclaredType, ProtoNames, within},
    *,
};
use crate::registry::{compatibility::Differences, formats::OWN_NAME};

impl ProtobufSchema {
    pub fn differences_from(&self, writer: &ProtobufSchema) -> Differences {
        let (from, to) = (&writer.effective().file, &self.effective().file);
        let mut comparison = MessageComparison {
            writer: writer.names(),
            reader: self.names(),
            pending: VecDeque::new(),
            found: Differences::default(),
        };
        if from.package != to.package {
            let why = format!("the package '{}' cannot be read as '{}'", from.package, to.package);
            comparison.found.add("PACKAGE_CHANGED", why);
        }
        let scopes = [from.package.clone(), to.package.clone()];
        comparison.pending.push_back(MessagePair { from: &from.top, to: &to.top, scopes, user: None });
        let mut seen = BTreeSet::new();
        while let Some(pair) = comparison.pending.pop_front() {
            if seen.insert((pair.scopes.clone(), pair.user.is_some())) {
                comparison.compare(&pair);
            }
        }
        comparison.found
    }
}

struct MessageComparison<'a> {
    writer: ProtoNames<'a>,
    reader: ProtoNames<'a>,
    pending: VecDeque<MessagePair<'a>>,
    found: Differences,
}

struct MessagePair<'a> {
    from: &'a ProtoMessage,
    to: &'a ProtoMessage,
    /// Their full names.
    scopes: [String; 2],
    /// For messages of references, the field of the schema that leads to them.
    user: Option<String>,
}

/// How a value is encoded.
enum WireShape<'a> {
    /// The same text for all types that can replace each other.
    Scalar(&'a str),
    Map(Box<[WireShape<'a>; 2]>),
    Message(DeclaredType<'a>),
    Unknown(&'a str),
}

impl<'a> MessageComparison<'a> {
    fn add(&mut self, pair: &MessagePair, kind: &str, why: String) {
        self.found.add(kind, why);
        if let Some(user) = &pair.user {
            self.found
                .add("FIELD_NAMED_TYPE_CHANGED", format!("the referenced message of {user} has changed"));
        }
    }

    fn compare(&mut self, pair: &MessagePair<'a>) {
        for from in &pair.from.messages {
            let scopes = pair.scopes.each_ref().map(|it| within(it, &from.name));
            match pair.to.messages.iter().find(|it| it.name == from.name) {
                Some(to) => self.pending.push_back(MessagePair { from, to, scopes, user: pair.user.clone() }),
                None if from.map_entry().is_some() => {}
                None => self.add(pair, "MESSAGE_REMOVED", format!("the reader has no message {}", scopes[0])),
            }
        }
        // The registry ignores groups.
        let [written, read] = [pair.from, pair.to].map(|message| {
            BTreeMap::from_iter(
                message.all_fields().filter(|it| it.0.group.is_none()).map(|it| (it.0.number, it)),
            )
        });
        for (field, _) in read.values().filter(|it| !written.contains_key(&it.0.number)) {
            if field.label == Some(Label::Required) {
                let why =
                    format!("the data lacks the required field {}", within(&pair.scopes[1], &field.name));
                self.add(pair, "REQUIRED_FIELD_ADDED", why);
            }
        }
        let remains = |oneof: &FieldBlock| {
            pair.to.oneofs.iter().any(|it| it.name == oneof.name)
                || oneof.fields.iter().any(|it| read.contains_key(&it.number))
        };
        for &(field, oneof) in written.values() {
            let name = within(&pair.scopes[0], &field.name);
            match read.get(&field.number) {
                Some((to, _)) => self.compare_field(pair, field, to),
                None if oneof.is_some_and(remains) => {
                    self.add(
                        pair,
                        "ONEOF_FIELD_REMOVED",
                        format!("the reader lacks {name}, a field of a oneof"),
                    );
                }
                None if field.label == Some(Label::Required) => {
                    self.add(
                        pair,
                        "REQUIRED_FIELD_REMOVED",
                        format!("the reader lacks the required field {name}"),
                    );
                }
                None => {}
            }
        }
        for oneof in &pair.to.oneofs {
            let origins = || oneof.fields.iter().filter_map(|it| written.get(&it.number)).map(|it| it.1);
            let plain = origins().filter(Option::is_none).count();
            if plain + BTreeSet::from_iter(origins().flatten().map(|it| &it.name)).len() > 1 {
                let kind = if plain > 1 {
                    "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
                } else {
                    "FIELD_MOVED_TO_EXISTING_ONEOF"
                };
                let name = within(&pair.scopes[1], &oneof.name);
                self.add(pair, kind, format!("the data may have several fields of the oneof {name}"));
            }
        }
    }

    fn compare_field(&mut self, pair: &MessagePair<'a>, from: &'a ProtoField, to: &'a ProtoField) {
        let (written, read) =
            (shape(from, &self.writer, &pair.scopes[0]), shape(to, &self.reader, &pair.scopes[1]));
        let name = within(&pair.scopes[1], &to.name);
        let mut kinds = self.compare_shapes(&written, &read, pair.user.as_ref().unwrap_or(&name));
        // Only labels that are written out count.
        let is_relabelled = from.label.zip(to.label).is_some_and(|it| it.0 != it.1);
        if kinds.is_empty() && is_relabelled && matches!(written, WireShape::Scalar(it) if it != "bytes") {
            kinds.push("FIELD_NUMERIC_LABEL_CHANGED");
        }
        let [from, read] = [from, to].map(|it| match (it.label, &it.key) {
            (_, Some(key)) => format!("map<{key}, {}>", it.kind),
            (Some(label), _) => format!("{} {}", label.keyword(), it.kind),
            _ => it.kind.clone(),
        });
        for kind in kinds {
            self.add(pair, kind, format!("{name} = {}: {from} cannot be read as {read}", to.number));
        }
    }

    /// Returns the error types.
    fn compare_shapes(&mut self, from: &WireShape<'a>, to: &WireShape<'a>, user: &str) -> Vec<&'static str> {
        use WireShape::{Map, Message, Scalar, Unknown};
        let local =
            |it: &DeclaredType| it.name[it.file.file.package.len()..].trim_start_matches('.').to_owned();
        match (from, to) {
            (Scalar(from), Scalar(to)) | (Unknown(from), Unknown(to)) if from == to => Vec::new(),
            (Scalar(_), Scalar(_)) => vec!["FIELD_SCALAR_KIND_CHANGED"],
            (Map(from), Map(to)) => {
                from.iter().zip(&**to).flat_map(|it| self.compare_shapes(it.0, it.1, user)).collect()
            }
            (Message(from), Message(to)) if local(from) == local(to) => {
                let is_own = |it: &DeclaredType| it.file.name == OWN_NAME;
                if let Some(messages) = from.message.zip(to.message).filter(|_| !is_own(from) || !is_own(to))
                {
                    let (scopes, user) = ([from.name.clone(), to.name.clone()], Some(user.into()));
                    self.pending.push_back(MessagePair { from: messages.0, to: messages.1, scopes, user });
                }
                Vec::new()
            }
            (Message(_) | Unknown(_), Message(_) | Unknown(_)) => vec!["FIELD_NAMED_TYPE_CHANGED"],
            _ => vec!["FIELD_KIND_CHANGED"],
        }
    }
}

fn shape<'a>(field: &'a ProtoField, names: &ProtoNames<'a>, scope: &str) -> WireShape<'a> {
    let single = |kind: &'a str| match kind {
        "int64" | "uint32" | "uint64" | "bool" => WireShape::Scalar("int32"),
        "sint64" => WireShape::Scalar("sint32"),
        "sfixed32" | "sfixed64" => WireShape::Scalar(&kind[1..]),
        "string" => WireShape::Scalar("bytes"),
        _ if is_scalar(kind) => WireShape::Scalar(kind),
        _ => match names.find_type(kind, scope) {
            Some(found) if found.message.is_some() => WireShape::Message(found),
            Some(_) => WireShape::Scalar("int32"),
            None => WireShape::Unknown(kind),
        },
    };
    match (&field.key, single(&field.kind)) {
        (Some(key), value) => WireShape::Map([single(key), value].into()),
        (None, WireShape::Message(entry))
            if let Some((key, value)) = entry.message.and_then(ProtoMessage::map_entry) =>
        {
            WireShape::Map([single(&key.kind), single(&value.kind)].into())
        }
        (None, other) => other,
    }
}
