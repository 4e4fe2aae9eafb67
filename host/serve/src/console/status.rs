//! The output of the command `status`: the state of this process's brokers and controllers, the faults, and up to 40
//! partitions. Partitions without a leader or with a short ISR come first.

use std::fmt::Write as _;

use trial_model::{
    client::cluster_view::is_internal,
    protocol::metadata::TopicMetadata,
    units::{NodeId, NodeSet},
};

use crate::{Cluster, faults::requests::RequestFaultStatus, setup};

/// The greatest number of partitions that are listed.
const LISTED: usize = 40;

/// The state of a cluster in lines of text. The partitions come from the first broker that answers.
pub(crate) async fn of(cluster: &Cluster) -> String {
    let mut out = String::new();
    let shared = &cluster.shared;
    let here: Vec<NodeId> = cluster.here().collect();
    let running: Vec<NodeId> = cluster.running().collect();
    for (id, endpoint) in shared.book.endpoints.iter().filter(|(id, _)| here.contains(id)) {
        let state = match (running.contains(id), cluster.stands_still(*id), cluster.failed_disks().get(id)) {
            (false, _, Some(why)) => format!("down: {why}"),
            (false, ..) => "down".to_owned(),
            (true, true, _) => "paused".to_owned(),
            (true, false, _) => "up".to_owned(),
        };
        let _ = writeln!(out, "  {:<14} {}:{}   {state}", id.to_string(), endpoint.host, endpoint.port);
    }
    for fault in shared.faults.list().iter() {
        let _ = writeln!(out, "  {fault}");
    }
    for disk in shared.slow_disks.list() {
        let _ = writeln!(out, "  {disk}");
    }
    if cluster.request_faults().iter().any(RequestFaultStatus::is_pending) {
        out.push_str(&request_faults(cluster));
    }
    let topics = setup::topics(&shared.book, &cluster.awake_brokers()).await;
    list(&topics, &mut out);
    out
}

/// The request faults with their numbers and hits. Pending ones come first.
pub(crate) fn request_faults(cluster: &Cluster) -> String {
    let mut all = cluster.request_faults();
    if all.is_empty() {
        return "  nothing is pending\n".to_owned();
    }
    all.sort_by_key(|status| !status.is_pending());
    let mut out = String::new();
    for status in all {
        let state = if status.is_pending() { "pending" } else { "done" };
        let RequestFaultStatus { number, fault, hits } = status;
        let _ = writeln!(out, "  {number:<4} {state:<8} hits {hits:<5} {fault}");
    }
    out
}

/// Whether a partition has a leader and a full ISR. The worst state comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Health {
    NoLeader,
    ShortIsr,
    Full,
}

/// One partition. The list is sorted by these fields in their order: by health, then users' topics before internal
/// ones, then by name and number.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Partition<'a> {
    health: Health,
    internal: bool,
    topic: &'a str,
    number: u32,
    leader: Option<NodeId>,
    isr: &'a [NodeId],
    /// The replicas that are not in sync.
    missing: NodeSet,
}

impl Partition<'_> {
    fn name(&self) -> String {
        format!("{}-{}", self.topic, self.number)
    }

    /// Its leader and its replicas: `leader broker-1  ISR broker-1   not in sync: broker-2`.
    fn state(&self) -> String {
        let names = |nodes: &[NodeId]| nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ");
        let leader = self.leader.map_or("no leader".to_owned(), |leader| format!("leader {leader}"));
        let missing = match self.missing.as_slice() {
            [] => String::new(),
            missing => format!("   not in sync: {}", names(missing)),
        };
        format!("{leader:<16} ISR {}{missing}", names(self.isr))
    }
}

/// Writes how many partitions there are, how many have no leader and how many a short ISR. Then lists the first
/// [`LISTED`] partitions.
fn list(topics: &[TopicMetadata], out: &mut String) {
    let mut all: Vec<Partition<'_>> = topics.iter().flat_map(partitions).collect();
    all.sort_unstable();
    let many = |health| all.iter().filter(|partition| partition.health == health).count();
    if !all.is_empty() {
        let _ = writeln!(
            out,
            "  partitions: {}; without a leader: {}; with a short ISR: {}",
            all.len(),
            many(Health::NoLeader),
            many(Health::ShortIsr)
        );
    }
    let (listed, others) = all.split_at(all.len().min(LISTED));
    let width = listed.iter().map(|partition| partition.name().len()).max().unwrap_or(0);
    for partition in listed {
        let _ = writeln!(out, "  {:<width$}   {}", partition.name(), partition.state());
    }
    if !others.is_empty() {
        let _ = writeln!(out, "  and {} more", others.len());
    }
}

fn partitions(topic: &TopicMetadata) -> impl Iterator<Item = Partition<'_>> {
    let name = topic.name.as_ref();
    topic.partitions.iter().map(move |it| {
        let missing = it.replicas.iter().copied().filter(|node| !it.isr.contains(*node)).collect::<NodeSet>();
        let health = match (it.leader, missing.is_empty()) {
            (None, _) => Health::NoLeader,
            (Some(_), false) => Health::ShortIsr,
            (Some(_), true) => Health::Full,
        };
        Partition {
            health,
            internal: name.is_some_and(is_internal),
            topic: name.map_or("", |name| name.as_str()),
            number: it.partition,
            leader: it.leader,
            isr: it.isr.as_slice(),
            missing,
        }
    })
}

#[cfg(test)]
mod tests {
    use trial_model::{
        protocol::{TopicRef, metadata::PartitionMetadata},
        units::LeaderEpoch,
    };

    use super::*;

    /// A topic whose partitions have two replicas, both in sync, and broker 1 as leader.
    fn topic(name: &str, partitions: u32) -> TopicMetadata {
        let replicas = vec![NodeId::broker(1), NodeId::broker(2)];
        let partition = |partition| PartitionMetadata {
            partition,
            error: None,
            leader: Some(NodeId::broker(1)),
            leader_epoch: LeaderEpoch(0),
            replicas: replicas.clone(),
            isr: replicas.iter().copied().collect(),
            offline: NodeSet::new(),
        };
        TopicMetadata {
            topic: TopicRef::Name(name.into()),
            error: None,
            name: Some(name.into()),
            id: None,
            partitions: (0..partitions).map(partition).collect(),
        }
    }

    fn change(topic: &mut TopicMetadata, number: usize, change: impl Fn(&mut PartitionMetadata)) {
        let mut partitions = topic.partitions.to_vec();
        change(&mut partitions[number]);
        topic.partitions = partitions.into();
    }

    #[test]
    fn partitions_in_trouble_come_first_and_internal_topics_last() {
        let (mut offsets, mut orders) = (topic("__consumer_offsets", 50), topic("orders", 3));
        change(&mut offsets, 49, |partition| partition.isr = partition.isr.without(NodeId::broker(2)));
        change(&mut orders, 2, |partition| {
            partition.leader = None;
            partition.isr = partition.isr.without(NodeId::broker(1));
        });
        let mut out = String::new();
        list(&[offsets, orders], &mut out);
        let lines: Vec<&str> = out.lines().collect();
        assert_eq!(
            lines[..6],
            [
                "  partitions: 53; without a leader: 1; with a short ISR: 1",
                "  orders-2                no leader        ISR broker-2   not in sync: broker-1",
                "  __consumer_offsets-49   leader broker-1  ISR broker-1   not in sync: broker-2",
                "  orders-0                leader broker-1  ISR broker-1 broker-2",
                "  orders-1                leader broker-1  ISR broker-1 broker-2",
                "  __consumer_offsets-0    leader broker-1  ISR broker-1 broker-2",
            ]
        );
        assert_eq!((lines.len(), lines.last().copied()), (LISTED + 2, Some("  and 13 more")));
    }
}
