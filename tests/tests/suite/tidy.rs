//! Checks the text of the repository: comments, links, generated pages and forbidden words.

use std::path::{Path, PathBuf};

use trial_library::scenario::{file::Expect, values::ExcuseName};
use trial_model::museum::Bug;
use trial_sim::{
    check::CATALOGUE,
    judge::excuse::{EXCUSES, OnKafka},
};
use trial_tests::{assert_committed, root};

fn sources(below: &str) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut folders = vec![root().join(below)];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).expect("the directory can be read") {
            let path = entry.expect("the directory entry can be read").path();
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|ending| ending == "rs") {
                let text = std::fs::read_to_string(&path).expect("the source file can be read");
                found.push((path, text));
            }
        }
    }
    found.sort();
    found
}

fn code(line: &str) -> &str {
    line.split("//").next().unwrap_or("")
}

/// The model has no source of chance or time. `no_std` rules out clocks and threads; this test rules out
/// everything else that would break a replay.
#[test]
fn nothing_in_the_model_can_break_a_replay() {
    let lib = std::fs::read_to_string(root().join("model/src/lib.rs")).expect("model/src/lib.rs can be read");
    assert!(lib.contains("#![no_std]"));
    for (path, text) in sources("model/src") {
        let in_tests = |at: usize| text[..at].contains("#[cfg(test)]");
        let mut at = 0;
        for line in text.lines() {
            for word in ["HashMap", "HashSet", "SystemTime", "f32", "f64", "thread_rng", "cfg(madsim)"] {
                let found =
                    code(line).split(|c: char| !c.is_alphanumeric() && !"_()".contains(c)).any(|w| w == word);
                assert!(!found || in_tests(at), "this can make a replay differ: {}: {line}", path.display());
            }
            at += line.len() + 1;
        }
    }
}

/// The first line of every file says what the file is for.
#[test]
fn every_file_begins_with_a_description() {
    for folder in ["model", "host", "sim", "trial", "tests"] {
        for (path, text) in sources(folder) {
            assert!(
                text.starts_with("//!") || text.starts_with("#![cfg"),
                "{}: the file must begin with `//!`",
                path.display()
            );
        }
    }
}

#[test]
fn no_source_has_a_reminder_of_unfinished_work() {
    let words = ["to".to_owned() + "do!(", "un".to_owned() + "implemented!(", "FIX".to_owned() + "ME"];
    for folder in ["model", "host", "sim", "trial", "tests"] {
        for (path, text) in sources(folder) {
            for word in &words {
                assert!(
                    !text.contains(word.as_str()),
                    "the file has a reminder of unfinished work: {}: {word}",
                    path.display()
                );
            }
        }
    }
}

/// A file may have any name. `Path::display` prints it as it is, with line ends and colours; `shown` does not.
#[test]
fn no_message_has_a_path_as_it_is() {
    let raw = "path.".to_owned() + "display()";
    let is_raw = |line: &&str| code(line).contains(&raw["path".len()..]);
    for (path, text) in
        ["trial/library/src", "trial/pages/src", "trial/search/src", "trial/src", "host/serve/src"]
            .into_iter()
            .flat_map(sources)
    {
        assert_eq!(text.lines().find(is_raw), None, "{}: `shown` prints a path", path.to_string_lossy());
    }
}

/// The folders in `sim/judge/src/check` hold exactly the checks.
#[test]
fn the_folder_of_checks_has_only_checks() {
    for (path, _) in sources("sim/judge/src/check") {
        let name = path.file_stem().expect("the file has a name").to_string_lossy().into_owned();
        let known = name == "mod" || CATALOGUE.iter().any(|check| check.name == name);
        assert!(known, "{} is no check: its place is elsewhere", path.display());
    }
}

/// Every branch of a planted bug has a comment with the bug's name and effect: `// BUG(truncate-to-local-hw,
/// KIP-101): truncates to its own high watermark instead of asking the leader.`
#[test]
fn a_comment_stands_at_every_planted_bug() {
    const ABOVE: usize = 8;
    let mut missing = Vec::new();
    let unfixed = trial_library::museum::unfixed();
    for (path, text) in
        ["model/src", "sim", "trial/library/src", "trial/pages/src", "trial/search/src", "trial/src"]
            .into_iter()
            .flat_map(sources)
    {
        let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        let below = path.strip_prefix(root()).expect("the file is below the root of the repository");
        let in_tests = below.components().any(|part| part.as_os_str().to_string_lossy().starts_with("tests"));
        for (nth, line) in lines.iter().enumerate().filter(|_| !in_tests) {
            for name in code(line).split("has(Bug::").skip(1) {
                let name = name.split(|c: char| !c.is_alphanumeric()).next().unwrap_or_default();
                let bug = Bug::ALL
                    .iter()
                    .find(|bug| format!("{bug:?}") == name)
                    .expect("the code that compiles names only bugs that exist");
                assert!(
                    !unfixed.contains(bug),
                    "{}: every run has {name}, so nothing asks for it",
                    path.display()
                );
                let form = format!("// BUG({}, {}): ", bug.slug(), bug.ticket());
                if !lines[nth.saturating_sub(ABOVE)..=nth].iter().any(|line| line.contains(&form)) {
                    missing.push(format!("{}:{}: {form}...", path.display(), nth + 1));
                }
            }
        }
    }
    assert!(missing.is_empty(), "these comments at planted bugs are missing:\n{}", missing.join("\n"));
}

/// Every planted bug names an existing check.
#[test]
fn every_bug_is_caught_by_a_check_of_the_catalogue() {
    for bug in Bug::ALL {
        let known = CATALOGUE.iter().any(|check| check.name == bug.caught_by());
        assert!(known, "{}: {} is not a check of the catalogue", bug.slug(), bug.caught_by());
    }
}

/// `MUSEUM.md` is the output of `cargo museum page`.
#[test]
fn the_page_of_the_museum_is_up_to_date() {
    let page = trial_tests::museum::page::of_checkout(root()).expect("the repository has results");
    assert_committed(&root().join("MUSEUM.md"), &page);
    assert!(Bug::ALL.len() >= 56);
}

/// The sections of `docs/reference/excuses.md` are made from the list of excuses, and from the scenarios that expect them.
#[test]
fn the_page_of_excuses_has_every_excuse_with_its_scenario() {
    let path = root().join("docs/reference/excuses.md");
    let page = std::fs::read_to_string(&path).expect("docs/reference/excuses.md can be read");
    let (mut text, files) =
        (page.split("\n### ").next().unwrap().to_string(), trial_tests::scenario_files(""));
    let expected: Vec<_> =
        files.iter().map(|it| (trial_tests::load(it).expect, trial_tests::name_of(it))).collect();
    for it in EXCUSES {
        let ticket = if it.ticket.is_empty() { String::new() } else { format!(" ({})", it.ticket) };
        let kind = if it.is_bug { "Kafka breaks a promise" } else { "Kafka promises nothing" };
        let lasts = if it.lasts { " The excuse lasts." } else { "" };
        text += &format!(
            "\n### {}\n\n{kind}{ticket}.{lasts} **If** {}, **then** {}.\n\n",
            it.name, it.happens, it.then
        );
        let shows = expected.iter().find(|(expect, _)| *expect == Expect::Excused(ExcuseName(it.name)));
        let (_, shows) = shows.unwrap_or_else(|| panic!("no scenario expects the excuse {}", it.name));
        text += &match it.on_kafka {
            OnKafka::Seen(scenario) => format!("Seen on Kafka 4.3.1: `trial confirm {scenario}`\n"),
            OnKafka::NotConfirmed(why) => format!("Not confirmed: {why}. `trial run {shows}`\n"),
        };
    }
    assert_committed(&path, &text);
}

#[test]
fn the_state_of_the_cluster_imports_no_excuse() {
    for (path, text) in sources("sim/judge/src/state") {
        assert!(!text.contains("excuse::"), "{}: an excuse keeps its own state", path.display());
    }
}

/// An excuse lets a failure pass, so Kafka must be seen to need it.
#[test]
fn a_new_excuse_is_seen_on_kafka_if_its_scenario_can_be_played() {
    let older = "close_elections former_processes late_beginnings late_identities lost_group_epochs misread_epochs \
        old_positions overtaken_batches pending_offsets renumbered_batches returning_copies shared_epochs \
        untruncated_followers";
    let all: Vec<_> = trial_tests::scenario_files("")
        .iter()
        .map(|it| (trial_tests::name_of(it), trial_tests::load(it)))
        .collect();
    for it in EXCUSES.iter().filter(|it| older.split(' ').all(|name| name != it.name)) {
        let is_right = match it.on_kafka {
            OnKafka::Seen(name) => {
                all.iter().any(|(known, it)| known == name && it.impossible_on_kafka().is_empty())
            }
            OnKafka::NotConfirmed(_) => all.iter().any(|(_, scenario)| {
                scenario.expect == Expect::Excused(ExcuseName(it.name))
                    && !scenario.impossible_on_kafka().is_empty()
            }),
        };
        assert!(is_right, "{} needs a scenario that `trial confirm` agrees with", it.name);
    }
}

#[test]
fn the_page_of_scenarios_has_every_folder() {
    const HEAD: &str = "| folder | shows |\n|---|---|\n";
    let page = std::fs::read_to_string(root().join("docs/reference/scenarios.md"))
        .expect("docs/reference/scenarios.md can be read");
    let (_, table) = page.split_once(HEAD).expect("docs/reference/scenarios.md has the table");
    let mut listed: Vec<&str> =
        table.lines().map_while(|row| row.strip_prefix("| `scenarios/")?.split('/').next()).collect();
    listed.sort_unstable();
    let names: Vec<String> =
        trial_tests::scenario_files("").iter().map(|path| trial_tests::name_of(path)).collect();
    let mut folders: Vec<&str> = names.iter().filter_map(|name| name.split('/').next()).collect();
    folders.dedup();
    assert_eq!(listed, folders);
}

/// The model depends on no other crate of the project, and the host only on the model.
#[test]
fn dependencies_point_only_towards_the_model() {
    let forbidden =
        [("model/src", &["trial_host", "trial::", "tokio", "madsim"][..]), ("host/src", &["trial::"][..])];
    for (folder, words) in forbidden {
        for (path, text) in sources(folder) {
            for line in text.lines() {
                for word in words {
                    assert!(
                        !code(line).contains(word) || is_host_using_tokio(&path, word),
                        "this dependency is not allowed: {}: {line}",
                        path.display()
                    );
                }
            }
        }
    }
}

fn is_host_using_tokio(path: &Path, word: &str) -> bool {
    path.to_string_lossy().contains("/host/") && (word == "tokio" || word == "madsim")
}

/// The Markdown files of the repository with their text, in order of path. Leaves out hidden folders and build output.
pub(crate) fn pages() -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    let mut folders = vec![root().to_path_buf()];
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(&folder).expect("the directory can be read") {
            let entry = entry.expect("the directory entry can be read");
            let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
            if path.is_dir() {
                if !name.starts_with('.') && name != "target" && name != "node_modules" {
                    folders.push(path);
                }
            } else if name.ends_with(".md") {
                let text = std::fs::read_to_string(&path).expect("the page can be read");
                found.push((path, text));
            }
        }
    }
    found.sort();
    found
}

/// The lines of a page outside its code blocks.
fn prose(page: &str) -> impl Iterator<Item = &str> {
    let mut code = false;
    page.lines().filter(move |line| {
        let fence = line.trim_start().starts_with("```");
        code ^= fence;
        !code && !fence
    })
}

/// The targets of a page's links: `docs/reference/museum.md#the-gate`.
fn links(page: &str) -> Vec<&str> {
    let begun = prose(page).flat_map(|line| line.split("](").skip(1));
    begun.filter_map(|rest| rest.split(')').next()).collect()
}

/// The name that GitHub gives a heading in links: `## Where is it decided?` is `where-is-it-decided`.
fn anchor(heading: &str) -> String {
    let words = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = words.chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
    kept.map(|c| if c == ' ' { '-' } else { c }).collect()
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    for (page, text) in pages() {
        for link in links(&text).into_iter().filter(|link| !link.contains("://")) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            let target = match file {
                "" => page.clone(),
                file => page.parent().expect("the page has a parent directory").join(file),
            };
            assert!(target.exists(), "{}: there is no {link}", page.display());
            if !heading.is_empty() {
                let text = std::fs::read_to_string(&target).expect("the page can be read");
                let mut headings = prose(&text).filter(|line| line.starts_with('#'));
                assert!(
                    headings.any(|line| anchor(line) == heading),
                    "{}: {link} names no heading",
                    page.display()
                );
            }
        }
    }
}

#[test]
fn the_first_page_of_the_manual_lists_all_others() {
    let (docs, first) = (root().join("docs"), root().join("docs/README.md"));
    let text = std::fs::read_to_string(&first).expect("docs/README.md can be read");
    for (page, _) in pages().into_iter().filter(|(page, _)| page.starts_with(&docs) && *page != first) {
        let name = page.strip_prefix(&docs).expect("the page is in the manual").to_string_lossy();
        assert!(links(&text).contains(&&*name), "docs/README.md lacks {name}");
    }
}

/// A quoted path such as `model/src/event.rs` exists. `MUSEUM.md` is left out: it is generated, and quotes patterns.
#[test]
fn every_quoted_path_exists() {
    const FOLDERS: [&str; 10] = [
        "model/",
        "host/",
        "sim/",
        "trial/",
        "tests/",
        "scenarios/",
        "snapshots/",
        "docs/",
        "deploy/",
        ".ci/",
    ];
    for (page, text) in pages().into_iter().filter(|(page, _)| !page.ends_with("MUSEUM.md")) {
        let quoted = prose(&text).flat_map(|line| line.split('`').skip(1).step_by(2));
        let paths = quoted.filter(|word| {
            FOLDERS.iter().any(|folder| word.starts_with(folder)) && !word.contains(['*', '<', ' ', '{'])
        });
        for path in paths {
            assert!(root().join(path).exists(), "{} speaks of {path}, which is not there", page.display());
        }
    }
}
