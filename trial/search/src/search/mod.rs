//! Finds failing runs by fuzzing, shrinks them to small scenarios, and names the kind of each failure.

mod seeded;
pub mod fuzz;
pub mod explore;
pub mod shrink;
pub(crate) mod one_bug;
pub mod hidden;

pub use trial_library::bucket;

pub use self::seeded::{OtherSeeds, planned, simulate, written_out};
