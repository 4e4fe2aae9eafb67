//! Where the CPU time of a campaign went, and how many faults it bought.

use serde::{Deserialize, Serialize};

use super::CampaignSummary;
use crate::report::words::{counted, grouped};

/// The CPU time of a campaign with all its processes, in milliseconds.
///
/// The parts do not overlap. The rest of the total went into forks, the campaign's own process, and runs that were killed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CpuTime {
    /// User and system time, as `time` shows them.
    pub total_ms: u64,
    /// The caches of images, JVMs and Kafka, the run that learns, and the canary.
    pub preparation_ms: u64,
    /// Shared starts, `verify`, and each program until it listens at a port, fetches or produces.
    pub starts_ms: u64,
    /// Programs and Kafka's servers after their starts.
    pub programs_ms: u64,
    /// The simulation: the cluster, its checks, and the network and files of programs.
    pub cluster_ms: u64,
    /// Regressions, and the runs that confirm, explain and shrink failures.
    pub replays_ms: u64,
}

impl CpuTime {
    /// The sum with that of another shard.
    pub fn plus(self, other: CpuTime) -> CpuTime {
        CpuTime {
            total_ms: self.total_ms + other.total_ms,
            preparation_ms: self.preparation_ms + other.preparation_ms,
            starts_ms: self.starts_ms + other.starts_ms,
            programs_ms: self.programs_ms + other.programs_ms,
            cluster_ms: self.cluster_ms + other.cluster_ms,
            replays_ms: self.replays_ms + other.replays_ms,
        }
    }

    /// `157 CPU s: starts 38 %, programs 25 %, …`. Parts below one percent are left out.
    fn text(&self) -> String {
        let parts = [
            ("preparation", self.preparation_ms),
            ("starts", self.starts_ms),
            ("programs", self.programs_ms),
            ("cluster", self.cluster_ms),
            ("replays", self.replays_ms),
        ];
        let known: u64 = parts.iter().map(|(_, millis)| millis).sum();
        let all = self.total_ms.max(known).max(1);
        let shares = parts.into_iter().chain([("other", all - known)]);
        let shares = shares.map(|(name, millis)| (name, (millis * 100 + all / 2) / all));
        let shares: Vec<String> =
            shares.filter(|(_, share)| *share > 0).map(|(name, share)| format!("{name} {share} %")).collect();
        format!("{} CPU s: {}", seconds(self.total_ms), shares.join(", "))
    }
}

/// Milliseconds as a number of seconds: `0.4`, `157`, `1,200`.
pub fn seconds(millis: u64) -> String {
    match millis {
        0..10_000 => format!("{}.{}", millis / 1_000, millis / 100 % 10),
        _ => grouped(millis / 1_000),
    }
}

/// The lines about the cost of a campaign with programs or Kafka's servers.
pub fn lines(summary: &CampaignSummary) -> Vec<String> {
    let Some(cpu) = summary.cpu.filter(|_| !summary.starts.is_empty()) else { return Vec::new() };
    let hits = summary.faults_hit.filter(|hits| *hits > 0).map(|hits| {
        let hundredths = hits.saturating_mul(100_000) / cpu.total_ms.max(1);
        let faults = counted(usize::try_from(hits).unwrap_or(usize::MAX), "fault");
        format!("{faults} hit, {}.{:02} per CPU s", hundredths / 100, hundredths % 100)
    });
    [cpu.text()].into_iter().chain(hits).collect()
}

#[cfg(test)]
mod tests {
    use super::{
        super::{join, tests::one},
        *,
    };

    fn shard(nth: u64) -> (String, CampaignSummary) {
        let cpu = CpuTime { total_ms: 50_000, starts_ms: 20_000, cluster_ms: 25_000, ..CpuTime::default() };
        let mut summary = CampaignSummary { cpu: Some(cpu), faults_hit: Some(21), ..one(nth) };
        summary.starts.branches = 500;
        (format!("shard-{nth}"), summary)
    }

    #[test]
    fn the_figures_of_shards_are_added() {
        let (whole, _) = join(&[shard(1), shard(2)]).expect("the shards belong to one campaign");
        let expected = ["100 CPU s: starts 40 %, cluster 50 %, other 10 %", "42 faults hit, 0.42 per CPU s"];
        assert_eq!(lines(&whole), expected);
    }

    #[test]
    fn a_shard_without_figures_leaves_the_sums_unknown() {
        let (whole, _) = join(&[shard(1), ("older".into(), one(2))]).expect("they belong to one campaign");
        assert_eq!((whole.cpu, whole.faults_hit), (None, None));
    }

    #[test]
    fn the_model_alone_gets_no_lines() {
        assert!(lines(&CampaignSummary { starts: Default::default(), ..shard(1).1 }).is_empty());
    }
}
