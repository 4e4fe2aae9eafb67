//! One row for each command: its task, an example, and the shared options that have no effect on it.

/// What `--report` and `--format` do for a command. A text says what to do instead.
#[derive(Clone, Copy)]
pub enum Writes {
    /// It takes both.
    Reports,
    /// It judges no run and no file, so it has no report.
    NoReport(&'static str),
    /// It has no report, and its output has one format.
    OneFormat(&'static str),
}

/// A command as it is typed, such as `museum show`; the arguments of an example; and what it writes.
pub type Row = (&'static str, &'static str, Writes);

use Writes::{NoReport, OneFormat, Reports};

const LIST: Writes = NoReport("`--format json` prints the list for programs");
const FAILURES: Writes = NoReport("`trial fuzz` writes reports about failures");
const RECORDS: Writes =
    NoReport("`trial check` writes reports about what `trial serve --record` has recorded");

/// The commands by task, in the order of `trial help`.
#[rustfmt::skip]
pub const TASKS: &[(&str, &[Row])] = &[
    ("Start", &[
        ("run", "leader-crash-mid-produce --story", Reports),
        ("new", "my-test --template rack-outage", NoReport("`trial check` writes reports about a scenario")),
        ("check", "my-test", Reports),
        ("list", "scenarios outages", LIST),
    ]),
    ("Search for failures", &[
        ("fuzz", "my-test --nemesis default --seeds 20", Reports),
        ("sweep", "my-test --vary faults.0.for=1s,20s --seeds 2", Reports),
        ("merge", "target/trial/fuzz/latest -o merged", Reports),
        ("failures", "", FAILURES),
        ("failures add", "target/trial/fuzz/latest --ticket SHOP-7", FAILURES),
        ("failures check", "", Reports),
        ("failures fixed", "truncated-committed", FAILURES),
        ("failures reopen", "truncated-committed", FAILURES),
        ("failures update", "", FAILURES),
    ]),
    ("Understand a run", &[
        ("story", "leader-crash-mid-produce", Reports),
        ("view", "leader-crash-mid-produce -o run.html --no-open", NoReport("-o names the page")),
        ("plot", "leader-crash-mid-produce -o run.svg", NoReport("-o names the file")),
        ("explain", "outages/power-loss", Reports),
        ("shrink", "outages/power-loss -o small.repro.json", Reports),
        ("remedy", "outages/power-loss --seeds 2", Reports),
        ("confirm", "idempotent-retry-meets-a-restart", NoReport("`trial run --on kafka` writes reports about a run on Kafka")),
        ("replay", "small.repro.json", Reports),
        ("diff", "leader-crash-mid-produce@1 leader-crash-mid-produce@2", Reports),
        ("trace", "show --only 'leader.*'", NoReport("`--format json` prints the events for programs")),
        ("trace show", "--only 'leader.*'", NoReport("`--format json` prints the events for programs")),
        ("trace export", "--as perfetto -o run.json", NoReport("-o names the file")),
    ]),
    ("Serve real clients", &[
        ("serve", "--set topology.brokers=1 --listen 127.0.0.1:0 --duration 1s", RECORDS),
        ("node", "broker-1 --data data", RECORDS),
    ]),
    ("Learn and teach", &[
        ("lesson", "1", NoReport("`trial run` writes reports about its scenario")),
        ("lessons", "--site site", NoReport("--site writes pages")),
        ("studio", "my-test", NoReport("`trial run` writes reports about a scenario")),
        ("museum", "show KIP-101", LIST),
        ("museum list", "", LIST),
        ("museum show", "KIP-101", NoReport("`--format json` prints the text for programs")),
    ]),
    ("Set up and tidy up", &[
        ("schema", "-o scenarios/schema/scenario-v1.json", NoReport("it prints JSON")),
        ("completions", "bash", OneFormat("it prints a script for a shell")),
        ("man", "run", OneFormat("it prints the source of a manual page")),
        ("check-determinism", "my-test --seeds 1", Reports),
        ("clean", "", NoReport("`--format json` prints the result for programs")),
    ]),
];

/// All rows.
pub fn rows() -> impl Iterator<Item = &'static Row> {
    TASKS.iter().flat_map(|(_, rows)| rows.iter())
}

/// The whole command line of a row's example.
pub fn example((command, arguments, _): &Row) -> String {
    format!("trial {command} {arguments}").trim_end().into()
}
