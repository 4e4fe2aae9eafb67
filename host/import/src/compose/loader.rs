//! Makes one tree of compose files, in Compose's order. Each document is interpolated, gets what it includes and extends, is
//! merged into the earlier ones, and is checked.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    rc::Rc,
};

use super::{
    forms::{self, canonical, rebased, rewritten},
    keys::{self, Shape},
    merging::{fingerprint, merged, without_tagged},
    scalars::text_at,
    shapes::RESOURCES,
};
use crate::{
    Place, PropertiesError, dotenv,
    files::{DEEPEST_REFERENCE, MOST_SETTINGS},
    interpolation::{OutsideVariables, Scope},
    shown,
    yaml::{self, Entry, Merging, Value},
};

/// What a value counts in the budget, besides its text.
pub(super) const COST: usize = 64;
/// The variable that has the project's name.
pub(super) const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";
/// The key for the value of a config's or secret's `environment`.
pub(super) const OF_ENVIRONMENT: &str = "x-value-of-environment";

/// Reads the files of one project folder.
#[derive(Clone)]
pub(super) struct Loader<'a> {
    pub(super) scope: Scope<'a>,
    /// The folder of the user's first file.
    pub(super) root: &'a Path,
    /// Where paths begin.
    pub(super) folder: PathBuf,
    pub(super) depth: usize,
}

/// The services of a file, for `extends`.
struct Bases {
    /// As they are in the file, with their tags.
    written: BTreeMap<String, Rc<Value>>,
    services: BTreeMap<String, Rc<Value>>,
}

impl Bases {
    fn of(written: &Value, project: &Value) -> Bases {
        let [written, services] = [written, project].map(|tree| {
            tree.entries_at(&["services"]).iter().map(|it| (it.key.clone(), Rc::clone(&it.value))).collect()
        });
        Bases { written, services }
    }
}

impl Loader<'_> {
    /// The name of a file in places.
    pub(super) fn name_of(&self, file: &Path) -> String {
        forms::cleaned(file.strip_prefix(self.root).unwrap_or(file))
    }

    /// The user's file at a path of the project.
    pub(super) fn path(&self, written: &str) -> PathBuf {
        match (written.strip_prefix('~'), self.scope.shell.get("HOME")) {
            (Some(rest), Some(home)) => Path::new(home).join(rest.trim_start_matches('/')),
            (Some(_), None) => written.into(),
            (None, _) => self.folder.join(written),
        }
    }

    /// Empty if the file is missing and not required.
    pub(super) fn read(
        &self,
        file: &Path,
        is_required: bool,
        place: &Place,
    ) -> Result<String, PropertiesError> {
        match self.scope.budget.read(file, place)? {
            Ok(text) => Ok(text),
            Err(_) if !is_required && !file.is_file() => Ok(String::new()),
            Err(error) => Err(place.error(format!("{} cannot be read: {error}", shown(&self.name_of(file))))),
        }
    }

    /// Adds the variables of files such as `.env`. Those that it has already win.
    pub(super) fn take_variables(
        &mut self,
        files: &[PathBuf],
        are_required: bool,
        place: &Place,
    ) -> Result<(), PropertiesError> {
        let mut all = Vec::new();
        for file in files {
            let (text, name) = (self.read(file, are_required, place)?, self.name_of(file));
            all.extend(dotenv::variables(
                &text,
                Some(&name),
                &self.scope,
                &all,
                &mut OutsideVariables::default(),
            )?);
        }
        for variable in all.into_iter().rev() {
            self.scope.of_files.entry(variable.name).or_insert(variable.value);
        }
        Ok(())
    }

    pub(super) fn documents(&self, file: &Path, place: &Place) -> Result<Vec<Rc<Value>>, PropertiesError> {
        yaml::documents(&self.read(file, true, place)?, Some(&self.name_of(file)))
    }

    /// The documents of a file that `include` or `extends` names.
    fn referred(&self, path: &Value) -> Result<Vec<Rc<Value>>, PropertiesError> {
        let written = path.text().unwrap_or_default();
        if forms::is_remote(written) {
            return Err(path.place().error("this file is not on this machine: name a local copy of it"));
        }
        self.documents(&self.path(written), &path.place())
    }

    /// The project of these documents. `None` if there are none.
    pub(super) fn project(&self, documents: &[Rc<Value>]) -> Result<Option<Rc<Value>>, PropertiesError> {
        let mut project: Option<Rc<Value>> = None;
        let mut of_files = BTreeMap::new();
        for written in documents {
            let own = self.with_includes(&self.interpolated(written)?, written)?;
            let own = self.with_extends(&own, written, &mut of_files)?;
            let whole =
                project.map_or(Rc::clone(&own), |it| merged(&without_tagged(&it, written), &own, &[]));
            self.spend(&whole)?;
            if let Some(last) = whole.entries_at(&["services"]).get(MOST_SETTINGS) {
                return Err(last.place().error(format!("a project has at most {MOST_SETTINGS} services")));
            }
            keys::PROJECT.check(&whole, "")?;
            project = Some(canonical(&whole)?);
        }
        project.map(|it| self.completed(&it)).transpose()
    }

    /// Counts a tree in the budget. Aliases and `extends` share values, so it may be far larger than its files.
    pub(super) fn spend(&self, value: &Value) -> Result<(), PropertiesError> {
        fn weight(value: &Value) -> usize {
            let items = value.items().iter().map(|it| weight(it));
            let entries = value.entries().iter().map(|it| it.key.len() + weight(&it.value));
            COST + value.text().map_or(0, str::len) + items.chain(entries).sum::<usize>()
        }
        self.scope.budget.spend(weight(value), &value.place())
    }

    /// The value with those of its variables, and without what has `!reset`.
    pub(super) fn interpolated(&self, value: &Rc<Value>) -> Result<Rc<Value>, PropertiesError> {
        let stays = |it: &Value| it.merging != Merging::Reset;
        if value.is_list() {
            let items = value.items().iter().filter(|it| stays(it)).map(|it| self.interpolated(it));
            return Ok(value.with_items(items.collect::<Result<_, _>>()?));
        }
        if value.is_map() {
            let entries = value.entries().iter().filter(|it| stays(&it.value));
            let entries = entries.map(|entry| self.interpolated(&entry.value).map(|it| entry.with_value(it)));
            return Ok(value.with_entries(entries.collect::<Result<_, _>>()?));
        }
        let Some(text) = value.text().filter(|it| it.contains('$')) else { return Ok(Rc::clone(value)) };
        let mut outside = OutsideVariables::default();
        let text = self.scope.filled_in(text, &value.place(), &mut outside)?;
        outside.forget(PROJECT_NAME);
        Ok(value.with_text(&text).with_outside(outside))
    }

    /// `prefix` and the value of a variable, at the place of `at`. `None` if the variable is not set.
    pub(super) fn variable(
        &self,
        name: &str,
        prefix: &str,
        at: &Value,
    ) -> Option<Result<Rc<Value>, PropertiesError>> {
        let mut outside = OutsideVariables::default();
        let text = format!("{prefix}{}", self.scope.get(name, &mut outside)?);
        outside.forget(PROJECT_NAME);
        Some(
            self.scope
                .budget
                .spend(text.len(), &at.place())
                .map(|()| at.with_text(&text).with_outside(outside)),
        )
    }

    /// Fills in what depends on the project's own folder and variables, before another project may include it.
    fn completed(&self, project: &Rc<Value>) -> Result<Rc<Value>, PropertiesError> {
        rewritten(project, &[], &|path, value| match path {
            ["services", _, "build"] if value.get("context").is_none() => {
                Some(Ok(value.with("context", Some(value.with_text(".")))))
            }
            ["services", _, "environment", "[]"] => {
                self.variable(value.text()?, &format!("{}=", value.text()?), value)
            }
            ["configs" | "secrets", _] => {
                let name = value.get("environment")?;
                Some(self.variable(name.text()?, "", name)?.map(|it| value.with(OF_ENVIRONMENT, Some(it))))
            }
            _ => None,
        })
    }

    /// The document with the services and resources of the projects that it includes. Its own ones change those.
    fn with_includes(&self, document: &Rc<Value>, written: &Value) -> Result<Rc<Value>, PropertiesError> {
        let Some(includes) = document.get("include") else { return Ok(Rc::clone(document)) };
        Shape::List(&keys::INCLUDE).check(includes, "include")?;
        let mut whole = document.with("include", None);
        // The services of each included project come after those of the earlier ones, and before the document's own.
        let mut order = BTreeMap::new();
        for include in includes.items() {
            let Some(included) = self.included(include)? else { continue };
            for service in included.entries_at(&["services"]) {
                let next = order.len();
                order.entry(service.key.clone()).or_insert(next);
            }
            for kind in included.entries().iter().filter(|it| RESOURCES.contains(&it.key.as_str())) {
                let all = match whole.get(&kind.key) {
                    Some(own) => imported(kind, own, written.get(&kind.key)),
                    None => Rc::clone(&kind.value),
                };
                self.spend(&all)?;
                whole = whole.with(&kind.key, Some(all));
            }
        }
        let Some(services) = whole.get("services").filter(|it| it.is_map()) else { return Ok(whole) };
        let mut entries = services.entries().to_vec();
        entries.sort_by_key(|it| order.get(&it.key).copied().unwrap_or(usize::MAX));
        Ok(whole.with("services", Some(services.with_entries(entries))))
    }

    /// An included project has its own folder and its own `.env`.
    fn included(&self, include: &Value) -> Result<Option<Rc<Value>>, PropertiesError> {
        let place = include.place();
        if self.depth == DEEPEST_REFERENCE {
            return Err(too_deep(&place));
        }
        self.scope.budget.spend(self.scope.of_files.values().map(|it| COST + it.len()).sum(), &place)?;
        let files = if include.is_map() { include.get("path") } else { Some(include) };
        let files = files.map(Value::one_or_more).unwrap_or_default();
        let of_first = || Some(Path::new(files.first()?.text()?).parent()?.to_owned());
        let folder =
            text_at(include, &["project_directory"]).map(PathBuf::from).or_else(of_first).unwrap_or_default();
        let mut inner = Loader { folder: self.folder.join(&folder), depth: self.depth + 1, ..self.clone() };
        let named = include.get("env_file").map(Value::one_or_more).unwrap_or_default();
        match Vec::from_iter(named.into_iter().filter_map(Value::text).map(|it| self.path(it))) {
            named if named.is_empty() => inner.take_variables(&[inner.folder.join(".env")], false, &place)?,
            named => inner.take_variables(&named, true, &place)?,
        }
        let documents = files.iter().map(|file| self.referred(file)).collect::<Result<Vec<_>, _>>()?;
        inner.project(&documents.concat())?.map(|it| rebased(&it, &folder)).transpose()
    }

    /// The document without `extends`. `of_files` keeps the other files that were read for it.
    fn with_extends(
        &self,
        document: &Rc<Value>,
        written: &Value,
        of_files: &mut BTreeMap<String, Rc<Bases>>,
    ) -> Result<Rc<Value>, PropertiesError> {
        let Some(services) = document.get("services").filter(|it| it.is_map()) else {
            return Ok(Rc::clone(document));
        };
        let bases = Bases::of(written, document);
        let mut entries = Vec::new();
        for entry in services.entries() {
            let service = self.extended(&entry.key, &bases, of_files, 0)?;
            entries.push(entry.with_value(service.at_place(&entry.value.place())));
        }
        Ok(document.with("services", Some(services.with_entries(entries))))
    }

    fn extended(
        &self,
        name: &str,
        bases: &Bases,
        of_files: &mut BTreeMap<String, Rc<Bases>>,
        depth: usize,
    ) -> Result<Rc<Value>, PropertiesError> {
        let service = &bases.services[name];
        let Some(extends) = service.get("extends") else { return Ok(Rc::clone(service)) };
        let place = extends.place();
        keys::EXTENDS.check(extends, &format!("services.{name}.extends"))?;
        if depth == DEEPEST_REFERENCE {
            return Err(too_deep(&place));
        }
        let of_file = extends.get("file").map(|file| self.bases_in(file, of_files)).transpose()?;
        let others = of_file.as_deref().unwrap_or(bases);
        let other = extends.get("service").unwrap_or(extends).text().unwrap_or_default();
        if !others.services.contains_key(other) {
            return Err(place.error(format!("there is no service `{}` to extend", shown(other))));
        }
        let mut base = self.extended(other, others, of_files, depth + 1)?;
        if let Some(written) = bases.written.get(name).filter(|it| it.merging == Merging::Merge) {
            base = without_tagged(&base, written);
        }
        let whole = merged(&base, &service.with("extends", None), &["services", name]);
        self.spend(&whole)?;
        Ok(whole)
    }

    /// Only the services that are extended must be valid in such a file.
    fn bases_in(
        &self,
        file: &Value,
        known: &mut BTreeMap<String, Rc<Bases>>,
    ) -> Result<Rc<Bases>, PropertiesError> {
        let path = file.text().unwrap_or_default();
        if let Some(bases) = known.get(path) {
            return Ok(Rc::clone(bases));
        }
        let (mut project, documents) = (file.with_entries(Vec::new()), self.referred(file)?);
        for written in &documents {
            project =
                canonical(&merged(&without_tagged(&project, written), &self.interpolated(written)?, &[]))?;
            self.spend(&project)?;
        }
        let project = rebased(&project, Path::new(path).parent().unwrap_or(Path::new("")))?;
        let bases = Rc::new(Bases::of(documents.last().unwrap_or(&project), &project));
        known.insert(path.into(), Rc::clone(&bases));
        Ok(bases)
    }
}

/// The services or resources of an included project, as the `own` ones of the same kind change and complete them.
fn imported(kind: &Entry, own: &Value, written: Option<&Value>) -> Rc<Value> {
    let known: BTreeMap<&str, String> =
        own.entries().iter().map(|it| (it.key.as_str(), fingerprint(&it.value))).collect();
    let entries = kind.value.entries().iter().filter_map(|entry| match known.get(entry.key.as_str()) {
        None => Some(entry.clone()),
        // Two files may include the same third one.
        Some(same) if *same == fingerprint(&entry.value) => None,
        Some(_) => {
            let written = written.and_then(|it| it.get(&entry.key)).filter(|it| it.merging == Merging::Merge);
            Some(written.map_or(entry.clone(), |it| entry.with_value(without_tagged(&entry.value, it))))
        }
    });
    merged(&kind.value.with_entries(entries.collect()), &Rc::new(own.clone()), &[&kind.key])
}

fn too_deep(place: &Place) -> PropertiesError {
    place.error(format!("`extends` or `include` goes in a circle, or deeper than {DEEPEST_REFERENCE}"))
}
