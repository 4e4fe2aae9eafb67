//! Splits texts into patterns and numbers.

pub use crate::escape::visible::visible;

/// The character that stands for a number in a pattern. For a number with leading zeros, the character's code is the
/// number's length instead, from 2 to 14.
const NUMBER: char = '\u{1}';
/// Longer numbers stay in the pattern: a page cannot calculate with them.
const LONGEST: usize = 14;

/// Splits a visible text into a pattern and its numbers: `@220..221 epoch 4` into `@_.._ epoch _` and 220, 221, 4.
/// Texts of the same kind share few patterns, so they take little room.
pub fn split(text: &str, pattern: &mut String, numbers: &mut Vec<u64>) {
    pattern.clear();
    let mut rest = text;
    while let Some(at) = rest.bytes().position(|byte| byte.is_ascii_digit()) {
        pattern.push_str(&rest[..at]);
        rest = &rest[at..];
        let length = rest.bytes().position(|byte| !byte.is_ascii_digit()).unwrap_or(rest.len());
        let digits = &rest[..length];
        rest = &rest[length..];
        match digits.parse() {
            Ok(number) if length <= LONGEST => {
                numbers.push(number);
                let padded = length > 1 && digits.starts_with('0');
                pattern.push(if padded { char::from(length as u8) } else { NUMBER });
            }
            _ => pattern.push_str(digits),
        }
    }
    pattern.push_str(rest);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What the page does to show a text.
    fn joined(pattern: &str, numbers: &[u64]) -> String {
        let mut numbers = numbers.iter();
        let mut next = |width: usize| format!("{:0width$}", numbers.next().expect("one for each place"));
        pattern.chars().map(|c| if c < '\u{f}' { next(c as usize) } else { c.to_string() }).collect()
    }

    #[test]
    fn a_text_comes_back_from_its_pattern_and_numbers() {
        let (mut pattern, mut numbers) = (String::new(), Vec::new());
        for text in ["orders-0 @220..221 epoch 4", "\"p1/000090\" 0 00", "", "é12345678901234567890→7", "1"]
        {
            numbers.clear();
            split(text, &mut pattern, &mut numbers);
            assert_eq!(joined(&pattern, &numbers), text);
        }
    }
}
