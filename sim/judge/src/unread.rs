//! The records that wait for a consumer or a consumer group, and since when they do.

use trial_model::{
    time::Instant,
    units::{GroupId, NodeId, Offset, TopicPartition},
};

use super::{
    scene::Scene,
    state::{Partition, groups::GroupProgress},
};

/// A committed record that somebody has not read yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct UnreadRecord {
    /// The partition.
    pub partition: TopicPartition,
    /// The offset.
    pub offset: Offset,
    /// Since when it can be read.
    pub since: Instant,
}

/// How far a group is in a partition that it reads.
#[derive(Clone, Copy, Debug)]
pub(crate) struct GroupPosition<'a> {
    /// The partition.
    pub partition: &'a Partition,
    /// Where the group began.
    pub began: Offset,
    /// The committed offset; `began` if there is none.
    pub next: Offset,
}

/// The partitions that a group reads. Those that it has not asked about yet count, too, unless the group begins at their
/// end. Leaves out topics that were deleted, or whose name has meant another topic.
pub(crate) fn positions_of_group<'a>(
    scene: Scene<'a>,
    id: &'a GroupId,
) -> impl Iterator<Item = GroupPosition<'a>> {
    let members = scene.setup.clients.iter().filter_map(|client| client.member.as_ref());
    let members: Vec<_> = members.filter(|it| it.group == *id).collect();
    let group = scene.cluster.groups.group(id);
    let from_start = members.iter().all(|member| member.from_start);
    scene.cluster.partitions.iter().filter(|known| !known.deleted).filter_map(move |partition| {
        let progress = group.and_then(|group| group.progress_in(partition.id));
        let topic = scene.cluster.topic_name(partition.id.topic)?;
        let reads = members.iter().any(|member| match member.topics.is_empty() {
            true => progress.is_some(),
            false => member.topics.iter().any(|name| name == topic),
        });
        if !reads || scene.is_ambiguous(partition.id.topic) {
            return None;
        }
        let committed = progress.and_then(GroupProgress::committed);
        let began = progress.and_then(|progress| progress.began);
        let began = began.or((from_start || committed.is_some()).then_some(Offset::ZERO))?;
        Some(GroupPosition { partition, began, next: committed.unwrap_or(began) })
    })
}

/// The first record that a group can read and has not committed.
pub(crate) fn unread_by_group(scene: Scene<'_>, check: &str, id: &GroupId) -> Option<UnreadRecord> {
    let members = scene
        .setup
        .clients
        .iter()
        .filter(|client| client.member.as_ref().is_some_and(|member| member.group == *id));
    let isolated = members.clone().any(|client| client.read_committed);
    let cannot_restore = |node, input| {
        scene.excuses_restoration(check, node, input)
            || scene
                .changelog_of(node, input)
                .is_some_and(|it| scene.gets_no_leader(it) && scene.is_stranded(it))
    };
    let waits = |input| members.clone().any(|it| cannot_restore(it.node, input));
    positions_of_group(scene, id)
        .find_map(|it| unread_in(scene, it.partition, it.next, isolated).filter(|it| !waits(it.partition)))
}

/// The first record that a consumer can read in one of its partitions and has not read.
pub(crate) fn unread_by(scene: Scene<'_>, consumer: NodeId) -> Option<UnreadRecord> {
    let isolated = scene.setup.client(consumer).is_some_and(|client| client.read_committed);
    let assigned = scene.history.positions(consumer).filter(|(_, position)| position.assigned);
    assigned.into_iter().find_map(|(place, position)| {
        let known = scene.cluster.partition(place.id).filter(|known| !known.deleted)?;
        let next = position.next.filter(|_| !scene.is_ambiguous(place.id.topic))?;
        unread_in(scene, known, next, isolated)
    })
}

/// The first record of a partition from `next` on that can be read. Compaction may have removed the others.
fn unread_in(scene: Scene<'_>, known: &Partition, next: Offset, isolated: bool) -> Option<UnreadRecord> {
    // A damaged batch stops readers also where the cleaner may have been.
    if scene.stops_consumers(known, next) || scene.is_stranded(known) {
        return None;
    }
    let next = next.max(known.committed_log.start).max(known.committed_log.cleaned);
    let offset = known.transactions.next_readable(next, known.high_watermark, isolated)?;
    let place = scene.history.partition(known.id);
    let sent = place.and_then(|place| {
        scene.history.records.iter().find(|sent| {
            sent.acked_at == Some(offset) && scene.history.partitions[sent.place as usize].id == place.id
        })
    });
    // Without an acknowledgement, the last advance of the high watermark is the latest time at which it was committed.
    let committed = sent.map(|sent| sent.told).or(known.moved.as_ref().map(|moved| moved.at))?;
    let shown = known.transactions.shown_since(offset).filter(|_| isolated);
    Some(UnreadRecord { partition: known.id, offset, since: committed.max(shown.unwrap_or_default()) })
}
