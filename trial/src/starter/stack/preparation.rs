//! The `prepare` of a recipe: the part of a database's first start that needs no name and no password.

use super::{Stack, member::Member, recipes::Recipe, volumes::HOME};

impl Stack<'_> {
    /// Call it when the secrets have left the commands and variables: the result of `prepare` is cached.
    pub(super) fn prepare_databases(&mut self) {
        for member in &mut self.members {
            if let Some((recipe, _)) = member.database {
                let script = format!("{}/{}", self.beside, recipe.script.0);
                member.prepare = command(member, recipe, &script).unwrap_or_default();
            }
        }
    }
}

/// `None` if the run could not use the result. The script then initialises the database at its start.
fn command(member: &Member, recipe: &Recipe, script: &str) -> Option<Vec<String>> {
    let depends = recipe.preparation.as_ref()?;
    let has = |key: &str, path: &str| member.fields.get(key).is_some_and(|it| it.to_string().contains(path));
    if !member.run.iter().any(|it| it.contains(script))
        || has("tmpfs", HOME)
        || depends.on_directory.is_some_and(|it| has("volumes", it))
    {
        return None;
    }
    let variables =
        member.env.iter().filter(|(name, _)| depends.on_variables.iter().any(|it| name.starts_with(it)));
    let variables = Vec::from_iter(variables.map(|(name, value)| format!("{name}={value}")));
    let run = if depends.on_arguments { member.run.clone() } else { vec!["bash".into(), script.into()] };
    // `prepare` has no volumes, variables or placeholders. A time zone is no path.
    let needs_more =
        |word: &String| !word.starts_with("TZ=") && word.replace(script, "").contains(['/', '$', '{']);
    let words = [vec!["env".into(), "TRIAL_PREPARE=yes".into()], variables, run].concat();
    (!words.iter().any(needs_more)).then_some(words)
}
