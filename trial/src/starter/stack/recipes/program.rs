//! The program that a service with a recipe becomes: its command, its mounts, its probe, and what the user must install.

use std::path::Path;

use serde_json::json;
use trial_serve::existing::stack::ComposeService;

use super::{Installation, Recipe, RecipeKind, gaps::RecipeUse, texts};
use crate::{
    report::commands::quoted,
    starter::stack::{
        Stack,
        catalog::ImageName,
        local::is_installed,
        member::{Member, Probe, given},
        readiness,
        services::{base_of, words_in},
    },
};

/// The part of the scripts that installs their programs.
const COMMON: (&str, &str) = ("common.sh", include_str!("common.sh"));
/// `common.sh` puts this directory first on the `PATH`.
const COMMANDS: &str = "/recipe/bin";

/// What a container does with the image of a server or a tool.
enum ContainerCommand {
    /// It starts the image's program with these arguments.
    Arguments(Vec<String>),
    /// It runs another command, which may call the program.
    Other(Vec<String>),
}

fn is_shell(word: &str) -> bool {
    matches!(word.rsplit('/').next(), Some("sh" | "ash" | "bash"))
}

/// The command by which a script runs another command. The `sh` of these images knows more than Debian's does.
fn around(script: &str, words: &[String]) -> Vec<String> {
    let mut all = vec!["bash".into(), script.into(), "--around".into()];
    let is_for_shell = words.first().is_some_and(|it| is_shell(it) || it.ends_with(".sh"));
    all.extend(is_for_shell.then(|| "bash".into()));
    all.extend(words.iter().skip(words.first().is_some_and(|it| is_shell(it)).into()).cloned());
    all
}

impl Recipe {
    fn command_of(&self, service: &ComposeService) -> ContainerCommand {
        let words = Vec::from_iter(words_in(service).into_iter().skip_while(String::is_empty));
        let Some(first) = words.first() else { return ContainerCommand::Arguments(words) };
        let own = words.iter().take_while(|it| self.servers.contains(&it.as_str())).count();
        let has_entrypoint = service.entrypoint.is_some()
            || service.dockerfile.as_ref().is_some_and(|it| !it.entrypoint.is_empty());
        let is_argument = match self.kind {
            RecipeKind::Tool => !is_shell(first) && !first.starts_with(['/', '.']) && !first.ends_with(".sh"),
            _ => first.starts_with('-') || ["server", "start"].contains(&first.as_str()),
        };
        match own > 0 || is_argument && !has_entrypoint {
            true => ContainerCommand::Arguments(words[own..].into()),
            false => ContainerCommand::Other(words),
        }
    }

    /// Whether a service on its image is the server, and no client.
    pub fn starts_server(&self, service: &ComposeService) -> bool {
        match (&self.kind, self.command_of(service)) {
            (RecipeKind::Database, _) => self.command("", &words_in(service)).is_some(),
            (RecipeKind::Tool, _) => false,
            (RecipeKind::Server(_), ContainerCommand::Arguments(_)) => true,
            (RecipeKind::Server(signs), ContainerCommand::Other(_)) => {
                let text = texts::commands(service);
                signs.iter().any(|it| text.contains(it))
            }
        }
    }

    pub fn is_database(&self) -> bool {
        self.kind == RecipeKind::Database
    }

    /// Whether the script can stand in for the image of a service.
    pub fn can_run(&self, service: &ComposeService) -> bool {
        self.kind != RecipeKind::Database || self.starts_server(service)
    }

    /// The commands of its image that the script plays.
    fn commands(&self) -> impl Iterator<Item = &'static str> {
        let is_played = matches!(self.installation, Installation::ByScript);
        self.servers.iter().chain(self.companions).copied().filter(move |_| is_played)
    }

    /// Its folder below that of the scripts.
    fn installed(&self) -> String {
        format!("installed/{}", self.script.0.trim_end_matches(".sh"))
    }
}

impl Stack<'_> {
    pub(in crate::starter::stack) fn take_recipe(
        &mut self,
        service: &ComposeService,
        recipe: &Recipe,
        member: &mut Member,
    ) {
        let (base, (file, text)) = (base_of(service), recipe.script);
        let script = self.add_file(file, text);
        let whose = if matches!(recipe.installation, Installation::System(_)) { "your local " } else { "" };
        member.became = format!("{whose}{} in place of {base}", recipe.title);
        let image = ImageName::of(base);
        let facts =
            [("IMAGE_OWNER", image.owner), ("IMAGE_NAME", image.name), ("IMAGE_VERSION", image.major)];
        let facts = facts.into_iter().filter(|it| text.contains(it.0) && !it.1.is_empty());
        member.env.extend(facts.map(|it| (it.0.into(), it.1.into())));
        let built = service.dockerfile.clone().unwrap_or_default();
        member.stop_signal = built.stop_signal.or(recipe.stop_signal.map(String::from));
        let mut volumes = self.volumes(service, member, None);
        self.ask_for_installation(service, recipe, &script, member);
        if recipe.kind == RecipeKind::Database {
            member.run = recipe.command(&script, &words_in(service)).unwrap_or_default();
            let has_scripts =
                volumes.iter().any(|it| it.contains("initdb.d")) || member.run.concat().contains("replSet");
            if has_scripts && !recipe.clients.iter().any(|it| is_installed(it)) {
                member.needs.push(format!("`{}`, which sets the database up", recipe.clients[0]));
            }
        } else {
            self.play_image(service, recipe, &script, member, &mut volumes);
        }
        member.fields.extend(given(json!({ "volumes": volumes })));
        self.probe_recipe(service, recipe, &script, member);
        let starts_server = recipe.starts_server(service);
        self.notes.extend(recipe.note.filter(|_| starts_server).map(|it| format!("{}: {it}", service.name)));
        (recipe.check)(&mut RecipeUse {
            advice: &self.advice,
            service,
            all: self.services,
            starts_server,
            member,
            notes: &mut self.notes,
        });
    }

    /// Gives a program the command, the working directory and the paths that it would have in its image.
    fn play_image(
        &mut self,
        service: &ComposeService,
        recipe: &Recipe,
        script: &str,
        member: &mut Member,
        volumes: &mut Vec<String>,
    ) {
        self.add_file(COMMON.0, COMMON.1);
        let has_mount_at = |volumes: &[String], path: &str| {
            let mut targets =
                volumes.iter().filter_map(|it| it.split(':').find(|part| part.starts_with('/')));
            targets.any(|it| Path::new(it).starts_with(path) || Path::new(path).starts_with(it))
        };
        let mut played = Vec::from_iter(recipe.commands());
        member.run = match recipe.command_of(service) {
            ContainerCommand::Arguments(words) => {
                // The hooks and health checks of a server call the other commands.
                played.retain(|it| recipe.companions.contains(it) && !it.starts_with('/'));
                [vec!["bash".into(), script.into()], words].concat()
            }
            ContainerCommand::Other(words) => {
                let first = words[0].as_str();
                let is_mounted = texts::mounted_files(service).iter().any(|it| first.ends_with(&it.name));
                let is_local = is_shell(first)
                    || is_installed(first)
                    || first.starts_with('/') && Path::new(first).is_file();
                if !is_mounted && !is_local && !played.contains(&first) {
                    member
                        .needs
                        .push(format!("`{first}`. Install it, or type {}", self.advice.getting(service)));
                }
                // A script may prepare the data directory.
                volumes
                    .extend(recipe.data.first().filter(|_| member.database.is_some()).map(|it| (*it).into()));
                around(script, &words)
            }
        };
        let paths = played.iter().map(|it| Path::new(COMMANDS).join(it).to_string_lossy().into_owned());
        let paths = Vec::from_iter(paths.filter(|it| !has_mount_at(volumes, it)));
        volumes.extend(paths.iter().map(|it| format!("./{script}:{it}:ro")));
        volumes.extend(recipe.jars_at.map(|it| format!("./{}/{}/lib:{it}", self.beside, recipe.installed())));
        let built = service.dockerfile.iter().filter_map(|it| it.workdir.to_str()).find(|it| it.len() > 1);
        if let Some(directory) = service.workdir.as_deref().or(built).or(recipe.workdir) {
            member.env.insert("RECIPE_WORKDIR".into(), directory.into());
            if !["/", "/tmp"].contains(&directory) && !has_mount_at(volumes, directory) {
                volumes.push(directory.into());
            }
        }
    }

    fn probe_recipe(&mut self, service: &ComposeService, recipe: &Recipe, script: &str, member: &mut Member) {
        let health = service.health.or(&service.dockerfile.clone().unwrap_or_default().health);
        let test = health.test.clone().unwrap_or_default();
        // Confluent's scripts for health checks come with its images.
        let is_of_image = test.iter().any(|it| it.contains("/etc/confluent/") || it.starts_with("cub"));
        if member.database.is_none() && !test.is_empty() && !is_of_image {
            self.choose_probe(service, &health, &[], None, member);
            if let Probe::Run(words) = &mut member.probe {
                *words = around(script, words);
            }
        } else if recipe.starts_server(service) {
            member.patience = readiness::attempts(&health, false);
            member.probe = match recipe.probe(&words_in(service), &member.env) {
                // The health check of a replica set often initiates it.
                _ if test.concat().contains("rs.initiate") => Probe::Run(test),
                Probe::Port(port) if recipe.script.1.contains("--is-ready") => {
                    Probe::Run(vec!["bash".into(), script.into(), "--is-ready".into(), port.to_string()])
                }
                probe => probe,
            };
        }
    }

    fn ask_for_installation(
        &self,
        service: &ComposeService,
        recipe: &Recipe,
        script: &str,
        member: &mut Member,
    ) {
        let command = match recipe.installation {
            Installation::System(_) if recipe.is_on_system() => return,
            Installation::System(command) => command.into(),
            Installation::ByScript => {
                let complete = self.folder.root.join(&self.beside).join(recipe.installed()).join("complete");
                // A client on the image of a server may only call curl.
                let text = texts::commands(service);
                let is_called = recipe.kind == RecipeKind::Tool
                    || recipe.starts_server(service)
                    || recipe.companions.iter().any(|it| text.contains(&format!("{it} ")));
                if complete.exists() || !is_called {
                    return;
                }
                let root = self.folder.seen_from(&self.folder.here).map_or(String::new(), |it| it + "/");
                format!("bash {} --install", quoted(&(root + script)))
            }
        };
        member.needs.push(format!("{}. Type `{command}`, or {}", recipe.title, self.advice.getting(service)));
    }
}
