//! Reports about campaigns, and for CI systems. Those about one run come from `trial_library`.

pub mod repository;
pub mod test_report;
pub mod ci;
pub mod campaign;

pub(crate) use trial_library::report::*;
