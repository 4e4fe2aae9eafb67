//! The UUIDs of directories: those of controllers (KIP-853), and the log directories of brokers (KIP-858).

use kacrab_protocol::KafkaUuid;
use trial_model::{
    disk::{DiskId, DiskSet},
    units::{DirectoryId, NodeId},
};

/// The upper half of the UUID of an id. Its first bit is clear, since Kafka's tools take a leading `-` for an option.
fn upper(id: u64) -> u64 {
    id.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 1
}

/// The UUID of a controller's disk. No id is the UUID of zeros.
pub(crate) fn uuid(directory: DirectoryId) -> KafkaUuid {
    KafkaUuid::from_parts(upper(directory.0), directory.0)
}

/// The reverse. Any other UUID becomes an id that no disk has.
pub(crate) fn directory(of: KafkaUuid) -> DirectoryId {
    let id = DirectoryId(of.least_significant_bits());
    if uuid(id) == of { id } else { DirectoryId(u64::MAX) }
}

/// The id of a controller's disk as Kafka's tools and its `meta.properties` write it.
pub fn directory_text(directory: DirectoryId) -> String {
    uuid(directory).to_string()
}

/// The UUID of a broker's log directory.
pub(crate) fn of_log_dir(broker: NodeId, disk: DiskId) -> KafkaUuid {
    uuid(DirectoryId::of(broker, disk.0.into()))
}

/// The disk of such a UUID.
pub(crate) fn disk(of: KafkaUuid) -> DiskId {
    DiskId((directory(of).0 >> 32) as u8)
}

pub(crate) fn of_log_dirs(broker: NodeId, disks: DiskSet) -> Vec<KafkaUuid> {
    disks.iter().map(|disk| of_log_dir(broker, disk)).collect()
}

pub(crate) fn disks(of: &[KafkaUuid]) -> DiskSet {
    of.iter().copied().map(disk).collect()
}
