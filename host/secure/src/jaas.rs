//! Parses `sasl.jaas.config`. Kafka splits it with Java's `StreamTokenizer`, which decides about comments and quotes.

use std::collections::BTreeMap;

use crate::Settings;

enum JaasToken {
    /// A word, or a text in quotes.
    Text(String),
    /// Any other character. A digit begins no word.
    Sign(char),
}

/// The options of the login module. An error quotes nothing, since any part may be a password.
pub(crate) fn options(settings: &Settings) -> Result<BTreeMap<String, String>, String> {
    use JaasToken::{Sign, Text};
    let mut options = BTreeMap::new();
    let Some(tokens) = settings.get("sasl.jaas.config").map(tokens) else { return Ok(options) };
    let wrong = |expected: &str| Err(format!("`sasl.jaas.config`: expected {expected}"));
    let flags = ["required", "requisite", "sufficient", "optional"];
    let mut rest = match &tokens[..] {
        [Text(_), Text(flag), rest @ ..] if flags.contains(&&*flag.to_lowercase()) => rest,
        _ => return wrong("a login module, and then required, requisite, sufficient or optional"),
    };
    while let [Text(key), Sign('='), Text(value), after @ ..] = rest {
        options.insert(key.clone(), value.clone());
        rest = after;
    }
    match rest {
        [Sign(';')] => Ok(options),
        [] => wrong("`;` at the end, outside of comments"),
        [Sign(';'), ..] => wrong("one login module, and nothing after its `;`"),
        _ => wrong(&format!("NAME=\"VALUE\" as option {}. Numbers and signs need quotes", options.len() + 1)),
    }
}

fn tokens(mut rest: &str) -> Vec<JaasToken> {
    let is_letter = |it: char| it.is_ascii_alphabetic() || "_$".contains(it) || it >= '\u{a0}';
    let mut tokens = Vec::new();
    while let Some(next) = rest.chars().next() {
        let after = &rest[next.len_utf8()..];
        rest = match next {
            '\0'..=' ' => after,
            '/' if after.starts_with('*') => after[1..].split_once("*/").map_or("", |it| it.1),
            // A single slash begins a comment, too.
            '/' => after.trim_start_matches(|it| !matches!(it, '\n' | '\r')),
            '"' | '\'' => {
                let (text, after) = quoted(after, next);
                tokens.push(JaasToken::Text(text));
                after
            }
            _ if is_letter(next) => {
                let after =
                    after.trim_start_matches(|it| is_letter(it) || matches!(it, '0'..='9' | '.' | '-'));
                tokens.push(JaasToken::Text(rest[..rest.len() - after.len()].into()));
                after
            }
            _ => {
                tokens.push(JaasToken::Sign(next));
                after
            }
        };
    }
    tokens
}

/// The text up to the closing quote or the end of the line, and what follows it.
fn quoted(text: &str, quote: char) -> (String, &str) {
    let (mut value, mut chars) = (String::new(), text.chars());
    while let Some(next) = chars.next().filter(|it| ![quote, '\n', '\r'].contains(it)) {
        value.push(match if next == '\\' { chars.next() } else { None } {
            Some(first @ '0'..='7') => {
                let mut code = first as u8 - b'0';
                for _ in 0..if first <= '3' { 2 } else { 1 } {
                    let Some(digit @ b'0'..=b'7') = chars.as_str().bytes().next() else { break };
                    code = 8 * code + (digit - b'0');
                    chars.next();
                }
                code.into()
            }
            // These letters stand for the codes from 7 to 13.
            Some(letter) => "abtnvfr".find(letter).map_or(letter, |nth| (7 + nth as u8).into()),
            None => next,
        });
    }
    (value, chars.as_str())
}
