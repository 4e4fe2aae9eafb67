//! What a server of Apache Kafka shows in place of its memory: its frames, its files and the metadata log.

use std::{path::Path, time::Duration};

use trial_model::{
    config::{BrokerConfig, TopicConfig},
    controller::{ActiveController, image::Image},
    event::Event,
    group::image::Groups,
    log::config::LogConfig,
    protocol::{PartitionRef, Request, Response, TopicRef, configs::ConfigOwner},
    record::batch::Batch,
    time::{Instant, Now},
    units::{LeaderEpoch, NodeId, Offset, TopicPartition},
};

use super::{requests::OpenRequests, scene::Answer};

/// Kafka may take so much longer for a duty than the model. Its threads wait for each other, and for the disk.
pub(crate) const MARGIN: Duration = Duration::from_secs(1);

/// What a check can see of a server of Apache Kafka right after its step.
pub struct Outside<'a> {
    /// The server.
    pub node: NodeId,
    /// The time on its clocks.
    pub now: Now,
    /// The events of the step.
    pub events: &'a [Event],
    /// The responses of a broker in the step.
    pub exchanges: Vec<Exchange<'a>>,
    /// Set up to four times a second, while it serves and no fault slows it: the time on a clock that runs only then.
    pub rest: Option<Instant>,
    /// The committed metadata of the cluster.
    pub image: &'a Image,
    /// Whether a broker has applied all of it, and has had time to act on it.
    pub is_current: bool,
    /// The same, for the settings alone.
    pub has_settings: bool,
    /// Whether no fault has ever hit its disks.
    pub are_disks_sound: bool,
    /// Whether it is older than the release that the model follows.
    pub is_older: bool,
    /// The settings with which a broker was started.
    pub first_config: &'a BrokerConfig,
    /// Set if it is the active controller.
    pub active: Option<ActiveController<'a>>,
    /// The logs of a broker.
    pub logs: Vec<ShownLog<'a>>,
    /// The groups in each log that it coordinates.
    pub groups: Vec<&'a Groups>,
}

/// A response with its request.
pub struct Exchange<'a> {
    /// The node that has asked.
    pub client: NodeId,
    /// The request.
    pub request: &'a Request,
    /// The response, without its throttle time.
    pub response: &'a Response,
    /// For an operator's request: every state of the metadata while it was open. Empty if they are unknown.
    pub images: &'a [Image],
}

/// A replica, as its files and its broker's lines show it.
pub struct ShownLog<'a> {
    /// The partition.
    pub id: TopicPartition,
    /// The real place of its files.
    pub directory: &'a Path,
    /// Its batches, with those that this process has deleted from its start.
    pub batches: &'a [Batch],
    /// Its batches before the last cleaning. Empty if they are unknown.
    pub uncleaned: &'a [Batch],
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
    /// The high watermark.
    pub high_watermark: Offset,
    /// The epoch in which it leads.
    pub leads: Option<LeaderEpoch>,
    /// The size of a leader's ISR.
    pub in_sync: usize,
}

/// What the inspector knows of a server's clients.
#[derive(Clone, Copy)]
pub struct Callers<'a> {
    /// The open requests of built-in clients.
    pub requests: &'a OpenRequests,
    /// The nodes that run a user's program.
    pub programs: &'a [NodeId],
}

impl<'a> Outside<'a> {
    pub fn log(&self, id: TopicPartition) -> Option<&ShownLog<'a>> {
        self.logs.iter().find(|it| it.id == id)
    }

    /// The log that a request names.
    pub(crate) fn log_named(&self, named: &PartitionRef) -> Option<&ShownLog<'a>> {
        let topic = match &named.topic {
            TopicRef::Id(id) => *id,
            TopicRef::Name(name) => self.image.topic_id(name)?,
        };
        self.log(TopicPartition::new(topic, named.partition))
    }

    /// The broker's settings, with the dynamic ones of the committed metadata.
    fn config(&self) -> BrokerConfig {
        let mut config = self.first_config.clone();
        for owner in [ConfigOwner::AllBrokers, ConfigOwner::Broker(self.node)] {
            for (key, value) in self.image.settings_of(&owner).into_iter().flatten() {
                // No check asks for a key that the model lacks.
                let _ = config.set(key, value);
            }
        }
        config
    }

    /// The settings of a log. `None` while the broker may have older ones.
    pub(crate) fn config_of(&self, id: TopicPartition) -> Option<LogConfig> {
        let broker = self.has_settings.then(|| self.config())?;
        let topic = self.image.topic_config(id.topic, &TopicConfig::of_broker(&broker))?;
        Some(LogConfig::of_partition(&topic, &broker))
    }
}

impl<'a> Exchange<'a> {
    /// The exchange as the answer of a controller. Which one has decided is unknown.
    pub fn answer(&self, callers: Callers<'a>) -> Answer<'a> {
        Answer {
            by: NodeId::controller(1),
            to: self.client,
            is_for_program: callers.programs.contains(&self.client),
            request: self.request,
            response: self.response,
            others: callers.requests,
            has_lost_rival: false,
        }
    }

    /// What is wrong with the response, if something is in every state of the metadata.
    pub(crate) fn wrong_in_all<T>(&self, wrong: impl Fn(&Image) -> Option<T>) -> Option<T> {
        self.images.iter().map(wrong).collect::<Option<Vec<T>>>()?.pop()
    }
}

impl ShownLog<'_> {
    /// The batches that end after `from`, and at `to` or before.
    pub fn between(&self, from: Offset, to: Offset) -> &[Batch] {
        let [from, to] = [from, to].map(|end| self.batches.partition_point(|it| it.end_offset() <= end));
        &self.batches[from.min(to)..to]
    }

    /// The content of a file, by its path from the log's directory.
    pub fn read(&self, file: &str) -> Option<Vec<u8>> {
        std::fs::read(self.directory.join(file)).ok()
    }

    /// The end of the segment that has the log start.
    pub(crate) fn end_of_first_segment(&self) -> Option<Offset> {
        let files = std::fs::read_dir(self.directory).ok()?.flatten();
        let bases =
            files.filter_map(|it| it.file_name().to_str()?.strip_suffix(".log")?.parse().ok().map(Offset));
        Some(bases.filter(|base| *base > self.start).min().unwrap_or(self.end))
    }
}

#[cfg(test)]
mod tests;
