//! What the user must type so that a service runs in its image.

use std::path::{Path, PathBuf};

use trial_serve::existing::stack::{ComposeService, name_of};

use super::{
    local::{Folder, small_text},
    services::base_of,
};
use crate::report::commands::quoted;

/// The names under which Compose looks for a project, in its order.
const DEFAULT_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDES: [&str; 4] = [
    "compose.override.yml",
    "compose.override.yaml",
    "docker-compose.override.yml",
    "docker-compose.override.yaml",
];

pub struct ImageAdvice {
    /// `docker compose`, with the options that name the project's files.
    compose: String,
    no_images: bool,
}

fn first_of(names: &[&str], folder: &Path) -> Option<PathBuf> {
    names.iter().map(|name| folder.join(name)).find(|file| file.is_file())
}

fn is_compose_file(file: &Path) -> bool {
    let is_key = |line: &str| {
        let line = line.trim_start_matches(['\u{feff}', '{', ' ', '"']);
        ["services:", "services\"", "include:"].iter().any(|key| line.starts_with(key))
    };
    name_of(file).contains("compose") && [".yml", ".yaml"].iter().any(|it| name_of(file).ends_with(it))
        || small_text(file).is_some_and(|text| text.lines().any(is_key))
}

impl ImageAdvice {
    pub fn new(from: &[PathBuf], folder: &Folder, no_images: bool) -> ImageAdvice {
        let from = Vec::from_iter(from.iter().map(|it| folder.absolute(it)));
        let mut files = Vec::from_iter(from.iter().filter(|it| is_compose_file(it)).cloned());
        if files.is_empty() {
            files.extend(from.iter().find_map(|it| first_of(&DEFAULT_FILES, it)));
        }
        if let [only] = &files[..]
            && DEFAULT_FILES.contains(&name_of(only))
        {
            if first_of(&DEFAULT_FILES, &folder.here).as_ref() == Some(only) {
                files.clear();
            } else {
                // With `-f`, Compose does not look for this file.
                let further = only.parent().and_then(|it| first_of(&OVERRIDES, it));
                files.extend(further);
            }
        }
        let of_variables = from.iter().filter(|it| name_of(*it).contains(".env") && !is_compose_file(it));
        let mut compose = String::from("docker compose");
        for (option, file) in
            files.iter().map(|it| ("-f", it)).chain(of_variables.map(|it| ("--env-file", it)))
        {
            compose += &format!(" {option} {}", quoted(&folder.typed(file)));
        }
        ImageAdvice { compose, no_images }
    }

    /// The shell line that builds or pulls the images of these services.
    pub fn command(&self, services: &[&ComposeService]) -> String {
        let lines = [("build", true), ("pull", false)].into_iter().filter_map(|(verb, is_built)| {
            let own = services.iter().filter(|it| it.context.is_some() == is_built);
            let names = Vec::from_iter(own.map(|it| quoted(&it.name)));
            (!names.is_empty()).then(|| format!("{} {verb} {}", self.compose, names.join(" ")))
        });
        Vec::from_iter(lines).join(" && ")
    }

    /// `text` if `--no-images` would keep the image from being used.
    fn against_flag(&self, text: &'static str) -> &'static str {
        if self.no_images { text } else { "" }
    }

    /// The end of a sentence that begins with "Type".
    pub fn getting(&self, service: &ComposeService) -> String {
        let command = match service.context {
            Some(_) => self.command(&[service]),
            None => format!("docker pull {}", quoted(base_of(service))),
        };
        let flag = self.against_flag(" and without `--no-images`");
        format!("`{command}` and then `trial new` again with `--force`{flag}")
    }

    /// The way out that always works.
    pub fn building(&self, service: &ComposeService) -> String {
        let flag = self.against_flag(" and drop `--no-images`");
        format!("build the image with `{} build {}`{flag}", self.compose, quoted(&service.name))
    }
}
