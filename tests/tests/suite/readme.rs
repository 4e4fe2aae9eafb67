//! What the README and the manual show is what the program prints.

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

/// Runs the command of a page that begins with these words. Each piece of the output below it must be printed; a line
/// `...` stands between two pieces.
fn assert_prints_what_is_shown(page: &str, beginning: &str) {
    let text = std::fs::read_to_string(root().join(page)).expect("there is such a page");
    let (_, rest) = text.split_once(&format!("$ trial {beginning}")).expect("the page has the command");
    let (more, shown) = rest.split("```").next().and_then(|it| it.split_once('\n')).expect("it has output");
    let out = std::env::temp_dir().join(format!("trial-readme-{}-{}", std::process::id(), beginning.len()));
    let output = std::process::Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
        .args(format!("{beginning}{more}").split(' '))
        .args(["--out".as_ref(), out.as_os_str()])
        .current_dir(root())
        .output()
        .expect("the program can be started");
    let _ = std::fs::remove_dir_all(out);
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(
        shown.lines().count() > 4 && shown.split("...\n").all(|piece| printed.contains(piece)),
        "{page} must show what the program prints:\n{printed}"
    );
}

#[test]
fn the_report_in_the_manual_is_the_one_on_the_screen() {
    assert_prints_what_is_shown("docs/failures.md", "run museum/truncate-to-local-hw");
}

#[test]
fn the_remedy_in_the_readme_is_the_one_on_the_screen() {
    assert_prints_what_is_shown("README.md", "remedy outages/");
}

#[test]
fn the_readme_has_at_most_700_words() {
    let readme = std::fs::read_to_string(root().join("README.md")).expect("there is a README");
    let words = readme.split_whitespace().count();
    assert!(words <= 700, "{words}");
}

/// `tests/kafka/run short` runs the same command on Kafka.
#[test]
fn the_confirmed_run_of_the_readme_stores_records_twice() {
    let readme = std::fs::read_to_string(root().join("README.md")).expect("there is a README");
    let name = readme.split("$ trial confirm ").nth(1).and_then(|it| it.split(' ').next());
    let printed =
        trial_tests::project!("readme").trial(&format!("run {}", name.expect("it has the command"))).1;
    assert!(printed.contains("records of p twice"), "{printed}");
}
