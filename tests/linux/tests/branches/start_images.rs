//! A start from an image is the start without one, and sees the run as it is.

use std::{collections::BTreeSet, fs, process::Command};

use trial_linux::{Bench, SECOND};
use trial_programs::{StartImage, Trunk};

use super::{
    ALONE, children,
    harness::{Scratch, lines},
    in_branch, stages,
};

/// `LOOK` stands before the first contact. `shared` is a module, which each life looks for in a changed directory.
const PROGRAM: &str = r#"
import logging, os, random, select, selectors, sys, time
import shared
here = os.path.dirname(os.path.abspath(__file__))
seen = LOOK
open("lives", "a").write("x")
print(seen)
"#;

struct Program {
    folder: Scratch,
    run: Vec<String>,
}

impl Program {
    fn new(look: &str) -> Program {
        let python = Command::new("python3").args(["-c", "import sys; print(end=sys.executable)"]).output();
        let (folder, python) = (Scratch::new(), String::from_utf8(python.unwrap().stdout).unwrap());
        fs::write(folder.0.join("app.py"), PROGRAM.replace("LOOK", look)).unwrap();
        fs::write(folder.0.join("shared.py"), "VALUE = 1").unwrap();
        fs::write(folder.0.join("lives"), "").unwrap();
        Program { folder, run: vec![python, "-S".into(), "app.py".into()] }
    }

    /// A machine whose first life has ended.
    fn bench(&self) -> Bench {
        let mut bench = Bench::new(&self.folder.0, &self.run);
        bench.start(1);
        assert_eq!(lines(&bench.run_until(SECOND)).last().unwrap(), "Code(0)");
        bench
    }

    /// Runs each of `rests` in a branch, and compares it with a plain run. Returns their lines, and whether each branch has
    /// read `shared.py` anew. The real file changes after the first branch, and only images keep the former content.
    fn branches(&self, rests: &[&dyn Fn(&mut Bench) -> Vec<String>]) -> (Vec<Vec<String>>, Vec<bool>) {
        let plain: Vec<_> = rests.iter().map(|rest| rest(&mut self.bench())).collect();
        let (module, mut bench) = (self.folder.0.join("shared.py"), self.bench());
        let mut trunk = Trunk::new(&mut stages(&mut bench)).unwrap();
        let is_fresh = |(rest, plain): (_, &Vec<String>)| {
            let branch = in_branch(&mut trunk, &mut bench, rest).unwrap();
            fs::write(&module, "VALUE = 2").unwrap();
            let is_fresh = branch != *plain;
            assert_eq!(Vec::from_iter(branch.iter().map(|it| it.replace("value 2", "value 1"))), *plain);
            is_fresh
        };
        let are_fresh = rests.iter().zip(&plain).map(is_fresh).collect();
        fs::write(&module, "VALUE = 1").unwrap();
        (plain, are_fresh)
    }
}

/// The lines of a life that begins at this second.
fn live(bench: &mut Bench, life: u64, second: u64) -> Vec<String> {
    (bench.now, bench.machine.start_image) = (second * SECOND, Some(StartImage { seed: life, life }));
    bench.start(second);
    lines(&bench.run_until((second + 5) * SECOND))
}

fn write_file(bench: &mut Bench, name: &str, text: &str) {
    fs::write(bench.stage.working_directory().join(name), text).unwrap();
}

#[test]
fn later_branches_fork_an_image_and_lives_share_no_random_bytes() {
    let (_alone, before) = (ALONE.lock(), children());
    let program = Program::new(
        "f'value {shared.VALUE}\\n{random.random()}\\n{hash(\"a\")}\\n{os.getpid()}'; began = time.monotonic()\n\
         os.sched_yield(); seen += f'\\n{os.urandom(8).hex()}\\n{began}\\n{time.monotonic() - began < 0.01}'",
    );
    let both = |first| move |it: &mut Bench| [live(it, 2, first), live(it, 3, first + 20)].concat();
    let (lives, are_fresh) = program.branches(&[&both(10), &both(500)]);
    assert_eq!(are_fresh, [false, false]);
    let (second, third) = lives[0].split_at(8);
    assert_eq!([&second[6..], &third[6..]], [["True", "Code(0)"]; 2]);
    assert!((1..5).all(|nth| second[nth] != third[nth]), "{lives:?}");
    assert!(second[5].parse::<f64>().unwrap() < third[5].parse().unwrap());
    // After its contact, a life has the random bytes of its own run.
    assert!(lives[1][..4] == second[..4] && lives[1][4] != second[4], "{lives:?}");
    assert_eq!(children(), before);
}

#[test]
fn a_start_sees_the_true_time_and_the_files_of_its_run() {
    let _alone = ALONE.lock();
    let looks = [
        ("int(time.time()) % 1000", ["610", "700"]),
        ("time.gmtime().tm_sec", ["10", "40"]),
        ("'note' in os.listdir(here)", ["False", "True"]),
        ("os.path.isdir(here) and 'note' in os.listdir(here)", ["False", "True"]),
        ("os.path.exists('note')", ["False", "True"]),
        ("open('lives').read()", ["x", "y"]),
    ];
    for (look, expected) in looks {
        let later = |bench: &mut Bench| {
            write_file(bench, "note", "");
            write_file(bench, "lives", "y");
            live(bench, 2, 100)
        };
        let (lives, _) = Program::new(look).branches(&[&|it| live(it, 2, 10), &later]);
        assert_eq!([&lives[0][0], &lives[1][0]], expected, "{look}");
    }
}

#[test]
fn an_image_is_replaced_when_the_run_has_changed_what_it_has_read() {
    let _alone = ALONE.lock();
    let program = Program::new("f'value {shared.VALUE} {os.path.exists(\"extra.py\")}'");
    let with_module = |bench: &mut Bench| {
        write_file(bench, "extra.py", "");
        live(bench, 2, 10)
    };
    let (lives, are_fresh) = program.branches(&[&|it| live(it, 2, 10), &|it| live(it, 2, 20), &with_module]);
    assert_eq!(are_fresh, [false, false, true]);
    assert_eq!([&lives[1][0], &lives[2][0]], ["value 1 False", "value 1 True"]);
}

#[test]
fn a_start_script_that_executes_python_has_an_image() {
    let _alone = ALONE.lock();
    let mut program = Program::new("f'value {shared.VALUE}'");
    let script = format!("#!/bin/sh\ncd /trial/work\nexec {}\n", program.run.join(" "));
    fs::write(program.folder.0.join("start.sh"), script).unwrap();
    program.run = vec!["sh".into(), "start.sh".into()];
    assert_eq!(program.branches(&[&|it| live(it, 2, 10), &|it| live(it, 2, 20)]).1, [false, false]);
}

#[test]
fn an_image_outlives_the_nested_branch_that_has_made_it() {
    let (_alone, before) = (ALONE.lock(), children());
    let program = Program::new("f'value {shared.VALUE}'");
    let nested = |bench: &mut Bench| {
        let mut limb = Trunk::new(&mut stages(bench)).unwrap();
        in_branch(&mut limb, bench, |it| live(it, 2, 10)).unwrap()
    };
    let (lives, are_fresh) = program.branches(&[&nested, &|it| live(it, 2, 20), &nested]);
    assert_eq!((BTreeSet::from_iter(lives).len(), are_fresh), (1, vec![false; 3]));
    assert_eq!(children(), before);
}

#[test]
fn a_signal_during_the_start_comes_before_the_handler_is_set() {
    let _alone = ALONE.lock();
    let program = Program::new("__import__('signal').signal(15, print)");
    let signalled = |bench: &mut Bench| {
        bench.machine.start_image = Some(StartImage { seed: 2, life: 2 });
        bench.start(2);
        bench.machine.signal(15);
        lines(&bench.run_until(9 * SECOND))
    };
    assert_eq!(program.branches(&[&|it| live(it, 2, 10), &signalled]).0[1], ["Signal(15)"]);
}
