//! The manual's first tour: every command that it shows does what the line says, in the order in which it stands there.

use std::{
    fs,
    io::{BufRead, BufReader},
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use trial_tests::{root, searched};

/// A command of the tour: the words after `trial`.
struct Shown {
    words: Vec<String>,
}

/// All commands that begin with `trial`, without their comments.
fn shown() -> Vec<Shown> {
    let readme = fs::read_to_string(root().join("docs/README.md")).expect("there is a README");
    let commands = readme.lines().filter_map(|line| line.strip_prefix("$ trial "));
    let words = |line: &str| {
        let command = line.split('#').next().unwrap_or_default();
        command.split_whitespace().map(str::to_string).collect()
    };
    commands.map(|line| Shown { words: words(line) }).collect()
}

/// An empty folder that has the scenarios of a checkout.
fn checkout() -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("tour");
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the folder can be created");
    std::os::unix::fs::symlink(root().join("scenarios"), dir.join("scenarios"))
        .expect("a link can be created");
    dir
}

fn program(dir: &Path, words: &[String]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_trial-under-test"));
    command.current_dir(dir).args(words).env_remove("GITHUB_ACTIONS");
    command
}

/// Runs a command to its end. Returns its exit code and what it printed.
fn ended(dir: &Path, words: &[String]) -> (i32, String) {
    let output = program(dir, words).output().expect("the program starts");
    let said = [output.stdout, output.stderr].concat();
    (output.status.code().unwrap_or(-1), String::from_utf8_lossy(&said).into_owned())
}

/// Starts the studio without a browser, waits for its address, and ends it.
fn studies(dir: &Path, words: &[String]) {
    let mut words = words.to_vec();
    words.push("--no-open".into());
    prints(dir, &words, "http://127.0.0.1:");
}

/// Starts a cluster on real sockets, waits for its address, and ends it.
fn serves(dir: &Path, words: &[String]) {
    let mut words = words.to_vec();
    // Another Kafka may use the usual ports.
    if [9092, 9093, 9094].iter().any(|port| TcpListener::bind(("127.0.0.1", *port)).is_err()) {
        words.extend(["--listen".to_string(), "127.0.0.1:0".to_string()]);
    }
    prints(dir, &words, "bootstrap.servers=127.0.0.1:");
}

/// Starts a program that does not end by itself, waits until it prints an `address`, and ends it.
fn prints(dir: &Path, words: &[String], address: &str) {
    let mut program =
        program(dir, words).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("the program starts");
    let lines = BufReader::new(program.stdout.take().expect("it is piped")).lines();
    let said = lines.map_while(Result::ok).find(|line| line.contains(address));
    program.kill().expect("the program runs");
    program.wait().expect("the program ends");
    assert!(said.is_some(), "`{}` says where it listens", words.join(" "));
}

#[test]
fn each_command_of_the_tour_does_what_it_says() {
    let dir = checkout();
    let commands = shown();
    assert!(commands.len() >= 7, "the page has a tour");
    for Shown { words } in commands {
        let text = words.join(" ");
        // The exit code, and a word of the output that shows that the command did its work.
        let (expected, sign) = match words[0].as_str() {
            "run" if text.contains("--plant") => (1, "FAIL  no_truncation_below_high_watermark"),
            "run" => (0, "PASS"),
            "story" => (0, "Fault: crash"),
            "view" => (0, "view.html"),
            "explain" => (0, "log.truncate"),
            "diff" => (0, "who noticed"),
            "shrink" => (0, ".repro.json"),
            "new" => (0, ".scenario.json"),
            "fuzz" => (0, "no failures"),
            "serve" => {
                serves(&dir, &words);
                continue;
            }
            "studio" => {
                studies(&dir, &words);
                continue;
            }
            other => panic!("the test does not know the command `{other}`: {text}"),
        };
        // A campaign of minutes is run for a second.
        let mut words = match text.split_once("--time ") {
            Some((before, _)) => format!("{before}--time 1s").split(' ').map(str::to_string).collect(),
            None => words,
        };
        // Without these options each takes up to a minute, which it gets at night.
        let limits = match words[0].as_str() {
            _ if searched(0, 1) == 1 => "",
            "explain" => "--runs 30 --time 0s --forks 2",
            "shrink" => "--runs 30 --time 0s",
            "fuzz" => "--no-regressions",
            _ => "",
        };
        words.extend(limits.split_whitespace().map(str::to_string));
        let (code, said) = ended(&dir, &words);
        assert!(code == expected && said.contains(sign), "`{text}` ended with {code}:\n{said}");
    }
}
