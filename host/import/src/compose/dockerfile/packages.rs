//! Which packages a `RUN` line installs.

use std::path::{Path, PathBuf};

use super::{Dockerfile, files::BuildStep};
use crate::{PropertiesError, files::Budget};

/// Tools that install packages. A command that runs one is checked for it.
const PYTHON_TOOLS: [&str; 9] =
    ["pip", "setuptools", "wheel", "poetry", "uv", "pipenv", "pdm", "build", "python"];
/// Options of pip that have a value.
const WITH_VALUE: &str = "-c --constraint -i --index-url --extra-index-url -f --find-links -t --target --prefix --root -w \
                          --wheel-dir --timeout --default-timeout --retries --trusted-host --cache-dir --no-binary \
                          --only-binary --python --progress-bar --root-user-action --upgrade-strategy --proxy";
/// How many files of requirements a command reads.
const MOST_FILES: usize = 20;

/// Packages that the image has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackageInstall {
    /// Whose packages they are.
    pub language: Language,
    /// Their names. For Node, the package.json in the step's directory has more.
    pub names: Vec<String>,
    /// The command that installs them.
    pub step: BuildStep,
}

/// A kind of packages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Language {
    /// Those of pip, uv, Poetry and Pipenv.
    Python,
    /// Those in `node_modules`.
    Node,
}

impl Dockerfile {
    /// The packages of `pip install ARGUMENTS` in a directory of the image.
    pub(super) fn python_packages(
        &self,
        arguments: &[&str],
        directory: &Path,
        step: &BuildStep,
        budget: &Budget,
    ) -> Result<Vec<String>, PropertiesError> {
        let local =
            |path: &str| self.files().local(&super::normal(&directory.join(path))).filter(|it| it.exists());
        let (mut names, mut files) = (Vec::new(), Vec::<PathBuf>::new());
        let mut rest = arguments.iter().flat_map(|it| match it.split_once('=') {
            Some((option, value)) if it.starts_with("--") => vec![option, value],
            _ => vec![*it],
        });
        while let Some(word) = rest.next() {
            match word {
                // A file that does not exist is exported from the project's own list.
                "-r" | "--requirement" => {
                    files.extend(rest.next().and_then(local).or_else(|| local("pyproject.toml")))
                }
                _ if WITH_VALUE.split(' ').any(|it| it == word) => _ = rest.next(),
                _ if word.starts_with('-') => {}
                _ if word.starts_with(['.', '/']) => {
                    let project = word.split('[').next().unwrap_or_default();
                    files.extend(
                        ["Pipfile", "pyproject.toml"].iter().find_map(|it| local(&format!("{project}/{it}"))),
                    );
                }
                _ => names.extend(requirement(word)),
            }
        }
        let mut nth = 0;
        while let Some(file) = files.get(nth).filter(|_| nth < MOST_FILES).cloned() {
            let text = budget.read(&file, &step.place)?.unwrap_or_default();
            if file.ends_with("pyproject.toml") || file.ends_with("Pipfile") {
                names.extend(of_project(&text));
            } else {
                let lines = text.lines().map(|it| it.split(" #").next().unwrap_or_default().trim());
                files.extend(
                    lines.clone().filter_map(|it| Some(file.with_file_name(it.strip_prefix("-r ")?.trim()))),
                );
                names.extend(lines.filter_map(requirement));
            }
            nth += 1;
        }
        names.retain(|name| !PYTHON_TOOLS.contains(&name.as_str()) && !name.starts_with("poetry-"));
        Ok(names)
    }
}

/// The name in `confluent-kafka[avro]>=2`. `None` for options, paths, and packages for some systems only.
fn requirement(text: &str) -> Option<String> {
    let end = text.find(|it: char| !it.is_ascii_alphanumeric() && !"._-".contains(it)).unwrap_or(text.len());
    let (name, rest) = text.split_at(end);
    let is_name = name.starts_with(|it: char| it.is_ascii_alphanumeric())
        && !rest.starts_with(['/', ':', '+', '*'])
        && !name.ends_with(".whl");
    (is_name && !rest.contains(';') && !rest.contains("optional") && !rest.contains("markers"))
        .then(|| name.into())
}

/// The dependencies in a pyproject.toml or a Pipfile.
fn of_project(text: &str) -> Vec<String> {
    let (mut names, mut table, mut is_listing) = (Vec::new(), "", false);
    for line in text.lines().map(str::trim).filter(|it| !it.starts_with('#')) {
        if line.starts_with('[') && !is_listing {
            table = line;
        } else if ["[tool.poetry.dependencies]", "[packages]"].contains(&table) {
            names.extend(requirement(line.trim_start_matches('"')).filter(|_| line.contains('=')));
        } else if is_listing
            || table == "[project]" && line.split('=').next().map(str::trim) == Some("dependencies")
        {
            let quote = line.chars().find(|it| ['"', '\''].contains(it)).unwrap_or('"');
            let parts = Vec::from_iter(line.split(quote));
            names.extend(parts.iter().skip(1).step_by(2).filter_map(|it| requirement(it)));
            is_listing = !parts.iter().step_by(2).any(|it| it.contains(']'));
        }
    }
    names
}
