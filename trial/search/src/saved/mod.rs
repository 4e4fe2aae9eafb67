//! What campaigns leave on the disk.

pub mod findings;

use trial_library::saved::rundir;
