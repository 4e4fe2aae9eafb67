//! Makes the model's events from what real servers show: their lines, their files and their frames. It changes nothing.
//!
//! - `lines`, `phrases`: what a line of a server's log says.
//! - `files`, `replica`: the batches of a log, and its high watermark and role.
//! - `fields`, `metadata`: the records of the metadata log.
//! - `groups`, `members`: the group coordinators.
//! - `transactions`: the transaction coordinators.
//! - `shares`: share groups.
//! - `answers`: what a broker tells clients.
//! - `shown`, `operations`: what checks see in place of a server's memory.

mod lines;
mod phrases;
mod files;
mod replica;
mod fields;
mod metadata;
mod groups;
mod members;
mod transactions;
mod shares;
mod answers;
mod shown;
mod operations;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use trial_model::{
    config::BrokerConfig,
    disk::{DiskId, FileKind},
    event::{BrokerState, Event, QuorumRole, ReplicaRole},
    group::{OFFSETS_TOPIC, partition_of},
    protocol::share::SHARE_STATE_TOPIC,
    units::{DirectoryId, GroupId, LeaderEpoch, NodeId, NodeRole, NodeSet, Offset, TopicPartition},
};
use trial_wire::{ClusterBook, Endpoint, LearnedTopicIds, directory_text};

use self::{
    files::LogFiles,
    groups::{Around, Coordinator},
    lines::{OfLog, Said},
    members::Members,
    metadata::Metadata,
    replica::Replica,
    shares::Shares,
    shown::Exchange,
};
pub use self::{
    files::file_named,
    phrases::{PHRASES, Phrase, Subject},
};

const METADATA_LOG: &str = "__cluster_metadata-0";

/// Watches all servers of a cluster.
pub struct Witness {
    /// The ids and names of the topics, for frames.
    pub book: ClusterBook,
    /// The nodes, by their addresses.
    pub nodes: BTreeMap<String, NodeId>,
    /// The phrases that some server does not print.
    pub missing: Vec<Phrase>,
    metadata: Metadata,
    members: Members,
    shares: Shares,
    servers: BTreeMap<NodeId, Server>,
    /// The votes of the controllers in each epoch.
    votes: BTreeSet<(LeaderEpoch, NodeId, NodeId)>,
    exchanges: Vec<Exchange>,
}

/// What is known of one process.
#[derive(Default)]
struct Server {
    /// Its log directories, each with its real place. The index is the number of the disk.
    directories: Vec<(String, PathBuf)>,
    /// The id of a controller's disk.
    disk: DirectoryId,
    /// By the name of the partition.
    logs: BTreeMap<String, Replica>,
    /// The log directories into which it copies logs, by the name of the partition.
    copies: BTreeMap<String, String>,
    /// The start and the end of the copies that it has found at its start.
    loaded_copies: BTreeMap<String, (TopicPartition, Offset, Offset)>,
    /// Whether the directory that it loads had a clean shutdown.
    is_clean: bool,
    /// Whether a broker takes requests.
    serves: bool,
    shuts_down: bool,
    /// The end of the metadata that it has applied.
    applied: Offset,
    active: Option<LeaderEpoch>,
    groups: BTreeMap<String, Coordinator>,
    transactions: BTreeMap<String, LeaderEpoch>,
    share_states: BTreeMap<String, LeaderEpoch>,
    /// The log whose cleaning has swapped in a segment.
    cleaning: Option<String>,
}

impl Server {
    fn files(&self, directory: &str, own: &str) -> Option<LogFiles> {
        Some(LogFiles::of(self.directories[self.disk_of(directory)?.index()].1.join(own)))
    }

    fn disk_of(&self, directory: &str) -> Option<DiskId> {
        self.directories
            .iter()
            .position(|(it, _)| Path::new(it) == Path::new(directory))
            .map(|nth| DiskId(nth as u8))
    }

    /// The same, if the server has several.
    fn one_of_disks(&self, directory: &str) -> Option<DiskId> {
        self.disk_of(directory).filter(|_| self.directories.len() > 1)
    }
}

impl Default for Witness {
    fn default() -> Witness {
        let (metadata, members, shares, servers, votes) = <(Metadata, _, _, _, _)>::default();
        let book =
            ClusterBook { learned: LearnedTopicIds::listed(metadata.ids.clone()), ..ClusterBook::default() };
        Witness {
            book,
            nodes: BTreeMap::new(),
            metadata,
            members,
            shares,
            servers,
            votes,
            missing: Vec::new(),
            exchanges: Vec::new(),
        }
    }
}

impl Witness {
    /// The brokers have these settings. No line of theirs says how often a share group delivers a record.
    pub fn set_broker_config(&mut self, config: BrokerConfig) {
        self.shares.config = config;
    }

    /// A process of a server starts. `directories` are its log directories, each with its real place. `replacements`
    /// counts its lost disks.
    pub fn started(&mut self, node: NodeId, replacements: u32, directories: Vec<(String, PathBuf)>) {
        // Each log directory must have the file, with a broker epoch. The first one may hold only the metadata log.
        let is_clean = |(_, real): &(String, PathBuf)| {
            std::fs::read_to_string(real.join(".kafka_cleanshutdown")).is_ok_and(|it| !it.contains(":-1"))
        };
        match directories.iter().any(is_clean) && directories.iter().skip(1).all(is_clean) {
            true => self.metadata.clean.insert(node),
            false => self.metadata.clean.remove(node),
        };
        self.metadata.operations.started(node);
        self.book.endpoints.insert(node, Endpoint { host: node.to_string(), port: crate::PORT });
        self.servers.insert(
            node,
            Server { directories, disk: DirectoryId::of(node, replacements), ..Server::default() },
        );
    }

    /// The partition of a log's directory, such as `orders-0`, as a server knows it.
    pub fn partition_named(&self, node: NodeId, name: &str) -> Option<TopicPartition> {
        if name == METADATA_LOG {
            return Some(TopicPartition::METADATA);
        }
        let (topic, nth) = name.rsplit_once('-')?;
        let applied = self.servers.get(&node).map_or(Offset::ZERO, |it| it.applied);
        Some(TopicPartition::new(self.metadata.topic_named(topic, applied)?, nth.parse().ok()?))
    }

    /// A server has synced the file with this real path.
    pub fn synced(&self, node: NodeId, file: &Path) -> Option<Event> {
        let FileKind::Segment(base) = file_named(file.file_name()?.to_str()?)? else { return None };
        let log = self.servers.get(&node)?.logs.get(file.parent()?.file_name()?.to_str()?)?;
        (file.parent() == Some(log.files.directory())).then(|| log.flushed(base))
    }

    /// Whether a line of a combined server tells of its controller.
    pub fn is_of_controller(line: &str) -> bool {
        matches!(
            lines::read(line),
            Some(
                Said::Log(METADATA_LOG, ..)
                    | Said::Role { .. }
                    | Said::Activated(..)
                    | Said::Resigned(_)
                    | Said::Voters(..)
            )
        )
    }

    /// A server has printed a line.
    pub fn printed(&mut self, node: NodeId, line: &str, events: &mut Vec<Event>) {
        let Some(server) = self.servers.get_mut(&node) else { return };
        // The cleaner ends with a summary of several lines.
        if line.contains(" cleaned log ")
            && let Some(log) = server.cleaning.take().and_then(|name| server.logs.get_mut(&name))
        {
            return events.push(log.cleaned());
        }
        let Some(said) = lines::read(line).or_else(|| lines::leaves(line)) else { return };
        match said {
            // Brokers follow the metadata log, too. What they apply of it is enough to know.
            Said::Log(METADATA_LOG, ..) | Said::Role { .. } if node.role() == NodeRole::Broker => {}
            Said::Log(METADATA_LOG, directory, said) if !self.missing.is_empty() => {
                for said in self.with_missing(node, said) {
                    self.of_log(node, METADATA_LOG, directory, &said, events);
                }
            }
            Said::Log(name, directory, said) => {
                self.of_log(node, name, directory, &said, events).unwrap_or_default()
            }
            Said::Group(group, said) => {
                self.coordinating(node, &group.into(), events, |it, around| {
                    it.hear(&group.into(), said, around)
                });
            }
            // A start that has failed ends with the same line as one that succeeds.
            Said::State(BrokerState::Running) if server.shuts_down => {}
            Said::State(state) => {
                events.push(Event::BrokerStateChanged { state });
                server.shuts_down |=
                    matches!(state, BrokerState::PendingControlledShutdown | BrokerState::ShuttingDown);
                if state == BrokerState::Running {
                    server.serves = true;
                    server.logs.values_mut().for_each(|log| log.is_closed = false);
                    events.extend(server.logs.values().filter_map(Replica::begins_to_lead));
                }
            }
            Said::Registered(epoch) => events.push(Event::BrokerEpochReceived { epoch }),
            Said::Publishes(last, epoch) => {
                server.applied = last.next();
                events.push(Event::MetadataApplied {
                    end: server.applied,
                    epoch,
                    fingerprint: 0,
                    from_snapshot: false,
                });
            }
            Said::Loads(is_clean) => server.is_clean = is_clean,
            Said::DirectoryFailed(directory) => {
                let Some(disk) = server.one_of_disks(directory) else { return };
                events.push(Event::LogDirFailed { disk });
                let offline = server.logs.extract_if(.., |_, log| log.directory == directory);
                events
                    .extend(offline.map(|(_, log)| Event::ReplicaOffline { partition: log.partition, disk }));
            }
            Said::Role { role, epoch, leader, voted } => self.role(node, role, epoch, leader, voted, events),
            Said::Activated(epoch, end) => {
                server.active = Some(epoch);
                let end = end.or_else(|| Some(server.logs.get(METADATA_LOG)?.end)).unwrap_or_default();
                events.push(Event::ControllerActivated { epoch, end });
            }
            Said::Voters(voters, offset) if node.role() == NodeRole::Controller => {
                let disk = |voter: NodeId, text: &str| {
                    // A combined controller has the first disk of its broker.
                    let ids = |nth: u32| {
                        [DirectoryId::of(voter, nth), DirectoryId::of(NodeId::broker(voter.nth()), 256 * nth)]
                    };
                    let nth = (0..256).find(|nth| ids(*nth).iter().any(|it| directory_text(*it) == text))?;
                    Some(DirectoryId::of(voter, nth))
                };
                let voters = voters
                    .into_iter()
                    .map(|(voter, text)| (voter, disk(voter, text).unwrap_or(DirectoryId(u64::MAX))));
                events.push(Event::VotersChanged { voters: voters.collect(), offset, own: server.disk });
            }
            Said::Voters(..) => {}
            Said::Denies(address, mut decision) => {
                (decision.client, decision.applied) =
                    (self.nodes.get(address).copied(), Some(server.applied));
                events.push(Event::AccessDenied { decision });
            }
            Said::Shares(group, name, start) => {
                let partition = server.logs.get(name).map(|it| it.partition);
                events.extend(partition.and_then(|it| self.shares.loaded(node, group.into(), it, start)));
            }
            Said::AbortsTransition(id) => {
                for (_, log) in server.logs.iter_mut().filter(|it| server.transactions.contains_key(it.0)) {
                    log.aborted_transitions.insert(id.into(), (log.epoch, log.end));
                }
            }
            Said::Throttles(role) => {
                let logs = server.logs.values().filter(|log| log.role == Some(role));
                events.extend(logs.flat_map(|log| self.metadata.throttled(node, role, log.partition)));
            }
            Said::Resigned(_) => {
                events.extend(server.active.take().map(|epoch| Event::ControllerResigned { epoch }))
            }
        }
    }

    /// A line about the metadata log, with guesses for those that are missing. No check trusts them, but clients and
    /// faults need the metadata.
    fn with_missing<'a>(&self, node: NodeId, said: OfLog<'a>) -> Vec<OfLog<'a>> {
        let lacks = |words: &str| self.missing.iter().any(|it| it.words == words);
        let is_open = self.servers.get(&node).is_some_and(|it| it.logs.contains_key(METADATA_LOG));
        match said {
            OfLog::Appended(end) if lacks(phrases::HIGH_WATERMARK) => vec![said, OfLog::HighWatermark(end)],
            OfLog::HighWatermark(end) if lacks(phrases::APPENDED) => vec![OfLog::Appended(end), said],
            _ if lacks(phrases::OPENED) && !is_open => vec![OfLog::Created(METADATA_LOG), said],
            _ => vec![said],
        }
    }

    fn role(
        &mut self,
        node: NodeId,
        role: QuorumRole,
        epoch: LeaderEpoch,
        leader: Option<NodeId>,
        voted: Option<NodeId>,
        events: &mut Vec<Event>,
    ) {
        let Some(log) = self.servers.get_mut(&node).and_then(|it| it.logs.get_mut(METADATA_LOG)) else {
            return;
        };
        let leads = role == QuorumRole::Leader;
        (log.role, log.epoch) =
            (Some(if leads { ReplicaRole::Leader } else { ReplicaRole::Follower }), epoch);
        let voted = if role == QuorumRole::Candidate { Some(node) } else { voted };
        if let Some(candidate) = voted.filter(|it| self.votes.insert((epoch, *it, node))) {
            events.push(Event::QuorumVoted { epoch, candidate });
        }
        let leader = if leads { Some(node) } else { leader };
        events.push(Event::QuorumRoleChanged { role, epoch, leader });
        if leads {
            let votes: NodeSet =
                self.votes.iter().filter(|it| (it.0, it.1) == (epoch, node)).map(|it| it.2).collect();
            events.push(Event::QuorumLeaderElected { epoch, votes, log_end: log.end });
        }
    }

    /// Lets `work` change the coordinator of a group, if the broker has it.
    fn coordinating(
        &mut self,
        node: NodeId,
        group: &GroupId,
        events: &mut Vec<Event>,
        work: impl FnOnce(&mut Coordinator, &mut Around<'_>),
    ) -> Option<()> {
        let Witness { metadata, members, servers, .. } = self;
        let partitions =
            metadata.image.topic(metadata.image.topic_id(&OFFSETS_TOPIC.into())?)?.partitions.len();
        let name = format!("{OFFSETS_TOPIC}-{}", partition_of(group, partitions as u32));
        work(servers.get_mut(&node)?.groups.get_mut(&name)?, &mut Around { metadata, members, events });
        Some(())
    }

    /// Takes a line about a log that is created, loaded, moved or deleted. Passes the others on.
    fn of_log(
        &mut self,
        node: NodeId,
        name: &str,
        directory: Option<&str>,
        said: &OfLog<'_>,
        events: &mut Vec<Event>,
    ) -> Option<()> {
        let partition = match said {
            OfLog::Loaded { topic: Some(topic), .. } => Some(TopicPartition::new(
                self.metadata.ids.find_text(topic)?,
                name.rsplit_once('-')?.1.parse().ok()?,
            )),
            OfLog::Created(_) | OfLog::Loaded { .. } | OfLog::Opened => self.partition_named(node, name),
            _ => None,
        };
        let server = self.servers.get_mut(&node)?;
        match *said {
            OfLog::Created(own) | OfLog::Loaded { own, .. } if own != name => {
                server.copies.insert(name.into(), directory?.into());
                if let OfLog::Loaded { start, end, .. } = *said {
                    server.loaded_copies.insert(name.into(), (partition?, start, end));
                }
                events.push(Event::LogMoving { partition: partition?, to: server.one_of_disks(directory?) });
            }
            OfLog::Created(_) | OfLog::Loaded { .. } | OfLog::Opened => {
                let (partition, directory) = (partition?, directory?);
                let mut log = Replica::new(partition, directory, server.files(directory, name)?);
                log.is_closed = node.role() == NodeRole::Broker && !server.serves;
                events.extend(server.one_of_disks(directory).map(|disk| Event::LogPlaced {
                    partition,
                    disk,
                    from: None,
                }));
                match *said {
                    OfLog::Loaded { start, end, .. } => {
                        events.push(log.recover(start, Some(end), server.is_clean))
                    }
                    OfLog::Opened => {
                        let start = Offset(log.files.segments().first().copied().unwrap_or(0));
                        events.push(log.recover(start, None, false));
                    }
                    _ => {}
                }
                server.logs.insert(name.into(), log);
            }
            OfLog::RecoveredCopy => {
                let (partition, start, end) = server.loaded_copies.remove(name)?;
                let directory = server.copies.remove(name)?;
                let mut log = Replica::new(partition, &directory, server.files(&directory, name)?);
                log.is_closed = true;
                let recovered = log.recover(start, Some(end), server.is_clean);
                let former = server.logs.insert(name.into(), log);
                let from = former.as_ref().and_then(|it| server.disk_of(&it.directory));
                events.push(Event::LogPlaced { partition, disk: server.disk_of(&directory)?, from });
                if former.is_none_or(|it| (it.start, it.end) != (start, end)) {
                    events.push(recovered);
                }
            }
            OfLog::Moved => {
                let directory = server.copies.remove(name)?;
                let (files, disk) = (server.files(&directory, name)?, server.disk_of(&directory)?);
                let from = server.disk_of(&server.logs.get(name)?.directory);
                let log = server.logs.get_mut(name)?;
                (log.directory, log.files) = (directory, files);
                events.push(Event::LogPlaced { partition: log.partition, disk, from });
            }
            OfLog::Deleted(_) if server.copies.get(name).map(String::as_str) == directory => {
                server.copies.remove(name);
                events.push(Event::LogMoving { partition: server.logs.get(name)?.partition, to: None });
            }
            OfLog::Deleted(_) => {
                events.push(Event::ReplicaStopped {
                    partition: server.logs.remove(name)?.partition,
                    deleted: true,
                });
            }
            OfLog::Cleaned => server.cleaning = Some(name.into()),
            _ => self.of_replica(node, name, directory, said, events)?,
        }
        Some(())
    }

    /// Takes a line about the content of a log, and follows what the server builds from it.
    fn of_replica(
        &mut self,
        node: NodeId,
        name: &str,
        directory: Option<&str>,
        said: &OfLog<'_>,
        events: &mut Vec<Event>,
    ) -> Option<()> {
        let Witness { metadata, members, shares, servers, book, .. } = self;
        let Server { logs, groups, transactions, share_states, active, .. } = servers.get_mut(&node)?;
        let log = logs.get_mut(name).filter(|log| directory.is_none_or(|it| it == log.directory))?;
        let (partition, committed_before) = (log.partition, log.high_watermark);
        events.extend(log.hear(said));
        match *said {
            OfLog::Appended(end) => {
                for batch in log.append(end, events) {
                    let coordinator = groups.get_mut(name).filter(|_| log.leads());
                    coordinator
                        .into_iter()
                        .for_each(|it| it.appended(&batch, &mut Around { metadata, members, events }));
                }
            }
            OfLog::HighWatermark(to) if partition.is_metadata() => {
                for batch in log.between(committed_before, to) {
                    events.extend_from_slice(metadata.commit(batch, active.is_some()));
                }
                if book.names.count() != metadata.topics.len() {
                    book.names.set(metadata.topics.iter().map(|(_, name, id)| (*id, name.clone())));
                }
            }
            OfLog::HighWatermark(to) if log.leads() && name.starts_with(SHARE_STATE_TOPIC) => {
                log.between(committed_before, to)
                    .iter()
                    .for_each(|it| shares.committed((partition, it), metadata, events));
            }
            // The coordinator goes on without a load, if its broker stays the leader.
            OfLog::Leads { epoch, .. } if share_states.contains_key(name) => {
                events.extend(shares.coordinates(
                    partition,
                    share_states.insert(name.into(), epoch),
                    Some(epoch),
                ));
            }
            OfLog::Coordinates(epoch) if name.starts_with(SHARE_STATE_TOPIC) => {
                events.extend(shares.coordinates(
                    partition,
                    share_states.insert(name.into(), epoch),
                    Some(epoch),
                ));
            }
            OfLog::HighWatermark(to) if log.leads() => {
                let committed = log.between(committed_before, to);
                if let Some(coordinator) = groups.get_mut(name) {
                    committed
                        .iter()
                        .for_each(|it| coordinator.committed(it, &mut Around { metadata, members, events }));
                }
                transactions
                    .get(name)
                    .into_iter()
                    .for_each(|it| transactions::committed(log, *it, committed, metadata, events));
            }
            // Also before the broker registers: no client reaches these groups, but their timers run and write records.
            OfLog::Coordinates(epoch) if name.starts_with(OFFSETS_TOPIC) => {
                let loaded = Coordinator::load(
                    node,
                    partition,
                    epoch,
                    &log.batches,
                    &mut Around { metadata, members, events },
                );
                groups.insert(name.into(), loaded);
            }
            OfLog::Coordinates(epoch) => {
                let ids: BTreeSet<_> = transactions::records(&log.batches).map(|it| it.id).collect();
                transactions.insert(name.into(), epoch);
                events.push(Event::TransactionsLoaded {
                    partition,
                    epoch,
                    end: log.end,
                    transactions: ids.len() as u32,
                });
            }
            OfLog::CoordinatesNoMore => {
                events.extend(shares.coordinates(partition, share_states.remove(name), None));
                events.extend(
                    groups.remove(name).map(|it| Event::CoordinatorUnloaded { partition, epoch: it.epoch }),
                );
                events.extend(
                    transactions.remove(name).map(|epoch| Event::TransactionsUnloaded { partition, epoch }),
                );
            }
            // The group coordinator goes on without a load, if its broker stays the leader.
            OfLog::Leads { epoch, .. } if groups.contains_key(name) => {
                let coordinator = groups.get_mut(name)?;
                events.push(Event::CoordinatorUnloaded {
                    partition,
                    epoch: std::mem::replace(&mut coordinator.epoch, epoch),
                });
                events.push(Event::CoordinatorLoaded {
                    partition,
                    epoch,
                    end: log.end,
                    groups: coordinator.count(),
                });
            }
            _ => {}
        }
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        controller::record::{LeaderRecovery, PartitionRecord, Record, TopicRecord},
        event::GroupState,
        units::{PartitionEpoch, TopicId},
    };

    use super::*;

    #[test]
    fn a_coordinator_is_followed_before_its_broker_registers() {
        let (mut witness, mut events, node) = (Witness::default(), Vec::new(), NodeId::broker(1));
        let partition = TopicPartition::new(TopicId(1), 0);
        for record in [
            Record::Topic(TopicRecord { name: OFFSETS_TOPIC.into(), topic: partition.topic }),
            Record::Partition(PartitionRecord {
                partition,
                replicas: vec![node],
                isr: [node].into_iter().collect(),
                elr: NodeSet::new(),
                last_known_elr: NodeSet::new(),
                leader: Some(node),
                leader_epoch: LeaderEpoch(0),
                partition_epoch: PartitionEpoch(0),
                recovery: LeaderRecovery::Recovered,
            }),
        ] {
            witness.metadata.image.apply(Offset::ZERO, &record);
        }
        witness.started(node, 0, Vec::new());
        let log = Replica::new(partition, "/a", LogFiles::of("a".into()));
        witness.servers.entry(node).or_default().logs.insert(format!("{OFFSETS_TOPIC}-0"), log);
        for line in [
            "INFO CoordinatorRuntime - [GroupCoordinator id=1] Finished loading of metadata from __consumer_offsets-0 \
             with epoch 0 in 1ms",
            "INFO GroupMetadataManager - [GroupCoordinator id=1] Preparing to rebalance group billing in state \
             PreparingRebalance with old generation 4 (reason: Downgrade group billing from consumer to classic for \
             member leaving.).",
        ] {
            witness.printed(node, line, &mut events);
        }
        assert!(
            matches!(
                events[..],
                [
                    Event::CoordinatorLoaded { .. },
                    Event::RebalanceStarted { .. },
                    Event::GroupStateChanged { state: GroupState::PreparingRebalance, generation: 4, .. }
                ]
            ),
            "{events:?}"
        );
    }

    #[test]
    fn a_copy_that_is_recovered_at_a_start_replaces_the_log() {
        let (mut witness, mut events, node) = (Witness::default(), Vec::new(), NodeId::broker(1));
        witness.started(node, 0, vec![("/a".into(), "a".into()), ("/b".into(), "b".into())]);
        // Only this partition is known without metadata.
        for (directory, own, end) in [("/b", METADATA_LOG, 5), ("/a", "copy-future", 3)] {
            let loaded = OfLog::Loaded { own, topic: None, start: Offset::ZERO, end: Offset(end) };
            witness.of_log(node, METADATA_LOG, Some(directory), &loaded, &mut Vec::new());
        }
        let line = "INFO LogManager - Successfully recovered abandoned future log for orders-0";
        assert_eq!(lines::read(line), Some(Said::Log("orders-0", None, OfLog::RecoveredCopy)));
        witness.of_log(node, METADATA_LOG, None, &OfLog::RecoveredCopy, &mut events);
        assert!(matches!(
            events[..],
            [
                Event::LogPlaced { disk: DiskId(0), from: Some(DiskId(1)), .. },
                Event::Recovered { end: Offset(3), .. }
            ]
        ));
    }
}
