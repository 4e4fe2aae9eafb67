//! Finds and deletes the versions of subjects.

use apache_avro::Uuid;

use super::{
    Registry, Result, Version,
    contexts::{in_context_of, split_subject},
    error::*,
};

/// The number that stands for a subject's latest version.
pub const LATEST: i32 = -1;

impl Registry {
    /// By subject and number. Here and below, `deleted` includes soft deleted versions.
    pub(super) fn all_versions(&self, deleted: bool) -> impl Iterator<Item = &Version> {
        self.subjects.values().flat_map(|it| it.values()).filter(move |it| deleted || !it.deleted)
    }

    /// Oldest first.
    pub(super) fn versions(
        &self,
        subject: &str,
        deleted: bool,
    ) -> impl DoubleEndedIterator<Item = &Version> + use<'_> {
        self.subjects
            .get(subject)
            .into_iter()
            .flat_map(|it| it.values())
            .filter(move |it| deleted || !it.deleted)
    }

    pub(super) fn check_exists(&self, subject: &str, deleted: bool) -> Result<()> {
        self.versions(subject, deleted).next().map(drop).ok_or_else(|| no_subject(subject))
    }

    pub(super) fn version(&self, subject: &str, number: i32, deleted: bool) -> Result<&Version> {
        self.check_exists(subject, deleted)?;
        self.versions(subject, deleted)
            .rfind(|it| number == LATEST || it.number == number)
            .ok_or_else(|| no_version(number))
    }

    pub(super) fn version_in_any_context(
        &self,
        subject: &str,
        number: i32,
        deleted: bool,
    ) -> Result<&Version> {
        let found = self.places(subject).iter().find_map(|it| self.version(it, number, deleted).ok());
        found.map_or_else(|| self.version(subject, number, deleted), Ok)
    }

    /// The latest version with this id in a subject. `subject` may be only a context. If it has no context, it is a hint.
    pub(super) fn version_with_id(&self, id: u32, subject: &str) -> Option<&Version> {
        let within = |subject: &str| self.versions(subject, true).rfind(|it| it.id == id);
        let (context, name) = split_subject(subject);
        let in_context =
            || within(&self.all_versions(true).find(|it| it.id == id && it.context() == context)?.subject);
        let named = self.places(subject).iter().filter(|_| !name.is_empty()).find_map(|it| within(it));
        named.or_else(|| (name.is_empty() || context.is_empty()).then(in_context)?)
    }

    /// An import may give a schema a second id in a context. The id that was written last counts.
    pub(super) fn version_with_guid(&self, guid: Uuid, context: &str) -> Option<&Version> {
        self.all_versions(true)
            .filter(|it| it.guid == guid && it.context() == context)
            .max_by_key(|it| it.written)
    }

    /// The versions that refer to this one.
    pub(super) fn referrers<'a>(
        &'a self,
        target: &'a Version,
        deleted: bool,
    ) -> impl Iterator<Item = &'a Version> {
        self.all_versions(deleted).filter(|referrer| {
            let mut references = referrer.schema.references.iter().filter(|it| it.version == target.number);
            references.any(|it| in_context_of(&referrer.subject, &it.subject) == target.subject)
        })
    }

    pub(super) fn check_unreferenced(
        &self,
        target: &Version,
        deleted: bool,
        is_deleted_too: impl Fn(&Version) -> bool,
    ) -> Result<()> {
        let Some(it) = self.referrers(target, deleted).find(|it| !is_deleted_too(it)) else { return Ok(()) };
        Err(error(REFERENCE_EXISTS, format!("{} has a reference to {}", it.described(), target.described())))
    }

    pub(super) fn delete_subject(&mut self, subject: &str, permanent: bool) -> Result<Vec<i32>> {
        self.check_exists(subject, true)?;
        let (what, is_live) = (format!("Subject '{subject}'"), self.check_exists(subject, false).is_ok());
        if !is_live && !permanent {
            return Err(deleted_already(SUBJECT_SOFT_DELETED, &what));
        }
        self.check_writable(subject)?;
        for version in self.versions(subject, permanent) {
            self.check_unreferenced(version, permanent, |it| it.subject == subject)?;
            if permanent && !version.deleted {
                return Err(not_deleted_yet(SUBJECT_NOT_SOFT_DELETED, &what));
            }
        }
        let numbers: Vec<i32> = self.versions(subject, permanent).map(|it| it.number).collect();
        numbers.iter().for_each(|it| self.delete(subject, *it, permanent, None));
        Ok(numbers)
    }

    pub(super) fn delete_version(
        &mut self,
        subject: &str,
        number: i32,
        permanent: bool,
        now: i64,
    ) -> Result<i32> {
        self.check_exists(subject, true)?;
        let version = self.version(subject, number, number != LATEST).map_err(|_| no_version(number))?;
        if version.deleted && !permanent {
            return Err(deleted_already(VERSION_SOFT_DELETED, &version.described()));
        }
        self.check_writable(subject)?;
        self.check_unreferenced(version, permanent, |_| false)?;
        if permanent && !version.deleted {
            return Err(not_deleted_yet(VERSION_NOT_SOFT_DELETED, &version.described()));
        }
        let number = version.number;
        self.delete(subject, number, permanent, Some(now));
        Ok(number)
    }

    /// The settings of a subject go with its last version.
    fn delete(&mut self, subject: &str, number: i32, permanent: bool, now: Option<i64>) {
        let Some(versions) = self.subjects.get_mut(subject) else { return };
        if permanent {
            versions.remove(&number);
        } else if let Some(version) = versions.get_mut(&number) {
            (version.deleted, version.written) = (true, now.unwrap_or(version.written));
        }
        if versions.is_empty() {
            self.subjects.remove(subject);
            self.settings.remove(subject);
        }
    }
}

impl Version {
    fn described(&self) -> String {
        format!("Version {} of '{}'", self.number, self.subject)
    }
}

fn deleted_already(code: u32, what: &str) -> RegistryError {
    error(code, format!("{what} is soft deleted already: use permanent=true"))
}

fn not_deleted_yet(code: u32, what: &str) -> RegistryError {
    error(code, format!("{what} must be soft deleted first"))
}
