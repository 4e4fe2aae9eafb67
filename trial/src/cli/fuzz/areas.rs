//! `--with`: the areas that every random cluster has.

use clap::{Args, ValueEnum};

/// A part of Kafka that only some random clusters have, unless a campaign asks for it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Area {
    /// Consumer groups. Otherwise one cluster in six has them.
    Groups,
    /// Transactional producers, read_committed consumers and processors. Otherwise one in six.
    Transactions,
    /// Damaged files of a broker. Otherwise one in twelve.
    Damage,
    /// Threads, queues and costs of requests. Otherwise one in eight.
    Costs,
    /// Brokers in racks. Otherwise one in eight.
    Racks,
    /// Quotas of clients. Otherwise one in eight.
    Quotas,
    /// ZooKeeper in place of controllers. Otherwise one in eight.
    Zookeeper,
    /// An operator who moves replicas and logs, changes voters and settings, and upgrades. Otherwise one in eight.
    Operators,
}

/// Makes the options from the areas that have had a flag of their own.
macro_rules! area_args {
    ($($flag:ident $area:ident,)*) => {
        #[derive(Args)]
        pub struct AreaArgs {
            /// Give every random cluster these areas, such as zookeeper,quotas. A planted bug asks for its own.
            #[arg(long, value_name = "AREAS", value_delimiter = ',', conflicts_with = "files")]
            with: Vec<Area>,
            $(
                #[arg(long, hide = true, conflicts_with = "files")]
                $flag: bool,
            )*
        }

        impl AreaArgs {
            /// Whether the command line asks for an area.
            pub fn has(&self, area: Area) -> bool {
                self.with.contains(&area) $(|| self.$flag && area == Area::$area)*
            }
        }
    };
}

area_args! {
    groups Groups,
    transactions Transactions,
    damage Damage,
    costs Costs,
    racks Racks,
    quotas Quotas,
    zookeeper Zookeeper,
    operators Operators,
}
