//! Text for a terminal.

use std::{borrow::Cow, sync::LazyLock};

use trial_model::printable::picture;

use super::github;

/// True in GitHub Actions.
pub fn is_on_github() -> bool {
    static ON_GITHUB: LazyLock<bool> =
        LazyLock::new(|| std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true"));
    *ON_GITHUB
}

/// `text` as both streams take it: harmless, and in GitHub Actions without commands.
pub fn printed(text: &str) -> Cow<'_, str> {
    let text = harmless(text);
    if is_on_github() { github::no_command(&text).into_owned().into() } else { text }
}

/// `text` without characters that control a terminal, except line ends, tabs and colours.
///
/// Names are made printable where they are put into a text. This function also catches texts that were not made
/// printable, such as paths. It escapes control characters that `serde_json` leaves as they are: in JSON, `\u009b`
/// reads back as the same character.
pub fn harmless(text: &str) -> Cow<'_, str> {
    let allowed = |c: char| matches!(c, '\n' | '\t') || picture(c).is_none();
    if text.chars().all(allowed) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len());
    for (at, c) in text.char_indices() {
        let begins_colour = || {
            let rest = text[at + 1..].strip_prefix('[');
            let rest = rest.map(|rest| rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == ';'));
            rest.is_some_and(|rest| rest.starts_with('m'))
        };
        match (c, picture(c)) {
            _ if allowed(c) => out.push(c),
            ('\x1b', _) if begins_colour() => out.push(c),
            ('\0'..='\x1f', Some(shown)) => out.push(shown),
            _ => out.push_str(&format!("\\u{:04x}", u32::from(c))),
        }
    }
    Cow::Owned(out)
}

/// Colours the verdict at the beginning of `text`, if there is one.
pub fn coloured(text: &str) -> String {
    use anstyle::{AnsiColor, Style};
    let words = [("PASS", AnsiColor::Green), ("FAIL", AnsiColor::Red), ("INCONCLUSIVE", AnsiColor::Yellow)];
    for (word, colour) in words {
        if let Some(rest) = text.strip_prefix(word) {
            let style = Style::new().bold().fg_color(Some(colour.into()));
            return format!("{style}{word}{style:#}{rest}");
        }
    }
    text.into()
}

#[cfg(test)]
mod tests {
    use super::harmless;

    #[test]
    fn only_colours_and_line_ends_reach_the_terminal() {
        let coloured = "\x1b[1m\x1b[38;5;9merror\x1b[0m: größe\n\tnext\n";
        assert_eq!(harmless(coloured), coloured);
        assert_eq!(harmless("\x1b]0;title\x07\x1b[2J\r\x08"), "␛]0;title␇␛[2J␍␈");
        let json = serde_json::json!({ "group": "a\x1b\u{9b}31m\u{202e}\x7f" }).to_string();
        let printed = harmless(&json);
        assert!(printed.is_ascii(), "{printed}");
        assert_eq!(
            serde_json::from_str::<serde_json::Value>(&printed).ok(),
            serde_json::from_str(&json).ok()
        );
    }
}
