//! Every `CASE` of `cases/*.c` prints the same on Linux and in the loader. `CASES=a,b` selects those whose `file/case`
//! begins with one of these.

use std::{fs, process::Command};

use crate::harness::{differences, inside, natively, program, sources};

/// The files and the names of the selected cases.
fn selected() -> Vec<(String, String)> {
    let wanted = std::env::var("CASES").unwrap_or_default();
    let names = fs::read_dir(sources()).unwrap().map(|it| it.unwrap().file_name().into_string().unwrap());
    let files = names.filter_map(|name| name.strip_suffix(".c").map(str::to_owned));
    let mut cases = Vec::new();
    for file in files.filter(|file| wanted.split(',').any(|it| it.starts_with(file) || file.starts_with(it)))
    {
        let listed = String::from_utf8(Command::new(program(&file)).output().unwrap().stdout).unwrap();
        cases.extend(listed.lines().map(|case| (file.clone(), case.to_owned())));
    }
    cases.retain(|(file, case)| wanted.split(',').any(|it| format!("{file}/{case}").starts_with(it)));
    cases.sort();
    assert!(!cases.is_empty(), "CASES={wanted} selects nothing");
    cases
}

#[test]
fn each_case_agrees_with_linux() {
    let (cases, mut failures, mut compared) = (selected(), Vec::new(), 0);
    let seeds = if std::env::var_os("TRIAL_LONG").is_some() { 30 } else { 3 };
    for (file, case) in &cases {
        let linux = natively(file, &[case]);
        if linux[0].starts_with("skipped: ") {
            println!("{file}/{case} {}", linux[0]);
            continue;
        }
        compared += linux.len() - 1;
        if linux.len() < 2 || linux[linux.len() - 1] != "Code(0)" {
            failures.push(format!("{file}/{case} must print and end well on Linux: {linux:#?}\n"));
            continue;
        }
        let mut results = (1..=seeds).map(|seed| (seed, differences(&linux, &inside(file, &[case], seed))));
        let first = results.find(|it| !it.1.is_empty());
        failures.extend(first.map(|(seed, text)| format!("{file}/{case}, seed {seed}\n{text}")));
    }
    println!("{} cases with {compared} observations", cases.len());
    assert!(failures.is_empty(), "{} of {} cases differ\n{}", failures.len(), cases.len(), failures.concat());
}
