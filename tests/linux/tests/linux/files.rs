//! Files: random sequences, the view of the user's folder, and what machines share.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::{MetadataExt, symlink},
    path::Path,
    process::Command,
};

use trial_linux::{Bench, SECOND};
use trial_programs::Machine;

use crate::harness::{Scratch, bench, differences, lines, natively, program};

pub fn is_long() -> bool {
    std::env::var_os("TRIAL_LONG").is_some()
}

/// Starts a script in place of the machine's command, and runs it for a second.
pub fn shell(bench: &mut Bench, seed: u64, script: &str) -> String {
    bench.machine.launch_mut().run = ["/bin/sh", "-c", script].map(String::from).into();
    bench.start(seed);
    go_on(bench)
}

/// What the machine prints in the next second.
pub fn go_on(bench: &mut Bench) -> String {
    lines(&bench.run_until(bench.now + SECOND)).join(" ").trim_end_matches("Code(0)").trim().into()
}

/// Puts a second machine on the bench, and returns the first.
pub fn swap_for_new_machine(bench: &mut Bench) -> Machine {
    let mut launch = bench.machine.launch_mut().clone();
    launch.address = [10, 0, 0, 2].into();
    std::mem::replace(&mut bench.machine, Machine::new(&bench.stage, launch))
}

fn on_linux(folder: &Path, script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn view(folder: &Path) -> Bench {
    Bench::new(folder, &["true"])
}

#[test]
fn random_calls_agree_with_linux_and_never_change_the_folder() {
    let (folder, program) = (Scratch::new(), program("file_sequences"));
    on_linux(&folder.0, &format!("'{program}' prepare"));
    let state = || on_linux(&folder.0, "find . -printf '%p %y %m %s %C@\n'");
    let before = state();
    for seed in 0..if is_long() { 300 } else { 8 } {
        let text = seed.to_string();
        let mut bench = match seed % 2 {
            0 => bench("file_sequences", &["sequence", &text]),
            _ => Bench::new(&folder.0, &[&program[..], "sequence", &text, "prepared"]),
        };
        bench.machine.launch_mut().may_lose_power = seed % 4 < 2;
        bench.start(seed);
        let found =
            differences(&natively("file_sequences", &["sequence", &text]), &lines(&bench.run_until(SECOND)));
        assert!(found.is_empty(), "seed {seed}\n{found}");
        bench.machine.lose_power(&mut bench.stage, bench.now);
        assert_eq!(shell(&mut bench, 0, "chmod -R u+rwx . && rm -rf ./* && ls -A"), "", "seed {seed}");
    }
    assert_eq!(state(), before);
}

#[test]
fn an_inode_outlasts_a_restart_and_a_copy_up_and_is_the_same_in_each_checkout() {
    let [one, other] = ["022", "002"].map(|umask| {
        let folder = Scratch::new();
        on_linux(&folder.0, &format!("umask {umask}; mkdir d; echo 1 > d/old.py"));
        let mut bench = view(&folder.0);
        let listing = shell(&mut bench, 1, "ls -liR --full-time");
        let before = shell(&mut bench, 1, ": > new; stat -c %i d/old.py new");
        assert_eq!(shell(&mut bench, 2, "echo 2 >> d/old.py; mv d e; stat -c %i e/old.py new"), before);
        (listing, before)
    });
    assert_eq!(one, other);
}

#[test]
fn symlinks_of_the_folder_lead_to_its_copy_and_a_reader_follows_the_copy_up() {
    let top = Scratch::new();
    on_linux(&top.0, "mkdir -p app/v1; echo out > shared; cd app; echo 1 > v1/f; ln -s ../shared up");
    let folder = top.0.join("app");
    symlink(folder.join("./v1"), folder.join("current")).unwrap();
    let script =
        "exec 3< v1/f; echo 2 >> current/f; cat - up <&3; rm current; (echo x > up) 2> /dev/null; ls";
    assert_eq!(shell(&mut view(&folder), 1, script), "1 2 out up v1");
    assert_eq!(on_linux(&folder, "cat current/f up"), "1\nout\n");
}

#[test]
fn results_and_caches_do_not_show() {
    let folder = Scratch::new();
    on_linux(&folder.0, "mkdir -p target/trial/run src/out src/lib/__pycache__ .git");
    let mut bench = view(&folder.0);
    bench.stage.hide(&folder.0.join("src/out"));
    let script = "find .; for it in target src/out src/lib/__pycache__; do test ! -e $it && mkdir $it || echo $it; done";
    assert_eq!(shell(&mut bench, 1, script), ". ./src ./src/lib");
}

#[test]
fn the_seed_of_the_run_orders_a_directory() {
    let folder = Scratch::new();
    let order = |seed| {
        let mut bench = view(&folder.0);
        bench.stage.set_seed(seed);
        let first = shell(&mut bench, 1, "touch a b c d e f; ls -U");
        assert_eq!(shell(&mut bench, 2, "ls -U"), first);
        first
    };
    assert_eq!(BTreeSet::from([1, 2, 3, 1].map(order)).len(), 3);
}

#[test]
fn a_read_sets_the_access_time_once() {
    let script = "echo > f; sleep 0.2; cat f; sleep 0.2; cat f; stat -c '%.1X %.1Y' f";
    assert_eq!(shell(&mut view(&Scratch::new().0), 1, script), "1767225600.2 1767225600.0");
}

#[test]
fn machines_share_locks_with_each_other_and_not_with_the_real_one() {
    let folder = Scratch::new();
    let real = fs::File::create(folder.0.join("lock")).unwrap();
    real.lock().unwrap();
    let mut bench = view(&folder.0);
    assert_eq!(shell(&mut bench, 1, "flock lock sh -c 'echo first; sleep 99'"), "first");
    let mut first = swap_for_new_machine(&mut bench);
    assert_eq!(shell(&mut bench, 1, "flock lock echo second"), "");
    first.stop(&mut bench.stage);
    assert_eq!(go_on(&mut bench), "second");
}

#[test]
fn a_fifo_wakes_its_reader_on_another_machine() {
    let folder = Scratch::new();
    let mut bench = view(&folder.0);
    assert_eq!(shell(&mut bench, 1, "mkfifo f; head -n 1 <> f"), "");
    let reader = swap_for_new_machine(&mut bench);
    shell(&mut bench, 1, "echo news > f");
    bench.machine = reader;
    assert_eq!(go_on(&mut bench), "news");
}

#[test]
fn a_watch_hears_another_machine() {
    let mut bench = bench("file_watches", &["wait_for_a_file"]);
    bench.start(1);
    assert_eq!(go_on(&mut bench), "");
    let watcher = swap_for_new_machine(&mut bench);
    shell(&mut bench, 1, "echo > news");
    assert!(watcher.has_file_news());
    bench.machine = watcher;
    assert_eq!(go_on(&mut bench), "heard   1 8 16 news");
}

#[test]
fn the_simulator_reads_and_writes_private_files_by_their_real_paths() {
    let folder = Scratch::new();
    let mut bench = view(&folder.0);
    shell(&mut bench, 1, "cd /tmp; mkdir d; echo 1 | tee d/a d/b d/c /run/gone; mv d e; ln -s e link");
    let real = bench.machine.real_path("/tmp".as_ref());
    assert_eq!(
        on_linux(&real, "ls; cd e; cat a; echo 2 >> a; rm b c; echo 3 > c; mkdir n; echo 4 > n/f"),
        "e\n1\n"
    );
    assert_eq!(shell(&mut bench, 1, "cd /tmp/link; ls; ls /run; stat -c %s a; cat c n/f"), "a c n 4 3 4");
}

#[test]
fn a_sparse_file_stays_sparse() {
    let (folder, kept) = (Scratch::new(), Scratch::new());
    on_linux(&folder.0, "truncate -s 1G old; touch unchanged");
    let mut bench = view(&folder.0);
    assert_eq!(shell(&mut bench, 1, "echo >> old; fallocate -l 1G new; echo >> new; cat unchanged"), "");
    bench.stage.keep_written(&kept.0).unwrap();
    let files = fs::read_dir(&kept.0).unwrap().map(|it| it.unwrap().metadata().unwrap());
    assert_eq!(
        files.map(|it| (it.len(), it.blocks() < 8192)).collect::<Vec<_>>(),
        [((1 << 30) + 1, true); 2]
    );
}

#[test]
fn two_checkouts_with_their_own_virtual_environments_give_one_run() {
    const INSTALL: &str = r#"
        python3 -m venv --without-pip $VENV; packages=$(echo $VENV/lib/*/site-packages)
        mkdir src; echo 'def f(): pass' | tee src/own.py > $packages/library.py; touch -d @$TIME $packages/library.py
        echo $PWD/src > $packages/__editable__.own.pth
        { echo \#!$VENV/bin/python; echo "$TOOL"; } > $VENV/bin/tool; chmod +x $VENV/bin/tool
        PYTHONDONTWRITEBYTECODE= $VENV/bin/tool"#;
    const TOOL: &str = r#"import os, sys
sys.addaudithook(lambda event, args: event == "compile" and print("compiles", os.path.basename(args[1])))
import library, own
print(own.__file__, sys.prefix, library.f.__code__, os.stat(library.__file__), os.environ["PATH"])
print([hash(open(it, "rb").read()) for it in (library.__spec__.cached, sys.prefix + "/pyvenv.cfg", __file__)])"#;
    for place in ["app/.venv", "outside"] {
        let [one, other] = [("a", 1000), ("a-longer-path", 2000)].map(|(name, time)| {
            let top = Scratch::new();
            let [folder, venv] = ["app", place].map(|it| top.0.join(name).join(it));
            fs::create_dir_all(&folder).unwrap();
            on_linux(&folder, &format!("VENV={} TIME={time} TOOL='{TOOL}' {INSTALL}", venv.display()));
            let mut bench = Bench::new(&folder, &["tool"]);
            bench.machine.launch_mut().environment.insert("PATH".into(), format!("{}/bin", venv.display()));
            bench.start(1);
            (go_on(&mut bench), bench.now)
        });
        assert!(
            one.0.starts_with("compiles own.py /trial/work/src/own.py /trial/") && one.0.ends_with(']'),
            "{one:?}"
        );
        assert_eq!(one, other);
    }
}
