//! The state of a cluster at the end of a run, in words that two runs can be compared by. It has no times and no counts,
//! because those differ with every seed.

use std::collections::BTreeMap;

use trial_model::units::{NodeId, Offset, TopicPartition};
use trial_trace::names::RunNames;

use super::{history::SendOutcome, scene::Scene, state::Partition};

/// What each thing is, by its name: `the owner of orders-0 in group billing` is `c1`.
pub type EndState = BTreeMap<String, String>;

/// The owners and committed offsets, and the open transactions and moves. Chance decides which partition gets a record, so
/// offsets and transactions are named by their topic.
pub fn end_state(scene: Scene<'_>, names: &RunNames) -> EndState {
    let (cluster, mut state) = (scene.cluster, EndState::new());
    let named = |node: Option<NodeId>| node.map_or("none".into(), |node| names.node_name(node));
    let topic_of = |it: TopicPartition| cluster.topic_name(it.topic).unwrap_or_default();
    for partition in cluster.partitions.iter().filter(|it| !it.deleted && it.truth.is_some()) {
        let name = cluster.called(partition.id);
        if partition
            .transactions
            .first_open()
            .is_some_and(|(.., since)| scene.at.since(since) > scene.setup.patience.lag)
        {
            state.insert(format!("a transaction in {}", topic_of(partition.id)), "stays open".into());
        }
        state.extend(
            partition.moving.as_ref().map(|_| (format!("the move of {name}"), "has not ended".into())),
        );
    }
    for group in &cluster.groups.all {
        let id = &group.id;
        let running = || {
            scene.setup.clients.iter().filter(|it| cluster.alive(it.node)).filter_map(|it| it.member.as_ref())
        };
        let is_read = |it: &&Partition| {
            let topic = cluster.topic_name(it.id.topic).filter(|_| !it.deleted);
            running().any(|member| {
                member.group == *id && member.topics.iter().any(|it| Some(it.as_str()) == topic)
            })
        };
        // KIP-848 orders the members by their random ids, or by the hashes of these.
        let has_random_order = running().any(|member| member.group == *id && member.modern);
        let mut owned: BTreeMap<NodeId, usize> = BTreeMap::new();
        for partition in cluster.partitions.iter().filter(is_read).map(|it| it.id) {
            let owner = cluster.groups.holders(id, partition).next().map(|it| it.node);
            let told = match owner.filter(|_| has_random_order) {
                Some(member) => {
                    *owned.entry(member).or_default() += 1;
                    "a member".to_string()
                }
                None => named(owner),
            };
            state.insert(format!("the owner of {} in group {id}", cluster.called(partition)), told);
        }
        if has_random_order {
            let mut counts: Vec<usize> = owned.into_values().collect();
            counts.sort_unstable();
            state.insert(format!("the number of partitions per member of group {id}"), format!("{counts:?}"));
        }
        for progress in group.progress.iter().filter(|it| !cluster.is_deleted(it.partition.topic)) {
            let Some(commit) = progress.commits.last().filter(|it| !it.forgotten) else { continue };
            let topic = topic_of(progress.partition);
            let place = state
                .entry(format!("the committed offsets of {topic} in group {id}"))
                .or_insert("at the end".into());
            if commit.offset < end_of_chaos(scene, progress.partition) {
                *place = "behind".into();
            }
        }
    }
    state
}

/// Where the acknowledged records end that were sent before the cluster had some seconds of rest.
fn end_of_chaos(scene: Scene<'_>, partition: TopicPartition) -> Offset {
    /// Members commit every 5 s, unless their settings say otherwise.
    const REST: std::time::Duration = std::time::Duration::from_secs(10);
    let history = scene.history;
    let old = history
        .records
        .iter()
        .filter(|it| it.outcome == SendOutcome::Acked && scene.at.since(it.told) > REST);
    let of_partition =
        old.filter(|it| history.partitions[it.place as usize].id == partition && history.is_for_all(it));
    of_partition.filter_map(|it| it.read_at).max().map_or(Offset::ZERO, Offset::next)
}
