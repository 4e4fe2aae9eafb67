//! Plots as PNG. The other reports come from `trial_library` and `trial_search`.

pub mod png;

pub use trial_library::report::*;
pub use trial_search::report::{campaign, ci, repository, test_report};
