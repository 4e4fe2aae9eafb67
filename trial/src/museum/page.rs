//! Generates the page of the museum, `MUSEUM.md`.

use std::fmt::Write as _;

use trial_model::museum::Bug;

use super::{
    Story, is_mutant,
    results::{Results, StrategyFigures, best, shrunk},
    sooner, stories,
};

/// The text above the table.
const HEAD: &str = "\
# The museum

Bugs that Kafka, its clients or related projects once had, planted at the same place in Trial's model. Each is one branch
that is off by default and compiled only with the feature `museum`. A scenario that fails with a planted bug passes without
it, under the same seed.

```console
$ cargo trial museum show SLUG                       # its story
$ cargo trial run FILE --plant SLUG                  # a scenario with it; scenarios/museum/ has one for many
$ cargo trial fuzz --plant SLUG --stop-after 1       # look for it in random clusters that have its area
$ cargo trial museum bench --save museum/results.json   # how soon each is found: where the figures come from
$ cargo trial museum page > MUSEUM.md                # this page
```

";

/// The text above the figures.
const LEGEND: &str = "\
| column | meaning |
|---|---|
| bug | a star marks a bug with a scenario, `scenarios/museum/SLUG.scenario.json`, that passes as it is and fails with the bug |
| found | from how many bases of seeds random search found the bug, of those tried |
| CPU s, runs | the median search of the strategy that finds the bug soonest |
| by | that strategy |
| uniform | the median CPU seconds of the baseline, which draws all kinds of fault at random times; `> 120` if it mostly found nothing in that time |
| faults | how many faults the shrunk scenario has, and in brackets how many of 50 other seeds make it fail |

The search is told the bug's area: for a bug of transactions, consumer groups, ZooKeeper, operators, quotas or damaged files,
every cluster has these. Plain `trial fuzz` draws most of them in few clusters, and transactions in none, so it takes longer
or never finds the bug.

A dash means not measured or not found. Below the table, a list explains results with more than four faults or fewer than 40
seeds. The seconds come from several machines, the fastest about three times as fast as the slowest, so only the second table
is a comparison.

";

/// The text above the bugs that Kafka still has.
const UNFIXED: &str = "
## Not fixed in Kafka 4.3.1

Every run has these bugs, as Kafka has. Where one breaks a promise, the report says `PASS  but`. Planting them changes nothing.

| bug | ticket | what it breaks | where Kafka has it |
|---|---|---|---|
";

/// The text above the mutants.
const MUTANTS: &str = "
## Mutants

Invented bugs. Each exists for a check that no historical bug breaks first.

| mutant | what it breaks | caught by |
|---|---|---|
";

/// The page with the figures of `results`.
pub fn page(results: &Results) -> String {
    let mut page = HEAD.to_owned();
    let (unfixed, stories): (Vec<Story>, Vec<Story>) =
        stories().into_iter().partition(|story| story.unfixed.is_some());
    let found = |story: &&Story| row(results, story).is_some_and(|(_, row)| row.median_cpu_s.is_some());
    let staged = stories.iter().filter(|story| story.scenario.is_some()).count();
    // Writing to a string does not fail.
    let _ = write!(page, "{} bugs, {staged} with a scenario of their own", stories.len());
    if !results.is_empty() {
        let found = stories.iter().filter(found).count();
        let _ = write!(page, "; {found} found by random search from most bases of seeds");
    }
    page += ".\n\n";
    page += LEGEND;
    page += "| bug | ticket | area | what it breaks | caught by | found | CPU s | runs | by | uniform | faults |\n";
    page += "|---|---|---|---|---|--:|--:|--:|---|--:|--:|\n";
    for story in &stories {
        page += &line(story, results);
    }
    page += &notes(&stories, results);
    page += &sooner::table(results);
    if !unfixed.is_empty() {
        page += UNFIXED;
    }
    for Story { bug, unfixed, .. } in unfixed {
        let place = unfixed.unwrap_or_default();
        let _ = writeln!(page, "| `{bug}` | {} | {} | {place} |", bug.0.ticket(), bug.0.breaks());
    }
    page += MUTANTS;
    for bug in Bug::ALL.iter().filter(|bug| is_mutant(**bug)) {
        let _ = writeln!(page, "| `{}` | {} | `{}` |", bug.slug(), bug.breaks(), bug.caught_by());
    }
    page
}

/// The strategy that found a bug soonest, with its figures.
fn row<'a>(results: &'a Results, story: &Story) -> Option<(&'a str, &'a StrategyFigures)> {
    results.get(story.bug.0.slug()).and_then(best)
}

fn line(story: &Story, results: &Results) -> String {
    let bug = story.bug.0;
    let best = row(results, story);
    let (by, row) = (best.map(|(by, _)| by), best.map(|(_, row)| row));
    let star = if story.scenario.is_some() { " *" } else { "" };
    let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".into());
    let found = row.map(|row| format!("{}/{}", row.found_of.0, row.found_of.1));
    let median = row.and_then(|row| row.median_cpu_s);
    let runs = row.and_then(|row| row.median_runs).map(|runs| runs.to_string());
    let by = by.filter(|_| median.is_some()).map(str::to_owned);
    let uniform = results.get(bug.slug()).and_then(|rows| rows.get("uniform"));
    let uniform = uniform.map(sooner::seconds);
    let faults = results.get(bug.slug()).and_then(shrunk).and_then(|row| {
        let strength = row.strength.map_or(String::new(), |strength| format!(" ({strength})"));
        row.faults.map(|faults| format!("{faults}{strength}"))
    });
    let cells =
        [found, median.map(|seconds| format!("{seconds:.1}")), runs, by, uniform, faults].map(or_dash);
    format!(
        "| `{}`{star} | {} | {} | {} | `{}` | {} |\n",
        bug.slug(),
        bug.ticket(),
        story.area,
        bug.breaks(),
        bug.caught_by(),
        cells.join(" | ")
    )
}

/// A list of the notes in `results`, which say why some bugs have many faults or fail with few seeds; empty
/// if there are none.
fn notes(stories: &[Story], results: &Results) -> String {
    let noted = stories.iter().filter_map(|story| {
        let note = shrunk(results.get(story.bug.0.slug())?)?.note.as_ref()?;
        Some(format!("- `{}`: {note}\n", story.bug.0.slug()))
    });
    let noted: String = noted.collect();
    if noted.is_empty() { noted } else { format!("\n{noted}") }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn every_bug_has_a_line_with_its_measurements() {
        let row = StrategyFigures {
            found_of: (5, 5),
            median_cpu_s: Some(1.25),
            median_runs: Some(12),
            faults: Some(2),
            strength: Some(39),
            budget_s: 120.0,
            note: Some("it is late".into()),
        };
        let never = StrategyFigures { found_of: (0, 3), budget_s: 30.0, ..StrategyFigures::default() };
        let rows = BTreeMap::from([("swarm".to_owned(), row), ("uniform".to_owned(), never)]);
        let results = Results::from([("truncate-to-local-hw".to_owned(), rows)]);
        let page = page(&results);
        assert_eq!(page.lines().filter(|line| line.starts_with("| `")).count(), Bug::ALL.len());
        let line = page
            .lines()
            .find(|line| line.starts_with("| `truncate-to-local-hw`"))
            .expect("the page has a row for truncate-to-local-hw");
        assert!(line.ends_with("| 5/5 | 1.2 | 12 | swarm | > 30 | 2 (39) |"), "unexpected output: {line}");
        assert!(page.contains("\n- `truncate-to-local-hw`: it is late\n"), "unexpected output:\n{page}");
        assert!(page.contains("; 1 found by random search"), "unexpected output:\n{page}");
    }
}
