//! The record format: how Kafka writes records into batches, in requests and in files (magic 2).

pub mod batch;
pub mod codec;
pub mod compression;
pub(crate) mod scan;
pub(crate) mod varint;
pub mod crc32c;
