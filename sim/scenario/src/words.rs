//! Numbers and times as people read them.

/// A number with a comma between groups of three digits: `58,204`.
pub fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (i, digit) in digits.chars().enumerate() {
        if i > 0 && (digits.len() - i).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

/// A number of records: `1 record`, `3 records`.
pub fn records(number: u64) -> String {
    format!("{} record{}", grouped(number), if number == 1 { "" } else { "s" })
}

/// A number and a noun, with an `s` unless the number is one, and the verb that follows: `1 record is`, `3 records are`.
pub fn are(number: u64, what: &str) -> String {
    let (ending, verb) = if number == 1 { ("", "is") } else { ("s", "are") };
    format!("{} {what}{ending} {verb}", grouped(number))
}

/// Nanoseconds in a suitable unit, rounded: `4.2 ms`, `120 ms`, `8.4 s`, `1,020 s`.
pub fn brief(nanos: u64) -> String {
    let rounded = |unit: u64| nanos.saturating_add(unit / 2) / unit;
    let (tenths_of_milli, milli, tenth, second) = (100_000, 1_000_000, 100_000_000, 1_000_000_000);
    if rounded(tenths_of_milli) < 100 {
        let tenths = rounded(tenths_of_milli);
        format!("{}.{} ms", tenths / 10, tenths % 10)
    } else if rounded(milli) < 1_000 {
        format!("{} ms", rounded(milli))
    } else if rounded(tenth) < 1_000 {
        let tenths = rounded(tenth);
        format!("{}.{} s", tenths / 10, tenths % 10)
    } else {
        format!("{} s", grouped(rounded(second)))
    }
}

/// A moment of the run, to a tenth of a second: `102.1 s`.
pub fn moment(nanos: u64) -> String {
    let tenths = nanos.saturating_add(50_000_000) / 100_000_000;
    format!("{}.{} s", tenths / 10, tenths % 10)
}

/// The first `most` characters of a text. `…` marks the cut, so that the start of a secret before it is redacted.
pub fn shortened(text: &str, most: usize) -> String {
    text.char_indices().nth(most).map_or_else(|| text.into(), |(end, _)| format!("{}…", &text[..end]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_has_a_unit_that_suits_it() {
        let times =
            [420_000, 9_960_000, 9_949_999, 999_400_000, 999_600_000, 8_449_000_000, 1_020_400_000_000];
        let texts = ["0.4 ms", "10 ms", "9.9 ms", "999 ms", "1.0 s", "8.4 s", "1,020 s"];
        assert_eq!(times.map(brief), texts.map(String::from));
        assert_eq!(
            (are(1, "record"), are(2_202, "record")),
            ("1 record is".into(), "2,202 records are".into())
        );
    }
}
