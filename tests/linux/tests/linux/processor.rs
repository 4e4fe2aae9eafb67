//! The mechanisms that differ between processors: how a system call traps, `rdrand`, and single steps.

use std::process::Command;

use trial_linux::SECOND;
use trial_programs::StallFault;

use crate::harness::{Scratch, bench, in_loader, lines, program, selected};

#[test]
fn seccomp_gives_the_same_run_as_syscall_user_dispatch() {
    let folder = Scratch::new();
    for (file, case) in selected("processor,signals,threads/robust,threads/spins_end") {
        let trace = |command: &mut Command| {
            command.args([in_loader(), "--strace", &program(&file), &case]);
            let it = command.current_dir(&folder.0).output().unwrap();
            assert!(it.status.success() && !it.stdout.is_empty(), "{case}: {it:?}");
            // The time, the thread and the name of each call.
            let calls = String::from_utf8_lossy(&it.stderr);
            (it.stdout, Vec::from_iter(calls.lines().filter_map(|it| Some(it.split_once('[')?.0.to_owned()))))
        };
        let usual = trace(&mut Command::new("env"));
        assert_eq!(trace(Command::new(program("processor")).arg("without_dispatch")), usual, "{case}");
    }
}

#[cfg(target_arch = "x86_64")]
#[test]
fn the_seed_decides_the_random_device_of_cpp_even_if_cpuid_is_real() {
    let (folder, program) = (Scratch::new(), program("processor"));
    let tokens = [("default", true), ("rdrand", is_x86_feature_detected!("rdrand"))];
    let tokens = Vec::from_iter(tokens.iter().filter(|it| it.1).map(|it| it.0));
    let values = |seed| {
        let mut command = Command::new(&program);
        command.args(["without_cpuid_fault", in_loader(), "--seed", seed, &program, "random_device"]);
        let it = command.args(&tokens).current_dir(&folder.0).output().unwrap();
        assert!(it.status.success(), "{it:?}");
        Vec::from_iter(String::from_utf8(it.stdout).unwrap().lines().map(str::to_owned))
    };
    assert_eq!(values("1"), values("1"));
    let all = std::collections::BTreeSet::from_iter([values("1"), values("2")].concat());
    assert_eq!(all.len(), 8 * tokens.len(), "{all:?}");
}

#[test]
fn stalls_between_instructions_lose_plain_updates_but_no_atomic_ones() {
    let run = |seed| {
        let mut bench = bench("processor", &["add_in_two_threads"]);
        bench.start(1);
        bench.machine.stalls.begin(1, StallFault { seed, length: 4_000_000, steps: 30_000, only: None });
        lines(&bench.run_until(60 * SECOND)).split_off(400)
    };
    // Stalls are random, and only one between a load and its store loses an update.
    let ends = [1, 2, 3, 4, 5, 6].map(run);
    assert!(ends.iter().all(|it| it[0] == "counter[0] = 28000" && it[2] == "Code(0)"), "{ends:?}");
    assert!(ends.iter().any(|it| it[1] != "racy = 12000"), "{ends:?}");
    assert_eq!(run(1), ends[0]);
}
