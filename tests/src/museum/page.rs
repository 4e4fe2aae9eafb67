//! Generates the page of the museum, `MUSEUM.md`.

use std::{fmt::Write as _, path::Path};

use trial_library::museum::{Story, stories};

use super::results::{self, Results, best};

/// The text above the table.
const HEAD: &str = "\
# The museum

[Historical bugs](docs/reference/museum.md) that `--plant` switches on. `trial museum show` tells the story of each, and `cargo museum page`
prints this page.

";

/// The text above the figures.
const LEGEND: &str = "\
A star marks a bug with a scenario in `scenarios/museum/`. The figures are [CPU seconds until the bug is
found](docs/internals/search.md#how-soon-is-a-bug-found). A dash means not measured or not found. The machines differed by a factor of three.

- *With its area* is the median of the best strategy, which is told the bug's area. `scenarios/museum/results.json` has every strategy.
- *Without a hint* is plain `trial fuzz` from one base, for at most 30 s: `scenarios/museum/no-hint.json`.
- A *drill* has the outline of this bug's trigger, so the bug's figures flatter the search. The column is model-labelled.

The search was built with these bugs. [Mutants](docs/internals/search.md#mutants) tell better what it does with a new one.

";

/// The text above the bugs that Kafka still has.
const UNFIXED: &str = "
## Not fixed in Kafka 4.3.1

Every run has these bugs, as Kafka has. Where one breaks a promise, the report says `PASS  but`. Planting them changes nothing.

| bug | ticket | what it breaks | where Kafka has it |
|---|---|---|---|
";

/// The page with the figures that the repository at `root` has. Fails if it has none.
pub fn of_checkout(root: &Path) -> Result<String, String> {
    let read = |name: &str| {
        let file = root.join("scenarios/museum").join(name);
        if file.exists() { results::read(&file) } else { Err(format!("there is no file {}", file.display())) }
    };
    Ok(page(&read("results.json")?, &read("no-hint.json")?))
}

/// The page with the figures of searches that had the hint of the area, and of those that had none.
fn page(results: &Results, no_hint: &Results) -> String {
    let mut page = HEAD.to_owned();
    let (unfixed, stories): (Vec<Story>, Vec<Story>) =
        stories().into_iter().partition(|story| story.unfixed.is_some());
    let found = |results| stories.iter().filter(|story| seconds(results, story).is_some()).count();
    let staged = stories.iter().filter(|story| story.scenario.is_some()).count();
    // Writing to a string does not fail.
    let _ = write!(page, "{} bugs, {staged} with a scenario of their own", stories.len());
    if !results.is_empty() {
        let _ = write!(page, "; {} found by random search from most bases of seeds", found(results));
    }
    if !no_hint.is_empty() {
        let _ = write!(page, ", and {} without a hint", found(no_hint));
    }
    page += ".\n\n";
    page += LEGEND;
    page += "| bug | ticket | what it breaks | drill | with its area | without a hint |\n|---|---|---|---|--:|--:|\n";
    for story in &stories {
        page += &line(story, [results, no_hint]);
    }
    if !unfixed.is_empty() {
        page += UNFIXED;
    }
    for Story { bug, unfixed, .. } in unfixed {
        let place = unfixed.unwrap_or_default();
        let _ = writeln!(page, "| `{bug}` | {} | {} | {place} |", bug.0.ticket(), bug.0.breaks());
    }
    page
}

/// The median time of the strategy that found a bug soonest.
fn seconds(results: &Results, story: &Story) -> Option<f64> {
    results.get(story.bug.0.slug()).and_then(best)?.1.median_cpu_s
}

fn line(story: &Story, results: [&Results; 2]) -> String {
    let bug = story.bug.0;
    let star = if story.scenario.is_some() { " *" } else { "" };
    let times = results.map(|it| seconds(it, story).map_or("-".into(), |seconds| format!("{seconds:.1}")));
    let (drill, times) = (story.drill.as_deref().unwrap_or_default().replace('_', " "), times.join(" | "));
    format!("| `{}`{star} | {} | {} | {drill} | {times} |\n", bug.slug(), bug.ticket(), bug.breaks())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{super::results::StrategyFigures, *};

    #[test]
    fn every_historical_bug_has_a_line_with_its_best_figure() {
        let row =
            StrategyFigures { found_of: (5, 5), median_cpu_s: Some(1.25), ..StrategyFigures::default() };
        let never = StrategyFigures { found_of: (0, 3), budget_s: 30.0, ..StrategyFigures::default() };
        let rows = BTreeMap::from([("swarm".to_owned(), row), ("uniform".to_owned(), never)]);
        let page = page(&Results::from([("truncate-to-local-hw".to_owned(), rows)]), &Results::new());
        assert_eq!(page.lines().filter(|line| line.starts_with("| `")).count(), stories().len());
        assert!(
            page.contains("| KIP-101 | a follower truncates committed records |  | 1.2 | - |\n"),
            "{page}"
        );
        assert!(page.contains("can be elected | slow return | - | - |\n"), "{page}");
        assert!(page.contains("; 1 found by random search"), "{page}");
    }
}
