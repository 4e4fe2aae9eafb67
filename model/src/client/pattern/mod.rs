//! Regular expressions for topic names.
//!
//! The syntax is that of RE2, as in Kafka's coordinators (KIP-848). It is complete as far as topic names need
//! it: they consist of ASCII letters, digits, `.`, `_` and `-`. A pattern must match the whole name. The time
//! to match is at most proportional to the length of the compiled pattern times the length of the name.
//!
//! `syntax` parses an expression, `matching` compares it with a name.

mod syntax;
mod matching;

use alloc::sync::Arc;

use self::matching::Program;

/// A regular expression for topic names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern(pub Arc<str>);

impl Pattern {
    /// True if RE2 accepts this regular expression, and it is not too large.
    pub fn is_valid(&self) -> bool {
        self.program().is_some()
    }

    /// True if the whole name matches. An invalid expression matches nothing.
    pub fn fits(&self, name: &str) -> bool {
        name.starts_with(self.literal_prefix()) && self.program().is_some_and(|program| program.matches(name))
    }

    /// What every matching name begins with. It rules most names out without parsing.
    fn literal_prefix(&self) -> &str {
        let letters = self.0.bytes().take_while(u8::is_ascii_alphanumeric).count();
        // A quantifier may follow the last letter.
        if self.0.contains('|') { "" } else { &self.0[..letters.saturating_sub(1)] }
    }

    /// As [`fits`](Self::fits), for many names: parses the expression only once.
    pub fn matcher(&self) -> impl Fn(&str) -> bool + use<> {
        let program = self.program();
        move |name| program.as_ref().is_some_and(|program| program.matches(name))
    }

    fn program(&self) -> Option<Program> {
        Program::of(&syntax::parse(&self.0)?)
    }
}

#[cfg(test)]
mod tests {
    use alloc::{format, string::String};

    use super::*;

    #[test]
    fn a_pattern_must_match_the_whole_name() {
        for (pattern, fitting, others) in [
            ("orders", &["orders"][..], &["order", "orders2", ""][..]),
            ("or.*", &["or", "orders"], &["for", "o"]),
            ("a*b|c.", &["b", "aaab", "cx"], &["ab|cx", "c", "a"]),
            (".*.*.*.*.*.*.*.*.*.*.*.*z", &["z", "aaz"], &["aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"]),
            ("", &[""], &["a"]),
            ("abc?", &["ab", "abc"], &["a", "xbc"]),
            ("abc|x", &["abc", "x"], &["abx"]),
            ("a||b", &["a", "", "b"], &["ab"]),
            ("(or|aud)(ders|it)s?", &["orders", "orderss", "audit", "audits"], &["or", "auditss"]),
            ("a+b?c{2}d{1,2}e{2,}", &["accdee", "abccdee", "aaccddeeee"], &["abcdee", "accde"]),
            ("^a$|\\Ab\\z", &["a", "b"], &["ab", ""]),
            ("a^b|a$b", &[], &["ab", "a", "b"]),
            ("[a-cx]+-[^a-c]", &["abcx-d", "x--"], &["d-d", "a-b", "-d"]),
            ("[]a]b|[^]a]c|[a-]d|[+--]e", &["ab", "bc", "-d", "-e"], &["ac", "bb", "bd", "*e"]),
            ("[[:digit:]]+|[[:^alpha:].]x", &["42", "1x", ".x"], &["a", "ax"]),
            ("\\d\\D\\w\\W", &["1a_-", "0-a."], &["aa_-", "1a--"]),
            ("[\\d\\-]+[\\W]", &["1-2.", "--"], &["1a."]),
            ("a\\.b\\Q.*\\E+", &["a.b.*", "a.b.***"], &["axb.*", "a.b.."]),
            ("(?i)or(?-i:D)ers", &["ORDers", "orDERS"], &["ordersd", "orders"]),
            ("(?P<who>a)(?:b)(?<what>c)", &["abc"], &["ab"]),
            ("a\\b-\\b.\\B.", &["a-bc"], &["a-b-", "ab-b"]),
            ("a{,2}|b{x}|{", &["a{,2}", "b{x}", "{"], &["aa", "b"]),
            ("\\x61\\x{62}\\143\\t*", &["abc"], &["ab"]),
            ("\\pL\\p{Lu}\\PN[\\p{Nd}]", &["aBc1"], &["abc1", "aB11"]),
            ("(a*)*(b|)+?", &["", "aaab", "bbb"], &["ba"]),
        ] {
            let it = Pattern(pattern.into());
            assert!(it.is_valid(), "the pattern must be valid: {pattern}");
            for name in fitting {
                assert!(it.fits(name), "the pattern must match the name: {pattern} {name}");
            }
            for name in others {
                assert!(!it.fits(name), "the pattern must not match the name: {pattern} {name}");
            }
        }
    }

    #[test]
    fn an_invalid_expression_matches_nothing() {
        for pattern in [
            "(",
            "a)",
            "[a",
            "[]",
            "*",
            "+a",
            "a**",
            "a+*",
            "|*",
            "(?",
            "(?z)a",
            "(?P<a",
            "(?P<>a)",
            "(?=a)",
            "(?<!a)",
            "[b-a]",
            "[a-\\d]",
            "[[:what:]]",
            "a\\",
            "\\1",
            "\\C",
            "\\Z",
            "\\pX",
            "\\p{What}",
            "\\x",
            "\\x{}",
            "\\x{110000}",
            "a{1001}",
            "a{2,1}",
            "(a{100}){11}",
            "(?i-)a",
            "(?--i)a",
        ] {
            let it = Pattern(pattern.into());
            assert!(!it.is_valid(), "the pattern must be invalid: {pattern}");
            assert!(
                !it.fits(pattern) && !it.fits("a") && !it.fits(""),
                "an invalid pattern must match nothing: {pattern}"
            );
        }
    }

    #[test]
    fn an_expression_that_is_too_large_is_invalid() {
        let deep = format!("{}{}", "(".repeat(1_000), ")".repeat(1_000));
        assert!(!Pattern(deep.into()).is_valid());
        let wide: String = "(a{1000}|b)".repeat(1_000);
        assert!(!Pattern(wide.into()).is_valid());
        let long = "a".repeat(1 << 15);
        assert!(!Pattern(long.as_str().into()).is_valid());
        let it = Pattern("(a?){1000}".into());
        assert!(it.fits(&"a".repeat(249)) && it.matcher()(""));
    }
}
