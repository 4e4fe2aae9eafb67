//! The kinds of faults that the fuzzer draws, and the number of each kind in coverage features.

use serde::Serialize;

use crate::scenario::file::Action;

/// A kind of fault that the fuzzer draws. Those in [`FaultKind::NEMESIS`] serialize to the keys of a nemesis's
/// `weights`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultKind {
    Crash,
    PowerLoss,
    LoseDisk,
    DiskError,
    Shutdown,
    Pause,
    SlowNode,
    #[serde(rename = "network_partition")]
    Cut,
    #[serde(rename = "one_way_partition")]
    OneWayCut,
    SlowLink,
    LossyLink,
    Reset,
    SlowDisk,
    ClockJump,
    ClientRestart,
    ClientPause,
    Drop,
    Delay,
}

impl FaultKind {
    /// The kinds of faults that are drawn one at a time. Crashes are drawn twice as often as the others.
    ///
    /// A change of the order changes the faults of every seed.
    pub const SINGLE: [FaultKind; 19] = [
        FaultKind::Crash,
        FaultKind::Crash,
        FaultKind::PowerLoss,
        FaultKind::LoseDisk,
        FaultKind::DiskError,
        FaultKind::Shutdown,
        FaultKind::Pause,
        FaultKind::SlowNode,
        FaultKind::Cut,
        FaultKind::OneWayCut,
        FaultKind::SlowLink,
        FaultKind::LossyLink,
        FaultKind::Reset,
        FaultKind::SlowDisk,
        FaultKind::ClockJump,
        FaultKind::ClientRestart,
        FaultKind::ClientPause,
        FaultKind::Drop,
        FaultKind::Delay,
    ];

    /// The kinds that a drawn nemesis can have. A change of their order changes the faults of every seed.
    pub const NEMESIS: [FaultKind; 15] = [
        FaultKind::Crash,
        FaultKind::Shutdown,
        FaultKind::Pause,
        FaultKind::Cut,
        FaultKind::OneWayCut,
        FaultKind::SlowLink,
        FaultKind::LossyLink,
        FaultKind::Reset,
        FaultKind::SlowDisk,
        FaultKind::ClockJump,
        FaultKind::ClientRestart,
        FaultKind::ClientPause,
        FaultKind::Drop,
        FaultKind::Delay,
        FaultKind::PowerLoss,
    ];
}

/// The number of an action's kind in coverage features. It is the same in every run. A feature has 20 bits for it.
pub const fn number(act: &Action) -> u32 {
    match act {
        // A power loss leads to other states than a crash.
        Action::Crash(crash) if crash.lose_unsynced => 1,
        _ => act.number(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_has_its_own_number_that_fits_a_feature() {
        let mut numbers: Vec<u32> = Action::ALL.iter().map(|(.., number)| *number).chain([1]).collect();
        numbers.sort_unstable();
        numbers.dedup();
        assert_eq!(numbers.len(), Action::ALL.len() + 1);
        assert!(numbers.iter().all(|number| (1..1 << 20).contains(number)), "{numbers:?}");
    }
}
