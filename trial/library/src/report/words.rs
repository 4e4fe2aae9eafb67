//! Formats numbers, times, columns and triggers of faults for people.

use trial_model::printable::printable;
pub use trial_sim::words::{are, brief, grouped};

use crate::scenario::file::{EventPattern, Fault, Trigger};

/// A number and a noun, with an `s` unless the number is one: `1 fault`, `3 faults`.
pub fn counted(number: usize, what: &str) -> String {
    format!("{} {what}{}", grouped(number as u64), if number == 1 { "" } else { "s" })
}

/// Nanoseconds as seconds, rounded to the given number of decimals.
pub fn seconds(nanos: u64, decimals: usize) -> String {
    let unit = 10u64.pow(9 - u32::try_from(decimals).unwrap_or(9).min(9));
    let rounded = (nanos + unit / 2) / unit;
    let per_second = 1_000_000_000 / unit;
    match decimals {
        0 => rounded.to_string(),
        _ => format!("{}.{:0decimals$}", rounded / per_second, rounded % per_second),
    }
}

/// Milliseconds of real time, briefly: `0.4s`, `41s`, `10m15s`, `2h05m`.
pub fn clock(millis: u64) -> String {
    let seconds = millis / 1_000;
    match seconds {
        0..10 => format!("{seconds}.{}s", millis / 100 % 10),
        10..60 => format!("{seconds}s"),
        60..3_600 => format!("{}m{:02}s", seconds / 60, seconds % 60),
        _ => format!("{}h{:02}m", seconds / 3_600, seconds / 60 % 60),
    }
}

/// Milliseconds of simulated time in a suitable unit: `12.3 s`, `16 min`, `5.2 h`, `6.9 days`.
pub fn long(millis: u64) -> String {
    let tenths = |of: u64| format!("{}.{}", millis / of, millis * 10 / of % 10);
    match millis / 1_000 {
        0..120 => format!("{} s", tenths(1_000)),
        120..7_200 => format!("{} min", millis / 60_000),
        7_200..172_800 => format!("{} h", tenths(3_600_000)),
        _ => format!("{} days", tenths(86_400_000)),
    }
}

/// The alignment and width of a table's column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Column {
    Left(usize),
    Right(usize),
}

/// A number of bytes in a suitable unit: `812 B`, `41 kB`, `1.2 MB`, `3.4 GB`.
pub fn size(bytes: u64) -> String {
    let tenths = |of: u64| format!("{}.{}", bytes / of, bytes / (of / 10) % 10);
    match bytes {
        0..1_000 => format!("{bytes} B"),
        1_000..1_000_000 => format!("{} kB", bytes / 1_000),
        1_000_000..1_000_000_000 => format!("{} MB", tenths(1_000_000)),
        _ => format!("{} GB", tenths(1_000_000_000)),
    }
}

/// A line of a table. A space separates the columns. Two spaces separate a right-aligned column from a left-aligned
/// column after it: with a single space, the two cells would look like one text.
pub fn table_row<const N: usize>(columns: &[Column; N], cells: [&str; N]) -> String {
    let mut line = String::new();
    let mut previous = None;
    for (column, cell) in columns.iter().zip(cells) {
        line.push_str(match (previous, column) {
            (None, _) => "",
            (Some(Column::Right(_)), Column::Left(_)) => "  ",
            _ => " ",
        });
        line.push_str(&match column {
            Column::Left(width) => format!("{cell:<width$}"),
            Column::Right(width) => format!("{cell:>width$}"),
        });
        previous = Some(*column);
    }
    line + "\n"
}

/// A curve as one line of block characters. With more values than `columns`, neighbours are averaged.
pub(crate) fn sparkline(values: &[u64], columns: usize) -> String {
    const BLOCKS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let together = values.len().div_ceil(columns.max(1)).max(1);
    let means: Vec<u64> =
        values.chunks(together).map(|chunk| chunk.iter().sum::<u64>() / chunk.len() as u64).collect();
    let mut busy: Vec<u64> = means.iter().copied().filter(|it| *it > 0).collect();
    busy.sort_unstable();
    // A catch-up peak must not flatten the outage before it.
    let top = busy.last().map_or(1, |most| (2 * busy[(busy.len() - 1) * 3 / 4]).min(*most));
    let block = |value: &u64| BLOCKS[usize::try_from((value * 7).div_ceil(top)).unwrap_or(7).min(7)];
    means.iter().map(block).collect()
}

/// `text`, cut to at most `columns` characters. An ellipsis marks the cut.
pub fn shortened(text: &str, columns: usize) -> String {
    if text.chars().count() <= columns {
        return text.into();
    }
    let mut out: String = text.chars().take(columns.saturating_sub(1)).collect();
    out.truncate(out.trim_end().len());
    out.push('…');
    out
}

/// The printable words of `text`. A unit stays with its number: `8.4 s`.
fn words(text: &str) -> Vec<String> {
    let mut out: Vec<String> = Vec::new();
    for word in text.split_whitespace().map(printable) {
        let is_unit = matches!(word.trim_end_matches([',', '.', ';', ':']), "s" | "ms" | "%");
        match out.last_mut().filter(|last| is_unit && last.ends_with(|end: char| end.is_ascii_digit())) {
            Some(number) => *number = format!("{number} {word}"),
            None => out.push(word.into_owned()),
        }
    }
    out
}

/// `text`, broken at spaces into at most `lines` lines of at most `columns` characters. What does not fit is cut.
pub fn wrapped(text: &str, columns: usize, lines: usize) -> Vec<String> {
    let mut out: Vec<String> = vec![String::new()];
    for word in &words(text) {
        let last = out.last_mut().expect("the text has at least one line");
        if last.is_empty() {
            last.push_str(word);
        } else if last.chars().count() + 1 + word.chars().count() <= columns {
            last.push(' ');
            last.push_str(word);
        } else {
            out.push(word.into());
        }
    }
    if out.len() > lines {
        let rest = out.split_off(lines - 1).join(" ");
        out.push(rest);
    }
    out.iter().map(|line| shortened(line, columns)).collect()
}

/// The trigger of a fault, as its scenario defines it: `8ms after isr.expand orders-0`.
pub fn trigger(fault: &Fault) -> String {
    let delay = fault.when.delay.map(|delay| format!("{delay} ")).unwrap_or_default();
    match fault.when.trigger() {
        Some(Trigger::At(_)) => {
            let at = fault.when.at.unwrap_or_default();
            let delay = fault.when.delay.map(|delay| format!(" and {delay}")).unwrap_or_default();
            format!("at {at}{delay}")
        }
        Some(Trigger::Event(event)) => {
            format!("{delay}{} {}", if delay.is_empty() { "at" } else { "after" }, pattern(event))
        }
        Some(Trigger::Step(id)) => format!("{delay}{} {id}", if delay.is_empty() { "with" } else { "after" }),
        None => "never".into(),
    }
}

fn pattern(event: &EventPattern) -> String {
    let mut text = match (event.nth, event.every) {
        (Some(1), _) => format!("first {}", event.kind),
        (Some(nth), _) => format!("{} {}", ordinal(nth), event.kind),
        (None, Some(every)) if every > 1 => format!("every {} {}", ordinal(every), event.kind),
        _ => event.kind.to_string(),
    };
    text.extend(event.api.map(|api| format!(" {api}")));
    text.extend(event.error.map(|error| format!(" with {error}")));
    text.extend(event.text.as_ref().map(|part| format!(" with \"{}\"", printable(part))));
    if let Some(partition) = &event.partition {
        text.push_str(&format!(" {partition}"));
    }
    if let Some(node) = &event.node {
        // `coordinator:GROUP` names a group.
        text.push_str(&format!(" of {}", printable(&node.to_string())));
    }
    text.extend(event.from.map(|from| format!(" (from {from} on)")));
    if let Some(after) = &event.after {
        text.push_str(&format!(" (after {after})"));
    }
    text
}

fn ordinal(number: u32) -> String {
    let ending = match (number % 10, number % 100) {
        (_, 11..=13) => "th",
        (1, _) => "st",
        (2, _) => "nd",
        (3, _) => "rd",
        _ => "th",
    };
    format!("{}{ending}", grouped(u64::from(number)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_grouped_and_rounded() {
        assert_eq!(
            (grouped(7), grouped(58_204), grouped(1_000_000)),
            ("7".into(), "58,204".into(), "1,000,000".into())
        );
        assert_eq!(seconds(16_449_000_000, 1), "16.4");
        assert_eq!(seconds(999_999_999, 2), "1.00");
        assert_eq!(ordinal(1_000), "1,000th");
        assert_eq!((ordinal(2), ordinal(12), ordinal(23)), ("2nd".into(), "12th".into(), "23rd".into()));
    }

    #[test]
    fn durations_have_a_suitable_unit() {
        assert_eq!(
            [420, 41_000, 615_000, 7_500_000].map(clock),
            ["0.4s", "41s", "10m15s", "2h05m"].map(String::from)
        );
        assert_eq!(
            [12_345, 960_000, 18_720_000, 600_000_000].map(long),
            ["12.3 s", "16 min", "5.2 h", "6.9 days"].map(String::from)
        );
    }

    #[test]
    fn cells_are_aligned_and_kept_apart() {
        let columns = [Column::Left(4), Column::Right(5), Column::Right(2), Column::Left(3), Column::Left(0)];
        assert_eq!(table_row(&columns, ["a", "12", "3", "b", "the rest"]), "a       12  3  b   the rest\n");
        assert_eq!(table_row(&columns, ["too wide", "1", "2", "b", "c"]), "too wide     1  2  b   c\n");
    }

    #[test]
    fn a_sparkline_keeps_the_shape_of_the_curve() {
        assert_eq!(sparkline(&[0, 5, 10], 10), "▁▅█");
        assert_eq!(sparkline(&[10, 10, 0, 0], 2), "█▁");
        assert_eq!(sparkline(&[10, 10, 0, 900, 10], 10), "▅▅▁█▅");
        assert_eq!(sparkline(&[], 10), "");
    }

    #[test]
    fn text_is_wrapped_at_spaces_and_never_too_wide() {
        assert_eq!(wrapped("one two three four", 9, 2), ["one two", "three fo…"]);
        assert_eq!(wrapped("it took 8.4 s, then 2", 12, 9), ["it took", "8.4 s, then", "2"]);
        assert!(wrapped(&"x".repeat(300), 88, 2).iter().all(|line| line.chars().count() <= 88));
    }
}
