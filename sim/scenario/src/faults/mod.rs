//! The faults of a scenario: one file each, and the list of them all.
//!
//! To add a fault, write its file, declare it, and add it to the list at the end. "Adding a fault" in `docs/internals/extending.md`
//! has all steps.
//!
//! - `when`: when a fault begins, and how long it lasts.
//! - `fields`: fields that several faults share.
//! - `kafka_errors`: the errors that Kafka can give for each API.
//! - `nemesis`, `explore`: faults that are drawn at random.

pub mod crash;
pub(crate) mod lose_disk;
pub(crate) mod restart;
pub mod shutdown;
pub(crate) mod roll;
pub mod upgrade;
pub(crate) mod rolling_update;
pub(crate) mod drain;
pub(crate) mod late_volume;
pub mod pause;
pub mod slow_node;
pub(crate) mod stall_thread;
pub mod preempt;
pub mod cut;
pub(crate) mod heal;
pub(crate) mod drop_messages;
pub(crate) mod delay_messages;
pub mod fail_request;
pub mod kafka_errors;
pub mod slow_link;
pub(crate) mod lossy_link;
pub(crate) mod limit_link;
pub(crate) mod limit_bandwidth;
pub(crate) mod flaky_link;
pub mod reset;
pub mod half_open;
pub mod break_connection;
pub mod dns_failure;
pub(crate) mod change_address;
pub(crate) mod add_instance;
pub mod burst;
pub mod silence;
pub mod slow_disk;
pub(crate) mod slow_log;
pub(crate) mod disk_error;
pub(crate) mod full_disk;
pub(crate) mod fail_dir;
pub(crate) mod lying_flush;
pub(crate) mod bit_rot;
pub mod damage_file;
pub(crate) mod clock_jump;
pub mod clock_offset;
pub(crate) mod clock_drift;
pub(crate) mod expire_certificate;
pub mod expire_authority;
pub mod rotate_certificate;
pub mod change_truststore;
pub mod use_password;
pub(crate) mod stop_issuer;
pub mod fields;
pub mod nemesis;
pub mod explore;
mod on_zookeeper;
pub(crate) mod when;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub use self::{
    bit_rot::BitRot,
    clock_drift::DriftClock,
    crash::Crash,
    cut::Cut,
    damage_file::DamageFile,
    delay_messages::DelayMessages,
    disk_error::{DiskErrorKind, FailDisk},
    drop_messages::DropMessages,
    fail_dir::FailDir,
    fail_request::FailRequest,
    fields::{OnNode, ShiftClock, SlowNode},
    flaky_link::FlakyLink,
    heal::Heal,
    limit_bandwidth::{Direction, LimitBandwidth},
    limit_link::LimitLink,
    lossy_link::LossyLink,
    nemesis::{Keep, KeepRule, Nemesis, NemesisKind},
    reset::BetweenNodes,
    roll::Roll,
    slow_link::SlowLink,
    slow_log::SlowLog,
    upgrade::Upgrade,
    when::{EventPattern, Fault, Trigger, When},
};
use super::{
    names::{PartitionName, Selector},
    values::{Chance, Shift, Spread},
};

/// What is true of every fault of a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AboutAction {
    /// What it disturbs.
    pub disturbs: Disturbed,
    /// How it ends.
    pub length: Length,
    /// Whether a cluster on real sockets and files can have it. If not, why.
    pub on_sockets: Result<(), &'static str>,
}

/// What a fault disturbs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disturbed {
    /// Processes.
    Process,
    /// Connections and messages.
    Network,
    /// Disks and files.
    Disk,
    /// Clocks.
    Clock,
    /// Certificates, passwords and tokens.
    Credentials,
}

/// How a fault ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Length {
    /// It happens at once, and has no length.
    AtOnce,
    /// It lasts for some time, which `for` sets.
    Lasts,
    /// It ends a process, which starts again after the time that `for` sets.
    Returns,
}

/// A value in a fault that has the same meaning in all faults. Checking and shrinking a scenario goes by these.
#[derive(Debug)]
pub enum Part<'a> {
    /// The nodes whose process, connections or clock it hits.
    Node(&'a mut Selector),
    /// The nodes whose disk it hits.
    Disk(&'a mut Selector),
    /// The senders and the receivers, written as `from` and `to`.
    Ends(&'a mut Selector, &'a mut Selector),
    /// The sides of a cut, and whether only the first is cut off from the second.
    Sides(&'a mut Vec<Vec<Selector>>, &'a mut bool),
    /// It hits only this partition.
    Partition(&'a mut Option<PartitionName>),
    /// It hits only this topic.
    Topic(&'a mut Option<String>),
    /// The id of another fault.
    Fault(&'a mut Option<String>),
    /// How probable the fault is each time. It is simplest if it always happens.
    Chance(&'a mut Chance),
    /// The share of segments that are lost. It must leave some.
    Loss(&'a mut Chance),
    /// How long everything takes in addition.
    Delay(&'a mut Spread),
    /// How far a clock is moved.
    Shift(&'a mut Shift),
    /// How much a clock gains, in parts per million.
    Drift(&'a mut i32),
    /// A fault is simpler to understand without this.
    Harder(&'a mut bool),
}

/// The parts of a fault with their keys in the scenario file, always in the same order.
pub type Parts<'a> = Vec<(&'static str, Part<'a>)>;

/// A kind of fault. Each fault's file implements this for the type of its name in [`kind`].
pub trait Disturbance {
    /// What the scenario file says about it.
    type Fields;

    /// What is true of every such fault.
    const ABOUT: AboutAction;

    /// The parts that have the same meaning in all faults.
    fn parts(it: &mut Self::Fields) -> Parts<'_>;
}

macro_rules! faults {
    ($($(#[$($doc:tt)*])* $name:ident = $number:literal $written:tt $(| $alias:tt)?,)*) => {
        /// What goes wrong.
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
        pub enum Action {
            $($(#[$($doc)*])* #[serde(rename = $written $(, alias = $alias)?)] $name(<kind::$name as Disturbance>::Fields),)*
        }

        /// One type for each kind of fault, without values: it only has the name.
        pub mod kind {
            $($(#[$($doc)*])* #[derive(Clone, Copy, Debug)] pub enum $name {})*
        }

        impl Action {
            /// All kinds of faults: the name in scenario files, what is true of each kind, and its number.
            pub const ALL: &'static [(&'static str, AboutAction, u32)] =
                &[$(($written, <kind::$name as Disturbance>::ABOUT, $number),)*];

            /// The name in scenario files: `slow_link`.
            pub const fn name(&self) -> &'static str {
                match self { $(Action::$name(_) => $written,)* }
            }

            /// The number of its kind, which never changes.
            pub const fn number(&self) -> u32 {
                match self { $(Action::$name(_) => $number,)* }
            }

            /// What is true of every fault of its kind.
            pub const fn about(&self) -> AboutAction {
                match self { $(Action::$name(_) => <kind::$name as Disturbance>::ABOUT,)* }
            }

            /// The parts that have the same meaning in all faults.
            pub fn parts(&mut self) -> Parts<'_> {
                match self { $(Action::$name(it) => <kind::$name as Disturbance>::parts(it),)* }
            }
        }
    };
}

faults! {
    /// Kills a process. It starts again after the fault's `for`.
    Crash = 2 "crash",
    /// Kills a process and replaces its disk by an empty one. It starts again after the fault's `for`.
    LoseDisk = 3 "lose_disk",
    /// Starts a process that is down.
    Restart = 4 "restart",
    /// A controlled shutdown of a process (SIGTERM). Once it has ended, it starts again after the fault's `for`.
    Shutdown = 5 "shutdown",
    /// Shuts nodes down, one after the other, and starts each again after the fault's `for`.
    Roll = 30 "roll",
    /// Shuts nodes down, one after the other, and starts each with another version of Kafka after the fault's `for`.
    Upgrade = 27 "upgrade",
    /// Replaces pods one after the other, and waits for their readiness. Each new pod starts after the fault's `for`.
    RollingUpdate = 59 "rolling_update",
    /// Evicts pods, as fast as their PodDisruptionBudget allows. Each new pod starts after the fault's `for`.
    Drain = 60 "drain",
    /// Keeps a new pod from starting, because its volume is not attached yet.
    LateVolume = 61 "late_volume",
    /// Stops a process without ending it, as a long garbage collection does.
    Pause = 6 "pause",
    /// Slows a process down: each of its steps takes longer.
    SlowNode = 7 "slow_node",
    /// Stops the background thread of a client, while its application goes on.
    StallThread = 29 "stall_thread",
    /// Stalls the threads of a program, one at a time, to find races between them.
    Preempt = 57 "preempt",
    /// A network partition between groups of nodes.
    Cut = 8 "network_partition" | "cut",
    /// Ends network faults early.
    Heal = 9 "heal",
    /// Loses messages of one kind.
    Drop = 10 "drop",
    /// Delays messages of one kind.
    Delay = 11 "delay",
    /// Responds to a program's requests of one kind with an error, or closes their connection.
    FailRequest = 50 "fail_request",
    /// Delays all messages between nodes.
    SlowLink = 12 "slow_link",
    /// Loses TCP segments between nodes, which TCP sends again.
    LossyLink = 13 "lossy_link",
    /// Limits the bandwidth between nodes.
    LimitLink = 14 "limit_link",
    /// Limits the network bandwidth of machines, which all their connections share.
    LimitBandwidth = 58 "limit_bandwidth",
    /// Breaks the connections between nodes again and again: messages are lost, and their connection is reset.
    FlakyLink = 25 "flaky_link",
    /// Resets the open connections between nodes.
    Reset = 15 "reset",
    /// The peer loses the connections that a program has opened. Their packets vanish, and get a reset after the fault.
    HalfOpen = 40 "half_open",
    /// Resets, drops or delays one request of a program to a service, before or after it takes effect.
    BreakConnection = 41 "break_connection",
    /// Lets a program's DNS lookups fail.
    DnsFailure = 42 "dns_failure",
    /// Kills a broker or a service. It starts again after the fault's `for`, and programs find it at another IP address.
    ChangeAddress = 43 "change_address",
    /// Starts a spare instance of a program with `max_count`. It gets SIGTERM after the fault's `for`, or else stays.
    AddInstance = 44 "add_instance",
    /// Multiplies the rate of a producer or an HTTP client.
    Burst = 45 "burst",
    /// Lets a producer or an HTTP client send nothing.
    Silence = 46 "silence",
    /// Slows down all operations of a disk.
    SlowDisk = 16 "slow_disk",
    /// Slows down the disk operations of one log, as if it were on a slow disk of its own.
    SlowLog = 26 "slow_log",
    /// Lets operations of a disk fail.
    DiskError = 17 "disk_error",
    /// Fills a disk, so that writes fail.
    FullDisk = 18 "full_disk",
    /// Lets one log directory of a broker fail. It stays offline until the broker starts again.
    FailDir = 28 "fail_dir",
    /// Lets a disk acknowledge flushes without doing them. A power loss then loses data that counted as safe.
    LyingFlush = 19 "lying_flush",
    /// Flips one bit of a stored file.
    BitRot = 20 "bit_rot",
    /// Damages a stored file: a byte is missing or flipped, or the file is missing.
    DamageFile = 24 "damage_file",
    /// Moves the wall clock. It stays wrong after the fault.
    ClockJump = 21 "clock_jump",
    /// Moves the wall clock, and moves it back when the fault ends.
    ClockOffset = 22 "clock_offset",
    /// Lets the clocks run too fast or too slow.
    ClockDrift = 23 "clock_drift",
    /// Lets the certificate of a node expire. It is renewed when the fault ends.
    ExpireCertificate = 31 "expire_certificate",
    /// Lets a certificate authority expire. It is renewed when the fault ends.
    ExpireAuthority = 32 "expire_authority",
    /// Gives a node a new certificate, from the same authority or another one.
    RotateCertificate = 33 "rotate_certificate",
    /// Changes the authorities that a node trusts.
    ChangeTruststore = 34 "change_truststore",
    /// Gives a node another password.
    UsePassword = 35 "use_password",
    /// Lets nodes get no new token, as if the issuer were down.
    StopIssuer = 36 "stop_issuer",
}

impl Action {
    /// All places where the action names a node, always in the same order.
    pub fn nodes(&mut self) -> Vec<&mut Selector> {
        let mut nodes = Vec::new();
        for (_, part) in self.parts() {
            match part {
                Part::Node(node) | Part::Disk(node) => nodes.push(node),
                Part::Ends(from, to) => nodes.extend([from, to]),
                Part::Sides(sides, _) => nodes.extend(sides.iter_mut().flatten()),
                _ => {}
            }
        }
        nodes
    }

    /// How much longer everything takes, if the fault slows something down.
    pub fn delay(&mut self) -> Option<&mut Spread> {
        self.parts()
            .into_iter()
            .find_map(|(_, part)| if let Part::Delay(by) = part { Some(by) } else { None })
    }
}

fn always() -> Chance {
    Chance::ALWAYS
}
