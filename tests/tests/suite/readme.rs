//! The README's digest and claims. `examples.rs` checks the output that it shows.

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

/// `tests/kafka/run short` runs the same command on Kafka.
#[test]
fn the_confirmed_run_of_the_readme_stores_records_twice() {
    let readme = std::fs::read_to_string(root().join("README.md")).expect("there is a README");
    let name = readme.split("$ trial confirm ").nth(1).and_then(|it| it.split(' ').next());
    let printed =
        trial_tests::project!("readme").trial(&format!("run {}", name.expect("it has the command"))).1;
    assert!(printed.contains("records of p twice"), "{printed}");
}
