//! The page of a campaign. That of a run comes from `trial_pages`.

pub mod campaign;

pub use trial_pages::view::*;
