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
//!
//! With the feature `madsim`, the module `simulated` takes the place of all that is real.

#![cfg_attr(
    feature = "madsim",
    allow(dead_code, unused_imports, reason = "files, metrics and the console are real")
)]

#[cfg(all(feature = "madsim", not(madsim)))]
compile_error!(
    "the feature `madsim` needs RUSTFLAGS=\"--cfg madsim\"; name it under [target.'cfg(madsim)'.dev-dependencies]"
);
#[cfg(feature = "madsim")]
extern crate madsim_tokio as tokio;

// The description of a cluster.
mod limits;
mod layout;
pub use trial_import as existing;
mod properties;
mod secure;
use trial_import::spelling;

// Observing and disturbing a cluster.
mod watch;
mod metrics;
mod faults;

// What one node runs on: clocks, files, connections.
mod clock;
mod memory;
mod system;
#[cfg(not(feature = "madsim"))]
mod runtime;
mod files;
mod net;
mod world;

// Running nodes and clusters.
mod wiring;
#[cfg(not(feature = "madsim"))]
mod ports;
#[cfg(not(feature = "madsim"))]
mod node;
mod setup;
#[cfg(not(feature = "madsim"))]
mod cluster;

#[cfg(feature = "madsim")]
pub mod simulated;
#[cfg(feature = "madsim")]
use simulated::runtime;

// A program that runs a cluster and takes commands.
#[cfg(not(feature = "madsim"))]
pub mod console;
#[cfg(not(feature = "madsim"))]
mod signals;
#[cfg(not(feature = "madsim"))]
pub mod command;

#[cfg(not(feature = "madsim"))]
pub use cluster::Cluster;
#[cfg(not(feature = "madsim"))]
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
#[cfg(not(feature = "madsim"))]
pub use node::RunningNode;
pub use secure::secure_option;
pub use trial_secure::{Secure, Security, Settings as SecuritySettings};
pub use trial_wire::{Api, KafkaError};
pub use watch::{Ended, Happened, Watch};
