//! Seeds, faults and limits: io.
