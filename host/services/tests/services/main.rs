//! The services without a simulation.

mod arrivals;
mod confluent;
mod records;
mod registry;
