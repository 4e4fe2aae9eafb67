//! The services without a simulation.

mod arrivals;
