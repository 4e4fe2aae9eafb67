//! The results of the bench as a table and a chart.

use trial_library::report::words::{Column, table_row};
use trial_model::museum::Bug;
use trial_search::search::{fuzz::StrategyKind, shrink::SEEDS};

use super::{Results, StrategyFigures};

const COLUMNS: [Column; 8] = [
    Column::Left(42),
    Column::Left(9),
    Column::Right(5),
    Column::Right(6),
    Column::Right(8),
    Column::Right(6),
    Column::Right(8),
    Column::Left(0),
];

/// The heads of the columns.
pub fn head() -> String {
    table_row(&COLUMNS, ["bug", "strategy", "found", "runs", "cpu s", "faults", "strength", "first as"])
}

/// The result of a strategy as a row of the table.
pub fn row_text(bug: Bug, manner: StrategyKind, row: &StrategyFigures) -> String {
    let or_none = |text: Option<String>| text.unwrap_or_else(|| "-".into());
    let kind = row.bucket.as_deref().unwrap_or("not found");
    let note = row.note.as_ref().map_or(String::new(), |note| format!("  ({note})"));
    let cells = [
        bug.slug(),
        manner.name(),
        &format!("{}/{}", row.found_of.0, row.found_of.1),
        &or_none(row.median_runs.map(|runs| runs.to_string())),
        &or_none(row.median_cpu_s.map(|seconds| format!("{seconds:.2}"))),
        &or_none(row.faults.map(|faults| faults.to_string())),
        &or_none(row.strength.map(|strength| format!("{strength}/{SEEDS}"))),
        &format!("{kind}{note}"),
    ];
    table_row(&COLUMNS, cells)
}

/// A chart for each strategy: the number of bugs found within a given median CPU time.
pub fn curve(results: &Results, bugs: &[Bug], manners: &[StrategyKind]) -> String {
    const AFTER: [(f64, &str); 7] =
        [(0.1, "0.1"), (0.3, "0.3"), (1.0, "1"), (3.0, "3"), (10.0, "10"), (30.0, "30"), (120.0, "120")];
    let mut text = format!(
        "\nnumber of bugs, of {}, found within this CPU time (median of the base seeds)\n",
        bugs.len()
    );
    for manner in manners {
        let rows = bugs.iter().filter_map(|bug| results.get(bug.slug())?.get(manner.name()));
        let medians: Vec<f64> = rows.filter_map(|row| row.median_cpu_s).collect();
        for (within, shown) in AFTER {
            let many = medians.iter().filter(|seconds| **seconds <= within).count();
            text += &format!("{:<10} {shown:>4} s {many:>3} {}\n", manner.name(), "#".repeat(many));
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chart_is_cumulative() {
        let mut results = Results::new();
        let bug = Bug::ALL[0];
        let found =
            StrategyFigures { found_of: (1, 1), median_cpu_s: Some(2.0), ..StrategyFigures::default() };
        results.entry(bug.slug().into()).or_default().insert("swarm".into(), found);
        let text = curve(&results, &[bug], &[StrategyKind::Swarm]);
        assert!(
            text.contains("   1 s   0 \n") && text.contains("   3 s   1 #\n"),
            "unexpected output:\n{text}"
        );
    }
}
