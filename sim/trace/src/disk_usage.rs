//! How full the disks of a server were over time.

use trial_model::time::Instant;

/// Changes within this time share a sample, in nanoseconds.
const RESOLUTION: u64 = 100_000_000;

/// The usage of a server's fullest disk.
#[derive(Clone, Debug, Default)]
pub struct DiskUsage {
    /// The size of each disk in bytes, if it has a limit.
    pub capacity: Option<u64>,
    /// The time of a change, the most bytes shortly after it, and the bytes from then on.
    pub samples: Vec<(Instant, u64, u64)>,
}

impl DiskUsage {
    /// The disks hold so many bytes from now on.
    pub fn note(&mut self, now: Instant, bytes: u64) {
        match self.samples.last_mut() {
            Some((_, _, last)) if *last == bytes => {}
            Some((at, most, last)) if at.0 / RESOLUTION == now.0 / RESOLUTION => {
                (*most, *last) = (bytes.max(*most), bytes);
            }
            _ => self.samples.push((now, bytes, bytes)),
        }
    }
}
