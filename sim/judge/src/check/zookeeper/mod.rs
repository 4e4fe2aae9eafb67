//! ZooKeeper, and the controller that keeps its state there.

pub(super) mod brokers_obey_newest_controller;
pub(super) mod deposed_controllers_change_nothing;
pub(super) mod ephemerals_end_with_sessions;
pub(super) mod watches_fire_before_new_data;
pub(super) mod zookeeper_commits_are_durable;
pub(super) mod zookeeper_elects_leader;
pub(super) mod zookeeper_has_one_history;
pub(super) mod zookeeper_keeps_client_order;
pub(super) mod zookeeper_keeps_in_touch;

use super::*;
