//! The model's nodes on real sockets and files, for Kafka clients.
//!
//! The nodes are the same state machines that the simulator runs, in the same loop, [`trial_host::run`]. Here their
//! clocks, files and connections are real.
//!
//! This runs a whole cluster in one process, for example in a test:
//!
//! ```
//! # let directory = tempfile::tempdir()?;
//! # let runtime = tokio::runtime::Runtime::new()?;
//! # runtime.block_on(async {
//! let layout = trial_serve::Layout::of(1, 1);
//! let cluster = trial_serve::Cluster::start(layout, directory.path(), trial_serve::Watch::default())?;
//! cluster.ready().await?;
//! println!("bootstrap.servers={}", cluster.bootstrap());
//! # cluster.shut_down().await;
//! # Ok::<(), trial_serve::StartError>(())
//! # })?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

// The description of a cluster.
mod limits;
mod layout;
pub mod existing;
mod properties;

// Observing and disturbing a cluster.
mod watch;
mod metrics;
mod faults;

// What one node runs on: clocks, files, connections.
mod clock;
mod memory;
mod system;
mod runtime;
mod files;
mod net;
mod world;

// Running nodes and clusters.
mod node;
mod setup;
mod cluster;

// A program that runs a cluster and takes commands.
pub mod console;
pub mod command;

pub use cluster::Cluster;
pub use console::{act::Act, said::Said};
pub use existing::{PropertiesError, text_of as text_of_properties};
pub use faults::{
    links::{Ends, Half, LinkFault, LinkFaultKind},
    requests::{FaultyResponse, ImpossibleFault, RequestFault, RequestFaultStatus},
    slow_disks::SlowDisk,
};
pub use files::home::StartError;
pub use layout::{Ensemble, Layout, SERVED, internal_topic_defaults};
pub use limits::Limits;
pub use metrics::address as metrics_address;
pub use net::refused_clients::RefusedClient;
pub use node::RunningNode;
pub use trial_wire::{Api, KafkaError};
pub use watch::{Ended, Happened, Watch};
