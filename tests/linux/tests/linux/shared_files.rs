//! What one descriptor or machine does to a file must not harm its other users.

use trial_linux::{Bench, SECOND};

use crate::{
    files::{go_on, shell, swap_for_new_machine},
    harness::{Scratch, bench, lines, program},
};

fn fragile_bench() -> Bench {
    let mut bench = bench("shared_files", &["map_and_wait"]);
    bench.machine.launch_mut().may_lose_power = true;
    bench
}

#[test]
fn a_record_lock_outlasts_the_copy_up() {
    let folder = Scratch::new();
    std::fs::write(folder.0.join("f"), "text").unwrap();
    let mut bench = Bench::new(&folder.0, &[&program("shared_files")[..], "lock_and_read"]);
    bench.start(1);
    assert_eq!(go_on(&mut bench), "locked");
}

#[test]
fn a_power_loss_of_its_creator_leaves_a_file_that_another_machine_uses() {
    let scripts = ["echo kept >> f; sync f; sleep 1.5; cat f", "exec 3>> f; sleep 1.5; echo kept >&3; cat f"];
    for seed in 0..10 {
        let mut bench = fragile_bench();
        shell(&mut bench, seed / 2, ": >> f");
        let mut creator = swap_for_new_machine(&mut bench);
        assert_eq!(shell(&mut bench, 1, scripts[seed as usize % 2]), "");
        creator.lose_power(&mut bench.stage, bench.now);
        assert_eq!(lines(&bench.run_until(9 * SECOND)), ["kept", "Code(0)"], "seed {seed}");
    }
}

#[test]
fn a_power_loss_leaves_the_memory_of_another_machine() {
    for seed in 0..5 {
        let mut bench = fragile_bench();
        bench.start(1);
        go_on(&mut bench);
        let survivor = swap_for_new_machine(&mut bench);
        bench.start(seed);
        go_on(&mut bench);
        let mut victim = std::mem::replace(&mut bench.machine, survivor);
        bench.run_until(2 * SECOND);
        victim.lose_power(&mut bench.stage, bench.now);
        assert_eq!(lines(&bench.run_until(9 * SECOND)), ["new", "Code(0)"], "seed {seed}");
    }
}
