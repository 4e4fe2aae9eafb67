//! The user's own programs and Apache Kafka's servers, as nodes of the simulated world.
//!
//! Both implement the world's trait `Guests`. A run calls `add_inputs`, `add_programs` and `add_kafka` before its first
//! instant, and `finish` after its last.
//!
//! - `inputs`: the samples and templates that clients send.
//! - `logins`: the realms of stubs, and the tokens that clients send.
//! - `programs`: the user's own programs.
//! - `kafka`: Apache Kafka's own servers.
//! - `cache`: keeps what depends only on unchanged files.
//! - `machines`: what a run asks of both.
//! - `unavailable`: takes their place where they cannot run.
//! - `judging`: what they ask and tell the judge.
//! - `visit`: stops the world, for a look into the machine of a program or a server.
//! - `outcome`: what a run knows of them at its end.
//! - `containers`: whether their images and volumes exist.
//! - `contacts`: the names and services that a program has used.
//! - `hang`: a moment at which a program hangs.
//! - `stall`: a stall of one of its threads.
//! - `tuning`: what Trial adds to its JVMs.
//! - `unready`: a program that never gets ready.

#[cfg(feature = "wire")]
mod inputs;
#[cfg(feature = "wire")]
mod logins;
#[cfg(all(feature = "wire", target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod programs;
#[cfg(all(feature = "wire", target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod kafka;
#[cfg(all(feature = "wire", target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod cache;
#[cfg_attr(
    not(all(feature = "wire", target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"))),
    path = "unavailable.rs"
)]
mod machines;
#[cfg(all(feature = "wire", target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod judging;
#[cfg(all(feature = "wire", target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
pub mod visit;
mod outcome;
pub mod containers;
pub mod contacts;
pub mod hang;
pub mod stall;
pub mod tuning;
mod unready;

use trial_model::time::Instant;
use trial_scenario::Scenario;
use trial_world::World;

#[cfg(feature = "wire")]
pub use self::{
    inputs::{Inputs, add_inputs},
    logins::check_logins,
};
pub use self::{machines::*, outcome::ProgramOutcome};

/// Builds the world of a short run that fills a cache: with seed 1, without a judge or guests, and ending at an instant.
pub type WarmUpWorld = fn(&Scenario, Instant) -> World;

/// Ends all guests of a world whose run is over, and returns what is known of them.
pub fn finish(world: &mut World, inputs: &Inputs) -> ProgramOutcome {
    let mut outcome = machines::finish_machines(world);
    outcome.notes.splice(0..0, world.take_notes());
    outcome.trouble = world.take_trouble();
    inputs.report(&mut outcome);
    outcome
}
