//! The client that creates the topics of the scenario, and tries again until all exist.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    command::NodeCommand,
    protocol::{TopicName, topics::NewTopic},
    time::Instant,
};
use trial_trace::names::RunNames;

use super::startup::partitions_of;

/// Time after which topics that do not exist yet are requested again.
const REQUEST_AGAIN: Duration = Duration::from_secs(2);
/// The same after the first requests to a cluster that runs.
const FIRST_LOOK: Duration = Duration::from_millis(500);
/// The same for a topic whose time is planned, during [`REQUEST_AGAIN`].
const REQUEST_SOON: Duration = Duration::from_millis(100);

/// A scenario with more topics than this creates them with few requests, as tools that copy a cluster do.
pub(super) const MOST_SINGLE_REQUESTS: usize = 20;
/// About how many records of the metadata log such a request causes. Kafka allows 10,000.
const RECORDS_PER_REQUEST: usize = 1_000;

/// The application of that client.
pub(super) struct Setup {
    /// The changelog topics of processors. Those that the scenario declares are created before all others.
    changelogs: Vec<TopicName>,
    /// The topics of the scenario that did not exist at the last look.
    topics: Vec<NewTopic>,
    /// What is requested first, without a pause.
    at_once: Vec<NewTopic>,
    /// When topics are first requested, if the scenario plans that.
    pub(super) planned: BTreeMap<String, Instant>,
    /// It is not done before this time.
    pub(super) earliest_end: Instant,
}

impl Setup {
    pub(super) fn new(topics: Vec<NewTopic>, changelogs: Vec<TopicName>) -> Setup {
        Setup {
            changelogs,
            topics,
            at_once: Vec::new(),
            planned: BTreeMap::new(),
            earliest_end: Instant::ZERO,
        }
    }

    /// Lets the first requests name all topics, and returns these. The `internal` ones are requested only once: if one is
    /// refused, brokers ask for it when a client needs it.
    pub(super) fn request_at_once(&mut self, internal: Vec<NewTopic>) -> &[NewTopic] {
        let (changelogs, others): (Vec<_>, Vec<_>) =
            self.topics.iter().cloned().partition(|it| self.changelogs.contains(&it.name));
        let is_new = |it: &NewTopic| self.topics.iter().all(|topic| topic.name != it.name);
        self.at_once = [changelogs, others, internal.into_iter().filter(is_new).collect()].concat();
        &self.at_once
    }

    /// Whether all topics of the scenario existed at the last look.
    pub(super) fn is_done(&self, now: Instant) -> bool {
        self.topics.is_empty() && now >= self.earliest_end
    }

    /// Whether all topics of the scenario have been created.
    pub(super) fn has_its_topics(&self, names: &RunNames) -> bool {
        self.topics.iter().all(|topic| names.topic_named(topic.name.as_str()).is_some())
    }

    /// The client's next command, if there is one now, and when to ask again.
    pub(super) fn act(&mut self, now: Instant, names: &RunNames) -> (Option<NodeCommand>, Option<Instant>) {
        if !self.at_once.is_empty() {
            let topics = self.at_once.drain(..fitting(&self.at_once)).collect();
            let next = if self.at_once.is_empty() { now + FIRST_LOOK } else { now };
            return (Some(NodeCommand::create_topics(topics)), Some(next));
        }
        self.topics.retain(|topic| names.topic_named(topic.name.as_str()).is_none());
        let time_of = |topic: &NewTopic| self.planned.get(topic.name.as_str()).copied();
        let times = self.topics.iter().filter_map(time_of).filter(|at| now < *at + REQUEST_AGAIN);
        if let Some(next) = times.map(|at| if at > now { at } else { now + REQUEST_SOON }).min() {
            let due = self.topics.iter().filter(|it| time_of(it).is_none_or(|at| at <= now));
            let mut due: Vec<NewTopic> = due.cloned().collect();
            due.truncate(fitting(&due));
            return ((!due.is_empty()).then(|| NodeCommand::create_topics(due)), Some(next));
        }
        // A processor that finds its input and no changelog would create the changelog with other settings.
        if let Some(at) = self.topics.iter().position(|topic| self.changelogs.contains(&topic.name)) {
            let next = now + REQUEST_AGAIN / self.topics.len().min(MOST_SINGLE_REQUESTS) as u32;
            return (Some(NodeCommand::create_topics(vec![self.topics[at].clone()])), Some(next));
        }
        if self.topics.is_empty() {
            return (None, (now < self.earliest_end).then_some(self.earliest_end));
        }
        // A round through all topics takes `REQUEST_AGAIN`. The next round repeats the requests for topics that do not
        // exist yet.
        let count = if self.topics.len() > MOST_SINGLE_REQUESTS { fitting(&self.topics) } else { 1 };
        let topics = self.topics[..count].to_vec();
        self.topics.rotate_left(count);
        let next = now + REQUEST_AGAIN * count as u32 / self.topics.len() as u32;
        (Some(NodeCommand::create_topics(topics)), Some(next))
    }
}

/// How many of the first topics one request may create.
fn fitting(topics: &[NewTopic]) -> usize {
    let mut records = 0;
    let fits = |topic: &&NewTopic| {
        records += 1 + topic.config.len() + partitions_of(topic);
        records <= RECORDS_PER_REQUEST
    };
    topics.iter().take_while(fits).count().max(1)
}
