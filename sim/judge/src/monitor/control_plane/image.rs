//! The image of the active controller equals the one that its snapshot would build, with indexes and fingerprint.

use std::time::Duration;

use trial_model::{controller::image::Image, time::Instant, units::Offset};

use super::{Rest, demand};
use crate::monitor::{Breach, InFlight, Inspect, Step};

const IMAGE: &str = "keep its metadata image consistent";

/// The pause after a look, for each record of the image. So the cost does not grow with the cluster.
const PAUSE: Duration = Duration::from_millis(20);

#[derive(Default)]
pub(super) struct RebuiltImage {
    last: Image,
    pause: Duration,
    next_look: Instant,
}

impl Inspect for RebuiltImage {
    fn stepped(&mut self, _: &Step<'_>, _: &InFlight) -> Result<(), Breach> {
        Ok(())
    }

    fn rests(&mut self, step: &Step<'_>, _: &InFlight, _: Rest<'_>) -> Result<(), Breach> {
        let Some(active) = step.state.active_controller().filter(|_| self.next_look <= step.now) else {
            return Ok(());
        };
        // `metadata_images_agree` compares only fingerprints, so each change must show in them.
        if active.image.fingerprint() != self.last.fingerprint() {
            (self.last, self.pause) = Default::default();
            for record in active.image.records() {
                let before = self.last.fingerprint();
                self.last.apply(Offset::ZERO, &record);
                demand(self.last.fingerprint() != before, IMAGE, "a record does not change the fingerprint")?;
                self.pause += PAUSE;
            }
        }
        self.next_look = step.now + self.pause;
        demand(self.last == *active.image, IMAGE, "the snapshot with this fingerprint builds another image")
    }
}
