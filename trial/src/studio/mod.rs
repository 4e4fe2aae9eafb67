//! For `trial studio`: a small web server, and the process that runs the scenarios. The page comes from `trial_pages`.

pub mod engine;
pub mod server;

pub use trial_pages::studio::*;
