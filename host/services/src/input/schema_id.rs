//! How a record names its schema in Confluent's wire format: before its value, or in a header.
//!
//! Both places hold a 0 and the id, or a 1 and the GUID. For Protobuf, the indexes of the message follow.

use apache_avro::Uuid;

use crate::registry::SchemaId;

/// The header that names the schema of a record's key.
pub const KEY_SCHEMA_HEADER: &str = "__key_schema_id";
/// The header that names the schema of a record's value.
pub const VALUE_SCHEMA_HEADER: &str = "__value_schema_id";

impl SchemaId {
    pub(super) fn to_bytes(self) -> Vec<u8> {
        match self {
            SchemaId::Number(id) => [&[0][..], &id.to_be_bytes()].concat(),
            SchemaId::Guid(guid) => [&[1][..], guid.as_bytes()].concat(),
        }
    }

    /// Also returns what follows it.
    pub(super) fn read(bytes: &[u8]) -> Option<(SchemaId, &[u8])> {
        match bytes.split_first()? {
            (0, rest) => {
                rest.split_first_chunk().map(|(id, rest)| (SchemaId::Number(u32::from_be_bytes(*id)), rest))
            }
            (1, rest) => {
                rest.split_first_chunk().map(|(id, rest)| (SchemaId::Guid(Uuid::from_bytes(*id)), rest))
            }
            _ => None,
        }
    }
}
