//! Seeds, faults and limits: threads.
