//! How a controller reads topics from ZooKeeper: all of them after its election, and later those that other programs create.
//!
//! A controller may have died between a write and its report. So the next one reports what differs from the metadata that
//! its broker has got, at the position of the write.

use alloc::{boxed::Box, string::String, vec::Vec};

use super::{
    Active, POSITIONS, Step, Task, Then, ZooKeeperController,
    partitions::Rule,
    znodes::{
        self, ConfigData, DELETE_TOPICS, PRODUCER_IDS, ProducerIdData, SETTINGS, StateData, TOPICS, TopicData,
    },
};
use crate::{
    controller::{
        announce::announce,
        image::{Change, Image, PartitionImage},
        quotas,
        record::{LeaderRecovery, ProducerIdsRecord, Record},
    },
    event::Event,
    protocol::{TopicName, producer_ids::ProducerIdBlock},
    units::{NodeId, Offset, ProducerId, TopicId, TopicPartition},
    zookeeper::{Answer, Operation, ZnodeRead, ZnodeWrite, Zxid},
};

/// The topics that a controller reads.
#[derive(Clone, Debug, Default)]
pub(super) struct Reading {
    /// The topics that it does not know yet.
    names: Vec<TopicName>,
    /// The topics that are marked for deletion, and not being deleted yet.
    marked: Vec<TopicName>,
    topics: Vec<ReadTopic>,
    /// The changes of the cluster's settings that were read.
    settings: Vec<(Zxid, Change)>,
}

#[derive(Clone, Debug)]
struct ReadTopic {
    name: TopicName,
    id: Option<TopicId>,
    created: Zxid,
    assignment: Vec<Vec<NodeId>>,
    config: Vec<(String, String)>,
}

fn data(path: String) -> Operation {
    Operation::Read(ZnodeRead::Data, path, false)
}

impl ZooKeeperController {
    pub(super) fn list_topics(&mut self) {
        let Some(active) = &self.active else { return };
        let lists =
            [TOPICS, DELETE_TOPICS].map(|path| Operation::Read(ZnodeRead::Children, path.into(), true));
        let once = [PRODUCER_IDS, SETTINGS].into_iter().filter(|_| active.loads_since.is_some());
        let reads: Vec<_> = lists.into_iter().chain(once.map(|path| data(path.into()))).collect();
        self.call(reads, Then::ListedTopics);
    }

    pub(super) fn read_topics(&mut self, answers: &[Answer], step: &mut Step<'_>) {
        let Some(active) = &mut self.active else { return };
        let named = |answer: &Answer| -> Vec<TopicName> {
            let names = answer.children().iter().map(|name| TopicName::from(name.as_str()));
            names.filter(|name| name.is_legal() && !active.deletions.contains_key(name)).collect()
        };
        let (mut names, marked) = (named(&answers[0]), named(&answers[1]));
        names.retain(|name| active.image.topic_id(name).is_none());
        let mut settings = Vec::new();
        if let [_, _, ids, stored] = answers {
            active.load_producer_ids(ids);
            settings = active.load_settings(stored, step.cache);
        }
        let reads = names.iter().flat_map(|name| [data(znodes::topic(name)), data(znodes::config(name))]);
        let reads: Vec<_> = reads.collect();
        self.call(reads, Then::SawTopics(Reading { names, marked, topics: Vec::new(), settings }));
    }

    /// A topic whose znode cannot be read is left out, as if it did not exist.
    pub(super) fn read_states(&mut self, mut reading: Reading, answers: &[Answer]) {
        let read = |(name, [topic, config]): (&TopicName, &[Answer; 2])| {
            let (bytes, stat) = topic.data()?;
            let topic: TopicData = znodes::decode(bytes)?;
            let config: ConfigData = config.data().and_then(|it| znodes::decode(it.0)).unwrap_or_default();
            let (id, assignment, config) =
                (topic.id(), topic.assignment()?, config.config.into_iter().collect());
            Some(ReadTopic { name: name.clone(), id, created: stat.czxid, assignment, config })
        };
        reading.topics = reading.names.iter().zip(answers.as_chunks::<2>().0).filter_map(read).collect();
        let states = reading.topics.iter().flat_map(|topic| {
            (0..topic.assignment.len() as u32).map(|nth| data(znodes::state(&topic.name, nth)))
        });
        let reads: Vec<_> = states.collect();
        self.call(reads, Then::SawStates(reading));
    }

    pub(super) fn on_states(&mut self, reading: Reading, answers: &[Answer], step: &mut Step<'_>) {
        let Some(active) = &mut self.active else { return };
        let Reading { marked, topics, settings: mut changes, .. } = reading;
        let (mut answers, mut writes) = (answers.iter(), Vec::new());
        for topic in &topics {
            let id = active.load_topic(topic, &mut answers, step.cache, &mut changes);
            if let (true, Some(known)) = (topic.id != Some(id), active.image.topic(id)) {
                let data = znodes::encode(&TopicData::of(id, known));
                writes.push([ZnodeWrite::set(znodes::topic(&topic.name), data, None)].into());
            }
        }
        changes.sort_by_key(|(zxid, _)| *zxid);
        for (zxid, change) in changes {
            match active.loads_since {
                Some(_) => active.report_earlier(&change, zxid, step),
                None => active.report(&change, zxid, step.effects),
            }
        }
        let since = active.loads_since.unwrap_or_default();
        active.position(since);
        for name in marked {
            match active.image.topic_id(&name).filter(|_| self.config.delete_topic_enable) {
                Some(id) => {
                    let change = active.image.drop_topic(id);
                    active.begin_deletion(&change, since, step.effects);
                }
                None => writes.push([ZnodeWrite::delete(znodes::deletion(&name))].into()),
            }
        }
        if active.loads_since.is_some() {
            writes.extend(self.first_quotas(step));
        } else {
            self.next([Task::Apply(Rule::Online)]);
        }
        self.write(writes, Then::Nothing);
    }

    /// The first controller of a simulated cluster stores the quotas of its scenario.
    fn first_quotas(&mut self, step: &mut Step<'_>) -> Option<Vec<ZnodeWrite>> {
        let (active, setup) = (self.active.as_mut()?, self.quota_setup.as_ref()?);
        if active.image.topics().len() > 0 {
            return None;
        }
        for record in quotas::first(&active.image, &setup.quotas) {
            let change = active.image.apply(Offset::ZERO, &record);
            active.report(&change, Zxid(0), step.effects);
        }
        Some([ZnodeWrite::set(SETTINGS, znodes::encode(&active.image.settings()), None)].into())
    }
}

impl Active {
    fn load_producer_ids(&mut self, answer: &Answer) {
        let stored = answer.data().and_then(|(bytes, _)| znodes::decode::<ProducerIdData>(bytes));
        let Some(last) = stored.and_then(|it| it.block_end.parse::<u64>().ok()) else { return };
        let next = ProducerId(last.saturating_add(1));
        let (broker, broker_epoch, block) =
            (NodeId(0), Default::default(), ProducerIdBlock { first: next, len: 0 });
        self.image.apply(
            Offset::ZERO,
            &Record::ProducerIds(ProducerIdsRecord { broker, broker_epoch, block, next }),
        );
    }

    /// Returns the changes that `cache` lacks.
    fn load_settings(&mut self, answer: &Answer, cache: &Image) -> Vec<(Zxid, Change)> {
        let Some((bytes, stat)) = answer.data() else { return Vec::new() };
        let (known, stored) = (cache.settings(), znodes::decode::<Vec<Record>>(bytes).unwrap_or_default());
        let changes = stored.iter().map(|record| (record, self.image.apply(Offset::ZERO, record)));
        changes
            .filter(|(record, _)| !known.contains(record))
            .map(|(_, change)| (stat.mzxid, change))
            .collect()
    }

    /// Adds a topic to the image. `states` has an answer for each of its partitions.
    fn load_topic<'a>(
        &mut self,
        topic: &ReadTopic,
        states: &mut impl Iterator<Item = &'a Answer>,
        cache: &Image,
        changes: &mut Vec<(Zxid, Change)>,
    ) -> TopicId {
        let is_free = |id: &TopicId| *id > TopicId::METADATA && self.image.topic(*id).is_none();
        let id = topic.id.filter(is_free).unwrap_or_else(|| {
            self.next_topic_id += 1;
            TopicId(self.next_topic_id - 1)
        });
        self.image.put_topic(id, &topic.name, &topic.config);
        if cache.topic(id).is_none() {
            changes.push((topic.created, Change::TopicCreated(id)));
        }
        for ((nth, replicas), answer) in (0..).zip(&topic.assignment).zip(states) {
            let partition = TopicPartition::new(id, nth);
            let stored =
                answer.data().and_then(|(bytes, stat)| Some((znodes::decode::<StateData>(bytes)?, stat)));
            let Some((state, stat)) = stored.map(|(it, stat)| (it.state(replicas, stat.version), stat))
            else {
                self.image.put_partition(partition, PartitionImage::unborn(replicas));
                continue;
            };
            let known = cache.partition(partition).filter(|it| !it.is_unborn());
            if known != Some(&state) {
                changes.push((
                    stat.mzxid,
                    Change::Partition { partition, before: known.cloned().map(Box::new) },
                ));
            }
            self.image.put_partition(partition, state);
        }
        id
    }

    /// Reports what an earlier controller has written by `zxid`.
    fn report_earlier(&self, change: &Change, zxid: Zxid, step: &mut Step<'_>) {
        let at = Offset(zxid.0.wrapping_mul(POSITIONS));
        if let Change::Partition { partition, before: None } = *change
            && let Some(state) = self.image.partition(partition)
            && state.recovery == LeaderRecovery::Recovering
            && state.leader.is_some()
        {
            let (from, state) = (None, Box::new(state.state()));
            return step.effects.note(Event::LeaderElected {
                partition,
                from,
                state,
                unclean: true,
                at,
                active: true,
            });
        }
        announce(&self.image, change, at, true, &mut step.effects.events);
    }
}
