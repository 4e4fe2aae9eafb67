//! Seeds, faults and limits: files.
