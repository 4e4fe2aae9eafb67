//! AlterPartition and the requests of operators.
//!
//! The rules are those of the KRaft controller (`controller/decide.rs`). Their records are not appended to a log here, but
//! turned into writes of znodes.

use alloc::{boxed::Box, string::ToString, vec, vec::Vec};

use super::{
    Active, Task, Then, ZooKeeperController,
    partitions::{NewStates, Rule, Told},
    znodes::{self, ConfigData, PRODUCER_IDS, ProducerIdData, SETTINGS, TopicData},
};
use crate::{
    controller::{
        decide::{Context, ControllerTask, Decision},
        heartbeats::Sessions,
        image::{Change, PartitionImage},
        quotas::MutationQuota,
        record::Record,
    },
    flat::FlatSet,
    machine::{Caller, Effects},
    protocol::{ErrorCode, Request, Response, TopicName, alter_partition::AlterPartitionRequest},
    replicated::Replicated,
    time::Now,
    units::{NodeSet, Offset, ProducerId, TopicId, TopicPartition},
    zookeeper::{Answer, ZnodeWrite},
};

impl ZooKeeperController {
    pub(super) fn decide(&mut self, now: Now, caller: Caller, mut request: Request) {
        if let Request::ControlledShutdown(request) = &request {
            return self.shut_down(caller, request);
        }
        let Some(active) = &self.active else {
            return self.replies.push((caller, request.refused(ErrorCode::NotController)));
        };
        match if let Request::Forwarded(it) = &request { &it.request } else { &request } {
            Request::AlterPartitionReassignments(it) => return self.order_reassignments(caller, it),
            Request::ListPartitionReassignments(it) => {
                return self.replies.push((caller, active.list_reassignments(it)));
            }
            _ => {}
        }
        let told = if matches!(request, Request::AlterPartition(_)) { Told::None } else { Told::All };
        let doomed = active.adapt(&mut request);
        let Decision { records, reply } = self.decision(now, request);
        let reply = reply.map(|reply| Task::Reply(caller, Box::new(with_doomed(reply, doomed))));
        self.next(reply);
        let Some(active) = &mut self.active else { return };
        let changed = records.iter().filter_map(|record| {
            let Record::PartitionChange(change) = record else { return None };
            let before = active.image.partition(change.partition).filter(|it| !it.is_unborn())?;
            Some((change.partition, before.changed(change)))
        });
        let mut states: Vec<_> = changed.collect();
        if !states.is_empty() {
            states.sort_by_key(|it| it.0);
            return self.write_states(NewStates { states, told });
        }
        active.next_topic_id += records.len() as u64;
        let changes: Vec<Change> = records.iter().map(|record| active.take_record(record)).collect();
        let writes = active.writes_after(&changes);
        self.write(writes, Then::WroteChanges(changes));
    }

    fn decision(&mut self, now: Now, request: Request) -> Decision {
        let Some(active) = &self.active else { return Decision::answer(None) };
        let mutations = match &request {
            Request::Forwarded(it) => {
                let (config, buckets) = (&self.config, &mut self.mutations);
                it.client
                    .as_ref()
                    .and_then(|it| MutationQuota::of(it, &active.image, config, buckets, now.monotonic))
            }
            _ => None,
        };
        let mut context = Context {
            quorum: None,
            config: &self.config,
            museum: self.museum,
            sessions: &Sessions::default(),
            rng: &mut self.rng,
            now: now.monotonic,
            next: Offset(active.next_topic_id),
            next_own_producer_id: ProducerId(0),
            mutations,
        };
        active.image.decide(&mut context, &ControllerTask::Request(request))
    }

    /// Reports the changes, and tells the brokers. New partitions get their leaders next.
    pub(super) fn on_changes_written(
        &mut self,
        changes: Vec<Change>,
        answers: &[Answer],
        effects: &mut Effects,
    ) {
        let (Some(active), Some(last)) = (&mut self.active, answers.last()) else { return };
        let (mut configured, mut has_settings) = (FlatSet::new(), false);
        for change in &changes {
            match change {
                Change::Partition { .. } => continue,
                Change::TopicDeleted { .. } => {
                    active.begin_deletion(change, last.zxid, effects);
                    continue;
                }
                Change::Config(topic) => drop(configured.insert(TopicPartition::new(*topic, 0))),
                Change::ClusterConfig
                | Change::FeatureLevel { .. }
                | Change::Quota(_)
                | Change::Setting(..) => has_settings = true,
                _ => {}
            }
            active.report(change, last.zxid, effects);
        }
        let is_born = |it: &TopicPartition| active.image.partition(*it).is_some_and(|it| !it.is_unborn());
        let configured: Vec<TopicPartition> = configured.iter().copied().filter(is_born).collect();
        if has_settings || !configured.is_empty() {
            active.update_metadata(&configured, None);
        }
        self.next([Task::Apply(Rule::Online)]);
    }
}

/// Adds the topics that could not be created because they are being deleted.
fn with_doomed(mut reply: Response, doomed: Vec<TopicName>) -> Response {
    let inner = match &mut reply {
        Response::Throttled(it) => &mut it.response,
        reply => reply,
    };
    if let Response::CreateTopics(response) = inner {
        response.topics.extend(doomed.into_iter().map(|name| (name, Err(ErrorCode::TopicAlreadyExists))));
    }
    reply
}

impl Active {
    /// Changes a request where the rules on ZooKeeper differ. Returns the new topics that were taken out of it, because a
    /// topic of that name is still being deleted.
    fn adapt(&self, request: &mut Request) -> Vec<TopicName> {
        match request {
            Request::Forwarded(it) => return self.adapt(&mut it.request),
            Request::CreateTopics(it) => {
                return it
                    .topics
                    .extract_if(.., |it| self.deletions.contains_key(&it.name))
                    .map(|it| it.name)
                    .collect();
            }
            Request::AlterPartition(it) => self.adapt_proposals(it),
            _ => {}
        }
        Vec::new()
    }

    /// Broker epochs of followers do not count: KIP-903 is for KRaft only. A repeated proposal that was carried out is
    /// confirmed, because no metadata log would tell the leader.
    fn adapt_proposals(&self, request: &mut AlterPartitionRequest) {
        for proposal in &mut request.partitions {
            proposal.isr.iter_mut().for_each(|(_, epoch)| *epoch = None);
            let isr: NodeSet = proposal.isr.iter().map(|it| it.0).collect();
            let known = self.image.partition(proposal.partition).filter(|it| it.isr == isr);
            proposal.partition_epoch =
                proposal.partition_epoch.max(known.map(|it| it.partition_epoch).unwrap_or_default());
        }
    }

    /// Changes the image before the write. If the write fails, this controller ends, and its image with it.
    fn take_record(&mut self, record: &Record) -> Change {
        match record {
            Record::Partition(it) => {
                self.image.put_partition(it.partition, PartitionImage::unborn(&it.replicas))
            }
            record => self.image.apply(Offset::ZERO, record),
        }
    }

    /// The transactions that store these changes of the image. Each may be repeated.
    fn writes_after(&self, changes: &[Change]) -> Vec<Vec<ZnodeWrite>> {
        let (mut created, mut grown, mut configured) = (FlatSet::new(), FlatSet::new(), FlatSet::new());
        let (mut writes, mut has_settings) = (Vec::new(), false);
        for change in changes {
            match change {
                Change::TopicCreated(topic) => drop(created.insert(*topic)),
                Change::Partition { partition, .. } => drop(grown.insert(partition.topic)),
                Change::Config(topic) => drop(configured.insert(*topic)),
                Change::TopicDeleted { before, .. } => {
                    writes.push(vec![ZnodeWrite::create(znodes::deletion(&before.name), "")])
                }
                Change::ProducerIds { broker, block } => {
                    let (first, last) = (block.first.0, block.first.0 + u64::from(block.len) - 1);
                    let (block_start, block_end) = (first.to_string(), last.to_string());
                    let data = ProducerIdData { version: 1, broker: broker.0, block_start, block_end };
                    writes.push(vec![ZnodeWrite::set(PRODUCER_IDS, znodes::encode(&data), None)]);
                }
                Change::ClusterConfig
                | Change::FeatureLevel { .. }
                | Change::Quota(_)
                | Change::Setting(..) => has_settings = true,
                Change::Acl(..)
                | Change::Password(..)
                | Change::Nothing
                | Change::Broker { .. }
                | Change::BrokerUnregistered(_)
                | Change::Directory(..) => {}
            }
        }
        let topics: FlatSet<TopicId> = grown.iter().chain(configured.iter()).copied().collect();
        for (id, topic) in topics.iter().filter_map(|id| Some((id, self.image.topic(*id)?))) {
            let (name, assignment) = (&topic.name, znodes::encode(&TopicData::of(*id, topic)));
            if created.contains(id) || configured.contains(id) {
                let config = topic.config.iter().map(|(key, value)| (key.clone(), value.clone())).collect();
                writes.push(vec![ZnodeWrite::create(znodes::config(name), "")]);
                writes.push(vec![ZnodeWrite::set(
                    znodes::config(name),
                    znodes::encode(&ConfigData { version: 1, config }),
                    None,
                )]);
            }
            if created.contains(id) {
                writes.push(vec![ZnodeWrite::create(znodes::topic(name), assignment)]);
            } else if grown.contains(id) {
                writes.push(vec![ZnodeWrite::set(znodes::topic(name), assignment, None)]);
            }
        }
        writes.extend(
            has_settings
                .then(|| vec![ZnodeWrite::set(SETTINGS, znodes::encode(&self.image.settings()), None)]),
        );
        writes
    }
}
