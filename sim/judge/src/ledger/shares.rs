//! How far share groups have come. A record of a program's group is processed when a leader has taken its acceptance.

use std::collections::BTreeSet;

use trial_model::{
    protocol::share::RecordState,
    time::Instant,
    units::{GroupId, Offset},
};

use super::{
    Ledger, Reader, ReaderKind,
    consumed::{Handling, ReadPosition},
};

impl Ledger<'_> {
    pub(super) fn share_groups(&self) -> impl Iterator<Item = Reader> {
        let own = self.scene.setup.clients.iter().filter_map(|it| Some(&it.shares.as_ref()?.0));
        let ids: BTreeSet<&GroupId> = own.chain(self.scene.cluster.shares.groups().map(|it| it.0)).collect();
        ids.into_iter().map(|id| self.share_group(id))
    }

    fn share_group(&self, id: &GroupId) -> Reader {
        let (history, cluster) = (self.scene.history, self.scene.cluster);
        let own = self.scene.setup.clients.iter().filter_map(|it| Some((it.node, it.shares.as_ref()?)));
        let (mut nodes, topics): (Vec<_>, Vec<&str>) =
            own.filter(|(_, it)| it.0 == *id).map(|(node, it)| (node, it.1.as_str())).unzip();
        let programs =
            history.wire.nodes.iter().filter(|it| it.1.share_subscriptions.iter().any(|it| it.0 == *id));
        nodes.extend(programs.map(|it| *it.0));
        let logs: Vec<_> = history.partitions.iter().map(|it| cluster.shares.log(id, it.id)).collect();
        let positions = history.partitions.iter().zip(&logs).map(|(partition, log)| {
            let is_named = cluster.topic_name(partition.id.topic).is_some_and(|it| topics.contains(&it));
            let next = Offset(log.map_or(0, |it| it.began));
            (log.is_some() || is_named).then_some(ReadPosition {
                began: Offset::ZERO,
                due_from: Instant::ZERO,
                next,
            })
        });
        let handled = history.records.iter().zip(&self.produced).map(|(sent, entry)| {
            let it = logs[sent.place as usize]?.records.get(&entry.offset?.0)?;
            let is_accepted = it.ended == Some(RecordState::Acknowledged);
            let (times, at) =
                if topics.is_empty() { (is_accepted.into(), it.delivered_at) } else { it.processed };
            let [times, deliveries] = [times, it.deliveries].map(|it| it.try_into().unwrap_or(u16::MAX));
            Some(Handling { at, times, deliveries, is_archived: it.ended.is_some(), ..Handling::default() })
        });
        Reader {
            name: id.to_string(),
            kind: ReaderKind::ShareGroup,
            group: Some(id.clone()),
            nodes,
            since: logs.iter().flatten().flat_map(|it| it.records.values()).map(|it| it.delivered_at).min(),
            positions: positions.collect(),
            handled: handled.map(Option::unwrap_or_default).collect(),
            due_until: history.wire.due_until.filter(|_| topics.is_empty()),
            ..Reader::default()
        }
    }
}
