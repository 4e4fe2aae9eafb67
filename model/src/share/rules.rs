//! The settings of a share group that leaders follow.

use core::time::Duration;

use crate::{
    config::{AutoOffsetReset, BrokerConfig, ConfigValue},
    controller::image::Image,
    museum::Museum,
    protocol::{configs::ConfigOwner, transactions::IsolationLevel},
    units::GroupId,
};

/// The settings of a group: its own, or those of the broker.
#[derive(Clone, Copy, Debug)]
pub struct ShareRules {
    /// `share.record.lock.duration.ms`
    pub lock: Duration,
    /// `share.delivery.count.limit`
    pub most_deliveries: u16,
    /// `share.partition.max.record.locks`
    pub most_locks: u32,
    /// `share.auto.offset.reset`
    pub reset: AutoOffsetReset,
    /// `share.isolation.level`
    pub isolation: IsolationLevel,
    /// `share.renew.acknowledge.enable`
    pub renews: bool,
    /// The planted bugs.
    pub museum: Museum,
}

impl ShareRules {
    /// The rules of a group on a broker.
    pub fn of(group: &GroupId, metadata: &Image, config: &BrokerConfig, museum: Museum) -> ShareRules {
        let own = metadata.settings_of(&ConfigOwner::Group(group.clone()));
        let text = |key: &str| own.and_then(|it| it.get(key)).map(|it| it.trim());
        fn or<T: ConfigValue>(text: Option<&str>, default: T) -> T {
            text.and_then(T::parse).unwrap_or(default)
        }
        ShareRules {
            lock: or(text("share.record.lock.duration.ms"), config.group_share_record_lock_duration_ms),
            most_deliveries: or(text("share.delivery.count.limit"), config.group_share_delivery_count_limit)
                as u16,
            most_locks: or(
                text("share.partition.max.record.locks"),
                config.group_share_partition_max_record_locks,
            ),
            reset: or(text("share.auto.offset.reset"), config.group_share_auto_offset_reset),
            isolation: or(text("share.isolation.level"), config.group_share_isolation_level),
            renews: or(text("share.renew.acknowledge.enable"), config.group_share_renew_acknowledge_enable),
            museum,
        }
    }

    /// After so many deliveries, ever fewer records of a batch are delivered together (KAFKA-17541).
    pub fn careful_from(&self) -> u16 {
        self.most_deliveries.div_ceil(2).max(2)
    }
}
