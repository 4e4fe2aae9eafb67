//! A service of a compose project, and the user's files in its container.

use std::path::PathBuf;

use super::{dockerfile::BuildOptions, stack::ComposeService};
use crate::{
    Place, PropertiesError, dotenv::Variable, files::Budget, interpolation::OutsideVariables, shell::FileText,
};

#[derive(Default)]
pub(crate) struct Service {
    pub(crate) name: String,
    pub(crate) place: Place,
    /// Empty if it has none.
    pub(crate) image: String,
    pub(crate) is_built: bool,
    pub(crate) entrypoint: Option<(Vec<String>, Place)>,
    pub(crate) command: Option<(Vec<String>, Place)>,
    /// Whether the text of its command creates a topic, whatever Compose and the shell make of it.
    pub(crate) mentions_topics: bool,
    pub(crate) replicas: Option<u32>,
    pub(crate) profiles: Vec<String>,
    pub(crate) mounts: Vec<Mount>,
    /// Its variables. Of a repeated one the last counts.
    pub(crate) environment: Vec<Variable>,
    /// Why an `env_file` is missing from `environment`.
    pub(crate) unread: Option<PropertiesError>,
    pub(crate) outside: OutsideVariables,
    /// The fields that matter only if it runs as a program.
    pub(crate) runtime: ComposeService,
    pub(crate) build: BuildOptions,
}

/// A file or folder of the user's in a container.
pub(crate) struct Mount {
    /// Its name in places.
    pub(crate) name: String,
    pub(crate) source: MountSource,
    pub(crate) target: String,
}

pub(crate) enum MountSource {
    Path(PathBuf),
    /// The `content` of a config.
    Text(String),
}

/// What a path in a container is.
pub(crate) enum MountedFile {
    /// A file of the image, if any.
    NotMounted,
    /// It is mounted from this file, which cannot be read.
    Missing(String),
    Found(FileText),
}

impl Service {
    /// The program that the container runs, with its arguments. Empty for that of the image.
    pub(crate) fn words(&self) -> Vec<String> {
        self.entrypoint.iter().chain(&self.command).flat_map(|it| it.0.clone()).collect()
    }

    /// The last of these variables that has a value.
    pub(crate) fn variable(&self, names: &[&str]) -> Option<&Variable> {
        self.environment
            .iter()
            .rfind(|it| names.contains(&it.name.as_str()))
            .filter(|it| !it.value.is_empty())
    }

    /// The file at a path of the container. The working directory is not known, so a relative path matches every mount
    /// that ends with it.
    pub(crate) fn file_at(
        &self,
        path: &str,
        budget: &Budget,
        place: &Place,
    ) -> Result<MountedFile, PropertiesError> {
        let relative = format!("/{}", path.trim_start_matches("./"));
        budget.spend(self.mounts.len(), place)?;
        for mount in self.mounts.iter().rev() {
            let target = mount.target.trim_end_matches('/');
            let is_whole = target == path || !path.starts_with('/') && target.ends_with(&relative);
            let below = match path.strip_prefix(target) {
                Some(below) if below.starts_with('/') => &below[1..],
                _ if path.starts_with("./") => &path[2..],
                _ => "",
            };
            let (file, name) = match &mount.source {
                MountSource::Text(text) if is_whole => {
                    return Ok(MountedFile::Found(FileText { name: mount.name.clone(), text: text.clone() }));
                }
                MountSource::Path(source) if is_whole => (source.clone(), mount.name.clone()),
                MountSource::Path(source) if !below.is_empty() && source.join(below).is_file() => {
                    (source.join(below), format!("{}/{below}", mount.name))
                }
                MountSource::Path(source)
                    if path.starts_with('/') && !below.is_empty() && !source.exists() =>
                {
                    // A folder for data is made at the first start. One for settings should be there.
                    match target.contains("conf") {
                        true => return Ok(MountedFile::Missing(format!("{}/{below}", mount.name))),
                        false => continue,
                    }
                }
                _ => continue,
            };
            return Ok(match budget.read(&file, place)? {
                Ok(text) => MountedFile::Found(FileText { name, text }),
                Err(_) => MountedFile::Missing(name),
            });
        }
        Ok(MountedFile::NotMounted)
    }
}
