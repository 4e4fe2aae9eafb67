//! Seeds, faults and limits: process.
