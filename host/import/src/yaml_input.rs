//! Prepares a text for the YAML parser, where libyaml-safer would panic or differs from go-yaml.
//!
//! The parser panics if the text ends inside a block or an escape, and at a tag with a comma behind it. It rejects `\'` in
//! double quotes, and `[:8000]`. So the text gets a last line break, and those characters get stand-ins that mean nothing
//! to YAML. Lines and columns stay the same.

use libyaml_safer::{Mark, ScalarStyle};

// Unicode reserves these noncharacters for a program's internal use.
const FOR_EXCLAMATION_MARK: char = '\u{fdd0}';
const FOR_COLON: char = '\u{fdd1}';
const FOR_BACKSLASH: char = '\u{fdd2}';

pub(super) struct ParserInput {
    pub(super) text: String,
    /// Whether a line break was added behind a line with content.
    is_extended: bool,
}

impl ParserInput {
    pub(super) fn of(original: &str) -> ParserInput {
        let original = original.trim_start_matches('\u{feff}');
        let mut text = String::with_capacity(original.len() + 1);
        let (mut previous, mut last_visible, mut is_escaped) = ('\n', '\n', false);
        for word in original.split_inclusive([' ', '\t', '\n']) {
            // `!<tag:yaml.org,2002:str>` has a comma of its own.
            let is_verbatim = word.starts_with("!<") && word.find('>') == Some(word.trim_end().len() - 1);
            let last_comma = word.rfind(',').filter(|_| !is_verbatim);
            for (at, c) in word.char_indices() {
                let next = word[at + c.len_utf8()..].chars().next().unwrap_or(' ');
                let begins_word = " \t\n[,".contains(previous) && !next.is_whitespace();
                text.push(match c {
                    '!' if last_comma.is_some_and(|comma| at < comma) => FOR_EXCLAMATION_MARK,
                    // In `{"a" :1}` it follows a key.
                    ':' if begins_word && !"\"'".contains(last_visible) => FOR_COLON,
                    '\\' if next == '\'' && !is_escaped => FOR_BACKSLASH,
                    _ => c,
                });
                is_escaped = c == '\\' && !is_escaped;
                previous = c;
                last_visible = if c.is_whitespace() { last_visible } else { c };
            }
        }
        let last_line = original.rsplit('\n').next().unwrap_or_default();
        text.extend((!last_line.is_empty()).then_some('\n'));
        ParserInput { text, is_extended: !last_line.trim().is_empty() }
    }

    /// The text of a scalar as it was written. `None` if it is a tag with a comma behind it, which is no YAML.
    pub(super) fn restored(&self, mut scalar: String, style: ScalarStyle, end: Mark) -> Option<String> {
        if style == ScalarStyle::Plain && scalar.starts_with(FOR_EXCLAMATION_MARK) {
            return None;
        }
        let is_block = matches!(style, ScalarStyle::Literal | ScalarStyle::Folded);
        if is_block && self.is_extended && end.index as usize == self.text.len() && scalar.ends_with('\n') {
            scalar.pop();
        }
        if scalar.is_ascii() {
            return Some(scalar);
        }
        let original = |c: char| match c {
            FOR_EXCLAMATION_MARK => Some('!'),
            FOR_COLON => Some(':'),
            FOR_BACKSLASH => (style != ScalarStyle::DoubleQuoted).then_some('\\'),
            _ => Some(c),
        };
        Some(scalar.chars().filter_map(original).collect())
    }
}
