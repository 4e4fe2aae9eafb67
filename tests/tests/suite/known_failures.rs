//! The identity of a program's failure, and that a known failure hides no other. `tests/failures/` has the output of real
//! runtimes, which shell scripts print again here.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::{Value, json};
use trial::Options;
use trial_library::explain::name_of_violation;
use trial_sim::check::Violation;

const FUZZ: &str = "fuzz it.scenario.json --seeds 1 --jobs 1 --shrink-time 0s";

fn input(file: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("failures").join(file)).unwrap()
}

/// The recorded cases of a language: name, exit code and output. Each comes twice, with two accounts.
fn recorded(language: &str) -> Vec<(String, String, String)> {
    let case = |text: &str| {
        let (head, output) = text.split_once('\n').unwrap();
        let (name, status) = head.split_once(' ').unwrap();
        (name.into(), status.into(), format!("{output}\n"))
    };
    format!("\n{}", input(&format!("{language}.txt"))).split("\n=== ").skip(1).map(case).collect()
}

fn output_of(language: &str, case: &str, nth: usize) -> String {
    recorded(language).into_iter().filter(|it| it.0 == case).nth(nth).unwrap().2
}

/// A repository whose scenario runs `app.sh` and `verify.sh`.
struct Repository(PathBuf);

impl Repository {
    fn new(name: &str, app: &str, verify: &str) -> Repository {
        let it = Repository(Path::new(env!("CARGO_TARGET_TMPDIR")).join("known-failures").join(name));
        let _ = fs::remove_dir_all(&it.0);
        fs::create_dir_all(it.0.join(".git")).unwrap();
        it.scenario(json!({}));
        it.write("app.sh", app);
        it.write("verify.sh", verify);
        it
    }

    fn scenario(&self, more: Value) {
        let mut scenario = json!({
            "version": 1,
            "name": "it",
            "topology": { "controllers": 1, "brokers": 1 },
            "workload": [{ "program": { "name": "app", "run": ["sh", "app.sh"] } }],
            "verify": { "run": ["sh", "verify.sh"], "quiet": "3s" },
            "phases": { "chaos": "5s", "settle": "10s" },
        });
        scenario.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        self.write("it.scenario.json", &scenario.to_string());
    }

    fn write(&self, file: &str, text: &str) {
        fs::create_dir_all(self.0.join(file).parent().unwrap()).unwrap();
        fs::write(self.0.join(file), text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap()
    }

    /// Runs `trial`, and asserts its exit code and parts of its output. Words with `=` before the command are variables.
    #[track_caller]
    fn trial(&self, line: &str, code: i32, parts: &[&str]) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
        command.current_dir(&self.0).envs(line.split(' ').map_while(|it| it.split_once('=')));
        let output = command.args(line.split(' ').skip_while(|it| it.contains('='))).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{text}");
        let flat = text.split_whitespace().collect::<Vec<_>>().join(" ");
        parts.iter().for_each(|part| assert!(flat.contains(part), "no `{part}` in: {text}"));
    }

    /// The only violation of a run whose `verify` prints this and ends with this status.
    #[track_caller]
    fn violation(&self, output: &str, status: &str) -> Violation {
        self.write("printed", output);
        self.write("verify.sh", &format!("cat printed; exit {status}"));
        let scenario = trial::scenario::open(self.0.join("it.scenario.json")).unwrap();
        let [only] = trial::simulate(&scenario, 1, Options::default()).violations.try_into().unwrap();
        only
    }
}

#[test]
fn each_place_has_one_name_whatever_the_data() {
    for (language, source, case, error, place) in [
        ("python", "ledger.py", "late", "verify: LookupError: east", "ledger.py:48 in <module>"),
        (
            "java",
            "Ledger.java",
            "wrapped:twice",
            "verify: AssertionError: account east was",
            "Ledger.java:10 in Ledger.audit",
        ),
        (
            "go",
            "ledger.go",
            "channel",
            "verify: panic: send on closed channel",
            "ledger.go:33 in main.audit.func1",
        ),
        ("node", "ledger.mjs", "library", "verify: Error: ENOENT: no such file", "ledger.mjs:14 in audit"),
        ("rust", "ledger.rs", "wrapped:twice", "verify: panic: account east was", "ledger.rs:4"),
        (
            "shell",
            "ledger.sh",
            "text-a",
            "1 after printing: error: orders are lost",
            "error: orders are lost",
        ),
    ] {
        let repository = Repository::new(language, "", "");
        repository.write(source, &input(source));
        let mut names = BTreeMap::new();
        for pair in recorded(language).chunks(2) {
            let [east, north] = [0, 1].map(|nth| repository.violation(&pair[nth].2, &pair[nth].1));
            let (name, own) = (name_of_violation(&east), pair[0].0.clone());
            assert_eq!(name, name_of_violation(&north), "{language} {own}");
            if own == case {
                assert!(east.headline.contains(error) && east.headline.contains(place), "{}", east.headline);
                assert_eq!(east.lines[0].1, place);
            }
            assert_eq!(names.insert(name, own), None, "{language} {}", pair[0].0);
        }
        assert!(names.values().any(|it| it == case), "{language}");
    }
}

#[test]
fn a_name_survives_an_edit_and_needs_no_source() {
    for (language, source, line, moved) in [
        ("python", "ledger.py", "line 15", "line 16"),
        ("java", "Ledger.java", "java:10", "java:11"),
        ("go", "ledger.go", "go:20", "go:21"),
        ("node", "ledger.mjs", "mjs:10", "mjs:11"),
        ("rust", "ledger.rs", "rs:4", "rs:5"),
    ] {
        let repository = Repository::new(&format!("edited-{language}"), "", "");
        let name = |output: &str| name_of_violation(&repository.violation(output, "1"));
        let twice = output_of(language, "twice", 0);
        assert_eq!(name(&twice), name(&output_of(language, "twice", 1)));
        assert_ne!(name(&twice), name(&output_of(language, "receipt", 0)));
        repository.write(source, &input(source));
        let before = name(&twice);
        repository.write(source, &format!("\n{}", input(source)));
        assert_eq!(before, name(&twice.replace(line, moved)), "{language}");
    }
}

#[test]
fn a_known_failure_hides_no_other_of_the_same_run() {
    let known = "for i in 1 2 3 4 5 6; do echo FAIL order $i is late; done\n";
    let (lost, missing) = ("echo FAIL orders are lost\n", "echo FAIL a receipt is missing\n");
    let repository = Repository::new("same-run", known, missing);
    repository.trial(FUZZ, 1, &[]);
    repository.trial("failures add", 0, &["order-is-late", "a-receipt-is-missing"]);
    repository.trial(FUZZ, 0, &["no new failures"]);
    repository.trial("run it.scenario.json", 1, &[]);
    let push = "run it.scenario.json --allow-known --report junit:it.xml";
    repository.trial(push, 0, &["known program-prints-failure-order-is-late"]);
    assert!(
        !repository.read("it.xml").contains("<failure") && repository.read("it.xml").contains("known: app")
    );
    for (file, old, name) in [
        ("app.sh", known, "program-prints-failure-orders-are-lost--app"),
        ("verify.sh", missing, "verify-fails-orders-are-lost"),
    ] {
        repository.write(file, &format!("{old}sleep 1; {lost}"));
        repository.trial(push, 1, &[&format!("NEW {name}")]);
        assert!(repository.read("it.xml").contains("<failure"));
        repository.trial(&FUZZ.replace("0s", "300ms"), 1, &[name]);
        repository.trial(
            &format!("replay target/trial/fuzz/latest/buckets/{name} --report json:it.json"),
            1,
            &["identical to the recording"],
        );
        let result: Value = serde_json::from_str(&repository.read("it.json")).unwrap();
        assert!(result["violations"][0]["headline"].as_str().unwrap().ends_with("orders are lost"));
        repository.trial("failures add", 0, &[name]);
        repository.trial(&format!("failures fixed {name}"), 1, &["still fails"]);
        repository.write(file, old);
        repository.trial(&format!("failures fixed {name} --seeds 3 --jobs 2"), 0, &["trying 2 more seeds"]);
        repository.trial(&format!("run regressions/{name}.repro.json --allow-known"), 0, &[]);
    }
    repository.write("verify.sh", &format!("{missing}echo 1 of 2 checks passed; exit 1"));
    repository.trial(push, 0, &[]);
    repository.write("verify.sh", &format!("{missing}echo error: no database; exit 1"));
    repository.trial(push, 1, &["NEW verify-fails-error-no-database"]);
    repository.write("verify.sh", missing);
    // The simulation refuses a change outside the working directory.
    repository.write("app.sh", &format!("{known}touch '{}/refused'; true", repository.0.display()));
    repository.trial(&format!("{FUZZ} --require no_refusals"), 1, &["FAIL no_refusals"]);
    repository.trial(&format!("{push} --require no_refusals"), 1, &["NEW program-is-refused"]);
}

#[test]
fn a_rare_failure_behind_a_known_one_is_new_although_most_runs_pass() {
    let app = "n=$(od -An -N1 -tu1 /dev/urandom)
        if [ $n -lt 90 ]; then echo FAIL orders are late; fi
        if [ $n -lt 30 ]; then echo FAIL orders are lost; fi";
    let repository = Repository::new("rare", app, "");
    repository.write("regressions/known-buckets.txt", "program-prints-failure-orders-are-late\n");
    repository.trial(&FUZZ.replace("seeds 1", "seeds 24"), 1, &["program-prints-failure-orders-are-lost"]);
}

#[test]
fn a_repro_of_the_first_release_counts_only_for_the_failure_that_it_shows() {
    let repository = Repository::new("former", "", "cat ${1:-twice}; exit 1\n");
    let kept = "regressions/open/verify-fails-assertionerror.repro.json";
    repository.write(kept, &input("first-release.json"));
    repository.write("twice", &output_of("python", "twice", 0));
    repository.write("north", &output_of("python", "twice", 1));
    repository.write("receipt", &output_of("python", "receipt", 0));
    repository.scenario(json!({ "verify": { "run": ["sh", "verify.sh", "receipt"] } }));
    repository.trial(FUZZ, 1, &["has no receipt"]);
    repository.scenario(json!({ "verify": { "run": ["sh", "verify.sh", "north"] } }));
    repository.trial(FUZZ, 0, &["no new failures", "east was credited twice", "failures update"]);
    repository.trial("run it.scenario.json --allow-known", 0, &[]);
    repository.trial("failures update", 0, &["is verify-fails-assertionerror-audit-"]);
    repository.trial(FUZZ, 0, &["no new failures"]);
    // The bug is fixed, and the same repro shows another.
    repository.write("verify.sh", "cat receipt; exit 1");
    repository.trial(FUZZ, 1, &["has no receipt"]);
}

#[test]
fn a_listed_name_of_the_first_release_counts_if_it_is_a_message() {
    let repository = Repository::new("listed", "", "echo FAIL 3 orders have no event: the first is 7");
    let list = "verify-fails-orders-have-no-event\nverify-fails-assertionerror\nverify-fails\n";
    repository.write("regressions/known-buckets.txt", list);
    repository.trial(FUZZ, 0, &["no new failures"]);
    repository.violation(&output_of("python", "twice", 0), "1");
    repository.trial(FUZZ, 1, &["credited twice"]);
}

#[test]
fn a_frequent_failure_that_was_not_shrunk_needs_few_seeds() {
    let repository = Repository::new("frequent", "", "echo FAIL lost");
    repository.trial(&FUZZ.replace("seeds 1", "seeds 3"), 1, &[]);
    repository.trial("failures add", 0, &[]);
    repository.write("verify.sh", "");
    repository.trial("failures fixed verify-fails-lost", 0, &["passes with 20 seeds"]);
}

#[test]
fn a_crash_after_sigterm_fails_and_an_unclean_shutdown_gets_a_remark() {
    for (handler, code, said) in [
        ("kill -SEGV $$", 1, "app is ended by signal 11 during its shutdown"),
        ("cat panic; exit 2", 1, "during its shutdown: panic: send on closed channel"),
        ("cat interrupt; exit 1", 0, "app ended with exit code 1 after SIGTERM"),
        ("", 0, "app did not shut down after SIGTERM, and was killed"),
    ] {
        let repository = Repository::new("sigterm", &format!("trap '{handler}' TERM; sleep 999 & wait"), "");
        repository.write("panic", &output_of("go", "channel", 0));
        repository.write(
            "interrupt",
            &output_of("python", "twice", 0).replace("AssertionError", "KeyboardInterrupt"),
        );
        repository.trial("run it.scenario.json", code, &[said]);
    }
}

#[test]
fn failed_is_a_failure_and_failover_is_none() {
    for (line, code) in
        [("FAILED: 3 orders are missing", 1), ("FAILURE!", 1), ("FAILOVER begins", 0), ("FAILED: 0", 0)]
    {
        let echo = format!("echo '{line}'");
        Repository::new("words", &echo, "").trial("run it.scenario.json", code, &[]);
        Repository::new("words", "", &echo).trial("run it.scenario.json", code, &[]);
    }
}

#[test]
fn a_repro_keeps_a_variable_by_name() {
    let repository = Repository::new(
        "variables",
        "",
        "[ ${#SHOP_KEY} = 9 ] || exit 0; echo \"rejected: $SHOP_KEY\"; exit 1",
    );
    repository.trial(
        &format!("{} --env SHOP_KEY=swordfish --corpus corpus", FUZZ.replace("0s", "300ms")),
        1,
        &["rejected: $SHOP_KEY"],
    );
    repository.trial("replay target/trial/fuzz/latest", 1, &["identical to the recording"]);
    repository.trial("failures add --name it", 0, &["needs SHOP_KEY in the environment"]);
    let with_value = || {
        let found = Command::new("grep").current_dir(&repository.0).args(["-rl", "swordfish"]).output();
        String::from_utf8(found.unwrap().stdout).unwrap()
    };
    assert!(with_value().lines().all(|it| it.ends_with("/.variables.json")), "{}", with_value());
    let replay = "replay regressions/open/it.repro.json --seeds 1";
    repository.trial(replay, 2, &["needs SHOP_KEY in the environment"]);
    repository.trial("failures fixed it", 2, &["needs SHOP_KEY in the environment"]);
    repository.trial(&format!("SHOP_KEY=swordfish {replay}"), 1, &["identical to the recording"]);
    repository.trial(
        &format!("TRIAL_ENV_SHOP_KEY=other SHOP_KEY=swordfish {replay}"),
        0,
        &["may have other values"],
    );
    repository.trial("clean", 0, &[]);
    repository.trial(&format!("SHOP_KEY=swordfish {FUZZ} --env SHOP_KEY"), 0, &["no new failures"]);
    assert_eq!(with_value(), "");
}

#[test]
fn a_name_ends_with_the_function_of_the_library_and_the_error_code() {
    let repository = Repository::new("origin", "", "");
    let of_node = "KafkaJSProtocolError: The coordinator is loading
    at Timeout.onError [as _onTimeout] (/app/node_modules/client/index.js:2:9) {
  type: 'COORDINATOR_LOAD_IN_PROGRESS',
  code: 14
}

Node.js v26.0.0
";
    let of_java = "Exception in thread \"main\" org.apache.kafka.common.KafkaException: NOT_COORDINATOR
\tat org.apache.kafka.clients.Member.lambda$commitV2$3(Member.java:7)
\tat shop.App.main(App.java:5)
";
    for (output, origin) in
        [(of_node, "--onerror-coordinator_load_in_progress"), (of_java, "--commitv2-not_coordinator")]
    {
        let name = name_of_violation(&repository.violation(output, "1"));
        assert!(name.ends_with(origin), "{name}");
    }
}
