//! A node's version of Kafka in a cluster that has several: what it can read, and how a controller registers it (KIP-919).

use core::time::Duration;

use super::{Controller, decide::ControllerTask, image::Image};
use crate::{
    config::Release,
    event::Event,
    machine::{Channel, Effects},
    protocol::{Request, api::controller_registration::ControllerRegistrationRequest},
    time::Now,
};

/// How long a controller waits for its registration in the metadata before it asks again.
const RETRY: Duration = Duration::from_millis(500);

impl Release {
    /// Reports the version of a process that starts, unless it is the newest.
    pub(crate) fn announce(self, effects: &mut Effects) {
        if self != Release::NEWEST {
            effects.note(Event::VersionStarted { release: self });
        }
    }

    /// Whether this version knows the `metadata.version` of an image. A node that does not must end.
    pub(crate) fn can_read(self, image: &Image) -> bool {
        self == Release::NEWEST || image.metadata_version() <= Some(self.metadata_version())
    }
}

impl Controller {
    /// Its `kafka.version`.
    pub(crate) fn release(&self) -> Release {
        self.config.kafka_version
    }

    /// Tells the active controller this one's version, until the metadata has it. The response adds nothing to that.
    pub(super) fn register_version(&mut self, now: Now, effects: &mut Effects) {
        let (image, controller, release) = (self.shard.committed(), self.setup.id, self.config.kafka_version);
        if !image.has_versions() || image.controller(controller) == Some(release) || effects.halt.is_some() {
            self.register_at = None;
            return;
        }
        if self.register_at.is_some_and(|at| at > now.monotonic) {
            return;
        }
        self.register_at = Some(now.monotonic + RETRY);
        let request = Request::ControllerRegistration(ControllerRegistrationRequest { controller, release });
        match self.quorum.leader() {
            Some(leader) if leader != controller => {
                self.correlation = self.correlation.next();
                effects.request(leader, Channel::MAIN, self.correlation, request);
            }
            _ => {
                self.decide(now, &ControllerTask::Request(request), None, effects);
                self.follow_quorum(now, effects);
            }
        }
    }
}
