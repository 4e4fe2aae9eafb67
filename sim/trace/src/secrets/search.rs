//! Finds secrets in a text: as they are, escaped for JSON, URLs or HTML, in base64 or hex, or cut off.

use std::{collections::BTreeSet, ops::Range};

use base64::prelude::{BASE64_STANDARD_NO_PAD, BASE64_URL_SAFE_NO_PAD, Engine};
use rustc_hash::FxHashMap;
use trial_model::printable::picture;

/// So many characters of a secret are hidden before a cut. Fewer tell little, and begin many words.
pub const BEFORE_CUT: usize = 4;
/// The same before `...`, with which a program may also end a sentence.
const BEFORE_DOTS: usize = 12;
/// Tools wrap base64 into lines, so it is found by overlapping pieces of this length.
const PIECE: usize = 16;
/// The bytes with which an escape begins.
const ESCAPES: [u8; 3] = *b"\\%&";

/// Whether a text may have gone on.
#[derive(Clone, Copy, PartialEq)]
pub enum TextEnd {
    Whole,
    Cut,
}

/// A secret in a text.
pub struct Occurrence {
    pub place: Range<usize>,
    /// The index of the secret.
    pub secret: usize,
}

/// A text that shows a secret. A space in it stands for any white space.
struct Pattern {
    text: String,
    secret: usize,
}

pub struct Search {
    patterns: Vec<Pattern>,
    /// Whether a pattern may begin with this byte.
    may_begin: [bool; 256],
    /// The patterns that begin with two letters or digits, which no encoder escapes.
    by_pair: FxHashMap<[u8; 2], Vec<usize>>,
    /// The other patterns, by each byte with which they may begin.
    by_byte: FxHashMap<u8, Vec<usize>>,
}

impl Search {
    pub fn of<'a>(secrets: impl Iterator<Item = &'a str>) -> Search {
        let (patterns, by_pair, by_byte) = Default::default();
        let (mut search, mut seen) =
            (Search { patterns, may_begin: [false; 256], by_pair, by_byte }, BTreeSet::new());
        for (secret, value) in secrets.enumerate() {
            for text in forms(value).into_iter().filter(|it| seen.insert(it.clone())) {
                search.add(Pattern { text, secret });
            }
        }
        search
    }

    fn add(&mut self, pattern: Pattern) {
        let &[first, second, ..] = pattern.text.as_bytes() else { return };
        let nth = self.patterns.len();
        self.patterns.push(pattern);
        self.may_begin[usize::from(first)] = true;
        if first.is_ascii_alphanumeric() && second.is_ascii_alphanumeric() {
            return self.by_pair.entry([first, second]).or_default().push(nth);
        }
        for byte in ESCAPES.into_iter().filter(|_| !first.is_ascii_alphanumeric()).chain([first]) {
            self.may_begin[usize::from(byte)] = true;
            self.by_byte.entry(byte).or_default().push(nth);
        }
    }

    /// The occurrences in their order. Those that overlap become one, with the secret that begins first.
    pub fn find(&self, text: &[u8], end: TextEnd) -> Vec<Occurrence> {
        let mut found: Vec<Occurrence> = Vec::new();
        for (at, pair) in text.windows(2).enumerate().filter(|(_, pair)| self.may_begin[usize::from(pair[0])])
        {
            let candidates = self.by_pair.get(pair).into_iter().chain(self.by_byte.get(&pair[0])).flatten();
            let occurrences = candidates.filter_map(|nth| self.patterns[*nth].at(text, at, end));
            let Some(longest) = occurrences.min_by_key(|it| std::cmp::Reverse(it.place.end)) else {
                continue;
            };
            match found.last_mut().filter(|last| at < last.place.end) {
                Some(last) => last.place.end = last.place.end.max(longest.place.end),
                None => found.push(longest),
            }
        }
        found
    }
}

impl Pattern {
    fn at(&self, text: &[u8], at: usize, end: TextEnd) -> Option<Occurrence> {
        let plain = self.text.bytes().take_while(u8::is_ascii_alphanumeric).take(BEFORE_CUT).count();
        if !text[at..].starts_with(&self.text.as_bytes()[..plain]) {
            return None;
        }
        let place = at..at + self.length_in(&text[at..], end)?;
        // A number is not found inside another one, such as an offset or a time.
        let is_in_number = self.text.bytes().all(|it| it.is_ascii_digit())
            && (matches!(text[..at], [.., b'0'..=b'9'] | [.., b'0'..=b'9', b'.'])
                && !matches!(text[..at], [.., b'%', _, _])
                || text.get(place.end).is_some_and(u8::is_ascii_digit));
        (!is_in_number).then_some(Occurrence { place, secret: self.secret })
    }

    /// How many bytes at the start of `text` spell the pattern, or its beginning up to a cut.
    fn length_in(&self, text: &[u8], end: TextEnd) -> Option<usize> {
        // There may be several: `%25` is a percent sign, or that and two digits.
        let (mut lengths, mut next, mut until_cut) = (vec![0], Vec::new(), None);
        for (done, character) in self.text.chars().enumerate() {
            for &length in &lengths {
                let rest = &text[length..];
                let is_cut = rest.starts_with("…".as_bytes()) || rest.is_empty() && end == TextEnd::Cut;
                if done >= BEFORE_CUT && is_cut || done >= BEFORE_DOTS && rest.starts_with(b"...") {
                    until_cut = Some(length);
                }
                next.extend(spellings(character, rest).into_iter().flatten().map(|more| length + more));
            }
            if next.is_empty() {
                return until_cut;
            }
            next.sort_unstable();
            next.dedup();
            std::mem::swap(&mut lengths, &mut next);
            next.clear();
        }
        lengths.pop()
    }
}

/// The texts that show a value.
fn forms(value: &str) -> Vec<String> {
    let hex: String = value.bytes().map(|it| format!("{it:02x}")).collect();
    let mut all = vec![Vec::from_iter(value.split_whitespace()).join(" "), hex.to_uppercase(), hex];
    // In `user:password`, the password may begin at each of the three bytes of a group.
    for before in 0..3 {
        let bytes = [&[0; 2][..before], value.as_bytes()].concat();
        for engine in [BASE64_STANDARD_NO_PAD, BASE64_URL_SAFE_NO_PAD] {
            let encoded = engine.encode(&bytes);
            // The other characters also have bits of the neighbours.
            let own = &encoded[(before * 8).div_ceil(6)..bytes.len() * 8 / 6];
            let last = own.len().saturating_sub(PIECE);
            let starts = (0..last).step_by(PIECE / 2).chain([last]);
            all.extend(starts.map(|start| own[start..own.len().min(start + PIECE)].to_owned()));
        }
    }
    all
}

/// The length of each way in which the start of `text` spells a character.
fn spellings(character: char, text: &[u8]) -> [Option<usize>; 4] {
    let plain = literal(character, text);
    match character {
        _ if character.is_ascii_alphanumeric() => [plain, None, None, None],
        ' ' => {
            let white = |rest: &[u8]| {
                let spelled =
                    |it| literal(it, rest).or_else(|| escaped(it, rest, 0)).or_else(|| escaped(it, rest, 1));
                [' ', '\t', '\r', '\n', '+'].into_iter().find_map(spelled)
            };
            let ends = std::iter::successors(white(text), |end| Some(end + white(&text[*end..])?));
            [white(text), ends.last(), None, None]
        }
        '\\' => {
            let repeated = |count: usize| text.starts_with(&[b'\\'; 4][..count]).then_some(count);
            [plain, repeated(2), repeated(4), escaped('\\', text, 0).or_else(|| escaped('\\', text, 1))]
        }
        _ => {
            // SQL and CSV double a quote, and a shell leaves its quotes for one.
            let quoted = match (character, text) {
                ('\'', [b'\'', b'\\', b'\'', b'\'', ..]) => Some(4),
                ('\'', [b'\'', b'\'', ..]) | ('"', [b'"', b'"', ..]) => Some(2),
                _ => None,
            };
            [plain, escaped(character, text, 0), escaped(character, text, 1), quoted]
        }
    }
}

/// The character itself, or the picture that reports show for it.
fn literal(character: char, text: &[u8]) -> Option<usize> {
    let begins = |it: &char| text.starts_with(it.encode_utf8(&mut [0; 4]).as_bytes());
    [character].into_iter().chain(picture(character)).find(begins).map(char::len_utf8)
}

/// The length of the escape for a character. A URL inside a URL has a `nesting` of 1.
fn escaped(character: char, text: &[u8], nesting: usize) -> Option<usize> {
    let mut buffer = [0; 4];
    let mut bytes = character.encode_utf8(&mut buffer).bytes();
    let rest = match text.first()? {
        b'%' => {
            let start = &b"%25"[..1 + 2 * nesting];
            bytes.try_fold(text, |rest, byte| after_hex(rest.strip_prefix(start)?, 2, byte.into()))
        }
        b'\\' => {
            let short = match character {
                '\n' => Some('n'),
                '\r' => Some('r'),
                '\t' => Some('t'),
                '\\' => None,
                other => Some(other),
            };
            let unit =
                |rest, unit: &mut u16| after_hex(after_backslashes(rest)?.strip_prefix(b"u")?, 4, *unit);
            let byte =
                |rest, byte: u8| after_hex(after_backslashes(rest)?.strip_prefix(b"x")?, 2, byte.into());
            let rest = after_backslashes(text)?;
            short
                .and_then(|it| Some(&rest[literal(it, rest)?..]))
                .or_else(|| character.encode_utf16(&mut [0; 2]).iter_mut().try_fold(text, unit))
                .or_else(|| bytes.try_fold(text, byte))
        }
        b'&' => {
            let end = text.iter().take(10).position(|it| *it == b';')?;
            (entity(str::from_utf8(&text[1..end]).ok()?)? == character).then(|| &text[end + 1..])
        }
        _ => None,
    };
    Some(text.len() - rest?.len())
}

/// JSON inside JSON has several.
fn after_backslashes(text: &[u8]) -> Option<&[u8]> {
    let count = text.iter().take(7).take_while(|it| **it == b'\\').count();
    (count > 0).then(|| &text[count..])
}

/// What follows this number, if the text begins with its hexadecimal digits.
fn after_hex(text: &[u8], digits: usize, number: u16) -> Option<&[u8]> {
    let (own, rest) = text.split_at_checked(digits)?;
    (u16::from_str_radix(str::from_utf8(own).ok()?, 16) == Ok(number)).then_some(rest)
}

/// The character that `&NAME;` stands for in HTML.
fn entity(name: &str) -> Option<char> {
    match name {
        "amp" => Some('&'),
        "lt" => Some('<'),
        "gt" => Some('>'),
        "quot" => Some('"'),
        "apos" => Some('\''),
        _ => match name.strip_prefix("#x") {
            Some(hex) => char::from_u32(u32::from_str_radix(hex, 16).ok()?),
            None => char::from_u32(name.strip_prefix('#')?.parse().ok()?),
        },
    }
}
