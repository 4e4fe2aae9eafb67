//! Puts text into other languages, so that it stays text there: one file a language.
//!
//! Users choose the names of groups, files and topics, and write `about`. In a terminal, `trial_model::printable` keeps
//! such text on one line and without control characters.

pub mod csv;
pub mod github;
pub mod html;
pub mod markdown;
pub mod mermaid;
pub mod shell;
pub mod terminal;
pub mod visible;
pub mod xml;
