//! One test for each scenario file of the repository. The files are found by walking `scenarios/`.

mod gate;
mod golden;
mod museum;
mod wire;

use libtest_mimic::Arguments;

fn main() {
    let args = Arguments::from_args();
    let all = [golden::tests(), museum::tests(), gate::tests(), wire::tests()];
    let conclusion = libtest_mimic::run(&args, all.into_iter().flatten().collect());
    if !args.list && trial_tests::accepts_new_texts() {
        golden::write_digests();
    }
    conclusion.exit();
}
