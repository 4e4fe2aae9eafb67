//! Text in XML.

use trial_model::printable::picture;

/// Text between tags, or in a quoted attribute. Control characters, which XML cannot have, become pictures: `␛`.
pub fn text(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\n' | '\t' => out.push(c),
            '\u{fffe}' | '\u{ffff}' => out.push(char::REPLACEMENT_CHARACTER),
            c => out.push(picture(c).unwrap_or(c)),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::text;

    #[test]
    fn any_text_can_be_written() {
        assert_eq!(text("größe\n\t3"), "größe\n\t3");
        assert_eq!(text("<&\"\u{1b}\u{0}\u{ffff}>"), "&lt;&amp;&quot;␛␀�&gt;");
    }
}
