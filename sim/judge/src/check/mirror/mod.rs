//! Mirrors between two clusters.

pub(crate) mod mirror_keeps_up;
pub(super) mod mirror_skips_nothing;

use super::*;
