//! The engine of the studio for browsers: changes scenarios and runs them.
//!
//! A page writes a request as JSON to the memory that `input` returns, calls `run`, and reads the answer at the address
//! that `output` returns. `trial_pages::studio` describes requests and answers; only `run` is answered here. The digest of a run is the one that
//! `trial run` prints.

use std::cell::RefCell;

use trial_pages::studio::{Limits, answer_run};

thread_local! {
    static INPUT: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
    static OUTPUT: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

/// Makes room for a request of `length` bytes. Returns the address to write it to.
#[unsafe(no_mangle)]
pub extern "C" fn input(length: usize) -> *mut u8 {
    INPUT.with_borrow_mut(|input| {
        input.clear();
        input.resize(length, 0);
        input.as_mut_ptr()
    })
}

/// Answers the request. Returns the length of the answer.
#[unsafe(no_mangle)]
pub extern "C" fn run() -> usize {
    let answer = INPUT.with_borrow(|input| answer_run(&String::from_utf8_lossy(input), Limits::default()));
    OUTPUT.with_borrow_mut(|output| {
        *output = answer.into_bytes();
        output.len()
    })
}

/// The address of the answer.
#[unsafe(no_mangle)]
pub extern "C" fn output() -> *const u8 {
    OUTPUT.with_borrow(|output| output.as_ptr())
}
