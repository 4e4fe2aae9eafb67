//! Registration, lookup and deletion of a subject's versions.

use std::collections::BTreeSet;

use super::{Registry, Result, Schema, StoredSchema, SubjectVersion, error::*, formats::ParsedSchema};

/// The number that stands for a subject's latest version.
pub const LATEST: i32 = -1;

impl StoredSchema {
    fn is_same(&self, other: &StoredSchema) -> bool {
        let (one, another) = (&self.schema, &other.schema);
        self.canonical == other.canonical
            && (one.format, &one.references) == (another.format, &another.references)
            && one.contract == another.contract
    }
}

impl Registry {
    /// Subject, version and id. Here and below, `deleted` includes soft deleted versions.
    pub(super) fn all_versions(&self, deleted: bool) -> impl Iterator<Item = (&str, i32, u32)> {
        self.subjects.iter().flat_map(move |(subject, versions)| {
            let shown = versions.iter().filter(move |it| deleted || !it.1.deleted);
            shown.map(|(number, version)| (subject.as_str(), *number, version.id))
        })
    }

    /// Versions and their ids, oldest first. Fails if there is none.
    pub(super) fn versions(&self, subject: &str, deleted: bool) -> Result<Vec<(i32, u32)>> {
        let all = self.subjects.get(subject).into_iter().flatten();
        let shown: Vec<_> = all.filter(|it| deleted || !it.1.deleted).map(|it| (*it.0, it.1.id)).collect();
        if shown.is_empty() { Err(no_subject(subject)) } else { Ok(shown) }
    }

    pub(super) fn version(&self, subject: &str, number: i32, deleted: bool) -> Result<(i32, u32)> {
        // Deserializers ask for the latest version with `deleted=true`, too.
        let live = self.versions(subject, false).ok().filter(|_| number == LATEST);
        let versions = live.map_or_else(|| self.versions(subject, deleted), Ok)?;
        versions.into_iter().rfind(|it| number == LATEST || it.0 == number).ok_or_else(|| no_version(number))
    }

    pub(super) fn stored(&self, id: u32) -> Result<&StoredSchema> {
        self.schemas.get(&id).ok_or_else(|| no_schema(id))
    }

    /// The version that has this schema, and its id.
    pub(super) fn lookup(&mut self, subject: &str, schema: Schema, deleted: bool) -> Result<(i32, u32)> {
        let versions = self.versions(subject, deleted)?;
        let (wanted, _) = self.prepare(schema, true)?;
        self.find(&versions, &wanted).ok_or_else(|| error(SCHEMA_NOT_FOUND, "Schema not found"))
    }

    /// A serializer knows nothing of metadata and rules. So a schema without them also finds a version with them.
    fn find(&self, versions: &[(i32, u32)], wanted: &StoredSchema) -> Option<(i32, u32)> {
        versions.iter().copied().rfind(|(_, id)| {
            self.schemas.get(id).cloned().is_some_and(|mut it| {
                it.schema.contract.retain(|key, _| wanted.schema.contract.contains_key(key));
                it.is_same(wanted)
            })
        })
    }

    /// Returns the id. A request chooses the id in the mode IMPORT, and only there.
    pub(super) fn add_version(
        &mut self,
        subject: &str,
        schema: Schema,
        id: Option<u32>,
        version: Option<i32>,
    ) -> Result<u32> {
        if subject.is_empty() || subject.chars().any(char::is_control) {
            return Err(error(INVALID_SUBJECT, format!("Invalid subject {subject:?}")));
        }
        let imports = self.mode(subject) == "IMPORT";
        let (new, parsed) = self.prepare(schema, imports)?;
        let live = self.versions(subject, false).unwrap_or_default();
        if let Some(found) = self.find(&live, &new)
            && found == (version.unwrap_or(found.0), id.unwrap_or(found.1))
        {
            return Ok(found.1);
        }
        self.check_writable(subject)?;
        if imports != id.is_some() {
            let why =
                if imports { "is in import mode, so a schema needs an id" } else { "is not in import mode" };
            return Err(error(OPERATION_NOT_PERMITTED, format!("Subject '{subject}' {why}")));
        }
        if !imports && let Some(why) = self.incompatibility(subject, &parsed, &live)? {
            let why =
                format!("The schema is incompatible with an earlier schema of subject '{subject}': {why}");
            return Err(error(INCOMPATIBLE_SCHEMA, why));
        }
        let number = self.new_version(subject, version, imports)?;
        let id = self.new_id(&new, id)?;

        // The new version replaces a soft deleted one with the same schema.
        let mut versions = self.subjects.get(subject).cloned().unwrap_or_default();
        versions
            .retain(|old, it| !it.deleted || it.id != id || !self.referrers(subject, *old, true).is_empty());
        versions.insert(number, SubjectVersion { id, deleted: false });
        self.subjects.insert(subject.into(), versions);
        self.note(format!("registered {subject} version {number}: {}, id {id}", new.schema.format.name()));
        self.schemas.entry(id).or_insert(new);
        self.last_id = self.last_id.max(id);
        Ok(id)
    }

    fn new_version(&self, subject: &str, asked: Option<i32>, imports: bool) -> Result<i32> {
        let all = self.versions(subject, true).unwrap_or_default();
        let next = all.last().map_or(1, |it| it.0.saturating_add(1));
        match asked.unwrap_or(next) {
            number if number != next && !imports => {
                Err(invalid_schema(format!("the next version is {next}, not {number}")))
            }
            number if all.iter().any(|it| it.0 == number) => Err(error(
                OPERATION_NOT_PERMITTED,
                format!("Subject '{subject}' already has version {number}"),
            )),
            number => Ok(number),
        }
    }

    /// A schema has the same id in all subjects.
    fn new_id(&self, new: &StoredSchema, asked: Option<u32>) -> Result<u32> {
        let known = || self.schemas.iter().find(|it| it.1.is_same(new)).map(|it| *it.0);
        let id = asked.or_else(known).unwrap_or(self.last_id.saturating_add(1));
        if i32::try_from(id).is_err() || self.schemas.get(&id).is_some_and(|it| !it.is_same(new)) {
            return Err(error(OPERATION_NOT_PERMITTED, format!("The id {id} is not free")));
        }
        Ok(id)
    }

    /// Why the subject's compatibility level forbids `new` after these versions.
    pub(super) fn incompatibility(
        &mut self,
        subject: &str,
        new: &ParsedSchema,
        versions: &[(i32, u32)],
    ) -> Result<Option<String>> {
        let level = self.level(subject).to_owned();
        let count = if level.ends_with("TRANSITIVE") { versions.len() } else { usize::from(level != "NONE") };
        for (number, id) in versions.iter().rev().take(count) {
            let old = self.parse(&self.stored(*id)?.schema)?;
            let directions = [
                (
                    !level.starts_with("FORWARD"),
                    &old,
                    new,
                    format!("it cannot read data of version {number}"),
                ),
                (!level.starts_with("BACKWARD"), new, &old, format!("version {number} cannot read its data")),
            ];
            for (_, writer, reader, problem) in directions.into_iter().filter(|it| it.0) {
                match reader.can_read(writer) {
                    Ok(unchecked) => unchecked.iter().for_each(|what| {
                        self.note(format!("not checked: the compatibility of {what} in {subject}"));
                    }),
                    Err(why) => return Ok(Some(format!("{problem} ({level}): {why}"))),
                }
            }
        }
        Ok(None)
    }

    /// The versions that refer to this one.
    pub(super) fn referrers(&self, subject: &str, version: i32, deleted: bool) -> Vec<(&str, i32, u32)> {
        let refers =
            |it: &Schema| it.references.iter().any(|it| it.subject == subject && it.version == version);
        self.all_versions(deleted).filter(|it| self.schema(it.2).is_some_and(refers)).collect()
    }

    pub(super) fn check_unreferenced(
        &self,
        subject: &str,
        version: i32,
        deleted: bool,
        is_deleted_too: impl Fn(&str, i32) -> bool,
    ) -> Result<()> {
        let referrer =
            self.referrers(subject, version, deleted).into_iter().find(|it| !is_deleted_too(it.0, it.1));
        referrer.map_or(Ok(()), |(other, number, _)| {
            let why =
                format!("Version {number} of '{other}' has a reference to version {version} of '{subject}'");
            Err(error(REFERENCE_EXISTS, why))
        })
    }

    pub(super) fn delete_subject(&mut self, subject: &str, permanent: bool) -> Result<Vec<i32>> {
        self.versions(subject, true)?;
        let is_live = self.versions(subject, false).is_ok();
        let codes = [SUBJECT_SOFT_DELETED, SUBJECT_NOT_SOFT_DELETED];
        check_soft_delete_first(&format!("Subject '{subject}'"), is_live, permanent, codes)?;
        let numbers: Vec<i32> = self.versions(subject, permanent)?.iter().map(|it| it.0).collect();
        self.delete(subject, &numbers, permanent)?;
        Ok(numbers)
    }

    pub(super) fn delete_version(&mut self, subject: &str, number: i32, permanent: bool) -> Result<i32> {
        let (number, _) = self.version(subject, number, permanent || number != LATEST)?;
        let is_live = self.version(subject, number, false).is_ok();
        let codes = [VERSION_SOFT_DELETED, VERSION_NOT_SOFT_DELETED];
        check_soft_delete_first(&format!("Version {number} of '{subject}'"), is_live, permanent, codes)?;
        self.delete(subject, &[number], permanent)?;
        Ok(number)
    }

    fn delete(&mut self, subject: &str, numbers: &[i32], permanent: bool) -> Result<()> {
        self.check_writable(subject)?;
        for number in numbers {
            self.check_unreferenced(subject, *number, permanent, |name, it| {
                name == subject && numbers.contains(&it)
            })?;
        }
        let versions = self.subjects.entry(subject.into()).or_default();
        versions.retain(|number, version| {
            version.deleted |= numbers.contains(number);
            !(permanent && numbers.contains(number))
        });
        if versions.is_empty() {
            self.subjects.remove(subject);
            self.settings.remove(subject);
        }
        self.drop_unused_schemas();
        Ok(())
    }

    pub(super) fn drop_unused_schemas(&mut self) {
        let used: BTreeSet<u32> = self.all_versions(true).map(|it| it.2).collect();
        self.schemas.retain(|id, _| used.contains(id));
    }
}

fn check_soft_delete_first(
    what: &str,
    is_live: bool,
    permanent: bool,
    [again, early]: [u32; 2],
) -> Result<()> {
    match (is_live, permanent) {
        (false, false) => Err(error(again, format!("{what} is soft deleted already: use permanent=true"))),
        (true, true) => Err(error(early, format!("{what} must be soft deleted first"))),
        _ => Ok(()),
    }
}
