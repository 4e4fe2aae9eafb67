//! Does a mirror do its chores in the time that its settings give it? (`WB-MirrorPace`)

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    config::MirrorConfig,
    event::{Event, EventKind, RecordTag},
    protocol::TopicName,
    time::Instant,
    units::GroupId,
};
use trial_trace::{names::MIRROR, world_event::WorldEvent};

use super::{Check, Finding, Found, Hears, Label, Scene, Violation, declare};
use crate::totals::Books;

declare! {
    safety(mirror_keeps_up, "WB-MirrorPace").early();
    about "A mirror stores how far it has copied within offset.flush.interval.ms. Between two clusters without faults, it finds each topic, and translates and commits the offsets of each group, within the intervals of its settings (KIP-382, KIP-545).";
    judged_by Check: MirrorKeepsUp::default();
    leads_to [];
    finds MirrorFallsBehind "the mirror does not {detail}";
}

/// The time for the requests of one chore, and for the clients to find their brokers.
const SLACK: Duration = Duration::from_secs(3);

/// A partition of the source.
type Source = (TopicName, u32);

#[derive(Default)]
struct MirrorKeepsUp {
    /// The copies of the present process that are not acknowledged.
    owed: BTreeMap<RecordTag, Source>,
    /// Since when the mirror is further than it has stored.
    further: BTreeMap<Source, Instant>,
}

fn behind(chore: &str, of: impl std::fmt::Display, patience: Duration) -> Violation {
    Violation::new(Finding::MirrorFallsBehind, format!("the mirror does not {chore} {of}"))
        .by(MIRROR)
        .detailed(chore)
        .line(Label::Waited, format!("more than {} ms", patience.as_millis()))
}

impl Check for MirrorKeepsUp {
    fn hears(&self) -> Hears {
        use EventKind::*;
        Hears { after: &[RecordMirrored, RecordAcked, MirrorStored], ticks: true, ..Hears::default() }
    }

    fn world(&mut self, _: Scene<'_>, event: &WorldEvent, _: &mut Found) {
        if let WorldEvent::NodeStopped { node: MIRROR, .. } | WorldEvent::NodeStarted { node: MIRROR } = event
        {
            *self = MirrorKeepsUp::default();
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, _: &mut Found) {
        match event {
            _ if scene.node != MIRROR => {}
            Event::RecordMirrored { topic, nth, tag, .. } => {
                drop(self.owed.insert(*tag, (topic.clone(), *nth)))
            }
            Event::RecordAcked { tag, .. } => {
                let Some(source) = self.owed.remove(tag) else { return };
                if !self.further.contains_key(&source) && self.owed.range(..tag).all(|(_, it)| *it != source)
                {
                    self.further.insert(source, scene.at);
                }
            }
            Event::MirrorStored { topic, nth, .. } => drop(self.further.remove(&(topic.clone(), *nth))),
            _ => {}
        }
    }

    fn tick(&mut self, scene: Scene<'_>, found: &mut Found) {
        let cluster = scene.cluster;
        let runs = cluster.process(MIRROR).is_some_and(|it| it.is_running()) && cluster.faults.is_empty();
        let Some(config) = scene.setup.mirror.as_ref().filter(|_| runs) else { return };
        // The mirror's clock may drift.
        let patience =
            config.offset_flush_interval_ms.saturating_mul(2).saturating_add(Duration::from_secs(1));
        let is_late =
            |_: &Source, since: &mut Instant| scene.at.since(cluster.disturbed.max(*since)) > patience;
        for ((topic, nth), _) in self.further.extract_if(.., is_late) {
            found.report(INFO.name, |_| {
                behind("store how far it has copied", format!("{topic}-{nth}"), patience)
            });
        }
    }
}

/// Compares two clusters at the end of a run. After a fault, a request of the mirror may wait for its timeout.
pub fn across(source: Books<'_>, target: Books<'_>, config: &MirrorConfig) -> Option<Violation> {
    let is_calm =
        |it: Books<'_>| it.scene.cluster.calm.holds_for(MIRROR) && it.scene.setup.patience.handover.is_some();
    let copies = &target.accounts.copies;
    if !is_calm(source)
        || !is_calm(target)
        || copies.failed.is_some()
        || !target.scene.setup.enables(INFO.name)
    {
        return None;
    }
    let (cluster, mirror) = (source.scene.cluster, target.scene.cluster.process(MIRROR)?);
    let ended = if mirror.alive { target.scene.at } else { mirror.since };
    let within = |seconds: &[u64]| Duration::from_secs(seconds.iter().sum()) + SLACK * seconds.len() as u32;
    let is_over = |since: Instant, patience: Duration| ended.since(since.max(copies.began)) > patience;
    let is_copied = |id: trial_model::units::TopicPartition| {
        let name = cluster.topic_name(id.topic).unwrap_or_default();
        // The default patterns match every ordinary topic. So a bug in `copies` cannot hide one.
        let is_ordinary = !name.contains('.') && !cluster.is_internal(id.topic);
        let has_defaults = (&config.topics, &config.topics_exclude)
            == (&MirrorConfig::default().topics, &MirrorConfig::default().topics_exclude);
        config.copies(name) || (is_ordinary && has_defaults)
    };

    let patience = within(&[config.refresh_topics_interval_seconds]);
    let unread = cluster.partitions.iter().filter(|_| config.refresh_topics_enabled).find(|it| {
        let name = cluster.topic_name(it.id.topic).unwrap_or_default();
        is_copied(it.id)
            && is_over(it.truth_since, patience)
            && !copies.read.contains(&(name.into(), it.id.partition))
    });
    if let Some(partition) = unread {
        return Some(behind("find", cluster.called(partition.id), patience));
    }

    let intervals = [
        config.refresh_groups_interval_seconds,
        config.emit_checkpoints_interval_seconds + config.offset_flush_interval_ms.as_secs(),
        config.sync_group_offsets_interval_seconds,
    ];
    let groups = cluster
        .groups
        .all
        .iter()
        .filter(|it| config.refresh_groups_enabled && config.translates(it.id.as_str()));
    groups.into_iter().find_map(|group| {
        let commits = group.progress.iter().filter(|it| is_copied(it.partition)).flat_map(|it| &it.commits);
        let since = commits.filter(|it| it.offset.0 > 1 && it.told).map(|it| it.at).min()?;
        let lacks = |done: &[GroupId], patience| !done.contains(&group.id) && is_over(since, patience);
        let is_in_target =
            target.scene.setup.clients.iter().flat_map(|it| &it.member).any(|it| it.group == group.id);
        if lacks(&copies.translated, within(&intervals[..2])) {
            Some(behind("translate the offsets of", &group.id, within(&intervals[..2])))
        } else if config.sync_group_offsets_enabled
            && !is_in_target
            && lacks(&copies.synced, within(&intervals))
        {
            Some(behind("commit the offsets of", &group.id, within(&intervals)))
        } else {
            None
        }
    })
}

#[cfg(test)]
mod tests {
    use trial_model::{event::Payload, units::Offset};

    use super::*;
    use crate::testing::*;

    #[test]
    fn an_acknowledged_copy_is_stored_within_the_interval() {
        for (is_stored, seconds, times) in [(true, 200, 0), (false, 100, 0), (false, 200, 1)] {
            let mut bench = Bench::with(INFO.name, |it| it.mirror = Some(MirrorConfig::default())).begun();
            let (topic, origin, tag) = (TopicName::from("orders"), Payload::default(), RecordTag(0));
            bench.start(MIRROR);
            bench.say(
                MIRROR,
                Event::RecordMirrored { topic: topic.clone(), nth: 0, offset: Offset(0), origin, tag },
            );
            bench.say(MIRROR, Event::RecordAcked { tag, partition: P, offset: Some(Offset(0)) });
            if is_stored {
                bench.say(MIRROR, Event::MirrorStored { topic, nth: 0, offset: Offset(1) });
            }
            assert_eq!(bench.wait(seconds).fired(), times, "{is_stored} {seconds}");
        }
    }
}
