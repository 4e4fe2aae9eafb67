//! Gives a service its variables: those of `env_file`, then those of `environment`.

use std::{collections::BTreeSet, rc::Rc};

use super::{
    loader::{COST, PROJECT_NAME},
    merging::as_list,
    runtime::ServiceReader,
    scalars::{flag_at, text_at},
    service::Service,
};
use crate::{
    Place, PropertiesError,
    dotenv::{self, Variable},
    files::MOST_SETTINGS,
    interpolation::OutsideVariables,
    shown,
    yaml::Value,
};

/// An entry of `environment` or `args`.
pub(super) struct WrittenVariable {
    place: Place,
    pub(super) name: String,
    /// `None` for a name alone that the project has no value for.
    pub(super) value: Option<String>,
    /// Whether its value comes from outside the compose file, in whole or in part.
    is_private: bool,
}

impl ServiceReader<'_> {
    /// A name alone takes its value from the project. Each name is there once.
    pub(super) fn variables(
        &self,
        written: Option<&Value>,
        outside: &mut OutsideVariables,
    ) -> Result<Vec<WrittenVariable>, PropertiesError> {
        let Some(list) = written.map(|it| as_list(&Rc::new(it.clone()))) else { return Ok(Vec::new()) };
        let (mut all, mut seen) = (Vec::new(), BTreeSet::from([String::new()]));
        for item in list.items().iter().rev() {
            let text = item.text().unwrap_or_default();
            let resolved = self.loader.variable(text, &format!("{text}="), item).transpose()?;
            let item = resolved.as_ref().unwrap_or(item);
            let text = item.text().unwrap_or_default();
            let (name, value) = text.split_once('=').map_or((text, None), |it| (it.0, Some(it.1.to_owned())));
            let used = item.outside();
            outside.add(&used);
            if seen.insert(name.into()) {
                all.push(WrittenVariable {
                    place: item.place(),
                    name: name.into(),
                    value,
                    is_private: !used.values.is_empty(),
                });
            }
        }
        all.reverse();
        Ok(all)
    }

    /// Adds those of `value`, which is the service or one of its hooks.
    pub(super) fn add_environment(
        &self,
        value: &Value,
        service: &mut Service,
    ) -> Result<(), PropertiesError> {
        let written = self.variables(value.get("environment"), &mut service.outside)?;
        if let Some(last) = written.get(MOST_SETTINGS) {
            return Err(last.place.error(format!("a service has at most {MOST_SETTINGS} variables")));
        }
        if let Some(it) = written.iter().find(|it| it.name.ends_with(' ')) {
            return Err(it.place.error(format!("the name `{}` ends with a space", shown(&it.name))));
        }
        let of_files = self.of_files(value, &written, service)?;
        service.runtime.outside.extend(of_files.iter().map(|it| (it.name.clone(), it.value.clone())));
        service.runtime.private.extend(of_files.iter().map(|it| it.name.clone()));
        service.environment.extend(of_files);
        let unset =
            BTreeSet::from_iter(written.iter().filter(|it| it.value.is_none()).map(|it| it.name.clone()));
        service.environment.retain(|it| !unset.contains(&it.name));
        service.outside.unset.extend(unset);
        for WrittenVariable { place, name, value, is_private } in written {
            service.runtime.private.remove(&name);
            service.runtime.private.extend(is_private.then(|| name.clone()));
            service.environment.extend(value.map(|value| Variable { place, name, value }));
        }
        Ok(())
    }

    /// A file may refer to the variables of the project, of `environment` and of earlier lines, in this order.
    fn of_files(
        &self,
        value: &Value,
        written: &[WrittenVariable],
        service: &mut Service,
    ) -> Result<Vec<Variable>, PropertiesError> {
        let mut all: Vec<Variable> = Vec::new();
        for entry in value.items_at(&["env_file"]) {
            let (file, place) =
                (self.loader.path(&text_at(entry, &["path"]).unwrap_or_default()), entry.place());
            let is_required = flag_at(entry, &["required"])? != Some(false);
            let text = match self.loader.read(&file, is_required, &place) {
                Ok(text) => text,
                // The secrets of an application are often missing, and say nothing about the cluster.
                Err(error) => {
                    service.unread.get_or_insert(error);
                    continue;
                }
            };
            let mut scope = self.loader.scope.clone();
            for (name, value) in written.iter().filter_map(|it| Some((&it.name, it.value.as_ref()?))) {
                scope.of_files.entry(name.clone()).or_insert_with(|| value.clone());
            }
            let values = scope.of_files.values().chain(all.iter().map(|it| &it.value));
            scope.budget.spend(values.map(|it| COST + it.len()).sum(), &place)?;
            let (name, outside) = (self.loader.name_of(&file), &mut service.outside);
            all.extend(match entry.text_at(&["format"]) {
                None | Some(".env") => dotenv::variables(&text, Some(&name), &scope, &all, outside)?,
                Some("raw") => dotenv::raw_variables(&text, Some(&name), &scope, outside)?,
                Some(other) => {
                    return Err(place.error(format!("expected the format `raw`, not `{}`", shown(other))));
                }
            });
            outside.forget(PROJECT_NAME);
        }
        Ok(all)
    }
}
