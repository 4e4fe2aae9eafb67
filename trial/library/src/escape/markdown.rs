//! Text in Markdown, as GitHub and GitLab read it.
//!
//! A backslash keeps neither from linking `@name`, `#1` or an address. Code does.

use trial_model::printable::{picture, printable};

/// Text as code, on one line.
pub fn code(text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    let (text, fence) = (printable(text), fence(text, 1));
    // The spaces keep a backquote of the text apart from those around it, and do not show.
    let space = if text.starts_with(['`', ' ']) || text.ends_with(['`', ' ']) { " " } else { "" };
    format!("{fence}{space}{text}{space}{fence}")
}

/// Text as code in a cell of a table, where a `|` would begin the next cell.
pub fn cell(text: &str) -> String {
    code(text).replace('|', "\\|")
}

/// A sentence that may contain names. Words with a meaning in Markdown become code, and what stands in backquotes.
pub fn sentence(text: &str) -> String {
    let text = printable(text);
    let parts: Vec<&str> = text.split('`').collect();
    let (last, mut out) = (parts.len() - 1, String::new());
    for (nth, part) in parts.iter().enumerate() {
        let part = match (nth % 2 == 1, nth == last) {
            (false, _) => words(part, nth == 0),
            (true, false) => code(part),
            // A single backquote.
            (true, true) => format!("{} {}", code("`"), words(part, false)),
        };
        // Backquotes that touch each other would mean something else.
        let gap = if out.ends_with('`') && part.starts_with('`') { " " } else { "" };
        out += &format!("{gap}{part}");
    }
    out
}

fn words(text: &str, is_beginning: bool) -> String {
    let words = text.split(' ').enumerate().map(|(nth, word)| {
        // At the beginning of a paragraph, `-` and `1.` make a list of it, and `=` a heading.
        let number = word.strip_suffix(['.', ')']).unwrap_or("a");
        let is_mark = word.chars().all(|c| "-+=".contains(c)) || number.chars().all(|c| c.is_ascii_digit());
        let begins_list = is_beginning && nth == 0 && is_mark;
        let core =
            word.trim_start_matches(['(', '"']).trim_end_matches(['.', ',', ';', ':', '!', '?', ')', '"']);
        if core.is_empty() || (is_plain(core) && !begins_list) {
            return word.to_string();
        }
        let at = word.find(core).unwrap_or(0);
        format!("{}{}{}", &word[..at], code(core), &word[at + core.len()..])
    });
    words.collect::<Vec<_>>().join(" ")
}

/// Lines of text as a block of code.
pub fn block(text: &str) -> String {
    let shown = |c: char| if c == '\n' { c } else { picture(c).unwrap_or(c) };
    let (lines, fence): (String, _) = (text.chars().map(shown).collect(), fence(text, 3));
    let end = if lines.ends_with('\n') { "" } else { "\n" };
    format!("{fence}\n{lines}{end}{fence}\n")
}

/// A block of code that the reader can unfold.
pub fn folded(title: &str, text: &str) -> String {
    format!(
        "<details><summary>{}</summary>\n\n{}</details>\n",
        super::xml::text(&printable(title)),
        block(text)
    )
}

/// More backquotes than stand together in `text`, but at least `least`.
fn fence(text: &str, least: usize) -> String {
    let longest = text.split(|c| c != '`').map(str::len).max().unwrap_or(0);
    "`".repeat(least.max(longest + 1))
}

/// Whether a word means nothing but itself.
fn is_plain(word: &str) -> bool {
    let is_letter = |c: char| c.is_alphanumeric();
    let is_safe = |c: char| is_letter(c) || ".,-/='%(){}+→×·…–—;".contains(c);
    // An underscore between letters is one. Others make text italic.
    let parts: Vec<&str> = word.split('_').collect();
    let are_inside =
        parts.len() == 1 || parts.iter().all(|part| part.starts_with(is_letter) && part.ends_with(is_letter));
    let lower = word.to_lowercase();
    let is_commit = word.len() > 6
        && word.chars().all(|c| c.is_ascii_hexdigit())
        && word.contains(|c: char| c.is_ascii_digit());
    let is_issue =
        lower.strip_prefix("gh-").is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    are_inside
        && parts.iter().all(|part| part.chars().all(is_safe))
        && !is_commit
        && !is_issue
        && !lower.starts_with("www.")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_has_more_backquotes_than_its_text() {
        assert_eq!(
            (code("a b"), code("a`b"), code("`")),
            ("`a b`".into(), "``a`b``".into(), "`` ` ``".into())
        );
        assert_eq!(cell("a|b\nc"), "`a\\|b␊c`");
        assert_eq!(block("a\n```\nb"), "````\na\n```\nb\n````\n");
        assert_eq!(block("\u{1b}a\n"), "```\n␛a\n```\n");
        assert_eq!(folded("<b>", "a"), "<details><summary>&lt;b&gt;</summary>\n\n```\na\n```\n</details>\n");
    }

    #[test]
    fn names_in_a_sentence_stay_text() {
        let plain =
            "2,202 acknowledged records are lost: orders-0, as acked_records_are_readable (epoch 3) says.";
        assert_eq!(sentence(plain), plain);
        for (text, shown) in [
            ("group billing goes back to @250 in orders-0", "group billing goes back to `@250` in orders-0"),
            ("group <b>x</b> @octocat #1, then", "group `<b>x</b>` `@octocat` `#1`, then"),
            ("![a](http://b/c) and (www.x.org)", "`![a](http://b/c`) and (`www.x.org`)"),
            ("a *b* _c_ __init__ ~d~ :e: &amp; a\\b", "a `*b*` `_c_` `__init__` `~d~` `:e`: `&amp`; `a\\b`"),
            ("GH-1 and 0123abc\nx", "`GH-1` and `0123abc␊x`"),
            ("`--set a=_b_` and a` @b", "`--set a=_b_` and a`` ` ``  `@b`"),
            ("- a", "`-` a"),
            ("1. a", "`1`. a"),
        ] {
            assert_eq!(sentence(text), shown);
        }
    }
}
