//! The settings of a ZooKeeper server, with the keys of `zoo.cfg`.

use super::*;

config! {
    /// The settings of a ZooKeeper server.
    ZooKeeperConfig {
        tick_time: Duration, "tickTime", ms(2_000), 1, 600_000, "the unit of the other times; sessions expire at its multiples";
        init_limit: u32, "initLimit", 10, 1, 10_000, "how many ticks a follower may take to connect to its leader and to catch up";
        sync_limit: u32, "syncLimit", 5, 1, 10_000, "after how many ticks of silence a leader and a follower give each other up";
        min_session_timeout: Option<Duration>, "minSessionTimeout", None, 1, INT, "the least session timeout that a client gets; -1 for 2 ticks";
        max_session_timeout: Option<Duration>, "maxSessionTimeout", None, 1, INT, "the greatest session timeout that a client gets; -1 for 20 ticks";
        snap_count: u32, "snapCount", 100_000, 2, INT, "after how many transactions at most a snapshot is written; the seed chooses between half and all of them",
            drawn [4, 10, 40] in Base(1);
        commit_log_count: u32, "commitLogCount", 500, 0, INT, "how many transactions before its snapshot a leader can still send; a follower that lacks more gets the snapshot",
            drawn [0, 0, 5] in Base(2);
        max_notification_interval: Duration, "fastleader.maxNotificationInterval", ms(60_000), 1, INT, "the greatest time between two votes of a server that finds no leader";
        container_check_interval: Duration, "znode.container.checkIntervalMs", ms(60_000), 1, INT, "how often the leader deletes the containers whose last child is gone; at most twice a tick";
    }
}

impl ZooKeeperConfig {
    /// The session timeout of a client that asks for `wanted`.
    pub fn session_timeout(&self, wanted: Duration) -> Duration {
        let least = self.min_session_timeout.unwrap_or(self.tick_time * 2);
        wanted.min(self.max_session_timeout.unwrap_or(self.tick_time * 20)).max(least)
    }

    /// How long a follower may take to connect and to catch up.
    pub fn init_timeout(&self) -> Duration {
        self.tick_time * self.init_limit
    }

    /// After how long a silence a leader and a follower give each other up.
    pub fn sync_timeout(&self) -> Duration {
        self.tick_time * self.sync_limit
    }
}
