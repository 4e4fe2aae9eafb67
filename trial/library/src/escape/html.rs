//! Text in HTML.

use super::visible::visible;

/// Text between tags, or in a quoted attribute. Characters that a page does not show become visible; line ends stay.
pub fn text(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\n' => out.push('\n'),
            c => out.push_str(&visible(c.encode_utf8(&mut [0; 4]))),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::text;

    #[test]
    fn text_stays_text() {
        assert_eq!(
            text("größe\n</pre><b a=\"1\">&\u{1b}"),
            "größe\n&lt;/pre&gt;&lt;b a=&quot;1&quot;&gt;&amp;␛"
        );
        assert_eq!(text("a\u{202e}b"), "a⟨U+202E⟩b");
    }
}
