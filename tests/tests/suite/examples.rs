//! The manual's examples show what the program prints. `INSTA_UPDATE=always` rewrites them.
//!
//! The `console` blocks of a page that show output run in order, in one folder. Output is an excerpt: a line `...`
//! separates its pieces. A block that begins with `console unchecked` does not run.

use std::{
    fs,
    ops::Range,
    path::{Path, PathBuf},
    process::Command,
};

use trial_tests::{assert_committed, root};

const OUTAGE: &str = "docs/getting-started/after-an-outage.md";

fn read(page: &Path) -> String {
    fs::read_to_string(page).expect("the page can be read")
}

/// The contents of the code blocks that begin with this fence.
fn blocks<'a>(text: &'a str, fence: &str) -> Vec<&'a str> {
    text.split(fence).skip(1).filter_map(|rest| rest.split("```").next()).collect()
}

/// An empty folder that has the scenarios of a checkout.
fn checkout(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the folder can be created");
    std::os::unix::fs::symlink(root().join("scenarios"), dir.join("scenarios"))
        .expect("a link can be created");
    dir
}

/// The lines that a command prints, without the real time that a run took.
fn printed(dir: &Path, command: &str) -> Vec<String> {
    let arguments =
        command.strip_prefix("$ trial ").unwrap_or_else(|| panic!("only `trial` can be checked: {command}"));
    let arguments = arguments.split(" # ").next().unwrap_or_default();
    // Searches are limited by runs instead of time, so that they repeat on every machine.
    let limits = match arguments.split(' ').next() {
        Some("fuzz") => " --jobs 1 --no-regressions --shrink-time 0s",
        Some("shrink") => " --time 0s --runs 100",
        Some("explain") if !arguments.contains("--runs") => " --time 0s --runs 60 --forks 0",
        _ => "",
    };
    let shell = format!("'{}' {arguments}{limits}", env!("CARGO_BIN_EXE_trial-under-test"));
    let output =
        Command::new("sh").args(["-c", &shell]).current_dir(dir).env_remove("GITHUB_ACTIONS").output();
    let output = output.expect("a shell starts");
    assert!(matches!(output.status.code(), Some(0 | 1)), "`{command}`: {output:?}");
    let timeless = |line: &str| match line.split_once(" simulated in ") {
        Some((before, _)) => format!("{before} simulated ..."),
        None => line.trim_end().to_string(),
    };
    String::from_utf8_lossy(&output.stdout)
        .lines()
        .filter(|line| !line.contains(" CPU s"))
        .map(timeless)
        .collect()
}

/// How many words two texts share, in thousandths of all their words.
fn similarity(a: &str, b: &str) -> usize {
    let mut unmatched: Vec<&str> = a.split_whitespace().collect();
    let all = unmatched.len() + b.split_whitespace().count();
    let mut shared: usize = 0;
    for word in b.split_whitespace() {
        if let Some(at) = unmatched.iter().position(|it| *it == word) {
            unmatched.swap_remove(at);
            shared += 2;
        }
    }
    1000 * shared / all.max(1)
}

/// The lines that equal a piece, or else the first and fewest that are most like it. `None` if none come close.
fn locate(piece: &[&str], lines: &[String]) -> Option<Range<usize>> {
    let shown = piece.join("\n");
    let (mut best, mut found) = (250, None);
    for start in (0..lines.len()).filter(|at| !lines[*at].is_empty()) {
        for end in start + 1..=lines.len().min(start + 2 * piece.len() + 1) {
            let text = lines[start..end].join("\n");
            let score = if text == shown { usize::MAX } else { similarity(&shown, &text) };
            if score > best {
                (best, found) = (score, Some(start..end));
            }
        }
    }
    found
}

/// The excerpt `shown`, taken anew from the lines that were printed.
fn excerpt(shown: &[&str], mut lines: &[String]) -> Option<Vec<String>> {
    let mut current = Vec::new();
    for (nth, piece) in shown.split(|line| line.trim() == "...").enumerate() {
        if nth > 0 {
            current.push("...".to_string());
        }
        if !piece.is_empty() {
            let found = locate(piece, lines)?;
            current.extend_from_slice(&lines[found.clone()]);
            lines = &lines[found.end..];
        }
    }
    Some(current)
}

/// Runs the examples of a page in `dir`, and returns the number of their commands.
fn assert_current(page: &Path, dir: &Path) -> usize {
    let text = read(page);
    let mut commands = 0;
    for block in blocks(&text, "```console\n") {
        let lines: Vec<&str> = block.lines().collect();
        if lines.iter().all(|line| line.starts_with("$ ")) {
            continue;
        }
        let mut current = Vec::new();
        for example in lines.chunk_by(|_, next| !next.starts_with("$ ")) {
            let (command, shown) = (example[0], &example[1..]);
            let output = printed(dir, command);
            let Some(renewed) = excerpt(shown, &output) else {
                panic!("{}: `{command}` prints something else:\n{}", page.display(), output.join("\n"));
            };
            current.push(command.to_string());
            current.extend(renewed);
            commands += 1;
        }
        let current = current.join("\n") + "\n";
        if current != block {
            eprintln!("the page has:\n{block}\nthe program prints:\n{current}");
            // Other tests rewrite other parts of the page meanwhile.
            assert_committed(page, &read(page).replace(block, &current));
        }
    }
    commands
}

#[test]
fn the_outage_tutorial_shows_what_its_commands_print() {
    let (page, dir) = (root().join(OUTAGE), checkout("examples-outage"));
    let text = read(&page);
    fs::write(dir.join("my-outage.scenario.json"), blocks(&text, "```json\n")[0])
        .expect("the scenario can be written");
    assert!(assert_current(&page, &dir) >= 8);
}

#[test]
fn all_other_pages_show_what_their_commands_print() {
    let mut commands = 0;
    for (page, _) in crate::tidy::pages() {
        let is_manual = page == root().join("README.md") || page.starts_with(root().join("docs"));
        if is_manual && !page.ends_with(OUTAGE) {
            commands += assert_current(&page, &checkout("examples"));
        }
    }
    assert!(commands >= 6, "{commands}");
}

#[test]
fn an_excerpt_follows_changed_digits_and_rejects_other_output() {
    let lines = ["head", "PASS 139 checks held", "noise", "wrote a file"].map(String::from);
    let current = excerpt(&["PASS 114 checks held", "...", "wrote a file"], &lines);
    assert_eq!(current.expect("both pieces are there"), ["PASS 139 checks held", "...", "wrote a file"]);
    assert!(excerpt(&["records are lost"], &lines).is_none());
    assert!(excerpt(&["wrote a file", "...", "head"], &lines).is_none());
}
