//! The application of a share consumer: it works on the records of one poll after the other.

use alloc::{collections::VecDeque, vec::Vec};

use super::{OnFailure, ShareConsumer};
use crate::{
    event::Event,
    flat::FlatSet,
    machine::{Channel, Effects},
    protocol::share::{Acknowledgement, SharedPartition},
    time::Instant,
    units::{NodeId, Offset, TopicPartition},
};

/// A record that a leader has locked for this member.
#[derive(Clone, Copy, Debug)]
pub(super) struct Delivery {
    leader: NodeId,
    partition: TopicPartition,
    offset: Offset,
    /// The count of its deliveries.
    count: u16,
}

/// The records of one poll.
#[derive(Clone, Debug)]
pub(super) struct Poll {
    ahead: VecDeque<Delivery>,
    /// Those that the next poll accepts, with `share.acknowledgement.mode=implicit`.
    done: Vec<Delivery>,
    /// When the first of `ahead` is done.
    next: Instant,
    renews_at: Option<Instant>,
}

impl Poll {
    pub(super) fn deadline(&self) -> Instant {
        self.renews_at.map_or(self.next, |it| it.min(self.next))
    }
}

impl ShareConsumer {
    /// Puts the acquired records of a response into the buffer. An offset without a record for applications is a gap.
    pub(super) fn receive(&mut self, leader: NodeId, partitions: &[SharedPartition]) {
        let mut deliveries = Vec::new();
        for it in partitions.iter().filter(|_| !self.is_closing) {
            let records = it
                .batches
                .iter()
                .filter(|it| !it.is_control())
                .flat_map(|it| it.decode_records().map_while(Result::ok));
            let offsets: FlatSet<Offset> = records.map(|it| it.offset).collect();
            for (offset, count) in it
                .acquired
                .iter()
                .flat_map(|it| (it.first.0..=it.last.0).map(|at| (Offset(at), it.deliveries)))
            {
                match offsets.contains(&offset) {
                    true => deliveries.push(Delivery { leader, partition: it.partition, offset, count }),
                    false => {
                        let unsent = &mut self.sessions.entry(leader).or_default().unsent;
                        unsent.entry((it.partition, offset)).or_insert(Acknowledgement::Gap);
                    }
                }
            }
        }
        self.buffer.extend((!deliveries.is_empty()).then_some(deliveries));
    }

    /// A member may have a record twice. Its first acknowledgement stays while it is not sent.
    fn acknowledge(&mut self, it: Delivery, kind: Acknowledgement, effects: &mut Effects) {
        let unsent = &mut self.sessions.entry(it.leader).or_default().unsent;
        let said = unsent.entry((it.partition, it.offset)).or_insert(Acknowledgement::Renew);
        if *said != Acknowledgement::Renew {
            return;
        }
        *said = kind;
        if kind != Acknowledgement::Renew {
            effects.note(Event::ShareAcknowledging {
                group: self.group.clone(),
                partition: it.partition,
                offset: it.offset,
                kind,
            });
        }
    }

    /// Lets the acknowledgements so far leave.
    fn commit(&mut self) {
        self.sessions.values_mut().for_each(|it| it.is_urgent = !it.unsent.is_empty());
    }

    /// Does the work that is due, and polls when there is none left.
    pub(super) fn work(&mut self, now: Instant, effects: &mut Effects) {
        let renewal = self.config.renews.then(|| now + self.lock / 2).filter(|it| *it > now);
        while let Some(mut poll) = self.poll.take().or_else(|| {
            let ahead = self.buffer.pop_front()?.into();
            Some(Poll { ahead, done: Vec::new(), next: now + self.config.per_record, renews_at: renewal })
        }) {
            while poll.next <= now
                && let Some(record) = poll.ahead.pop_front()
            {
                poll.next = now + self.config.per_record;
                if !self.process(record, &mut poll.done, effects) {
                    return self.restart(now, effects);
                }
            }
            if !poll.ahead.is_empty() {
                if poll.renews_at.is_some_and(|at| at <= now) {
                    poll.renews_at = renewal;
                    poll.ahead.iter().for_each(|it| self.acknowledge(*it, Acknowledgement::Renew, effects));
                    self.commit();
                }
                self.poll = Some(poll);
                return;
            }
            poll.done.into_iter().for_each(|it| self.acknowledge(it, Acknowledgement::Accept, effects));
            self.commit();
        }
    }

    /// The work on a record has ended. Returns false if the application restarts.
    fn process(&mut self, record: Delivery, done: &mut Vec<Delivery>, effects: &mut Effects) -> bool {
        let Delivery { partition, offset, count, .. } = record;
        let failure = self
            .config
            .fails
            .filter(|(every, _)| (offset.0 + 1).is_multiple_of(*every))
            .map(|(_, then)| then);
        let (group, has_failed) = (self.group.clone(), failure.is_some());
        effects.note(Event::ShareProcessed { group, partition, offset, deliveries: count, has_failed });
        match failure {
            None if !self.config.is_explicit => done.push(record),
            None => self.acknowledge(record, Acknowledgement::Accept, effects),
            Some(OnFailure::Release) => self.acknowledge(record, Acknowledgement::Release, effects),
            Some(OnFailure::Reject) => self.acknowledge(record, Acknowledgement::Reject, effects),
            Some(OnFailure::Restart) => return false,
        }
        true
    }

    /// Ends the connections to all leaders, which then release the member's records.
    fn restart(&mut self, now: Instant, effects: &mut Effects) {
        self.buffer.clear();
        for peer in self.net.peers() {
            let lost = self.net.close(now, peer, effects);
            self.on_broken(now, (peer, Channel::MAIN), lost, effects);
        }
    }
}
