//! Finds failing runs by fuzzing, shrinks them to small scenarios, and names the kind of each failure.

pub mod fuzz;
pub mod explore;
pub mod shrink;
pub mod one_bug;
pub mod hidden;
pub mod lab;

pub use trial_library::bucket;
