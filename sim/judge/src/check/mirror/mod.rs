//! Mirrors between two clusters.

pub mod mirror_keeps_up;
pub(super) mod mirror_skips_nothing;

use super::*;
