//! Splits a `command` or `entrypoint` that is one text into words, as Compose does. No shell reads it.

/// `None` if Compose rejects the line. Outside quotes, the first of `;`, `&`, `|`, `<` and `>` ends it.
pub(super) fn command_words(line: &str) -> Option<Vec<String>> {
    let mut all = Vec::new();
    // `closer` ends the quotes, the backticks or the `$(` that are open. The last two stay as they are written.
    let (mut word, mut closer): (Option<String>, Option<char>) = (None, None);
    let mut rest = line.chars();
    while let Some(c) = rest.next() {
        let taken = match (c, closer) {
            ('\\', None | Some('"')) => match rest.next()? {
                'n' => '\n',
                't' => '\t',
                escaped => escaped,
            },
            ('\\', Some('`' | ')')) => {
                word.get_or_insert_default().push(c);
                rest.next()?
            }
            ('"' | '\'', _) if closer.is_none_or(|it| it == c) => {
                closer = closer.xor(Some(c));
                word.get_or_insert_default();
                continue;
            }
            ('`', None | Some('`')) | (')', Some(')')) => {
                closer = closer.xor(Some(c));
                c
            }
            ('(', None) if word.as_ref().is_some_and(|it| it.ends_with('$') && !it.ends_with("\\$")) => {
                closer = Some(')');
                c
            }
            ('(' | ')', None | Some(')')) => return None,
            (';' | '&' | '|' | '<' | '>', None) => {
                // The 2 of `2>&1` is no word.
                word.take_if(|it| c == '>' && !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_digit()));
                break;
            }
            (' ' | '\t' | '\r' | '\n', None) => {
                all.extend(word.take());
                continue;
            }
            _ => c,
        };
        word.get_or_insert_default().push(taken);
    }
    all.extend(word);
    closer.is_none().then_some(all)
}
