//! What a line of a server's log says. Each kind of line has a row in `phrases`.

use trial_model::{
    event::{BrokerState, LogStartReason, QuorumRole, RebalanceReason, RemovalReason, ReplicaRole},
    protocol::{ApiKey, ErrorCode},
    security::{AccessDecision, Operation, Peer, Resource, ResourceType},
    units::{BrokerEpoch, LeaderEpoch, NodeId, NodeSet, Offset, PartitionEpoch},
};

/// A line that the witness understands.
#[derive(Debug, PartialEq)]
pub enum Said<'a> {
    /// About the log of a partition, such as `orders-0`. With the log directory, if the line names it.
    Log(&'a str, Option<&'a str>, OfLog<'a>),
    /// About a classic group.
    Group(&'a str, OfGroup<'a>),
    State(BrokerState),
    Registered(BrokerEpoch),
    /// The broker takes over the metadata up to this record.
    Publishes(Offset, LeaderEpoch),
    /// A log directory is loaded. `true` after a clean shutdown.
    Loads(bool),
    DirectoryFailed(&'a str),
    Role {
        role: QuorumRole,
        epoch: LeaderEpoch,
        leader: Option<NodeId>,
        voted: Option<NodeId>,
    },
    /// With the end of what it has replayed. Older versions do not say it.
    Activated(LeaderEpoch, Option<Offset>),
    Resigned(LeaderEpoch),
    /// The voters with the ids of their disks, and the offset of their record.
    Voters(Vec<(NodeId, &'a str)>, Option<Offset>),
    /// The quota of replication holds back the replicas that the broker leads, or that it follows with.
    Throttles(ReplicaRole),
    /// The authorizer refuses a request from this address.
    Denies(&'a str, Box<AccessDecision>),
    /// A leader has read the state of a share group in a partition, with its start.
    Shares(&'a str, &'a str, Option<Offset>),
    /// A coordinator keeps the former state of this transactional id, because the new one was not committed in time.
    AbortsTransition(&'a str),
}

#[derive(Debug, PartialEq)]
pub enum OfLog<'a> {
    /// With the name of its own directory.
    Created(&'a str),
    Loaded {
        own: &'a str,
        topic: Option<&'a str>,
        start: Offset,
        end: Offset,
    },
    /// The metadata log is loaded.
    Opened,
    Restored(Offset),
    Leads {
        epoch: LeaderEpoch,
        partition_epoch: PartitionEpoch,
        isr: NodeSet,
    },
    Follows {
        epoch: LeaderEpoch,
        leader: Option<NodeId>,
    },
    /// From an AlterPartition response.
    Isr(PartitionEpoch, NodeSet),
    IsrOfMetadata(PartitionEpoch, NodeSet),
    IsrRefused(ErrorCode, bool),
    /// Up to this end.
    Appended(Offset),
    /// A batch that it has at this offset has come again.
    Duplicate(Offset),
    HighWatermark(Offset),
    Truncates(Offset),
    /// It drops all records, and begins at this offset.
    BeginsAnew(Offset),
    Rolled(Offset),
    Starts(Offset, LogStartReason),
    Cleans(Offset, Offset),
    Cleaned,
    /// The copy in another directory is the replica now.
    Moved,
    /// The same at a start, because the metadata names the copy's directory. The copy may be shorter than the log.
    RecoveredCopy,
    /// The directory of the log has this name now, and will be deleted.
    Deleted(&'a str),
    Coordinates(LeaderEpoch),
    CoordinatesNoMore,
}

#[derive(Debug, PartialEq)]
pub enum OfGroup<'a> {
    Adds(&'a str, Option<&'a str>),
    Removes(Vec<&'a str>, RemovalReason),
    Rebalances(i32, RebalanceReason, Vec<&'a str>),
    Joined(i32),
    Empty(i32),
    /// The rebalance that has just expired was one of an unloaded copy of the group.
    WasUnloaded,
}

fn after<'a>(text: &'a str, words: &str) -> Option<&'a str> {
    text.split_once(words).map(|(_, rest)| rest)
}

fn between<'a>(text: &'a str, before: &str, behind: &str) -> Option<&'a str> {
    after(text, before)?.split_once(behind).map(|(it, _)| it)
}

fn word_after<'a>(text: &'a str, words: &str) -> Option<&'a str> {
    after(text, words)?.split([' ', ',', ']', ')']).next().map(|it| it.trim_end_matches('.'))
}

/// The number after `words`, also in `Optional[…]` or `Some(…)`. `None` if it is negative or missing.
fn number<T: std::str::FromStr>(text: &str, words: &str) -> Option<T> {
    let rest =
        after(text, words)?.trim_start_matches(|it: char| it.is_ascii_alphabetic() || "[(".contains(it));
    rest.split(|it: char| !it.is_ascii_digit()).next()?.parse().ok()
}

fn nodes(list: &str) -> NodeSet {
    list.split(|it: char| !it.is_ascii_digit()).filter_map(|it| it.parse().ok()).map(NodeId).collect()
}

/// The controller with a `node.id`. That of a combined server is its broker's.
fn voter(id: u32) -> NodeId {
    NodeId::controller(NodeId(id).nth())
}

fn names(list: &str) -> Vec<&str> {
    list.trim_start_matches(|it: char| it != '[' && it != '(')
        .trim_matches(['[', ']', '(', ')'])
        .split(", ")
        .collect()
}

/// A path as its directory and its last name.
fn split(path: &str) -> Option<(&str, &str)> {
    path.rsplit_once('/')
}

/// What a line says. Most say nothing that the witness needs.
pub fn read(line: &str) -> Option<Said<'_>> {
    let message = after(line, " - ")?;
    let (context, text) = match message.strip_prefix('[').and_then(|it| it.split_once(']')) {
        Some((context, text)) => (context, text.trim_start_matches([':', ' '])),
        None => ("", message),
    };
    if let Some((partition, directory)) =
        after(context, "Log partition=").and_then(|it| it.split_once(", dir="))
    {
        // Since Kafka 4.0, `LocalLog` names the partition's own directory.
        let directory = split(directory).filter(|it| it.1 == partition).map_or(directory, |it| it.0);
        return Some(Said::Log(partition, Some(directory), of_files(text)?));
    }
    of_replica(context, text).or_else(|| of_server(text)).or_else(|| of_group(text))
}

fn of_files(text: &str) -> Option<OfLog<'_>> {
    let offset = |words| number(text, words).map(Offset);
    Some(match text {
        _ if text.starts_with("Setting high watermark") => OfLog::HighWatermark(offset("offset=")?),
        _ if text.starts_with("Appended message set") => OfLog::Appended(offset("next offset: ")?),
        _ if text.starts_with("Duplicate batch detected") => OfLog::Duplicate(offset("first offset: ")?),
        _ if text.starts_with("Truncating to offset") => OfLog::Truncates(offset("offset ")?),
        _ if text.starts_with("Truncate and start at offset") => OfLog::BeginsAnew(offset("offset ")?),
        _ if text.starts_with("Rolled new log segment") => OfLog::Rolled(offset("offset ")?),
        _ if text.starts_with("Incremented log start offset") => {
            let why = match text {
                _ if text.contains("delete records") => LogStartReason::DeleteRecords,
                _ if text.contains("leader") => LogStartReason::Leader,
                _ if text.contains("snapshot") => LogStartReason::Snapshot,
                _ => LogStartReason::Retention,
            };
            OfLog::Starts(offset("offset to ")?, why)
        }
        _ => return None,
    })
}

fn of_replica<'a>(context: &'a str, text: &'a str) -> Option<Said<'a>> {
    let (offset, epoch) =
        (|words| number(text, words).map(Offset), |words| number(text, words).map(LeaderEpoch));
    let starts = |words: &str| text.starts_with(words);
    let of = |words: &str, said: OfLog<'a>| Some(Said::Log(word_after(text, words)?, None, said));
    let of_context = |said: OfLog<'a>| Some(Said::Log(word_after(context, "Partition ")?, None, said));
    match text {
        _ if starts("Created log for partition") => {
            let (directory, own) = split(between(text, " in ", " with properties")?)?;
            Some(Said::Log(word_after(text, "partition ")?, Some(directory), OfLog::Created(own)))
        }
        _ if starts("Completed load of Log(") => {
            let (directory, own) = split(between(text, "dir=", ", topic")?)?;
            let partition = own.rsplit_once('.').filter(|_| own.ends_with("-future")).map_or(own, |it| it.0);
            let (topic, start, end) =
                (word_after(text, "topicId="), offset("logStartOffset=")?, offset("logEndOffset=")?);
            Some(Said::Log(partition, Some(directory), OfLog::Loaded { own, topic, start, end }))
        }
        _ if starts("Initialized snapshots with IDs") => {
            let (directory, own) = split(text.rsplit_once(" from ")?.1)?;
            Some(Said::Log(own, Some(directory), OfLog::Opened))
        }
        _ if starts("Log loaded for partition") => {
            of("partition ", OfLog::Restored(offset("high watermark ")?))
        }
        _ if starts("Leader ") && text.contains("starts at leader epoch") => {
            let partition_epoch = PartitionEpoch(number(text, "partition epoch ").unwrap_or(0));
            let isr = nodes(between(text, "ISR [", "]")?);
            of("Leader ", OfLog::Leads { epoch: epoch("at leader epoch ")?, partition_epoch, isr })
        }
        _ if starts("Skipped the become-leader") && text.contains("already the leader") => {
            let partition_epoch = number(text, "partitionEpoch=").or_else(|| number(text, "zkVersion="))?;
            of(
                "change for ",
                OfLog::IsrOfMetadata(PartitionEpoch(partition_epoch), nodes(between(text, "isr=[", "]")?)),
            )
        }
        _ if starts("Follower ") && text.contains("starts at leader epoch") => {
            let leader = number(text, "Current leader is ").map(NodeId);
            of("Follower ", OfLog::Follows { epoch: epoch("at leader epoch ")?, leader })
        }
        _ if starts("ISR updated to") => {
            let isr = nodes(between(text, "ISR updated to", "and version")?);
            of_context(OfLog::Isr(PartitionEpoch(number(text, "version updated to ")?), isr))
        }
        _ if starts("Failed to alter partition") || starts("Failed to update ISR") => {
            let name = word_after(text, "request with ").or_else(|| word_after(text, "unexpected "))?;
            let error = (-1..200).filter_map(ErrorCode::from_code).find(|it| it.name() == name)?;
            of_context(OfLog::IsrRefused(error, text.ends_with("Retrying.")))
        }
        _ if starts("The current replica is successfully replaced") => of("replica for ", OfLog::Moved),
        _ if starts("Successfully recovered abandoned future log") => of("log for ", OfLog::RecoveredCopy),
        _ if starts("Log for partition") && text.contains("renamed to ") => {
            let (directory, own) = split(word_after(text, "renamed to ")?)?;
            Some(Said::Log(word_after(text, "partition ")?, Some(directory), OfLog::Deleted(own)))
        }
        _ if starts("Cleaner ") && text.contains("in offset range [") => {
            let (from, to) = between(text, "range [", ")")?.split_once(", ")?;
            of("map for log ", OfLog::Cleans(Offset(from.parse().ok()?), Offset(to.parse().ok()?)))
        }
        _ if starts("Cleaner ") && text.contains("Swapping in cleaned segment") => {
            let (_, own) = split(between(text, "in log Log(dir=", ", topic")?)?;
            Some(Said::Log(own, None, OfLog::Cleaned))
        }
        _ if starts("Finished loading of metadata") => {
            of(" from ", OfLog::Coordinates(epoch("with epoch ")?))
        }
        _ if starts("Finished loading offsets and group") => {
            of(" from ", OfLog::Coordinates(epoch("for epoch ")?))
        }
        _ if starts("Completed loading transaction") => {
            of(" from ", OfLog::Coordinates(epoch("coordinator epoch ")?))
        }
        _ if starts("Finished unloading metadata") => of(" for ", OfLog::CoordinatesNoMore),
        _ if starts("Finished unloading ") => of("unloading ", OfLog::CoordinatesNoMore),
        _ if starts("Unloaded transaction metadata") => of(") for ", OfLog::CoordinatesNoMore),
        _ => None,
    }
}

/// `Principal = User:ann is Denied operation = WRITE from host = 10.2.0.4 on resource = Topic:LITERAL:orders for request = Produce …`
fn denial(text: &str) -> Option<Said<'_>> {
    let is_named =
        |name: &str, word: &str| name.replace('_', "").eq_ignore_ascii_case(&word.replace('_', ""));
    let (kind, name) = between(text, " on resource = ", " for request = ")?.split_once(":LITERAL:")?;
    let (operation, api) = (word_after(text, " operation = ")?, word_after(text, " for request = ")?);
    let decision = AccessDecision {
        client: None,
        peer: Peer::of(between(text, "Principal = ", " is Denied ")?),
        api: *ApiKey::ALL.iter().find(|it| is_named(it.name(), api))?,
        operation: *Operation::ALL.iter().find(|it| is_named(it.name(), operation))?,
        resource: Resource::new(*ResourceType::ALL.iter().find(|it| is_named(it.name(), kind))?, name),
        applied: None,
    };
    Some(Said::Denies(word_after(text, " from host = ")?, decision.into()))
}

fn of_server(text: &str) -> Option<Said<'_>> {
    let starts = |words: &str| text.starts_with(words);
    let epoch = |words| number(text, words).map(LeaderEpoch);
    Some(match text {
        _ if starts("Principal = ") => denial(text)?,
        _ if starts("TransactionalId ") && text.contains("resetting pending state from ") => {
            Said::AbortsTransition(between(text, "TransactionalId ", " append transaction log for ")?)
        }
        // `Initialized share partition: workers-<22 letters of the topic's id>:jobs-0 with persister read state: …`
        _ if starts("Initialized share partition: ") => {
            let (group, partition) = between(text, "partition: ", " with persister")?.rsplit_once(':')?;
            let group = group.get(..group.len().checked_sub(23)?)?;
            Said::Shares(group, partition, number(text, "startOffset=").map(Offset))
        }
        _ if starts("Publishing ") => Said::Publishes(Offset(number(text, "offset=")?), epoch("epoch=")?),
        // The model's broker loads its logs first, and Kafka's after it has registered.
        _ if starts("Incarnation ") => Said::State(BrokerState::Recovery),
        _ if starts("Loaded ") && text.contains(" logs in ") => Said::State(BrokerState::Starting),
        "Transition from STARTING to STARTED" => Said::State(BrokerState::Running),
        "Beginning controlled shutdown." => Said::State(BrokerState::PendingControlledShutdown),
        _ if starts("Transitioning from ") && text.ends_with(" to SHUTTING_DOWN.") => {
            Said::State(BrokerState::ShuttingDown)
        }
        _ if starts("Successfully registered broker") => {
            Said::Registered(BrokerEpoch(number(text, "broker epoch ")?))
        }
        _ if text.ends_with("clean shutdown file was found") => Said::Loads(starts("Skipping")),
        _ if starts("Stopping serving logs in dir ") => Said::DirectoryFailed(after(text, " in dir ")?),
        _ if starts("Completed transition to ") => {
            let state = after(text, " to ")?.split(" from ").next()?;
            let role = match state.split('(').next()?.trim_end_matches("State") {
                "Leader" => QuorumRole::Leader,
                "Follower" => QuorumRole::Follower,
                "Candidate" => QuorumRole::Candidate,
                "Prospective" => QuorumRole::Prospective,
                "Resigned" => QuorumRole::Resigned,
                _ => QuorumRole::Unattached,
            };
            let leader = number(state, "leader=").or_else(|| number(state, "leaderId=")).map(voter);
            let voted = number(state, "votedId=")
                .or_else(|| number(after(state, "votedKey=")?.split(',').next()?, "id="));
            Said::Role { role, epoch: LeaderEpoch(number(state, "epoch=")?), leader, voted: voted.map(voter) }
        }
        _ if starts("Becoming ") && text.contains("active") => {
            Said::Activated(epoch("epoch ")?, number(text, "next write offset ").map(Offset))
        }
        _ if starts("Latest set of voters is") => {
            let keys = text.split("ReplicaKey(").skip(1);
            let voters = keys.map(|key| {
                Some((
                    voter(number(key, "id=")?),
                    word_after(key, "directoryId=")?.trim_start_matches("Optional["),
                ))
            });
            Said::Voters(voters.collect::<Option<_>>()?, number(text, " at offset ").map(Offset))
        }
        _ if text.contains("Quota violated") && !text.contains("AlterLogDirs") => {
            Said::Throttles(if starts("Leader") { ReplicaRole::Leader } else { ReplicaRole::Follower })
        }
        // The second line follows a failed write.
        _ if starts("Renouncing the leadership") || text.contains("Renouncing leadership and reverting") => {
            Said::Resigned(epoch("at epoch ")?)
        }
        _ => return None,
    })
}

fn of_group(text: &str) -> Option<Said<'_>> {
    let starts = |words: &str| text.starts_with(words);
    let joins = || between(text, "joins group ", " in ");
    let (group, said) = match text {
        _ if starts("Pending dynamic member") => {
            (joins()?, OfGroup::Adds(between(text, "with id ", " joins")?, None))
        }
        _ if text.contains("unknown member id joins group") && text.contains(" and add") => (
            joins()?,
            OfGroup::Adds(word_after(text, "new member id ")?, word_after(text, "groupInstanceId=")),
        ),
        _ if text.contains("has failed, removing it from the group") => {
            let member = between(text, "Member ", " in group ")?;
            (
                between(text, " in group ", " has failed")?,
                OfGroup::Removes(vec![member], RemovalReason::SessionExpired),
            )
        }
        _ if starts("Member MemberMetadata(") => (
            between(text, " has left group ", " through explicit")?,
            OfGroup::Removes(vec![between(text, "memberId=", ", groupInstanceId=")?], RemovalReason::Left),
        ),
        _ if starts("Group ") && text.contains("removed dynamic members") => {
            let members = names(after(text, "joined: ")?);
            (between(text, "Group ", " removed")?, OfGroup::Removes(members, RemovalReason::RebalanceExpired))
        }
        _ if text.contains(" is dead, skipping rebalance stage") => {
            (between(text, "Group ", " is dead")?, OfGroup::WasUnloaded)
        }
        _ if starts("Preparing to rebalance group") => {
            let reason = after(text, "(reason: ")?;
            let why = match reason.split("; client reason").next()? {
                it if it.starts_with("Adding new member") => RebalanceReason::MemberJoined,
                it if it.contains("heartbeat expiration") => RebalanceReason::SessionExpired,
                it if it.contains("LeaveGroup") => RebalanceReason::MemberLeft,
                it if it.contains("pending sync") => RebalanceReason::SyncExpired,
                it if it.contains("storing") => RebalanceReason::NotWritten,
                _ => RebalanceReason::MemberRejoined,
            };
            // Kafka 3 prints that a member has left only after the rebalance.
            let left = between(reason, "Removing member ", " on LeaveGroup");
            let removed =
                between(reason, "Removing ", " on pending sync").map_or(Vec::from_iter(left), names);
            (
                between(text, "group ", " in state")?,
                OfGroup::Rebalances(number(text, "old generation ")?, why, removed),
            )
        }
        _ if starts("Stabilized group") => {
            (between(text, "group ", " generation ")?, OfGroup::Joined(number(text, " generation ")?))
        }
        _ if starts("Group ") && text.contains("is now empty") => {
            (between(text, "Group ", " with generation")?, OfGroup::Empty(number(text, "with generation ")?))
        }
        _ => return None,
    };
    Some(Said::Group(group, said))
}

/// A member that has left its group. The line names the group in a second pair of brackets.
pub fn leaves(line: &str) -> Option<Said<'_>> {
    let (before, _) = line.split_once(" has left group through explicit")?;
    let of_classic_group = between(before, "] [Group ", "] Member ").zip(after(before, "] Member "));
    // A classic member of a group of KIP-848 has a line of its own.
    let of_modern_group = || between(before, "] [GroupId ", "] ").zip(word_after(before, " member "));
    let (group, member) = of_classic_group.or_else(of_modern_group)?;
    Some(Said::Group(group, OfGroup::Removes(vec![member], RemovalReason::Left)))
}
