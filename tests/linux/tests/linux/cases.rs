//! Every `CASE` of `cases/*.c` prints the same on Linux and in the loader. `CASES=a,b` selects those whose `file/case`
//! begins with one of these.

use std::{collections::BTreeSet, sync::mpsc};

use trial_linux::SECOND;
use trial_loader::abi::nr;
use trial_programs::{Refusal, Report};

use crate::harness::{bench, differences, inside, lines, natively, selected};

#[test]
fn each_case_agrees_with_linux() {
    let (cases, mut failures, mut compared) =
        (selected(&std::env::var("CASES").unwrap_or_default()), Vec::new(), 0);
    let seeds = if std::env::var_os("TRIAL_LONG").is_some() { 30 } else { 3 };
    for (file, case) in &cases {
        let linux = natively(file, &[case]);
        if linux[0].starts_with("skipped: ") {
            println!("{file}/{case} {}", linux[0]);
            continue;
        }
        compared += linux.len() - 1;
        if linux.len() < 2 || linux[linux.len() - 1] != "Code(0)" {
            failures.push(format!("{file}/{case} must print and end well on Linux: {linux:#?}\n"));
            continue;
        }
        let mut results = (1..=seeds).map(|seed| (seed, differences(&linux, &inside(file, &[case], seed))));
        let first = results.find(|it| !it.1.is_empty());
        failures.extend(first.map(|(seed, text)| format!("{file}/{case}, seed {seed}\n{text}")));
    }
    println!("{} cases with {compared} observations", cases.len());
    assert!(failures.is_empty(), "{} of {} cases differ\n{}", failures.len(), cases.len(), failures.concat());
}

#[test]
fn each_system_call_has_a_case_or_is_refused_by_name() {
    let (tell, told) = mpsc::channel();
    for (file, case) in selected("") {
        let (mut bench, tell) = (bench(&file, &[&case]), tell.clone());
        bench.machine.trace_calls(move |call| tell.send(call.number).unwrap());
        bench.start(1);
        bench.run_until(60 * SECOND);
    }
    // `exit_group` does not return, so it is never traced. The simulated kernel has no `rseq`, and nothing after 5.15.
    let made: BTreeSet<u64> = told.try_iter().chain([nr::exit_group]).collect();
    let others: Vec<_> = nr::ALL.iter().filter(|it| !made.contains(&it.0)).collect();
    let numbers: Vec<String> = others.iter().map(|it| it.0.to_string()).collect();
    let mut bench = bench(
        "threads",
        &Vec::from_iter(["calls_by_number"].into_iter().chain(numbers.iter().map(String::as_str))),
    );
    bench.start(1);
    let reports = bench.run_until(60 * SECOND);
    let is_refused = |number: u64| {
        number > nr::process_mrelease
            || number == nr::rseq
            || reports.contains(&Report::Refused(Refusal::Call(number)))
    };
    let untested: Vec<&str> = others.iter().filter(|it| !is_refused(it.0)).map(|it| it.1).collect();
    assert_eq!((untested, lines(&reports)), (vec![], vec!["Code(0)".to_owned()]));
    println!(
        "{} calls have cases; refused: {:?}",
        nr::ALL.len() - others.len(),
        Vec::from_iter(others.iter().map(|it| it.1))
    );
}
