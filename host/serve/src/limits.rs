//! The limits of a broker or controller on connections and requests.

use std::time::Duration;

use trial_model::config::{BrokerConfig, ControllerConfig};

/// Limits with Kafka's names and defaults, for all nodes. The same keys in the settings of a node win over them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// `socket.request.max.bytes`: a larger request closes its connection.
    pub socket_request_max_bytes: usize,
    /// `queued.max.requests`: how many requests may wait for a request handler. While the queue is full, no requests are read.
    pub queued_max_requests: usize,
    /// `max.connections`: further connections wait until others are closed.
    pub max_connections: usize,
    /// `connections.max.idle.ms`: a connection without requests for this long is closed.
    pub connections_max_idle: Duration,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            socket_request_max_bytes: 100 << 20,
            queued_max_requests: 500,
            max_connections: i32::MAX as usize,
            connections_max_idle: Duration::from_secs(600),
        }
    }
}

/// Stands for "never".
const FOREVER: Duration = Duration::from_secs(100 * 365 * 86_400);

/// The settings of a node that limit its connections and requests.
pub(crate) trait LimitSettings: Default {
    /// The limits in these settings.
    fn limits(&self) -> Limits;
    /// Changes the settings, so that the node reports the limits that hold.
    fn report(&mut self, limits: Limits);
}

macro_rules! limit_settings {
    ($($config:ty)*) => { $(
        impl LimitSettings for $config {
            fn limits(&self) -> Limits {
                Limits {
                    socket_request_max_bytes: self.socket_request_max_bytes as usize,
                    queued_max_requests: self.queued_max_requests as usize,
                    max_connections: self.max_connections as usize,
                    connections_max_idle: self.connections_max_idle_ms.unwrap_or(FOREVER),
                }
            }

            fn report(&mut self, limits: Limits) {
                let number = |limit: usize| limit.min(i32::MAX as usize) as u32;
                self.socket_request_max_bytes = number(limits.socket_request_max_bytes);
                self.queued_max_requests = number(limits.queued_max_requests);
                self.max_connections = number(limits.max_connections);
                let idle = limits.connections_max_idle;
                self.connections_max_idle_ms = (idle < FOREVER).then_some(idle);
            }
        }
    )* };
}
limit_settings!(BrokerConfig ControllerConfig);

impl Limits {
    /// The limits for a node with these settings. The node's settings then have them, too.
    pub(crate) fn within(self, config: &mut impl LimitSettings) -> Limits {
        let (own, default) = (config.limits(), Limits::default());
        fn chosen<T: PartialEq>(own: T, default: T, all: T) -> T {
            if own == default { all } else { own }
        }
        let limits = Limits {
            socket_request_max_bytes: chosen(
                own.socket_request_max_bytes,
                default.socket_request_max_bytes,
                self.socket_request_max_bytes,
            ),
            queued_max_requests: chosen(
                own.queued_max_requests,
                default.queued_max_requests,
                self.queued_max_requests,
            ),
            max_connections: chosen(own.max_connections, default.max_connections, self.max_connections),
            connections_max_idle: chosen(
                own.connections_max_idle,
                default.connections_max_idle,
                self.connections_max_idle,
            ),
        };
        config.report(limits);
        limits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_settings_of_a_node_win_over_the_limits_for_all() {
        let mut config = BrokerConfig::default();
        assert_eq!(config.limits(), Limits::default(), "the settings have the same defaults");
        assert_eq!(ControllerConfig::default().limits(), Limits::default());
        config.set("max.connections", "7").expect("it is a key of a broker");
        config.set("connections.max.idle.ms", "-1").expect("it may be off");
        let all = Limits { max_connections: 9, queued_max_requests: 3, ..Limits::default() };
        let limits = all.within(&mut config);
        assert_eq!((limits.max_connections, limits.queued_max_requests), (7, 3));
        assert_eq!(config.get("queued.max.requests").as_deref(), Some("3"));
        assert_eq!(config.get("connections.max.idle.ms").as_deref(), Some("-1"));
    }
}
