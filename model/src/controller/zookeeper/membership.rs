//! The broker's registration, and the election of the controller. Both are ephemeral znodes of the broker's session.
//!
//! The broker that creates `/controller` is the controller. In the same transaction it raises `/controller_epoch`. All other
//! brokers watch `/controller`, and try again when it goes.

use alloc::{boxed::Box, string::ToString};
use core::time::Duration;

use super::{
    Active, Step, Task, Then, ZooKeeperController,
    channel::BrokerChannels,
    znodes::{self, BrokerData, CONTROLLER, CONTROLLER_EPOCH, ControllerData},
};
use crate::{
    controller::image::Image,
    event::Event,
    flat::FlatMap,
    machine::Effects,
    museum::Bug,
    time::Now,
    units::{BrokerEpoch, LeaderEpoch, Offset},
    zookeeper::{Answer, Operation, Returned, Stat, ZnodeRead, ZnodeWrite},
};

/// How long a broker waits whose id is still held by the session of its former process. Kafka exits there, and this stands
/// for the program that starts it again.
const REGISTER_AGAIN: Duration = Duration::from_secs(1);

/// How many topic ids a controller epoch has.
const TOPIC_IDS: u64 = 1 << 24;

/// The epoch in `/controller_epoch`, and the version of that znode.
fn epoch_of(answer: &Answer) -> Option<(LeaderEpoch, i32)> {
    let (data, stat) = answer.data()?;
    Some((LeaderEpoch(znodes::decode(data)?), stat.version))
}

impl ZooKeeperController {
    pub(super) fn prepare(&mut self) {
        let creations =
            znodes::PERSISTENT.map(|(path, data)| Operation::Write(ZnodeWrite::create(path, data)));
        self.call(creations, Then::Nothing);
    }

    pub(super) fn register(&mut self, now: Now) {
        let rack = self.rack.as_deref().map(Into::into);
        let data = znodes::encode(&BrokerData { version: 5, rack, timestamp: now.wall.0.to_string() });
        let create = ZnodeWrite::create_ephemeral(znodes::broker(self.id), data);
        self.call([Operation::Write(create)], Then::Registered);
    }

    pub(super) fn on_registered(&mut self, answers: &[Answer], step: &mut Step<'_>) {
        match &answers[0].result {
            Ok(Returned::Created(_, stat)) => self.take_broker_epoch(stat, step.effects),
            // The request may have been repeated, and the znode be of this session.
            _ => self.call(
                [Operation::Read(ZnodeRead::Data, znodes::broker(self.id), false)],
                Then::SawRegistration,
            ),
        }
    }

    pub(super) fn on_registration(&mut self, answers: &[Answer], step: &mut Step<'_>) {
        // BUG(registered-by-old-session, KAFKA-992): takes the znode of its former session for its own. The znode goes when
        // that session expires, and the broker is never registered again.
        let takes_any = self.museum.has(Bug::RegisteredByOldSession);
        match answers[0].data() {
            Some((_, stat)) if takes_any || self.owns(&stat) => self.take_broker_epoch(&stat, step.effects),
            _ => self.registers_at = Some(step.now.monotonic + REGISTER_AGAIN),
        }
    }

    fn owns(&self, stat: &Stat) -> bool {
        stat.ephemeral_owner.is_some() && stat.ephemeral_owner == self.client.session()
    }

    fn take_broker_epoch(&mut self, registration: &Stat, effects: &mut Effects) {
        let epoch = BrokerEpoch(registration.czxid.0);
        if self.broker_epoch.replace(epoch) != Some(epoch) {
            effects.note(Event::BrokerEpochReceived { epoch });
        }
        self.registers_at = None;
        self.next([Task::Elect]);
    }

    pub(super) fn look_for_controller(&mut self) {
        let reads = [
            Operation::Read(ZnodeRead::Exists, CONTROLLER.into(), true),
            Operation::Read(ZnodeRead::Data, CONTROLLER_EPOCH.into(), false),
        ];
        self.call(reads, Then::SawController);
    }

    pub(super) fn on_controller(&mut self, answers: &[Answer], step: &mut Step<'_>) {
        let holder = if let Ok(Returned::Stat(stat)) = &answers[0].result { Some(stat) } else { None };
        if holder.is_some_and(|stat| self.owns(stat)) {
            // A claim whose answer was lost has succeeded after all.
            if let (None, Some((epoch, version))) = (&self.active, epoch_of(&answers[1])) {
                self.activate(epoch, version, &answers[1], step);
            }
            return;
        }
        self.resign(step.effects);
        let (None, Some((epoch, version))) = (holder, epoch_of(&answers[1])) else { return };
        let data = ControllerData { version: 1, brokerid: self.id.0, timestamp: step.now.wall.0.to_string() };
        let claim = [
            ZnodeWrite::set(CONTROLLER_EPOCH, epoch.next().to_string(), Some(version)),
            ZnodeWrite::create_ephemeral(CONTROLLER, znodes::encode(&data)),
        ];
        self.call([Operation::Multi(claim.into())], Then::Claimed(epoch.next()));
    }

    pub(super) fn on_claimed(&mut self, epoch: LeaderEpoch, answers: &[Answer], step: &mut Step<'_>) {
        if let Ok(Returned::Multi(returned)) = &answers[0].result
            && let Some(Returned::Stat(stat)) = returned.first()
        {
            self.activate(epoch, stat.version, &answers[0], step);
        } else {
            self.enqueue(Task::Elect);
        }
    }

    fn activate(&mut self, epoch: LeaderEpoch, epoch_version: i32, elected: &Answer, step: &mut Step<'_>) {
        /// The first look at the balance of leaders comes soon.
        const FIRST_BALANCE: Duration = Duration::from_secs(5);
        let end = Offset(elected.zxid.0.wrapping_mul(super::POSITIONS));
        step.effects.note(Event::ControllerActivated { epoch, end });
        self.active = Some(Box::new(Active {
            epoch,
            epoch_version,
            image: Image::on_zookeeper(),
            loads_since: Some(elected.zxid),
            reported: Offset::ZERO,
            next_topic_id: u64::from(epoch.0) * TOPIC_IDS,
            deletions: FlatMap::new(),
            reassignments: None,
            balance_at: self.config.auto_leader_rebalance_enable.then(|| step.now.monotonic + FIRST_BALANCE),
            channels: BrokerChannels::new(self.id, epoch),
        }));
        self.next([Task::ReadTopics, Task::ReadBrokers, Task::ReadReassignments]);
    }

    /// ZooKeeper has answered in a way that does not fit what this controller knows.
    pub(super) fn abdicate(&mut self, effects: &mut Effects) {
        let Some(version) = self.active.as_ref().map(|it| it.epoch_version) else { return };
        self.resign(effects);
        let writes = [ZnodeWrite::check(CONTROLLER_EPOCH, version), ZnodeWrite::delete(CONTROLLER)];
        self.call([Operation::Multi(writes.into())], Then::Nothing);
        self.enqueue(Task::Elect);
    }
}
