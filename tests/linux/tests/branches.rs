//! A branch goes on as its trunk would have, and leaves the trunk as it was.
//!
//! These tests fork, so they have a process of their own and take turns.

#![cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]

#[allow(dead_code, reason = "nothing runs natively here")]
#[path = "linux/harness.rs"]
mod harness;

use std::{
    collections::BTreeMap,
    fs,
    io::{self, Read, Write},
    sync::Mutex,
    time::Duration,
};

use harness::{bench, lines, selected};
use trial_linux::{Bench, SECOND};
use trial_programs::{Forked, StageMachines, Trunk};

static ALONE: Mutex<()> = Mutex::new(());

fn stages(bench: &mut Bench) -> [StageMachines<'_>; 1] {
    [StageMachines { stage: &mut bench.stage, machines: vec![&mut bench.machine] }]
}

fn started(file: &str, case: &str) -> Bench {
    let mut bench = bench(file, &[case]);
    bench.machine.launch_mut().environment.insert("RESTS".into(), "1".into());
    bench.start(1);
    bench
}

/// The time and the reports of the next turn, as one line.
fn turn(bench: &mut Bench) -> Option<String> {
    bench.step(60 * SECOND).then(|| format!("{} {:?}", bench.now, bench.machine.take_reports()))
}

fn turns(bench: &mut Bench) -> Vec<String> {
    std::iter::from_fn(|| turn(bench)).take(2_000).collect()
}

fn in_branch(
    trunk: &mut Trunk,
    bench: &mut Bench,
    work: impl FnOnce(&mut Bench) -> Vec<String>,
) -> io::Result<Vec<String>> {
    match trunk.fork(&mut stages(bench))? {
        Forked::Branch(mut branch) => {
            branch.line.write_all(work(bench).join("\n").as_bytes())?;
            branch.exit()
        }
        Forked::Trunk(branch) => {
            let text = io::read_to_string(&branch.line)?;
            trunk.join(branch).map(|_| text.lines().map(String::from).collect())
        }
    }
}

/// Branches before about `most` of a case's turns. Counts the branches, and the reasons against one.
fn compare(file: &str, case: &str, most: usize, counts: &mut BTreeMap<String, usize>) -> Result<(), String> {
    let (plain, mut bench) = (turns(&mut started(file, case)), started(file, case));
    let (every, mut count) = (plain.len().div_ceil(most), |key: String| *counts.entry(key).or_default() += 1);
    for (nth, expected) in plain.iter().enumerate() {
        if nth % every == every / 2
            && let Ok(mut trunk) = Trunk::new(&mut stages(&mut bench)).map_err(|it| count(it.to_string()))
        {
            let branch = match in_branch(&mut trunk, &mut bench, turns) {
                Err(error) if error.kind() == io::ErrorKind::Unsupported => {
                    count(error.to_string());
                    break;
                }
                branch => branch.map_err(|error| format!("the branch before turn {nth}: {error}"))?,
            };
            if let Some((at, line)) =
                plain[nth..].iter().enumerate().find(|it| branch.get(it.0) != Some(it.1))
            {
                return Err(format!("the branch before turn {nth} has {:?}, not {line:?}", branch.get(at)));
            }
            count("same".into());
        }
        let line = turn(&mut bench);
        if line.as_ref() != Some(expected) {
            return Err(format!("turn {nth} of the trunk is {line:?}, not {expected:?}"));
        }
    }
    Ok(())
}

fn compare_all(wanted: &str, most: usize) -> BTreeMap<String, usize> {
    let (_alone, mut counts) = (ALONE.lock(), BTreeMap::new());
    let failure = |(file, case): (String, String)| {
        compare(&file, &case, most, &mut counts).err().map(|it| format!("{file}/{case}: {it}\n"))
    };
    let failures: String = selected(wanted).into_iter().filter_map(failure).collect();
    println!("{counts:#?}");
    assert!(failures.is_empty(), "{failures}");
    counts
}

#[test]
fn what_fork_shares_is_copied_before_every_turn() {
    assert_eq!(Vec::from_iter(compare_all("branches/", usize::MAX).keys()), ["same"]);
}

#[test]
fn each_case_goes_on_in_a_branch_and_in_its_trunk() {
    let most = if std::env::var_os("TRIAL_LONG").is_some() { 12 } else { 1 };
    let counts = compare_all(&std::env::var("CASES").unwrap_or_default(), most);
    assert!(counts["same"] * 10 >= counts.values().sum::<usize>() * 9, "too many fall back: {counts:?}");
}

/// The middle of a run is a branch, and its end a branch of that. Both then repeat the end themselves.
#[test]
fn a_branch_can_be_a_trunk() {
    let (_alone, before) = (ALONE.lock(), children());
    for (file, case) in selected("branches/") {
        let (plain, mut bench) = (turns(&mut started(&file, &case)), started(&file, &case));
        let third = plain.len() / 3;
        let skip = |bench: &mut Bench| (0..third).for_each(|_| drop(turn(bench)));
        let twice_and_itself = |bench: &mut Bench| {
            skip(bench);
            let mut limb = Trunk::new(&mut stages(bench)).unwrap();
            let ends = [(); 2].map(|()| in_branch(&mut limb, bench, turns).unwrap()).concat();
            drop(limb);
            [ends, turns(bench)].concat()
        };
        skip(&mut bench);
        let mut trunk = Trunk::new(&mut stages(&mut bench)).unwrap();
        for _ in 0..2 {
            let ends = in_branch(&mut trunk, &mut bench, twice_and_itself).unwrap();
            assert_eq!(ends, [&plain[2 * third..]; 3].concat(), "{case}");
        }
        drop(trunk);
        assert_eq!(turns(&mut bench), plain[third..], "{case}");
    }
    assert_eq!(children(), before);
}

fn resting(case: &str) -> Bench {
    let mut bench = started("branches", case);
    bench.run_until(SECOND / 2);
    bench
}

#[test]
fn a_new_seed_decides_the_same_with_and_without_a_fork() {
    let _alone = ALONE.lock();
    let rest = |bench: &mut Bench, seed| {
        bench.machine.reseed(seed);
        lines(&bench.run_until(2 * SECOND))
    };
    let mut bench = resting("choices");
    let mut trunk = Trunk::new(&mut stages(&mut bench)).unwrap();
    let [one, other] = [1, 2].map(|seed| in_branch(&mut trunk, &mut bench, |it| rest(it, seed)).unwrap());
    assert!(one[0] != other[0] && one[1] != other[1], "{one:?} {other:?}");
    assert_eq!([one, other], [1, 2].map(|seed| rest(&mut resting("choices"), seed)));
}

/// How many children this process has, with zombies.
fn children() -> usize {
    let parent = format!("\nPPid:\t{}\n", std::process::id());
    let all =
        fs::read_dir("/proc").unwrap().flatten().flat_map(|it| fs::read_to_string(it.path().join("status")));
    all.filter(|it| it.contains(&parent)).count()
}

#[test]
fn a_branch_that_hangs_is_reaped_with_its_programs_and_their_cpu_time() {
    let _alone = ALONE.lock();
    let mut bench = resting("computes");
    let mut trunk = Trunk::new(&mut stages(&mut bench)).unwrap();
    for restarts in [false, true] {
        match trunk.fork(&mut stages(&mut bench)).unwrap() {
            Forked::Branch(mut branch) => {
                if restarts {
                    bench.start(2);
                }
                bench.run_until(5 * SECOND);
                branch.line.write_all(&[0]).unwrap();
                std::thread::sleep(Duration::from_secs(600));
            }
            Forked::Trunk(mut branch) => {
                branch.line.read_exact(&mut [0]).unwrap();
                assert!(trunk.join(branch).unwrap() > Duration::from_millis(15));
                assert_eq!(children(), 1);
            }
        }
    }
}
