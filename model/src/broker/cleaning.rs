//! The log cleaner: which log is compacted next, and when.
//!
//! It works like Kafka's cleaner with one thread. The log with the highest dirty ratio is cleaned first. After each
//! cleaning, and when no log is dirty enough, the cleaner deletes the old segments of compacted logs: see
//! `retention.rs`. Then it looks for the next log; if there is none, it first waits for `log.cleaner.backoff.ms`. The
//! cleaner runs only if a topic is compacted.

use super::{Broker, Timer, replicas::Slot};
use crate::{
    event::Event,
    flat::FlatMap,
    log::Cleanable,
    machine::Effects,
    time::Now,
    units::{Offset, TopicPartition},
};

/// The state of the log cleaner.
#[derive(Clone, Debug, Default)]
pub(super) struct Cleaner {
    /// Whether any topic is compacted.
    pub has_compacted_topic: bool,
    /// Whether the cleaner runs: from the first compacted topic on.
    running: bool,
    /// The log that is being cleaned.
    cleaning: Option<Slot>,
    /// How far each log has been cleaned, as saved in the checkpoint.
    checkpoint: FlatMap<TopicPartition, Offset>,
}

impl Broker {
    /// Takes over the checkpoint that an earlier process saved.
    pub(super) fn restore_cleaner(&mut self, checkpoint: FlatMap<TopicPartition, Offset>) {
        self.cleaner.checkpoint = checkpoint;
    }

    /// How far a log has been cleaned, according to the checkpoint.
    pub(super) fn cleaned_offset(&self, partition: TopicPartition) -> Offset {
        self.cleaner.checkpoint.get(&partition).copied().unwrap_or_default()
    }

    /// Starts the cleaner if there is a compacted topic and the cleaner does not run yet.
    pub(super) fn start_cleaner(&mut self, now: Now) {
        if self.cleaner.has_compacted_topic && !self.cleaner.running {
            self.cleaner.running = true;
            self.set_timer(now, self.config.log_cleaner_backoff_ms, Timer::Cleaner);
        }
    }

    /// The backoff is over: cleans a log if one is dirty enough.
    pub(super) fn on_cleaner_timer(&mut self, now: Now, effects: &mut Effects) {
        self.clean_dirtiest_log(now, effects);
    }

    /// Begins to clean the dirtiest log. Deletes the old segments of compacted logs if no log is dirty enough. Does
    /// nothing while a log is being cleaned.
    fn clean_dirtiest_log(&mut self, now: Now, effects: &mut Effects) {
        self.set_timer(now, self.config.log_cleaner_backoff_ms, Timer::Cleaner);
        let log = |slot| self.replicas.get(slot).map(|replica| &replica.partition.log);
        if self.shutdown.is_some() || self.cleaner.cleaning.and_then(log).is_some_and(|log| log.is_cleaning())
        {
            return;
        }
        let mut dirtiest: Option<(Slot, Cleanable)> = None;
        for (slot, replica) in self.replicas.iter() {
            let partition = &replica.partition;
            let Some(found) = partition.log.cleanable(now, partition.high_watermark()) else { continue };
            if dirtiest.is_none_or(|(_, other)| found.is_dirtier_than(&other)) {
                dirtiest = Some((slot, found));
            }
        }
        self.cleaner.cleaning = dirtiest.map(|(slot, _)| slot);
        if let Some((slot, cleanable)) = dirtiest
            && let Some(replica) = self.replicas.get_mut(slot)
        {
            replica.partition.log.clean(now, cleanable, &mut effects.disk);
            let partition = replica.partition.log.partition();
            let Cleanable { from, to, .. } = cleanable;
            effects.events.push(Event::LogCleaning { partition, from, to });
        } else {
            self.delete_old_segments(now, true, effects);
        }
    }

    /// A cleaning has finished: deletes old segments, and looks for the next log at once.
    pub(super) fn on_cleaned(&mut self, now: Now, slot: Slot, effects: &mut Effects) {
        self.save_cleaned_offset(slot, effects);
        self.delete_old_segments(now, true, effects);
        self.clean_dirtiest_log(now, effects);
    }

    /// Saves how far a log has been cleaned, if that has changed.
    ///
    /// The offset goes down when the log is truncated below it. Suppose a log was cleaned up to 100 and
    /// truncated to 80. If the checkpoint kept 100, new records from 80 to 100 would count as cleaned, and a
    /// deleted key could reappear.
    pub(super) fn save_cleaned_offset(&mut self, slot: Slot, effects: &mut Effects) {
        let Some(log) = self.replicas.get(slot).map(|replica| &replica.partition.log) else { return };
        let (partition, cleaned) = (log.partition(), log.cleaned());
        if self.cleaned_offset(partition) != cleaned {
            self.cleaner.checkpoint.insert(partition, cleaned);
            self.save_cleaner(effects);
        }
    }

    /// Drops the checkpoint entry of a replica that was deleted.
    pub(super) fn forget_cleaned(&mut self, partition: TopicPartition, effects: &mut Effects) {
        if self.cleaner.checkpoint.remove(&partition).is_some() {
            self.save_cleaner(effects);
        }
    }

    pub(super) fn save_cleaner(&mut self, effects: &mut Effects) {
        self.save_cleaned(&self.cleaner.checkpoint.clone(), effects);
    }
}
