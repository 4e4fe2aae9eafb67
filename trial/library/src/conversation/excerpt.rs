//! Chooses the rows that matter most around the decisive moments of a failure.

use std::{cmp::Reverse, collections::BTreeMap};

use trial_model::units::NodeId;

use super::{EventMark, Row, RowKind};

/// A row below this score is left out, even if there is room.
const LEAST: i64 = 36;

/// At most `most` rows, in their order. `moments` has each decisive event with its program, the most important first.
pub fn excerpt(rows: &[Row], moments: &[(NodeId, EventMark)], most: usize) -> Vec<Row> {
    let score = |row: &Row| {
        let nearness = moments.iter().zip(0..).map(|(it, rank)| nearness(row, *it) - 3 * rank);
        let insists = if row.is_trouble { 3 * i64::from(row.times.ilog2()) } else { 0 };
        i64::from(row.weight) + insists + nearness.max().unwrap_or(0).max(0)
    };
    let mut scored: Vec<(i64, usize)> =
        rows.iter().map(score).zip(0..).filter(|it| rows[it.1].weight > 0).collect();
    scored.sort_by_key(|it| Reverse(*it));
    // Each further row of a sort says less.
    let mut seen: BTreeMap<_, i64> = BTreeMap::new();
    for (score, place) in &mut scored {
        let row = &rows[*place];
        let before = seen.entry((row.kind, row.is_trouble, row.text.split(' ').next())).or_default();
        *score -= *before * if row.kind == RowKind::Print { 8 } else { 5 };
        *before += 1;
    }
    scored.sort_by_key(|it| Reverse(*it));
    let mut chosen: Vec<usize> = scored.iter().take(most).filter(|it| it.0 >= LEAST).map(|it| it.1).collect();
    chosen.sort_unstable();
    chosen.into_iter().map(|it| rows[it].clone()).collect()
}

/// Up to 40 for a row that begins or ends at the moment, and nothing half a minute from it. Its own row has more.
fn nearness(row: &Row, (node, moment): (NodeId, EventMark)) -> i64 {
    if [row.first, row.last].contains(&moment) {
        return 70;
    }
    let apart = row.first.at.0.abs_diff(moment.at.0).min(row.last.at.0.abs_diff(moment.at.0));
    let near = 40 - 4 * i64::from((apart / 30_000_000 + 1).ilog2());
    let near = if (row.first..row.last).contains(&moment) { near.max(15) } else { near };
    let is_of_other = row.node != Some(node) && !matches!(row.kind, RowKind::Fault | RowKind::Cluster);
    if is_of_other { near / 3 } else { near }
}
