//! Removes the data from a message.

/// The words of a message that identify a failure, at most.
const MOST_WORDS: usize = 32;
/// The text between two words of a format string has at most this many bytes.
const LONGEST_GAP: usize = 80;

/// The words of a message, without those that look like data: numbers, ids, paths, addresses, quoted words, lists and
/// the values of `key=value`.
pub fn words(message: &str) -> Vec<String> {
    let plain = |text: &str| -> Vec<String> {
        let tokens = text.split(|it: char| it.is_whitespace() || ",;:(){}".contains(it));
        let tokens = tokens.map(|token| match token.split_once('=') {
            // An error code or the start of a quoted sentence is no data.
            Some((key, value))
                if value.contains(|it: char| it.is_lowercase() || it.is_numeric())
                    && value.matches('"').count() != 1 =>
            {
                key
            }
            _ => token,
        });
        tokens.filter(|it| !is_data(it)).flat_map(letters).take(MOST_WORDS).collect()
    };
    let words = plain(&without_lists(message));
    if words.iter().any(|it| !is_error(it)) {
        return words;
    }
    // All of `Error: "timeout"` is needed.
    message
        .split_whitespace()
        .filter(|it| !it.contains(char::is_numeric))
        .flat_map(letters)
        .take(MOST_WORDS)
        .collect()
}

fn letters(token: &str) -> impl Iterator<Item = String> {
    token.split(|it: char| !it.is_alphabetic()).filter(|it| !it.is_empty()).map(String::from)
}

fn is_data(token: &str) -> bool {
    let token = token.trim_end_matches(['.', '!', '?']);
    let is_quoted = token.starts_with(['"', '\'', '`', '<']) && token.ends_with(['"', '\'', '`', '>']);
    is_quoted || token.contains(|it: char| it.is_numeric() || "/@".contains(it))
}

/// Removes what stands in square brackets. Those at the beginning are a tag, and stay.
fn without_lists(message: &str) -> String {
    let mut parts = message.split('[');
    let mut text = parts.next().unwrap_or_default().to_string();
    for part in parts {
        let kept = part.split_once(']').filter(|_| !text.is_empty()).map_or(part, |it| it.1);
        text = format!("{text} {kept}");
    }
    text
}

/// Whether a line reports an error. librdkafka's lines begin with `%`, and are about errors that it retries.
pub fn is_error(line: &str) -> bool {
    let is_level = |word: String| ["error", "fatal", "critical"].contains(&word.to_lowercase().as_str());
    !line.starts_with('%') && letters(line).take(5).any(is_level)
}

/// The most words of a message that one line of `source` has in this order, if placeholders stand for the others.
///
/// For `account east is closed`, the line `print(f"account {name} is closed")` gives `account is closed`. A placeholder
/// stands for one word. More words may be the message of another function, which tells two failures apart.
pub fn literal_words<'a>(words: &'a [String], source: &str) -> Option<Vec<&'a str>> {
    // The first word may be data, or a prefix of the runtime.
    let starts = words.iter().enumerate().take(2);
    let found = starts.flat_map(|(first, word)| {
        occurrences(source, word).filter_map(move |at| {
            let mut literal = matched(&words[first..], &source[at..])?;
            if first == 1 && !ends_with_placeholder(&source[..at]) {
                literal.insert(0, &words[0]);
                return is_error(&words[0]).then_some(literal);
            }
            Some(literal)
        })
    });
    found.filter(|it| it.len() >= 2).max_by_key(Vec::len)
}

fn occurrences(text: &str, word: &str) -> impl Iterator<Item = usize> {
    text.match_indices(word).map(|it| it.0).filter(move |at| {
        !text[..*at].ends_with(char::is_alphabetic)
            && !text[at + word.len()..].starts_with(char::is_alphabetic)
    })
}

fn matched<'a>(words: &'a [String], mut source: &str) -> Option<Vec<&'a str>> {
    let (mut literal, mut is_after_data) = (Vec::new(), false);
    for word in words {
        let near =
            source[..source.floor_char_boundary(LONGEST_GAP + word.len())].lines().next().unwrap_or_default();
        let has_placeholder = starts_with_placeholder(near);
        let is_next = |at: &usize| has_placeholder || !near[..*at].contains(char::is_alphabetic);
        match occurrences(near, word).next().filter(is_next) {
            Some(at) => {
                literal.push(word.as_str());
                (source, is_after_data) = (&source[at + word.len()..], false);
            }
            None if has_placeholder && !is_after_data => is_after_data = true,
            None => return None,
        }
    }
    Some(literal)
}

/// `{name}`, `$name`, `%s`, or the end of a string to which a value is added.
fn starts_with_placeholder(text: &str) -> bool {
    let rest = text.trim_start_matches([' ', ':', ',', '(', '[', '#', '=', '@']);
    let goes_on = |after: &str| rest.len() < text.len() || after.trim_start().starts_with([',', '+']);
    rest.starts_with(['{', '$', '%']) || rest.strip_prefix(['"', '\'']).is_some_and(goes_on)
}

fn ends_with_placeholder(text: &str) -> bool {
    let rest = text.trim_end_matches([' ', ':']);
    let variable = rest.trim_end_matches(|it: char| it.is_alphanumeric() || it == '_');
    rest.len() < text.len() && (rest.ends_with(['}', '"', '\'']) || variable.ends_with(['$', '%']))
}

/// The words by which earlier versions told failures apart: those before the first colon, unless they have digits.
pub fn former_gist(line: &str) -> String {
    let words = line.split(':').next().unwrap_or_default().split_whitespace();
    words.filter(|word| !word.contains(|it: char| it.is_ascii_digit())).take(8).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_known_by_its_form() {
        for (message, constant) in [
            ("19 orders are not booked: orders-0 @144", "orders are not booked"),
            ("no receipt for 'east', ann@example.com or [north south]", "no receipt for or"),
            ("commit failed: group=billing code=TIMED_OUT", "commit failed group code TIMED OUT"),
            (r#"{"level":"fatal","msg":"orders are lost","key":"east"}"#, "orders are lost"),
            ("[balance] expected: <east>", "balance expected"),
            ("Error: \"timeout\"", "Error timeout"),
            ("Konto 7 überzogen", "Konto überzogen"),
        ] {
            assert_eq!(words(message).join(" "), constant);
        }
    }

    #[test]
    fn a_plain_word_is_data_only_where_the_source_has_a_placeholder() {
        let literal = |message, source| literal_words(&words(message), source).map(|it| it.join(" "));
        for source in [
            r#"print(f"FAIL account {name} got {n} payments")"#,
            r#"print("FAIL account", name, "got", n, "payments")"#,
            r#"for a in east north; do echo "FAIL account $a got $n payments"; done"#,
            r#"END { print "FAIL account " name " got " n " payments" }"#,
        ] {
            assert_eq!(literal("account east got 2 payments", source).unwrap(), "account got payments");
        }
        let source =
            "log('orders are %s')\nfail('orders are lost')\ndie \"audit failed: $1\"\nfail('sums differ')";
        assert_eq!(literal("orders are lost", source).unwrap(), "orders are lost");
        assert_eq!(literal("audit failed: no receipt", source), None);
        assert_eq!(literal("sums differ again", source), None);
        assert_eq!(literal("daily sums differ", source), None);
    }
}
