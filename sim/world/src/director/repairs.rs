//! What an operator mends once faults are over, because Kafka does not.
//!
//! A broker whose log directory has failed is restarted, as soon as the cluster has dealt with the failure. A node that is
//! too old for the features of the cluster gets the newest version. A broker that was unregistered while it ran is killed
//! and started again, because a process registers only once. Every node gets valid credentials. Checkpoints that a broker
//! cannot read are removed. A broker that does not lead because its disk is new is restarted.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    command::NodeCommand,
    config::Release,
    event::Event,
    security::PasswordVersion,
    units::{BrokerEpoch, NodeId, NodeSet, Offset, UserName},
};
use trial_trace::state::{Directories, NewDisks, Versions};

use super::{Control, view::ClusterView};

/// What the operator knows, and has done.
#[derive(Default)]
pub(super) struct Repairs {
    directories: Directories,
    versions: Versions,
    pub(super) new_disks: NewDisks,
    /// The nodes whose disks have failed since the operator last looked at their checkpoints.
    with_disk_errors: NodeSet,
    /// The epoch of each broker's present process. It is the offset of its registration.
    epochs: BTreeMap<NodeId, BrokerEpoch>,
    /// The newest record that removes the registration of a broker.
    unregistered: BTreeMap<NodeId, Offset>,
    /// The nodes whose next process will be in order.
    restarting: NodeSet,
    /// The newest password of each user of SCRAM, with the offset of its record.
    passwords: BTreeMap<UserName, (Offset, PasswordVersion)>,
    /// Whether a password has changed since the nodes got theirs.
    has_new_password: bool,
}

impl Repairs {
    #[inline]
    pub(super) fn observe(&mut self, node: NodeId, event: &Event) {
        self.directories.apply(node, event);
        self.versions.apply(node, event);
        self.new_disks.hear(node, event);
        match *event {
            Event::DiskFailed { .. } | Event::LogDirFailed { .. } => {
                self.with_disk_errors.insert(node);
            }
            Event::BrokerEpochReceived { epoch } => self.epochs.extend([(node, epoch)]),
            Event::BrokerUnregistered { broker, at, .. } if self.unregistered.get(&broker) < Some(&at) => {
                self.unregistered.insert(broker, at);
            }
            Event::PasswordChanged { ref user, version: Some(version), at, .. }
                if self.passwords.get(user) < Some(&(at, version)) =>
            {
                self.passwords.insert(user.clone(), (at, version));
                self.has_new_password = true;
            }
            _ => {}
        }
    }

    pub(super) fn started(&mut self, node: NodeId) {
        self.directories.stopped(node);
        self.versions.started(node);
        self.epochs.remove(&node);
        self.restarting.remove(node);
        self.new_disks.started(node);
    }

    pub(super) fn mend_credentials(&mut self) -> Control {
        self.has_new_password = false;
        Control::MendCredentials(
            self.passwords.iter().map(|(user, (_, version))| (user.clone(), *version)).collect(),
        )
    }

    pub(super) fn mend_checkpoints(&mut self) -> Vec<Control> {
        std::mem::take(&mut self.with_disk_errors).iter().map(Control::RemoveUnreadable).collect()
    }

    /// Whether a node has yet to be mended.
    pub(super) fn are_open(&self) -> bool {
        !self.restarting.is_empty() || self.directories.with_failure().next().is_some()
    }

    /// What the operator does now.
    pub(super) fn due(&mut self, view: &ClusterView) -> Vec<Control> {
        let mut controls = Vec::from_iter(self.has_new_password.then(|| self.mend_credentials()));
        controls.extend(self.mend_checkpoints());
        for node in self.new_disks.take_passed_over(view.partitions().map(|(_, state)| state)).iter() {
            if view.is_alive(node) && self.restarting.insert(node) {
                controls.push(Control::Tell(node, NodeCommand::Shutdown));
            }
        }
        for (node, ..) in self.versions.too_old() {
            if self.restarting.insert(node) {
                controls.push(Control::Upgrade { node, to: Release::NEWEST, down: Duration::ZERO });
            }
        }
        for (&node, at) in &self.unregistered {
            if self.epochs.get(&node).is_some_and(|epoch| epoch.0 < at.0) && view.is_alive(node) {
                self.restarting.insert(node);
                controls.push(Control::Crash { node, power: false, lose_disk: false });
            }
        }
        for node in self.directories.with_failure() {
            let is_ready = self.directories.troubles(node, |id| view.partition(id)).is_empty();
            if is_ready && self.restarting.insert(node) {
                controls.push(Control::Tell(node, NodeCommand::Shutdown));
            }
        }
        controls
    }
}
