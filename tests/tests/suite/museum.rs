//! `cargo museum`, as contributors type it. `tests/tests/scenarios/gate.rs` tests its gate.

use trial_tests::{museum::results, project::Project, root};

fn with_tool(name: &str) -> Project {
    Project::new(env!("CARGO_BIN_EXE_museum"), env!("CARGO_TARGET_TMPDIR"), name)
}

#[test]
fn the_bench_saves_its_figures_and_measures_only_what_the_file_lacks() {
    let project = with_tool("museum-bench");
    let bench = "bench truncate-to-local-hw --bases 1 --budget 1ms --shrink 0s --save results.json";
    let (code, printed) = project.trial(bench);
    assert!(code == 0 && printed.contains("truncate-to-local-hw portfolio "), "{printed}");
    let saved = results::read(&project.dir.join("results.json")).expect("the bench has saved its results");
    assert_eq!(saved["truncate-to-local-hw"]["portfolio"].found_of.1, 1);

    project.write("results.json", project.read("results.json").replace("\"foreign\": 0", "\"foreign\": 77"));
    assert_eq!(project.trial(bench).0, 0);
    assert!(project.read("results.json").contains("\"foreign\": 77"));
    let (code, printed) = project.trial(&format!("{bench} --no-hint"));
    assert!(code == 2 && printed.contains("measured without --no-hint"), "{printed}");
    let (code, printed) = project.trial("bench truncate-local-hw");
    assert!(code == 2 && printed.contains("did you mean `truncate-to-local-hw`?"), "{printed}");
}

#[test]
fn the_page_needs_the_results_of_a_checkout() {
    let project = with_tool("museum-page");
    let (code, printed) = project.trial("page");
    assert!(code == 2 && printed.contains("there is no file ./scenarios/museum/results.json"), "{printed}");
    for file in ["scenarios/museum/results.json", "scenarios/museum/no-hint.json"] {
        project.write(file, std::fs::read(root().join(file)).expect("the repository has results"));
    }
    let (code, printed) = project.trial("page");
    assert!(code == 0 && printed.starts_with("# The museum"), "{printed}");
}
