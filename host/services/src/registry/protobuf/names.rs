//! What a name in a Protobuf schema refers to. All references and built-in files count, even without an import.

use std::{collections::BTreeMap, sync::LazyLock};

use super::{NamedFile, ProtoField, ProtoMessage, ProtobufSchema, imports::BUILT_IN};

/// By full name.
#[derive(Default)]
pub(super) struct ProtoNames<'a> {
    types: BTreeMap<String, DeclaredType<'a>>,
    extensions: BTreeMap<String, &'a ProtoField>,
}

#[derive(Clone)]
pub(super) struct DeclaredType<'a> {
    /// Without a dot in front.
    pub name: String,
    pub file: &'a NamedFile,
    /// `None` for an enum.
    pub message: Option<&'a ProtoMessage>,
}

static BUILT_IN_NAMES: LazyLock<ProtoNames> = LazyLock::new(|| ProtoNames::of(BUILT_IN.iter()));

impl ProtobufSchema {
    pub(super) fn names(&self) -> ProtoNames<'_> {
        ProtoNames::of(self.references.iter().chain([&self.own]))
    }
}

impl<'a> ProtoNames<'a> {
    fn of(files: impl Iterator<Item = &'a NamedFile>) -> ProtoNames<'a> {
        let mut names = ProtoNames::default();
        files.for_each(|it| names.add(it, &it.file.top, &it.file.package));
        names
    }

    fn add(&mut self, file: &'a NamedFile, owner: &'a ProtoMessage, scope: &str) {
        let extensions = owner.extends.iter().flat_map(|it| &it.fields);
        self.extensions.extend(extensions.map(|it| (within(scope, &it.name), it)));
        let messages = owner.messages.iter().map(|it| (&it.name, Some(it)));
        for (name, message) in messages.chain(owner.enums.iter().map(|it| (&it.name, None))) {
            let name = within(scope, name);
            message.into_iter().for_each(|it| self.add(file, it, &name));
            self.types.insert(name.clone(), DeclaredType { name, file, message });
        }
    }

    pub fn find_type(&self, name: &str, scope: &str) -> Option<DeclaredType<'a>> {
        candidates(name, scope)
            .find_map(|it| self.types.get(&it).or_else(|| built_in(&it)?.types.get(&it)).cloned())
    }

    /// The full name of a custom option, and its declaration.
    pub fn find_extension(&self, name: &str, scope: &str) -> Option<(String, &'a ProtoField)> {
        candidates(name, scope).find_map(|it| {
            let field = *self.extensions.get(&it).or_else(|| built_in(&it)?.extensions.get(&it))?;
            Some((it, field))
        })
    }

    /// Whether an inner package or type has the name with which this full name begins. Then it needs a dot in front.
    pub fn is_shadowed(&self, full: &str) -> bool {
        let first = full.split('.').next().unwrap_or_default();
        self.types.keys().any(|it| it.split('.').skip(1).any(|part| part == first))
    }
}

/// Most schemas use no built-in file, and so need not read them.
fn built_in(full: &str) -> Option<&'static ProtoNames<'static>> {
    (full.starts_with("google.") || full.starts_with("confluent.")).then(|| &*BUILT_IN_NAMES)
}

/// The full names that a name may stand for, from the innermost scope outwards.
fn candidates<'a>(name: &'a str, scope: &'a str) -> impl Iterator<Item = String> {
    let (name, scope) = name.strip_prefix('.').map_or((name, scope), |it| (it, ""));
    let outer = |it: &&'a str| (!it.is_empty()).then(|| it.rsplit_once('.').unwrap_or_default().0);
    std::iter::successors(Some(scope), outer).map(move |it| within(it, name))
}

pub fn within(scope: &str, name: &str) -> String {
    if scope.is_empty() { name.into() } else { format!("{scope}.{name}") }
}
