//! Hashes of Java's strings. Kafka chooses coordinators by them, and the order of its hash tables decides ties.

/// Java's `String.hashCode`.
pub fn hash_of(text: &str) -> i32 {
    text.encode_utf16().fold(0i32, |hash, unit| hash.wrapping_mul(31).wrapping_add(i32::from(unit)))
}

/// The partition of an internal topic that a name belongs to: the absolute value of its hash, modulo the number of
/// partitions.
pub fn partition_of(text: &str, partitions: u32) -> u32 {
    // Java has no absolute value for the smallest `int`. Kafka's `Utils.abs` returns zero for it.
    hash_of(text).checked_abs().unwrap_or(0).cast_unsigned() % partitions.max(1)
}

/// The bucket of a text in a `HashMap` with up to 12 entries. An iteration goes from the first bucket to the last.
pub fn bucket_of(text: &str) -> u32 {
    let hash = hash_of(text).cast_unsigned();
    (hash ^ (hash >> 16)) & 15
}

/// The bucket of a `TopicPartition` in a `HashMap` that `putAll` has sized for so many entries, with Java 17.
pub fn bucket_of_partition(topic: &str, partition: u32, entries: usize) -> usize {
    let hash = partition.wrapping_add(31).wrapping_mul(31).wrapping_add(hash_of(topic).cast_unsigned());
    (hash ^ (hash >> 16)) as usize % (entries * 4 / 3 + 1).next_power_of_two()
}
