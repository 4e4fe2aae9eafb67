//! The programs that a command would start, for a check that they exist.

use super::{FileText, Shell, UNKNOWN};
use crate::{Place, dotenv::Variable, files::Budget, interpolation::Environment};

/// A program that a command or one of its scripts runs.
pub struct StartedCommand {
    /// The program comes first. A part that is known only at run time stays as it is written, such as `$NAME`.
    pub words: Vec<String>,
    /// Whether it stands in an `if` or a `case`.
    pub is_conditional: bool,
}

/// `script` gives the text of a shell script by its path. Scripts without an end count as far as they are followed.
pub fn started_commands(
    words: &[String],
    environment: &Environment,
    script: &dyn Fn(&str) -> Option<String>,
) -> Vec<StartedCommand> {
    let (place, budget) = (Place::default(), Budget::default());
    let scripts = |path: &str, _: &Place| Ok(script(path).map(|text| FileText { name: path.into(), text }));
    let mut shell = Shell::new(&Variable::all(environment, &place), &scripts, &budget);
    let _ = shell.execute(words, &place);
    let started = shell.commands.into_iter().map(|command| StartedCommand {
        words: command.words.iter().map(|it| it.replace(UNKNOWN, "")).collect(),
        is_conditional: command.is_conditional,
    });
    started.collect()
}

impl Variable {
    pub(crate) fn all(environment: &Environment, place: &Place) -> Vec<Variable> {
        let variable = |(name, value): (&String, &String)| Variable {
            place: place.clone(),
            name: name.clone(),
            value: value.clone(),
        };
        environment.iter().map(variable).collect()
    }
}
