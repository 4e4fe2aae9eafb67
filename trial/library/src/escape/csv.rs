//! Cells of a table that a spreadsheet opens.

use super::visible::visible;

/// The beginning of a file that a spreadsheet opens as UTF-8. Without it, Excel reads the system's old character set.
pub const BYTE_ORDER_MARK: &str = "\u{feff}";

/// A cell with text, in the format of RFC 4180. An apostrophe marks text that a spreadsheet would take for a formula, a
/// number, a date or a truth value. Control characters become [`visible`], so a row is one line.
pub fn cell(text: &str) -> String {
    let text = visible(text);
    let marked = if looks_like_a_value(text.trim()) { format!("'{text}").into() } else { text };
    match marked.contains([',', '"']) {
        true => format!("\"{}\"", marked.replace('"', "\"\"")),
        false => marked.into(),
    }
}

fn looks_like_a_value(text: &str) -> bool {
    text.starts_with(['=', '+', '-', '@']) || is_number_or_date(text) || is_month_or_truth(text)
}

/// `1-2`, `1e5`, `3.0`, `7:30`, `10 %`.
fn is_number_or_date(text: &str) -> bool {
    let is_part = |c: char| c.is_ascii_digit() || " -/.:,%eE+".contains(c);
    text.starts_with(|c: char| c.is_ascii_digit() || c == '.') && text.chars().all(is_part)
}

/// `mar-1`, `1-march`, `sept2`, `true`. Excel makes dates of such names.
fn is_month_or_truth(text: &str) -> bool {
    const MONTHS: [&str; 12] = [
        "january",
        "february",
        "march",
        "april",
        "may",
        "june",
        "july",
        "august",
        "september",
        "october",
        "november",
        "december",
    ];
    let letters: String = text.chars().filter(char::is_ascii_alphabetic).collect::<String>().to_lowercase();
    let is_rest = |c: char| c.is_ascii_alphanumeric() || " -/.,".contains(c);
    let has_digit = text.contains(|c: char| c.is_ascii_digit());
    let is_month = letters.len() > 2 && MONTHS.iter().any(|month| month.starts_with(&letters));
    ["true", "false"].contains(&text.to_lowercase().as_str())
        || has_digit && is_month && text.chars().all(is_rest)
}

#[cfg(test)]
mod tests {
    use super::cell;

    #[test]
    fn text_stays_text() {
        for text in ["orders-0 @3", "broker-1", "mars-1", "dec", "4 → 5", "3-a", "may be 3, or"] {
            assert!(!cell(text).contains('\''), "{text}");
        }
        assert_eq!(cell("a,\"b\""), "\"a,\"\"b\"\"\"");
        assert_eq!(cell("\ta\r\n\u{1b}[31m\u{202e}"), "␉a␍␊␛[31m⟨U+202E⟩");
        for text in
            ["=1+1", " =1+1", "1-2", "1e5", "3-0", "7", ".5", "7:30", "mar-1", "1-March", "sept2", "TRUE"]
        {
            assert_eq!(cell(text), format!("'{text}"));
        }
    }
}
