//! The pages of Trial.
//!
//! - `picture` draws a cluster at any moment of a run.
//! - `view` makes a page to look at a run.
//! - `lesson` teaches Kafka with runs.
//! - `studio` makes a page that changes a scenario and runs it again; `site` makes such pages of the lessons.

pub mod picture;
pub mod view;
pub mod lesson;
pub mod studio;
pub mod site;

use trial_library::{escape, explain, plot, report, scenario, story};
