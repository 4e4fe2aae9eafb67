//! A command as its user would type it, for a reader who reviews it.

use trial_model::printable::printable;

use crate::report::commands::quoted;

/// The words with the quotes that a shell needs. A script keeps its lines.
pub fn shell_line(words: &[String]) -> String {
    Vec::from_iter(words.iter().map(|it| typed(it))).join(" ")
}

fn typed(word: &str) -> String {
    let is_visible = word.split(['\n', '\t']).all(|it| !quoted(it).starts_with(['"', '$']));
    match (word.contains('\''), word.contains(['\n', '\t'])) {
        (true, _) if is_visible && !word.contains(['"', '$', '`', '\\', '!']) => format!("\"{word}\""),
        (_, true) if is_visible => format!("'{}'", word.replace('\'', r"'\''")),
        _ => quoted(word),
    }
}

/// A command's text for the terminal. Each further line begins with `indent` spaces and `>`, a shell's second prompt.
pub fn continued(text: &str, indent: usize) -> String {
    let lines = text.split('\n').map(|it| printable(&it.replace('\t', "    ")).into_owned());
    Vec::from_iter(lines).join(&format!("\n{:indent$}> ", ""))
}
