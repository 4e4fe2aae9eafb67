//! Makes hidden characters visible.

use std::borrow::Cow;

/// Replaces characters that are not visible or change the direction of the text around them: control characters by
/// their pictures (`␛`), others by their code (`⟨U+202E⟩`).
pub fn visible(text: &str) -> Cow<'_, str> {
    if !may_hide(text.as_bytes()) || !text.chars().any(is_hidden) {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len() + 8);
    for c in text.chars() {
        match u32::from(c) {
            code @ 0..0x20 => out.extend(char::from_u32(0x2400 + code)),
            0x7f => out.push('␡'),
            code if is_hidden(c) => out.push_str(&format!("⟨U+{code:04X}⟩")),
            _ => out.push(c),
        }
    }
    Cow::Owned(out)
}

/// Whether the UTF-8 of a text has bytes with which a hidden character begins. Most texts have none, and this is quicker
/// than to look at their characters.
fn may_hide(text: &[u8]) -> bool {
    let may_begin = |at: usize, byte: u8| match byte {
        0..0x20 | 0x7f | 0xc2 | 0xd8 | 0xef | 0xf3 => true,
        0xe2 => matches!(text.get(at + 1), Some(0x80 | 0x81)),
        _ => false,
    };
    text.iter().enumerate().any(|(at, byte)| may_begin(at, *byte))
}

fn is_hidden(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}')
        || matches!(c, '\u{feff}' | '\u{e0000}'..='\u{e007f}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_characters_become_visible() {
        assert_eq!(visible("plain → text"), "plain → text");
        assert_eq!(visible("a\u{1b}[31m\u{202e}b\0\u{7f}\u{9b}"), "a␛[31m⟨U+202E⟩b␀␡⟨U+009B⟩");
    }

    #[test]
    fn no_hidden_character_is_overlooked() {
        for c in char::MIN..=char::MAX {
            assert!(!is_hidden(c) || may_hide(c.encode_utf8(&mut [0; 4]).as_bytes()), "{c:?}");
        }
        assert!(!may_hide("orders-0 221 → 220".as_bytes()));
    }
}
