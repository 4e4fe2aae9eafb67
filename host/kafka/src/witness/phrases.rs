//! The phrases that `lines` reads, and which of them the classes of a Kafka lack.

use std::fs;

use trial_model::rng::Rng;

use crate::{Installation, installation::lock, jar};

/// What a line tells of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Subject {
    /// The logs, the roles and the metadata. All else is built on them.
    Cluster,
    /// Orderly shutdowns.
    Shutdowns,
    /// Log directories that fail, and moves between them.
    Directories,
    /// New segments.
    Segments,
    /// Batches that come again.
    Duplicates,
    /// The cleaner.
    Compaction,
    /// Transaction coordinators.
    Transactions,
    /// The coordinators of groups and share groups.
    Coordinators,
    /// The members and rebalances of classic groups.
    Groups,
    /// Share partitions.
    Shares,
    /// Denials of the authorizer.
    Access,
    /// The quota of replication.
    Throttles,
}

/// The fixed words of a line that the witness reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Phrase {
    /// What the line tells of.
    pub subject: Subject,
    /// `…` stands for any text.
    pub words: &'static str,
    /// The first release that needs it, and the first that does not any more.
    releases: [Option<(u32, u32)>; 2],
}

const fn phrase(subject: Subject, words: &'static str) -> Phrase {
    Phrase { subject, words, releases: [None; 2] }
}

pub(super) const HIGH_WATERMARK: &str = "Setting high watermark ";
pub(super) const APPENDED: &str = "Appended message set…next offset: ";
pub(super) const OPENED: &str = "Initialized snapshots with IDs";

/// Every phrase.
pub const PHRASES: &[Phrase] = &[
    phrase(Subject::Cluster, HIGH_WATERMARK),
    phrase(Subject::Cluster, APPENDED),
    phrase(Subject::Cluster, "Truncating to offset "),
    phrase(Subject::Cluster, "Truncate and start at offset "),
    phrase(Subject::Cluster, "Incremented log start offset to "),
    phrase(Subject::Cluster, "Created log for partition … with properties"),
    phrase(Subject::Cluster, "Completed load of "),
    phrase(Subject::Cluster, OPENED),
    phrase(Subject::Cluster, "Log loaded for partition …high watermark "),
    phrase(Subject::Cluster, "Leader …starts at leader epoch …ISR "),
    phrase(Subject::Cluster, "Follower …starts at leader epoch "),
    phrase(Subject::Cluster, "Skipped the become-leader…already the leader"),
    phrase(Subject::Cluster, "ISR updated to …version updated to "),
    phrase(Subject::Cluster, "Failed to alter partition"),
    phrase(Subject::Cluster, "Log for partition …renamed to "),
    phrase(Subject::Cluster, "Publishing metadata at offset "),
    phrase(Subject::Cluster, "Publishing initial metadata at offset "),
    phrase(Subject::Cluster, "Incarnation … of broker "),
    phrase(Subject::Cluster, "Loaded … logs in "),
    phrase(Subject::Cluster, "BrokerServer - …Transition from "),
    phrase(Subject::Cluster, "Successfully registered broker …broker epoch "),
    phrase(Subject::Cluster, "Completed transition to "),
    phrase(Subject::Cluster, "Becoming the active controller at epoch "),
    phrase(Subject::Cluster, "Renouncing the leadership…at epoch "),
    phrase(Subject::Cluster, "at epoch …Renouncing leadership and reverting"),
    phrase(Subject::Cluster, "Latest set of voters is").since(3, 9),
    phrase(Subject::Shutdowns, "Beginning controlled shutdown."),
    phrase(Subject::Shutdowns, "Transitioning from … to "),
    phrase(Subject::Shutdowns, "clean shutdown file was found"),
    phrase(Subject::Directories, "The current replica is successfully replaced"),
    phrase(Subject::Directories, "Successfully recovered abandoned future log for ").since(3, 8),
    phrase(Subject::Directories, "Stopping serving logs in dir "),
    phrase(Subject::Segments, "Rolled new log segment at offset "),
    phrase(Subject::Duplicates, "Duplicate batch detected…first offset: ").since(4, 2),
    phrase(Subject::Compaction, "Building offset map for log …in offset range ["),
    phrase(Subject::Compaction, "Swapping in cleaned segment"),
    phrase(Subject::Compaction, " cleaned log "),
    phrase(Subject::Transactions, "Completed loading transaction…coordinator epoch "),
    phrase(Subject::Transactions, "Unloaded transaction metadata"),
    phrase(Subject::Transactions, " append transaction log for …resetting pending state from "),
    phrase(Subject::Coordinators, "Finished loading of metadata from …with epoch ").since(4, 0),
    phrase(Subject::Coordinators, "Finished loading offsets and group metadata from …for epoch ")
        .before(4, 0),
    phrase(Subject::Coordinators, "Finished unloading "),
    phrase(Subject::Groups, "Pending dynamic member with id "),
    phrase(Subject::Groups, "unknown member id joins group …new member id "),
    phrase(Subject::Groups, "has failed, removing it from the group"),
    phrase(Subject::Groups, " has left group … through explicit"),
    phrase(Subject::Groups, "removed dynamic members…joined: "),
    phrase(Subject::Groups, "Preparing to rebalance group …old generation …(reason: "),
    phrase(Subject::Groups, " is dead, skipping rebalance stage").since(4, 0),
    phrase(Subject::Groups, "Stabilized group "),
    phrase(Subject::Groups, " with generation …is now empty"),
    phrase(Subject::Shares, "Initialized share partition: … with persister").since(4, 1),
    phrase(Subject::Access, "Principal = … on resource = … for request = "),
    phrase(Subject::Throttles, "ReplicationQuotaManager - …Quota violated"),
];

impl Phrase {
    const fn since(self, major: u32, minor: u32) -> Phrase {
        Phrase { releases: [Some((major, minor)), None], ..self }
    }

    const fn before(self, major: u32, minor: u32) -> Phrase {
        Phrase { releases: [None, Some((major, minor))], ..self }
    }

    /// Whether a line, or the texts of a class, have all its words.
    pub fn is_in(&self, text: &str) -> bool {
        self.words.split('…').all(|it| text.contains(it))
    }
}

impl Installation {
    /// The phrases that none of its classes has. Its jars are searched once.
    pub fn missing_phrases(&self) -> Result<Vec<Phrase>, String> {
        let place = self.made.join("phrases");
        let file = place.join(format!("{:016x}", Rng::named(0, &format!("{PHRASES:?}")).next_u64()));
        let _lock = lock(&place)?;
        if let Ok(known) = fs::read_to_string(&file) {
            return Ok(PHRASES
                .iter()
                .filter(|it| known.lines().any(|line| line == it.words))
                .copied()
                .collect());
        }
        let reached = |(major, minor): (u32, u32)| self.is_at_least(major, minor);
        let mut missing = PHRASES.to_vec();
        missing.retain(|it| it.releases[0].is_none_or(reached) && !it.releases[1].is_some_and(reached));
        for (name, path) in &self.jars {
            if name.starts_with("kafka")
                && !["kafka-clients", "kafka-streams"].iter().any(|it| name.starts_with(it))
            {
                let classes = jar::texts(path);
                let classes = classes.ok_or(format!("{} cannot be read as a jar", path.to_string_lossy()))?;
                missing.retain(|it| !classes.iter().any(|class| it.is_in(class)));
            }
        }
        // Without the file, the next run searches again.
        let _ = fs::write(file, missing.iter().map(|it| it.words).collect::<Vec<_>>().join("\n"));
        Ok(missing)
    }
}
