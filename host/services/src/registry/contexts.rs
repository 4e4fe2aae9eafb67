//! Contexts: groups of subjects with their own ids and settings.
//!
//! Here a context is the prefix of its subjects, such as `:.staging:`. That of the default context is empty.

use super::{Registry, Result, Version, error::*};

pub const DEFAULT_CONTEXT: &str = "";
/// It has no subjects. Its settings hold for all contexts.
pub const GLOBAL_CONTEXT: &str = ":.__GLOBAL:";
/// Stands for all contexts in the prefix of a search.
pub const ANY_CONTEXT: &str = ":*:";

/// The context, and the name within it. The name of a context itself is empty.
pub fn split_subject(subject: &str) -> (&str, &str) {
    let end = subject.strip_prefix(":.").or(subject.strip_prefix(":*")).and_then(|it| it.find(':'));
    subject.split_at(end.map_or(0, |it| it + 3))
}

/// `:.:a` is `a`, and `:.b` is `:.b:`.
pub fn canonical(subject: &str) -> String {
    match split_subject(subject) {
        (":.:", name) => name.into(),
        (DEFAULT_CONTEXT, name) if name.starts_with(":.") => canonical(&format!("{name}:")),
        _ => subject.into(),
    }
}

/// A subject that takes the context of `parent`, unless it has one.
pub fn in_context_of(parent: &str, subject: &str) -> String {
    match split_subject(subject).0 {
        DEFAULT_CONTEXT => format!("{}{subject}", split_subject(parent).0),
        _ => canonical(subject),
    }
}

/// The context that a URL names, with or without its dot and its colons.
pub fn context_named(name: &str) -> Result<String> {
    let bare = name.trim_matches(':');
    match bare.contains(':') {
        true => Err(error(BAD_REQUEST, format!("The name of the context '{name}' has a colon"))),
        false => Ok(canonical(&format!(":.{}:", bare.strip_prefix('.').unwrap_or(bare)))),
    }
}

/// A context as responses show it.
pub fn shown(context: &str) -> &str {
    if context == DEFAULT_CONTEXT { "." } else { context.trim_matches(':') }
}

/// Whether `scope` is this subject, or a context that has it.
pub fn covers(scope: &str, subject: &str) -> bool {
    scope == subject || scope == split_subject(subject).0 || scope == GLOBAL_CONTEXT
}

/// Whether a search for this prefix finds the subject.
pub fn has_prefix(subject: &str, prefix: &str) -> bool {
    let ((context, name), (wanted, start)) = (split_subject(subject), split_subject(prefix));
    (wanted == ANY_CONTEXT || wanted == context) && name.starts_with(start)
}

pub fn check_subject(subject: &str, is_for_settings: bool) -> Result<()> {
    let (context, name) = split_subject(subject);
    let is_reserved =
        matches!(name, "__GLOBAL" | "__EMPTY") || (context == GLOBAL_CONTEXT && !is_for_settings);
    match is_reserved || subject.contains(char::is_control) {
        true => Err(error(INVALID_SUBJECT, format!("Invalid subject {subject:?}"))),
        false => Ok(()),
    }
}

impl Version {
    pub(super) fn context(&self) -> &str {
        split_subject(&self.subject).0
    }
}

impl Registry {
    /// Where a read looks: a subject without a context is also looked for in each other context.
    pub(super) fn places(&self, subject: &str) -> Vec<String> {
        let others = self.contexts.iter().filter(|_| split_subject(subject).0 == DEFAULT_CONTEXT);
        [subject.to_owned()].into_iter().chain(others.map(|it| format!("{it}{subject}"))).collect()
    }

    pub(super) fn delete_context(&mut self, context: &str) -> Result<()> {
        if let Some(it) = self.all_versions(true).find(|it| it.context() == context) {
            return Err(error(
                CONTEXT_NOT_EMPTY,
                format!("The context still has the subject '{}'", it.subject),
            ));
        }
        self.contexts.remove(context);
        Ok(())
    }
}
