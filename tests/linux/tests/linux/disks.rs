//! Crashes between changes of files, power losses, faults of the disk, and limits.

use std::collections::BTreeSet;

use trial_linux::{Bench, SECOND};
use trial_programs::{DiskFault, Report};

use crate::{
    files::{go_on, is_long, shell, swap_for_new_machine},
    harness::{bench, lines},
};

fn fragile(arguments: &[&str]) -> Bench {
    let mut bench = bench("file_faults", arguments);
    bench.machine.launch_mut().may_lose_power = true;
    bench
}

fn lose_power(bench: &mut Bench, seconds_later: u64) {
    bench.now += seconds_later * SECOND;
    bench.machine.lose_power(&mut bench.stage, bench.now);
}

/// The states in which a program of `file_faults.c` finds its files after a power loss. The seeds go on until there are
/// as many as `expected`, and then for a while.
#[track_caller]
fn assert_states(arguments: &[&str], seconds_later: u64, expected: &[&str]) {
    let mut states = BTreeSet::new();
    for seed in 0..400 {
        let mut bench = fragile(arguments);
        bench.start(seed);
        assert_eq!(go_on(&mut bench), "");
        lose_power(&mut bench, seconds_later);
        bench.start(seed);
        states.insert(go_on(&mut bench));
        if seed >= 8 && states.len() >= expected.len() && !is_long() {
            break;
        }
    }
    assert_eq!(states, expected.iter().map(|it| (*it).into()).collect());
}

#[test]
fn a_file_that_is_rewritten_in_place_may_be_empty_until_the_commit() {
    assert_states(&["steps", "rewrite"], 1, &["old,ENOENT", ",ENOENT", "new,ENOENT"]);
    assert_states(&["steps", "rewrite"], 6, &["new,ENOENT"]);
}

#[test]
fn a_rename_over_a_file_never_leaves_it_empty() {
    assert_states(&["steps", "create", "rename"], 1, &["old,ENOENT", "old,", "old,new", "new,ENOENT"]);
    assert_states(&["steps", "create", "rename", "commit"], 0, &["new,ENOENT"]);
}

#[test]
fn a_name_is_on_the_disk_before_its_data() {
    assert_states(&["steps", "create", "remove", "rename"], 6, &[",ENOENT", "new,ENOENT"]);
    assert_states(&["steps", "create"], 31, &["old,new"]);
}

#[test]
fn an_overwrite_tears_at_sectors_and_an_append_keeps_a_prefix() {
    assert_states(&["sectors", "overwrite"], 1, &["8192 ooo", "8192 ono", "8192 noo", "8192 nno"]);
    assert_states(&["sectors", "append"], 1, &["8192 ooo", "8292 ooon", "12288 ooon", "13292 ooonn"]);
}

#[test]
fn msync_keeps_only_its_range_as_it_was_then() {
    assert_states(&["sectors", "map"], 1, &["8192 noo", "8192 nlo", "8192 non", "8192 nln"]);
}

#[test]
fn a_power_loss_keeps_what_another_machine_has_built_on() {
    for seed in 0..6 {
        let mut bench = fragile(&[]);
        shell(&mut bench, seed, "mkdir d; echo 1 > d/f");
        let mut first = swap_for_new_machine(&mut bench);
        shell(&mut bench, seed, "echo 2 > d/g");
        first.lose_power(&mut bench.stage, bench.now);
        assert_eq!(shell(&mut bench, seed, "cat d/g"), "2");
    }
}

#[test]
fn a_crash_can_fall_between_open_and_write() {
    let mut bench = fragile(&["checkpoint"]);
    let (mut pauses, mut empty) = (0, 0);
    bench.start(1);
    while bench.step(2 * SECOND) {
        if bench.machine.take_reports().contains(&Report::Wrote("f".into())) {
            pauses += 1;
            empty += u32::from(bench.stage.working_directory().join("f").metadata().unwrap().len() == 0);
        }
    }
    assert!((20..80).contains(&pauses) && empty > pauses / 4, "{empty} of {pauses} pauses, for 400 changes");
}

#[test]
fn faults_of_the_disk_hit_a_running_program() {
    let chance = (1, 1);
    // An overwrite, an append, a sync, a read, a rename, and the seconds for all.
    for (fault, expected) in [
        (DiskFault::Full, "ok ENOSPC ok ok ok 0"),
        (DiskFault::Errors { of_sync: false, chance }, "EIO EIO ok ok EIO 0"),
        (DiskFault::Errors { of_sync: true, chance }, "ok ok EIO ok ok 0"),
        (DiskFault::ReadErrors { chance }, "ok ok ok EIO ok 0"),
        (DiskFault::Slow { write: SECOND, sync: 5 * SECOND }, "ok ok ok ok ok 7"),
    ] {
        let mut bench = fragile(&["use_the_disk"]);
        bench.start(1);
        go_on(&mut bench);
        bench.machine.disk.begin(1, "/".into(), fault);
        let printed = lines(&bench.run_until(20 * SECOND));
        let results: Vec<&str> = printed.iter().filter_map(|it| Some(it.split_once(" = ")?.1)).collect();
        assert_eq!(results.join(" "), expected, "{fault:?}");
    }
}

#[test]
fn only_a_lying_disk_loses_what_was_synced() {
    let loses = |seed, lies: bool| {
        let mut bench = fragile(&[]);
        if lies {
            bench.machine.disk.begin(1, "/".into(), DiskFault::Lying);
        }
        shell(&mut bench, seed, "echo 1 > f; sync f");
        lose_power(&mut bench, 0);
        shell(&mut bench, seed, "cat f") != "1"
    };
    let seed = (0..20).find(|seed| loses(*seed, true)).expect("a lying disk loses the file");
    assert!(!loses(seed, false));
}

#[test]
fn sqlite_keeps_every_commit_through_power_losses() {
    const LEDGER: &str = r#"
import sqlite3, sys
db = sqlite3.connect("db")
db.executescript(f"pragma journal_mode={sys.argv[1]}; pragma synchronous=extra; pragma wal_autocheckpoint=9; create table if not exists t(n unique, b)")
assert db.execute("pragma integrity_check").fetchone() == ("ok",)
n = db.execute("select count(*) from t").fetchone()[0]
while True:
    print(n)
    with db: db.execute("insert into t values(?, randomblob(3000))", [n := n + 1])"#;
    let python =
        std::process::Command::new("python3").args(["-c", "import sys; print(end=sys.executable)"]).output();
    let python = String::from_utf8(python.unwrap().stdout).unwrap();
    for mode in ["delete", "truncate", "wal"] {
        let (mut bench, mut committed) = (fragile(&[]), 0);
        bench.machine.launch_mut().run = [&python, "-Sc", LEDGER, mode].map(String::from).into();
        for seed in 0..if is_long() { 60 } else { 4 } {
            bench.start(seed);
            let printed = lines(&bench.run_until(bench.now + SECOND / 12));
            let counts: Vec<u64> =
                printed.iter().map(|it| it.parse().unwrap_or_else(|_| panic!("{printed:?}"))).collect();
            assert!(counts[0] >= committed, "{mode}, seed {seed}: {} of {committed}", counts[0]);
            committed = counts[counts.len() - 1];
            lose_power(&mut bench, 0);
            bench.machine.take_reports();
        }
    }
}

/// Runs in a process of its own, under the limits of the next test.
#[test]
#[ignore = "the next test runs it"]
fn write_much() {
    let [files, rewrites] = if is_long() { ["30000", "1000"] } else { ["1500", "200"] };
    for arguments in [["many_files", files], ["rewrites", rewrites]] {
        let mut bench = fragile(&arguments);
        bench.start(1);
        assert_eq!(lines(&bench.run_until(60 * SECOND)), ["Code(0)"]);
        lose_power(&mut bench, 0);
    }
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak: u64 =
        status.split("VmHWM:").nth(1).unwrap().split_whitespace().next().unwrap().parse().unwrap();
    assert!(peak < 128 << 10, "{peak} KiB");
}

#[test]
fn many_files_and_rewrites_need_few_descriptors_and_little_memory() {
    crate::harness::program("file_faults");
    let script = "ulimit -n 1024; ulimit -t 60; exec \"$0\" --ignored --exact disks::write_much";
    let output =
        std::process::Command::new("sh").args(["-c", script]).arg(std::env::current_exe().unwrap()).output();
    let text = String::from_utf8(output.unwrap().stdout).unwrap();
    assert!(text.contains("1 passed"), "{text}");
}
