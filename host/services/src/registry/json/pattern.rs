//! Whether Java accepts a regular expression. Rust's libraries lack lookarounds and backreferences, so they cannot tell.

/// The letters that may follow a backslash.
const ESCAPES: &str = "abcdefhknprstuvwxzABDEGHNPQRSVWXZ";

pub fn check(pattern: &str) -> Result<(), &'static str> {
    let (mut rest, mut groups, mut may_repeat) = (pattern, 0_usize, false);
    while let Some(letter) = take(&mut rest) {
        match letter {
            '\\' => drop(escape(&mut rest)?),
            '[' => class(&mut rest)?,
            '(' => {
                groups += 1;
                group_kind(&mut rest)?;
            }
            ')' => groups = groups.checked_sub(1).ok_or("a group is not opened")?,
            '*' | '+' | '?' if !may_repeat => return Err("there is nothing to repeat"),
            '{' => count(&mut rest)?,
            _ => {}
        }
        if "*+?{".contains(letter) {
            rest = rest.strip_prefix(['?', '+']).unwrap_or(rest);
        }
        may_repeat = !"*+?{(|".contains(letter);
    }
    if groups == 0 { Ok(()) } else { Err("a group is not closed") }
}

fn take(rest: &mut &str) -> Option<char> {
    let letter = rest.chars().next()?;
    *rest = &rest[letter.len_utf8()..];
    Some(letter)
}

/// Returns the character, if the escape plainly stands for one.
fn escape(rest: &mut &str) -> Result<Option<char>, &'static str> {
    match take(rest).ok_or("it ends with a backslash")? {
        'Q' => *rest = rest.split_once("\\E").map_or("", |it| it.1),
        'p' | 'P' | 'x' | 'N' | 'b' if rest.starts_with('{') => {
            *rest = rest.split_once('}').ok_or("a brace is not closed")?.1;
        }
        letter @ ('u' | 'x') => {
            let (digits, after) =
                rest.split_at_checked(if letter == 'u' { 4 } else { 2 }).unwrap_or_default();
            *rest = after;
            return u32::from_str_radix(digits, 16)
                .map(char::from_u32)
                .map_err(|_| "an escape lacks its digits");
        }
        letter if letter.is_ascii_alphabetic() && !ESCAPES.contains(letter) => {
            return Err("an escape is unknown");
        }
        letter if !letter.is_ascii_alphanumeric() => return Ok(Some(letter)),
        _ => {}
    }
    Ok(None)
}

/// Reads to the end of a class, which may contain others.
fn class(rest: &mut &str) -> Result<(), &'static str> {
    let (mut depth, mut is_first, mut last, mut range_start) = (1_usize, true, None, None);
    while depth > 0 {
        if is_first {
            *rest = rest.strip_prefix('^').unwrap_or(rest);
        }
        let letter = take(rest).ok_or("a class is not closed")?;
        let member = match letter {
            '[' => {
                depth += 1;
                None
            }
            ']' if !is_first => {
                depth -= 1;
                None
            }
            '-' if last.is_some() && !rest.starts_with([']', '[']) => {
                range_start = last.take();
                continue;
            }
            '\\' => escape(rest)?,
            _ => Some(letter),
        };
        if range_start.zip(member).is_some_and(|(start, end)| start > end) {
            return Err("a range ends before it begins");
        }
        (last, is_first) = (member.filter(|_| range_start.is_none()), letter == '[');
        range_start = None;
    }
    Ok(())
}

/// Reads what follows the parenthesis of a special group.
fn group_kind(rest: &mut &str) -> Result<(), &'static str> {
    let Some(kind) = rest.strip_prefix('?') else { return Ok(()) };
    let named = || {
        let (name, after) = kind.strip_prefix('<')?.split_once('>')?;
        let is_word = name.chars().all(|it| it.is_ascii_alphanumeric());
        (is_word && name.starts_with(|it: char| it.is_ascii_alphabetic())).then_some(after)
    };
    let flagged = || {
        let after = kind.trim_start_matches(|it| "idmsuxUc-".contains(it));
        after.strip_prefix(':').or(after.starts_with(')').then_some(after))
    };
    let plain = ["=", "!", ">", "<=", "<!"].into_iter().find_map(|it| kind.strip_prefix(it));
    *rest = plain.or_else(named).or_else(flagged).ok_or("a kind of group is unknown")?;
    Ok(())
}

fn count(rest: &mut &str) -> Result<(), &'static str> {
    let (range, after) = rest.split_once('}').unwrap_or_default();
    let (least, most) = range.split_once(',').filter(|it| !it.1.is_empty()).unwrap_or_else(|| {
        let only = range.strip_suffix(',').unwrap_or(range);
        (only, only)
    });
    *rest = after;
    let is_valid = matches!((least.parse::<u32>(), most.parse()), (Ok(least), Ok(most)) if least <= most);
    if is_valid { Ok(()) } else { Err("a count in braces is not valid") }
}
