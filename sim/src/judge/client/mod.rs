//! What the Kafka clients of programs do wrong, as far as the wire shows it.

mod finding;

pub use self::finding::ClientFinding;
