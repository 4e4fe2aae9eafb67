//! Reads a `FileDescriptorProto`, which the clients of Python, Go, .NET and JavaScript send in place of text.
//!
//! The numbers are those of `google/protobuf/descriptor.proto`. The entry of a map stays a nested message. So the message
//! indexes in records stay valid.

use super::{options::*, wire::WireMessage, *};

impl ProtoFile {
    pub(super) fn from_descriptor(bytes: &[u8]) -> Result<ProtoFile, String> {
        let file = WireMessage::decode(bytes).and_then(|it| file(&it));
        file.ok_or_else(|| "expected a .proto file, or a FileDescriptorProto in base64".into())
    }
}

fn file(wire: &WireMessage) -> Option<ProtoFile> {
    let syntax = wire.text(12).filter(|it| it == "proto2" || it == "proto3");
    let package = wire.text(2).unwrap_or_default();
    let is_shadowed = package.split('.').skip(1).any(|it| it == "confluent");
    let reader = DescriptorReader {
        is_proto3: syntax.as_deref() == Some("proto3"),
        dot: if is_shadowed { "." } else { "" },
    };
    let imports = |is_wanted: &dyn Fn(i32) -> bool| {
        wire.texts(3).zip(0..).filter(|it| is_wanted(it.1)).map(|it| it.0).collect()
    };
    let is_among = |field, index| wire.numbers(field).any(|it| it == index);
    Some(ProtoFile {
        syntax,
        package,
        imports: imports(&|index| !is_among(10, index) && !is_among(11, index)),
        public_imports: imports(&|index| is_among(10, index)),
        top: ProtoMessage {
            options: FILE.read(wire, reader.dot)?,
            messages: wire.each(4, |it| reader.message(&it, 0))?,
            enums: wire.each(5, |it| reader.enumeration(&it))?,
            extends: reader.extends(wire, 7)?,
            ..ProtoMessage::default()
        },
        services: wire.each(6, |it| service(&it))?,
    })
}

struct DescriptorReader {
    is_proto3: bool,
    /// What stands before the name of Confluent's options.
    dot: &'static str,
}

impl DescriptorReader {
    fn message(&self, wire: &WireMessage, depth: usize) -> Option<ProtoMessage> {
        let range =
            |it: WireMessage| Some(ExtensionRanges { ranges: vec![range(&it, 1)], options: Vec::new() });
        let mut message = ProtoMessage {
            name: wire.text(1).filter(|_| depth < MAX_NESTING)?,
            reserved: reserved(wire, 9, 1)?,
            options: MESSAGE.read(wire, self.dot)?,
            fields: Vec::new(),
            oneofs: wire.each(8, |it| Some(FieldBlock { name: it.text(1)?, ..FieldBlock::default() }))?,
            extension_ranges: wire.each(5, range)?,
            extends: self.extends(wire, 6)?,
            messages: wire.each(3, |it| self.message(&it, depth + 1))?,
            enums: wire.each(4, |it| self.enumeration(&it))?,
        };
        for it in wire.each(2, Some)? {
            let field = self.field(&it)?;
            match it.number(9).filter(|_| it.number(17) != Some(1)) {
                Some(index) => {
                    message
                        .oneofs
                        .get_mut(usize::try_from(index).ok()?)?
                        .fields
                        .push(ProtoField { label: None, ..field });
                }
                None => message.fields.push(field),
            }
        }
        message.oneofs.retain(|it| !it.fields.is_empty());
        Some(message)
    }

    fn extends(&self, owner: &WireMessage, field: u32) -> Option<Vec<FieldBlock>> {
        let mut all: Vec<FieldBlock> = Vec::new();
        for (name, field) in owner.each(field, |it| it.text(2).zip(self.field(&it)))? {
            match all.iter_mut().find(|it| it.name == name) {
                Some(block) => block.fields.push(field),
                None => all.push(FieldBlock { name, options: Vec::new(), fields: vec![field] }),
            }
        }
        Some(all)
    }

    fn field(&self, wire: &WireMessage) -> Option<ProtoField> {
        let scalar = || {
            SCALARS.get(usize::try_from(wire.number(5)?).ok()?.checked_sub(1)?).filter(|it| !it.is_empty())
        };
        Some(ProtoField {
            label: match wire.number(4) {
                Some(3) => Some(Label::Repeated),
                _ if self.is_proto3 => (wire.number(17) == Some(1)).then_some(Label::Optional),
                Some(2) => Some(Label::Required),
                _ => Some(Label::Optional),
            },
            kind: wire.text(6).or_else(|| scalar().map(|it| (*it).into()))?,
            name: wire.text(1)?,
            number: wire.number(3).unwrap_or(0),
            options: FIELD.read(wire, self.dot)?,
            default: wire.text(7).filter(|_| !self.is_proto3),
            json_name: wire.text(10),
            ..ProtoField::default()
        })
    }

    fn enumeration(&self, wire: &WireMessage) -> Option<ProtoEnum> {
        let value = |it: WireMessage| {
            let (number, options) = (it.number(2).unwrap_or(0), ENUM_VALUE.read(&it, self.dot)?);
            Some(ProtoField { name: it.text(1)?, number, options, ..ProtoField::default() })
        };
        Some(ProtoEnum {
            name: wire.text(1)?,
            reserved: reserved(wire, 4, 0)?,
            options: ENUM.read(wire, self.dot)?,
            values: wire.each(2, value)?,
        })
    }
}

fn service(wire: &WireMessage) -> Option<ProtoService> {
    let method = |it: WireMessage| {
        let side =
            |kind, flag| Some(MethodSide { kind: it.text(kind)?, is_stream: it.number(flag) == Some(1) });
        Some(ProtoMethod {
            name: it.text(1)?,
            sides: [side(2, 5)?, side(3, 6)?],
            options: METHOD.read(&it, "")?,
        })
    };
    Some(ProtoService {
        name: wire.text(1)?,
        options: SERVICE.read(wire, "")?,
        methods: wire.each(2, method)?,
    })
}

/// The ranges in this field, and the names in the next.
fn reserved(owner: &WireMessage, field: u32, beyond: i32) -> Option<Vec<Vec<Reserved>>> {
    let ranges = owner.each(field, |it| Some(range(&it, beyond)))?;
    Some(ranges.into_iter().chain(owner.texts(field + 1).map(Reserved::Name)).map(|it| vec![it]).collect())
}

/// The end lies `beyond` after the last number: 1 in a message, and 0 in an enum.
fn range(wire: &WireMessage, beyond: i32) -> Reserved {
    let (first, last) = (wire.number(1).unwrap_or(0), wire.number(2).unwrap_or(0).saturating_sub(beyond));
    if first == last { Reserved::Number(first) } else { Reserved::Range(first, last) }
}
