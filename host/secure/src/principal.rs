//! The user of a certificate: its subject as Java writes it (RFC 2253), changed by `ssl.principal.mapping.rules` (KIP-371).

use regex_lite::Regex;
use trial_model::printable::printable;

use crate::{der::elements, x509::X509};

/// The subject of a certificate: `CN=alice,O=Shop`. `None` if the certificate is damaged.
pub(crate) fn subject(certificate: &[u8]) -> Option<String> {
    let subject = X509::parse(certificate).ok()?.subject;
    let part = |set: &Vec<u8>| {
        let pairs = yasna::parse_ber(set, |it| {
            it.collect_set_of(|it| it.read_sequence(|it| Ok((it.next().read_oid()?, it.next().read_der()?))))
        });
        Some(pairs.ok()?.iter().map(|(kind, value)| attribute(kind, value)).collect::<Vec<_>>().join("+"))
    };
    Some(elements(&subject).ok()?.iter().rev().map(part).collect::<Option<Vec<_>>>()?.join(","))
}

fn attribute(kind: &yasna::models::ObjectIdentifier, value: &[u8]) -> String {
    let name = match kind.components()[..] {
        [2, 5, 4, 3] => Some("CN"),
        [2, 5, 4, 6] => Some("C"),
        [2, 5, 4, 7] => Some("L"),
        [2, 5, 4, 8] => Some("ST"),
        [2, 5, 4, 9] => Some("STREET"),
        [2, 5, 4, 10] => Some("O"),
        [2, 5, 4, 11] => Some("OU"),
        [0, 9, 2342, 19_200_300, 100, 1, 1] => Some("UID"),
        [0, 9, 2342, 19_200_300, 100, 1, 25] => Some("DC"),
        _ => None,
    };
    let content = yasna::parse_ber(value, |it| it.read_tagged_der()).ok();
    let Some((name, text)) = name.zip(content.as_ref().and_then(|it| str::from_utf8(it.value()).ok())) else {
        let hex: String = value.iter().map(|byte| format!("{byte:02x}")).collect();
        return format!("{}=#{hex}", name.map_or(kind.to_string(), str::to_owned));
    };
    let mut written = format!("{name}=");
    for (at, letter) in text.char_indices() {
        let is_outer_space = letter == ' ' && (at == 0 || at + 1 == text.len());
        written.extend((",=+<>#;\"\\".contains(letter) || is_outer_space).then_some('\\'));
        written.push(letter);
    }
    written
}

/// `ssl.principal.mapping.rules`. The first rule that matches the whole subject makes the user.
#[derive(Clone, Debug)]
pub(crate) struct MappingRules(Vec<Option<Rule>>);

/// `None` in its place is `DEFAULT`.
#[derive(Clone, Debug)]
struct Rule {
    pattern: Regex,
    replacement: String,
    /// `L` or `U`.
    case: Option<char>,
}

impl MappingRules {
    pub(crate) fn parse(text: &str) -> Result<MappingRules, String> {
        let wrong = |at: &str| {
            format!(
                "`ssl.principal.mapping.rules` has `{}`: expected DEFAULT or RULE:PATTERN/REPLACEMENT/",
                printable(at)
            )
        };
        let form = Regex::new(r"^\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)")
            .map_err(|_| wrong(text))?;
        let group = Regex::new(r"\$(\d)").map_err(|_| wrong(text))?;
        let (mut rest, mut rules) = (text.trim(), Vec::new());
        while !rest.is_empty() {
            let found = form.captures(rest).ok_or_else(|| wrong(rest))?;
            rules.push(match found.get(1) {
                None => None,
                Some(pattern) => Some(Rule {
                    pattern: Regex::new(&format!("^(?:{})$", pattern.as_str()))
                        .map_err(|_| wrong(&found[0]))?,
                    replacement: group.replace_all(&found[2], "$${$1}").replace("\\/", "/"),
                    case: found[3].chars().next(),
                }),
            });
            rest = &rest[found[0].len()..];
        }
        Ok(MappingRules(rules))
    }

    /// The user of a subject. `None` if no rule matches.
    pub(crate) fn user(&self, subject: &str) -> Option<String> {
        self.0.iter().find_map(|rule| {
            let Some(Rule { pattern, replacement, case }) = rule else { return Some(subject.to_owned()) };
            let user = pattern.is_match(subject).then(|| pattern.replace(subject, replacement))?;
            Some(match case {
                Some('L') => user.to_lowercase(),
                Some(_) => user.to_uppercase(),
                None => user.into_owned(),
            })
        })
    }
}
