//! Words of commands that readers paste into a shell: bash, zsh or fish.

use std::path::Path;

use trial_model::printable::picture;

/// A word, quoted if a shell needs it. It has no control characters, so it can be printed.
pub fn word(word: &str) -> String {
    of_bytes(word.as_bytes())
}

/// A path as an argument. A path that begins with a dash gets `./` in front: it would be taken for an option.
pub fn path(path: impl AsRef<Path>) -> String {
    let bytes = path.as_ref().as_os_str().as_encoded_bytes();
    match bytes.first() {
        Some(b'-') => of_bytes(&[b"./", bytes].concat()),
        _ => of_bytes(bytes),
    }
}

fn of_bytes(bytes: &[u8]) -> String {
    let Ok(text) = str::from_utf8(bytes) else { return printed(bytes) };
    let is_plain = |c: char| c.is_alphanumeric() || "._-/=:@%+,".contains(c);
    // zsh replaces `=ls` by the path of that program.
    if !text.is_empty() && !text.starts_with(['=', '%']) && text.chars().all(is_plain) {
        text.into()
    } else if text.contains(is_invisible) {
        printed(bytes)
    } else {
        // Quotes and backslashes stand outside the quotes: within them, fish reads `\\` as one backslash, other shells as
        // two.
        let quoted = |c: char| if matches!(c, '\'' | '\\') { format!("'\\{c}'") } else { c.into() };
        format!("'{}'", text.chars().map(quoted).collect::<String>())
    }
}

/// Characters that a terminal does not show, or that would change the text around them.
fn is_invisible(c: char) -> bool {
    picture(c).is_some() || matches!(c, '\u{200b}'..='\u{200d}' | '\u{2060}' | '\u{feff}')
}

/// The word as `printf` writes it. No other form of control characters and of broken UTF-8 works in all three shells.
fn printed(bytes: &[u8]) -> String {
    let mut format = String::new();
    let octal = |bytes: &[u8]| bytes.iter().map(|byte| format!("\\{byte:03o}")).collect::<String>();
    for chunk in bytes.utf8_chunks() {
        for c in chunk.valid().chars() {
            // `printf` takes a dash at the beginning for an option.
            let is_plain = c.is_alphanumeric() || "._/=:@+, ".contains(c) || c == '-' && !format.is_empty();
            if is_plain { format.push(c) } else { format += &octal(c.encode_utf8(&mut [0; 4]).as_bytes()) }
        }
        format += &octal(chunk.invalid());
    }
    if bytes.ends_with(b"\n") {
        // `$(..)` drops line ends at the end. This form does not work in fish.
        return format!("$'{format}'");
    }
    format!("\"$(printf '{format}')\"")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_quoted_where_a_shell_needs_it() {
        assert_eq!(word("target/trial/größe"), "target/trial/größe");
        assert_eq!(word("out dir/it's"), r"'out dir/it'\''s'");
        assert_eq!(word(r"a\b"), r"'a'\\'b'");
        assert_eq!((word(""), word("=ls"), word("a=ls")), ("''".into(), "'=ls'".into(), "a=ls".into()));
        assert_eq!((path("-v"), path("a b")), ("./-v".into(), "'a b'".into()));
    }

    #[test]
    fn control_characters_are_written_by_printf() {
        assert_eq!(word("a\n\u{1b}[1m'!"), r#""$(printf 'a\012\033\1331m\047\041')""#);
        assert_eq!(word("o\u{2066}"), r#""$(printf 'o\342\201\246')""#);
        assert_eq!(word("-\u{7}-"), r#""$(printf '\055\007-')""#);
        assert_eq!(word("a\n"), r"$'a\012'");
    }

    #[cfg(unix)]
    #[test]
    fn a_path_may_have_any_bytes() {
        use std::os::unix::ffi::OsStrExt;
        let name = std::ffi::OsStr::from_bytes(b"a\xff/b");
        assert_eq!(path(name), r#""$(printf 'a\377/b')""#);
    }

    /// Each shell that is installed reads each word as it was. There is always `sh`.
    #[cfg(unix)]
    #[test]
    fn shells_read_the_words_as_they_were() {
        use std::{os::unix::ffi::OsStrExt, process::Command};
        let words: [&[u8]; 12] = [
            b"plain/x.json",
            b"=ls",
            b"%self",
            b"~/a",
            b"a b\\c\\\\d\\",
            b"it's \"$(ls)\" `ls` $HOME !! {a,b} *?[x] #1 & ; | < > ^",
            b"a\n::error::b\x1b[31m\x07%d\\",
            b"-\n-",
            "o\u{2066}/größe 数".as_bytes(),
            b"a\xff\xfe/\xc3",
            b"\t",
            b"(a) = [b]",
        ];
        let mut tried = 0;
        for shell in ["sh", "bash", "zsh", "fish"] {
            if Command::new(shell).arg("-c").arg("exit").status().is_err() {
                continue;
            }
            tried += 1;
            for bytes in words {
                let command = format!("printf %s {}", of_bytes(bytes));
                let done =
                    Command::new(shell).arg("-c").arg(&command).output().expect("the shell can be started");
                let [read, was] = [&done.stdout[..], bytes].map(std::ffi::OsStr::from_bytes);
                assert_eq!(read, was, "{shell}: {command}");
            }
        }
        assert!(tried > 0);
    }
}
