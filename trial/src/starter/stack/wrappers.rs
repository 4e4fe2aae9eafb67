//! A database whose container runs a shell line or a script, which starts the server in the end.
//!
//! The wrapper runs as it is. The image's entry point, which it calls, leads to the recipe.

use std::collections::BTreeSet;

use serde_json::json;
use trial_serve::existing::stack::{ComposeService, name_of, normal, started_commands};

use super::{
    Stack,
    local::{Layout, WORK, path_with},
    member::Member,
    recipes::Recipe,
    services::words_in,
    startable::{Lack, is_shell_script, needs_of},
};
use crate::report::commands::quoted;

const ENTRY_POINT: &str = "/usr/local/bin/docker-entrypoint.sh";

fn is_entry_point(word: &str) -> bool {
    name_of(word) == name_of(ENTRY_POINT) || word == "/entrypoint.sh"
}

/// The path and the text of a shell script among the user's files of a container.
fn script_at(word: &str, layout: &Layout<'_>) -> Option<(String, String)> {
    let path = normal(&layout.workdir.join(word)).to_string_lossy().into_owned();
    let on_path = (!word.contains('/')).then(|| format!("/usr/local/bin/{word}"));
    on_path.into_iter().chain([path]).find_map(|path| {
        let text = layout.text_at(&path).filter(|it| is_shell_script(&path, it))?;
        Some((path, text))
    })
}

impl Stack<'_> {
    /// The service as it would be without its wrapper. `None` if it has none.
    pub(super) fn unwrapped(&self, service: &ComposeService, recipe: &Recipe) -> Option<ComposeService> {
        let (layout, words) = (Layout::of(service, self.folder), words_in(service));
        if recipe.starts_server(service) && script_at(words.first()?, &layout).is_none() {
            return None;
        }
        let commands = started_commands(&words, &service.environment, &|it| Some(script_at(it, &layout)?.1));
        let is_server = |word: &str| is_entry_point(word) || recipe.servers.contains(&name_of(word));
        let start = commands.into_iter().rfind(|it| is_server(&it.words[0]))?;
        let arguments = start.words.into_iter().skip_while(|it| is_server(it));
        let mut plain = service.clone();
        (plain.entrypoint, plain.command) = (Some(vec![recipe.servers[0].into()]), Some(arguments.collect()));
        Some(plain)
    }

    /// Puts the wrapper around a program that has become a recipe.
    pub(super) fn wrap(&mut self, service: &ComposeService, recipe: &Recipe, member: &mut Member) {
        let (layout, mut words) = (Layout::of(service, self.folder), words_in(service));
        let (name, servers) = (&service.name, recipe.servers.join("|"));
        if let Some((path, _)) = script_at(&words[0], &layout) {
            words.splice(..1, ["bash".into(), path]);
        } else if let [_, flag, line, ..] = &mut words[..]
            && flag == "-c"
        {
            let through = |part: &str| {
                let first =
                    part.split_whitespace().find(|it| *it != "exec").filter(|it| recipe.servers.contains(it));
                first.map_or(part.into(), |it| part.replacen(it, &format!("{ENTRY_POINT} {it}"), 1))
            };
            *line = line.split_inclusive([';', '&', '\n']).map(through).collect();
        }
        let script = quoted(&format!("{WORK}/{}/{}", self.beside, recipe.script.0));
        let text = format!(
            "#!/bin/sh\n# Stands in for the entry point of the image.\ncase \"${{1##*/}}\" in {servers}) shift ;; esac\nexec bash {script} \"$@\"\n"
        );
        let stand_in = self.add_file(&format!("entrypoint-{}", recipe.script.0), &text);
        let commands = started_commands(&words, &service.environment, &|it| Some(script_at(it, &layout)?.1));
        let programs = Vec::from_iter(commands.iter().map(|it| it.words[0].as_str()));
        let called = programs
            .iter()
            .filter(|it| is_entry_point(it))
            .map(|it| if it.starts_with('/') { *it } else { ENTRY_POINT });
        // The recipe has its data elsewhere, but a wrapper may put a file there.
        let text =
            words.iter().filter_map(|it| script_at(it, &layout)).fold(words.join(" "), |all, it| all + &it.1);
        let data = recipe.data.iter().filter(|it| text.contains(**it));
        if let Some(volumes) = member.fields.entry("volumes").or_insert(json!([])).as_array_mut() {
            volumes.extend(data.map(|it| json!(it)));
            volumes
                .extend(BTreeSet::from_iter(called).iter().map(|it| json!(format!("./{stand_in}:{it}:ro"))));
        }
        let is_server = |word: &str| recipe.servers.contains(&name_of(word));
        if let Some(server) = programs.iter().find(|it| is_server(it)) {
            member.needs.push(format!(
                "its image, because its script starts `{server}` without {ENTRY_POINT}. Type {}",
                self.advice.getting(service)
            ));
        }
        let mut needs = needs_of(&words, &member.env, &layout.home, &layout);
        needs.lacks.retain(|lack| match lack {
            Lack::Program(word) => !is_entry_point(word) && !is_server(word),
            Lack::File(file) => !is_entry_point(name_of(file)),
            _ => true,
        });
        member.needs.extend(self.missing_of_command(name, &needs.lacks, &Default::default(), &layout));
        let tools = recipe.servers.iter().chain(recipe.clients).copied().chain(programs.iter().copied());
        member.env.extend(path_with(&[], tools).map(|it| ("PATH".into(), it)));
        member.became += ", behind its own entry point";
        member.run = words;
    }
}
