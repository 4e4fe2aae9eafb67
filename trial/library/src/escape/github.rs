//! Workflow commands of GitHub Actions: lines such as `::error file=a.json,line=3::it failed`.

use std::borrow::Cow;

use trial_model::printable::picture;

/// The message of a command.
pub fn message(text: &str) -> String {
    let shown = |c: char| if matches!(c, '\r' | '\n') { c } else { picture(c).unwrap_or(c) };
    let text: String = text.chars().map(shown).collect();
    text.replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

/// A property of a command, such as its title.
pub fn property(text: &str) -> String {
    message(text).replace(':', "%3A").replace(',', "%2C")
}

/// Output that is no command. GitHub takes a line that begins with `::` for one, also after spaces, and `##[` anywhere.
/// The escapes in their place mean the same in JSON.
pub(crate) fn no_command(text: &str) -> Cow<'_, str> {
    let is_command = |line: &str| line.trim_start().starts_with("::") || line.contains("##[");
    if !text.lines().any(is_command) {
        return text.into();
    }
    let line = |line: &str| {
        let line = line.replace("##[", "#\\u0023[");
        match line.trim_start().strip_prefix("::") {
            Some(rest) => format!("{}\\u003a:{rest}", &line[..line.len() - rest.len() - 2]),
            None => line,
        }
    };
    text.split_inclusive('\n').map(line).collect::<String>().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_in_a_command_ends_neither_its_line_nor_its_property() {
        assert_eq!(message("50 %\n\u{1b}a:b"), "50 %25%0A␛a:b");
        assert_eq!(property("a:b,c"), "a%3Ab%2Cc");
    }

    #[test]
    fn other_output_is_no_command() {
        assert_eq!(no_command("a ::b\n  c::d\n"), "a ::b\n  c::d\n");
        assert_eq!(no_command("a\n  ::error::b\nc ##[error]d"), "a\n  \\u003a:error::b\nc #\\u0023[error]d");
    }
}
