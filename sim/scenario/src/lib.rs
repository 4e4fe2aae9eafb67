//! The scenario file: the cluster, its clients, the faults and the checks of a run.
//!
//! - `file`: the structure of the file and its topology, with the help that editors show.
//! - `reading`: from JSON values to these types.
//! - `workload`: the actors, one file each. `transactions`: those of a producer.
//! - `containers`: the images and volumes of programs.
//! - `variables`: the values of the variables that programs get by name.
//! - `placeholders`: the words in braces that a run replaces in programs' commands and variables.
//! - `input`: templates and samples that clients send.
//! - `services`: the host names of the workload, and the brokers' listeners.
//! - `readiness`: when programs are ready.
//! - `supervision`: how they are stopped and restarted.
//! - `faults`: what goes wrong, one file each.
//! - `kafka`, `kafka_limits`: Apache Kafka's own servers in place of the model's, and what they cannot have.
//! - `operations`: what operators do, one file each.
//! - `request_costs`: how long servers work on requests.
//! - `pods`, `log_recovery`: servers on Kubernetes, and how long they take to start.
//! - `quotas`: the quotas of clients.
//! - `security`: listeners, users, certificates and ACLs.
//! - `require`, `expect`: what the user's system needs, and the expected result.
//! - `own_nodes`: the clients that Trial adds to a run.
//! - `family`: seeds, and the runs that share their start. `rounds`: the runs that go on for longer.
//! - `words`: numbers and lists in sentences.
//! - `values`, `names`: values that are written as text, such as durations and rates, and names of nodes and checks.
//! - `aliases`: keys with two names.
//! - `adding`: faults that tests add in code.
//! - `racks`: the racks of the brokers.
//! - `combined`: a broker and a controller in one process.
//! - `coordination`: KRaft or ZooKeeper.
//! - `versions`: the versions of Kafka with which a cluster begins.
//! - `second_cluster`, `failover`: a second cluster with a mirror, and the clients that move there.
//! - `min_insync`: which `min.insync.replicas` applies.

pub mod file;
pub mod reading;
pub mod require;
pub mod own_nodes;
pub mod family;
pub mod rounds;
pub mod words;
pub mod arrival;
pub mod workload;
pub mod input;
pub mod transactions;
pub mod request_costs;
pub mod quotas;
pub mod pods;
pub mod log_recovery;
pub mod security;
pub mod program;
pub mod readiness;
pub mod supervision;
pub mod containers;
pub mod results;
pub mod variables;
pub mod placeholders;
mod env_file;
pub mod services;
pub mod kafka;
mod kafka_limits;
mod kafka_security;
pub mod faults;
pub mod operations;
pub mod expect;
pub mod values;
mod versions;
pub mod names;
pub mod aliases;
mod adding;
pub mod node_sets;
pub mod peaks;
pub mod racks;
pub mod broker_configs;
pub mod combined;
mod combined_configs;
pub mod ranges;
mod coordination;
pub mod second_cluster;
mod failover;
pub mod min_insync;

pub use faults::damage_file as damage;
pub use file::Scenario;
