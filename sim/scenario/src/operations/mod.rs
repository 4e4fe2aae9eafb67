//! The actions of operators: one file each, and the list of them all.
//!
//! To add an action, write its file, declare it, and add it to the list at the end. "Adding an operator's action" in
//! `docs/internals/extending.md` has all steps.
//!
//! - `fields`: fields that several actions share.

pub mod create_topic;
pub(crate) mod delete_topic;
pub(crate) mod create_partitions;
pub(crate) mod delete_records;
pub(crate) mod elect_leaders;
pub mod reassign;
pub mod move_all;
pub mod move_log;
pub mod change_voter;
pub mod unregister_broker;
pub(crate) mod describe_topic;
pub(crate) mod alter_topic;
pub mod alter_settings;
pub(crate) mod delete_group;
pub(crate) mod delete_offsets;
pub(crate) mod upgrade_feature;
pub(crate) mod downgrade_feature;
pub(crate) mod alter_quota;
pub(crate) mod change_acl;
pub mod set_password;
pub mod fields;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::protocol::admin::AdminRequest;

pub use self::{
    alter_topic::AlterTopic,
    create_partitions::CreatePartitions,
    delete_group::DeleteGroup,
    delete_offsets::DeleteOffsets,
    delete_records::DeleteRecords,
    elect_leaders::{ElectLeaders, Election},
    fields::{FeatureLevel, OfTopic},
};
use super::{
    file::Topic,
    names::{PartitionName, Setting},
    quotas::Quota,
};

/// A value in an action that has the same meaning in all actions. Checking and shrinking a scenario goes by these.
#[derive(Debug)]
pub enum Part<'a> {
    /// A topic that must exist.
    Topic(&'a mut String),
    /// A partition that must exist.
    Partition(&'a mut PartitionName),
    /// Partitions that must exist.
    Partitions(&'a mut Vec<PartitionName>),
    /// A consumer group that must exist.
    Group(&'a mut String),
    /// The number of a broker that must exist.
    Broker(&'a mut u32),
    /// A topic that the action creates.
    NewTopic(&'a mut Topic),
}

/// The parts of an action with their keys in the scenario file, always in the same order.
pub type Parts<'a> = Vec<(&'static str, Part<'a>)>;

/// A change of the cluster that a scenario's other parts depend on. The judge and `trial check` go by it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum ClusterChange<'a> {
    /// This topic may exist.
    NewTopic(&'a Topic),
    /// The topic with this name may be missing.
    NoTopic(&'a str),
    /// The topic with this name may have so many partitions.
    MorePartitions(&'a str, u32),
    /// The topic with this name may have these settings. `None` is the default.
    TopicSettings(&'a str, &'a BTreeMap<String, Option<Setting>>),
    /// These partitions may elect a leader that lacks committed records. `None` are all.
    UncleanLeaders(Option<&'a [PartitionName]>),
    /// A partition may get replicas on the brokers with these numbers.
    Replicas(&'a [u32]),
    /// Brokers may get or lose any replica, or their registration.
    Brokers,
    /// The broker with this number may have a replica in this directory.
    LogDir(u32, &'a str),
    /// The controller with this number may become a voter or an observer.
    Voter(u32),
    /// Brokers may have these settings.
    BrokerSettings(&'a BTreeMap<String, Option<Setting>>),
    /// A group may have these settings.
    GroupSettings(&'a BTreeMap<String, Option<Setting>>),
    /// The feature with this name may have another level.
    Feature(&'a str),
    /// An entity may have these limits.
    Quota(&'a Quota),
    /// These ACLs may come or go.
    Acl(&'a super::security::Acl),
    /// A user may have this password.
    Password(&'a set_password::SetPassword),
}

/// A mistake in an action that neither its parts nor its change show.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mistake {
    /// The key with the wrong value.
    pub key: &'static str,
    /// What is wrong: "there is no feature `x`".
    pub title: String,
    /// What is expected there, in a few words.
    pub label: String,
    /// A name that does not exist, and those that could be meant.
    pub unknown: Option<(String, Vec<&'static str>)>,
}

/// An action of an operator. Each action's file implements this for the type of its name in [`kind`].
pub trait Operation {
    /// What the scenario file says about it.
    type Fields;

    /// The request that the admin client makes.
    fn request(it: &Self::Fields) -> AdminRequest;

    /// The parts that have the same meaning in all actions.
    fn parts(it: &mut Self::Fields) -> Parts<'_>;

    /// What it may change.
    fn change(_: &Self::Fields) -> Option<ClusterChange<'_>> {
        None
    }

    /// The first mistake that can be seen without the rest of the scenario.
    fn mistake(_: &Self::Fields) -> Option<Mistake> {
        None
    }
}

macro_rules! operations {
    ($($(#[$($doc:tt)*])* $name:ident = $written:literal,)*) => {
        /// An operation of an admin client.
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
        pub enum AdminAction {
            $($(#[$($doc)*])* #[serde(rename = $written)] $name(<kind::$name as Operation>::Fields),)*
        }

        /// One type for each action, without values: it only has the name.
        pub mod kind {
            $($(#[$($doc)*])* #[derive(Clone, Copy, Debug)] pub enum $name {})*
        }

        impl AdminAction {
            /// The names of all actions in scenario files.
            pub const ALL: &'static [&'static str] = &[$($written,)*];

            /// The name in scenario files: `create_topic`.
            pub const fn name(&self) -> &'static str {
                match self { $(AdminAction::$name(_) => $written,)* }
            }

            /// The request that the admin client makes.
            pub fn request(&self) -> AdminRequest {
                match self { $(AdminAction::$name(it) => <kind::$name as Operation>::request(it),)* }
            }

            /// The parts that have the same meaning in all actions.
            pub fn parts(&mut self) -> Parts<'_> {
                match self { $(AdminAction::$name(it) => <kind::$name as Operation>::parts(it),)* }
            }

            /// What the action may change.
            pub fn change(&self) -> Option<ClusterChange<'_>> {
                match self { $(AdminAction::$name(it) => <kind::$name as Operation>::change(it),)* }
            }

            /// The first mistake that can be seen without the rest of the scenario.
            pub fn mistake(&self) -> Option<Mistake> {
                match self { $(AdminAction::$name(it) => <kind::$name as Operation>::mistake(it),)* }
            }
        }
    };
}

operations! {
    /// Creates a topic.
    CreateTopic = "create_topic",
    /// Deletes a topic.
    DeleteTopic = "delete_topic",
    /// Adds partitions to a topic.
    CreatePartitions = "create_partitions",
    /// Deletes the first records of a partition.
    DeleteRecords = "delete_records",
    /// Starts leader elections.
    ElectLeaders = "elect_leaders",
    /// Moves the replicas of a partition to other brokers.
    Reassign = "reassign",
    /// Takes a partition that is being moved back to its former replicas.
    CancelReassignment = "cancel_reassignment",
    /// Moves all replicas off a broker, in batches.
    Evacuate = "evacuate",
    /// Spreads the replicas evenly over the brokers that run, in batches.
    Spread = "spread",
    /// Moves a replica to another log directory of its broker.
    MoveLog = "move_log",
    /// Removes the registration of a broker.
    UnregisterBroker = "unregister_broker",
    /// Makes a controller a voter, as `kafka-metadata-quorum add-controller` does.
    AddController = "add_controller",
    /// Makes a voter an observer, as `kafka-metadata-quorum remove-controller` does.
    RemoveController = "remove_controller",
    /// Removes the former disk of a controller from the voters, and adds its new one.
    ReplaceController = "replace_controller",
    /// Asks for the state of a topic's partitions.
    DescribeTopic = "describe_topic",
    /// Changes settings of a topic while it is used.
    AlterTopic = "alter_topic",
    /// Changes settings of running brokers.
    AlterBrokers = "alter_brokers",
    /// Changes settings of a consumer group.
    AlterGroup = "alter_group",
    /// Raises the level of a feature, as `kafka-features upgrade` does.
    UpgradeFeature = "upgrade_feature",
    /// Lowers the level of a feature, as `kafka-features downgrade` does.
    DowngradeFeature = "downgrade_feature",
    /// Deletes a consumer group with its committed offsets. A group that has members stays.
    DeleteGroup = "delete_group",
    /// Deletes committed offsets of a consumer group, in topics that its members do not read.
    DeleteOffsets = "delete_offsets",
    /// Sets and removes quotas, as `kafka-configs --alter` does for users and clients.
    AlterQuota = "alter_quota",
    /// Adds ACLs, as `kafka-acls --add` does.
    AddAcl = "add_acl",
    /// Removes ACLs that are written in the same way, as `kafka-acls --remove` does.
    RemoveAcl = "remove_acl",
    /// Changes the password that the brokers have for a user of SCRAM.
    SetPassword = "set_password",
}
