//! The digest in the README is that of the run it shows.

use trial::Engine;
use trial_tests::{assert_committed, root, run_with_golden, scenario, seed_of};

#[test]
fn the_digest_in_the_readme_is_the_one_on_the_screen() {
    let readme = std::fs::read_to_string(root().join("README.md")).expect("there is a README");
    let said =
        readme.split("`trace ").nth(1).and_then(|rest| rest.get(..8)).expect("the README prints a digest");
    let scenario = scenario("replication/leader-crash-mid-produce");
    let (run, _) = run_with_golden(&scenario, seed_of(&scenario), Engine::Direct);
    let (said, now) = (format!("`trace {said}`"), format!("`trace {}`", run.digest));
    assert_committed(&root().join("README.md"), &readme.replace(&said, &now));
}

/// The README shows the report of a failure without the summary around it.
#[test]
fn the_report_in_the_readme_is_the_one_on_the_screen() {
    let readme = std::fs::read_to_string(root().join("README.md")).expect("there is a README");
    let (_, shown) = readme.split_once("--plant truncate-to-local-hw\n").expect("the README plants a bug");
    let shown = shown.split("```").next().unwrap_or_default();
    let out = std::env::temp_dir().join(format!("trial-readme-{}", std::process::id()));
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
        .args([
            "run",
            "scenarios/museum/truncate-to-local-hw.scenario.json",
            "--plant",
            "truncate-to-local-hw",
        ])
        .args(["--out".as_ref(), out.as_os_str()])
        .current_dir(root())
        .output()
        .expect("the program can be started");
    let _ = std::fs::remove_dir_all(out);
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        shown.lines().count() > 10 && printed.contains(shown),
        "the report in the README must be the one that the program prints:\n{printed}"
    );
}
