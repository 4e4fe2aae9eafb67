//! The settings that no rule records, and why.

/// A reason, and its keys with spaces between them. Keys that are described as "no effect" are not listed, nor other units.
pub const PASSIVE: &[(&str, &str)] = &[
    (
        "only on real sockets",
        "socket.request.max.bytes socket.send.buffer.bytes max.connections connections.max.idle.ms \
         sasl.server.max.receive.size",
    ),
    (
        "only bounds the value of another setting",
        "replica.socket.timeout.ms remote.storage.enable \
         group.consumer.min.heartbeat.interval.ms group.consumer.max.heartbeat.interval.ms \
         group.consumer.min.session.timeout.ms group.consumer.max.session.timeout.ms \
         group.consumer.min.assignment.interval.ms group.consumer.max.assignment.interval.ms \
         group.share.min.heartbeat.interval.ms group.share.max.heartbeat.interval.ms \
         group.share.min.session.timeout.ms group.share.max.session.timeout.ms \
         group.share.min.assignment.interval.ms group.share.max.assignment.interval.ms \
         group.share.min.record.lock.duration.ms group.share.max.record.lock.duration.ms \
         group.share.min.delivery.count.limit group.share.max.delivery.count.limit \
         group.share.min.partition.max.record.locks group.share.max.partition.max.record.locks",
    ),
    (
        "a name",
        "client.id group.id transactional.id source.cluster.alias target.cluster.alias replication.policy.class",
    ),
    (
        "shapes the cluster or its load for the whole run, and acts at no moment",
        "broker.rack log.dirs metadata.log.dir num.partitions offsets.topic.num.partitions \
         transaction.state.log.num.partitions share.coordinator.state.topic.num.partitions kafka.version \
         metadata.version transaction.version transaction.first.producer.epoch listeners.open.at.start \
         controller.quorum.initial.controllers controller.quorum.auto.join.enable partitioner \
         partitioner.adaptive.partitioning.enable",
    ),
    (
        "paces a background task or sizes a cache, and rejects nothing",
        "index.interval.bytes log.cache.bytes log.cache.overhead.bytes metadata.log.cache.bytes \
         replica.high.watermark.checkpoint.interval.ms log.flush.offset.checkpoint.interval.ms \
         log.flush.start.offset.checkpoint.interval.ms metadata.log.segment.bytes \
         metadata.log.max.record.bytes.between.snapshots metadata.log.max.snapshot.interval.ms \
         metadata.max.retention.bytes metadata.max.retention.ms metadata.max.idle.interval.ms \
         controller.quorum.fetch.max.wait.ms \
         producer.ids.block.size snapCount commitLogCount znode.container.checkIntervalMs",
    ),
];
