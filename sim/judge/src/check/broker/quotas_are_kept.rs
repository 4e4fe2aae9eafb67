//! Is a client throttled if, and only if, it is above a quota? (`WB-Quota`)

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use trial_model::{
    event::{BrokerState, Event, EventKind, QuotaUse},
    protocol::quotas::QuotaKind,
    quota::QuotaWindows,
    units::NodeId,
};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(quotas_are_kept, "WB-Quota");
    about "A broker throttles a client only if it is above a quota that was set. A client that is above one by more than a window is throttled, and the broker serves nothing on its connection meanwhile.";
    needs [WholeRun];
    judged_by Check: QuotasAreKept::default();
    leads_to [];
    relies_on Cluster;
    finds ThrottledBelowQuota "{node} throttles a client more than its quota asks for";
    finds NotThrottledAboveQuota "{node} does not hold a client to its quota";
    finds ServedWhileThrottled "{node} serves a connection that it has throttled";
}

#[derive(Default)]
struct QuotasAreKept {
    /// Every limit that was ever set. A broker may be behind the controller.
    set: Vec<(QuotaKind, u64)>,
    /// The first throttle by each limit. A broker may also be ahead of a controller that still reads its log.
    applied: BTreeMap<(QuotaKind, u64), (NodeId, QuotaUse)>,
    brokers: BTreeMap<NodeId, BrokerUse>,
}

/// What a broker has counted since its start. Times are milliseconds on its clock.
#[derive(Default)]
struct BrokerUse {
    /// The recent use of the clients that share a quota, oldest first.
    used: BTreeMap<(QuotaKind, String), RecentUse>,
    /// From when until when each connection must be muted.
    muted: BTreeMap<u64, (u64, u64)>,
}

#[derive(Default)]
struct RecentUse {
    amounts: VecDeque<(u64, u64)>,
    sum: u128,
}

impl RecentUse {
    /// The use that a broker must count, and the use that it may count. They differ by the oldest window, since the check
    /// does not know where windows begin.
    fn least_and_most(&mut self, windows: QuotaWindows, now: u64) -> (u128, u128) {
        let is_older = |at: u64, count: u64| now.saturating_sub(at) >= windows.of(count);
        while let Some((_, amount)) = self.amounts.pop_front_if(|(at, _)| is_older(*at, windows.count + 1)) {
            self.sum -= u128::from(amount);
        }
        let oldest = self.amounts.iter().take_while(|(at, _)| is_older(*at, windows.count));
        (self.sum - oldest.map(|(_, amount)| u128::from(*amount)).sum::<u128>(), self.sum)
    }
}

impl QuotasAreKept {
    /// Compares the throttle time that a broker asks for with the use that it has reported.
    fn used(
        &mut self,
        scene: Scene<'_>,
        of: &QuotaUse,
        amount: u64,
        counts: bool,
        wait: Duration,
    ) -> Option<(Finding, String)> {
        let windows = scene.setup.quota_windows(scene.node);
        let broker = self.brokers.entry(scene.node).or_default();
        let recent = broker.used.entry((of.quota, of.shared_by.clone())).or_default();
        let (least, most) = recent.least_and_most(windows, of.clock_ms);
        if counts {
            recent.amounts.push_back((of.clock_ms, amount));
            recent.sum += u128::from(amount);
        }
        // How long the use takes at the rate of the quota.
        let millis =
            |used: u128| ((used + u128::from(amount)) * 1_000).div_ceil(of.quota.per_second(of.limit).max(1));
        let longest = millis(most).saturating_sub(windows.of(windows.count - 1).into());
        let shortest = millis(least).saturating_sub(u128::from(windows.of(windows.count + 1)) + 1);
        let cap = if of.quota == QuotaKind::RequestPercentage { windows.millis } else { i32::MAX as u64 };
        match wait.as_millis() {
            wait if wait > longest => Some((
                Finding::ThrottledBelowQuota,
                format!("its use allows at most {longest} ms, not {wait} ms"),
            )),
            wait if wait < shortest.min(cap.into()) => Some((
                Finding::NotThrottledAboveQuota,
                format!("its use asks for at least {shortest} ms, not {wait} ms"),
            )),
            _ => None,
        }
    }

    /// A request of a connection is answered, and the connection must be muted for `wait`.
    fn answered(&mut self, broker: NodeId, of: &QuotaUse, wait: Duration) -> Option<(Finding, String)> {
        let muted = &mut self.brokers.entry(broker).or_default().muted;
        // Several quotas may count the same request, at the same time.
        let (since, until) = muted.get(&of.connection).copied().unwrap_or_default();
        let is_early = since < of.clock_ms && of.clock_ms < until;
        if !wait.is_zero() {
            let ends = of.clock_ms.saturating_add(wait.as_millis() as u64);
            muted.insert(of.connection, (of.clock_ms, ends.max(until)));
        }
        is_early.then(|| {
            (
                Finding::ServedWhileThrottled,
                format!("{} ms of its throttle time are left", until - of.clock_ms),
            )
        })
    }
}

impl Check for QuotasAreKept {
    fn hears(&self) -> Hears {
        let after = &[
            EventKind::QuotaChanged,
            EventKind::QuotaUsed,
            EventKind::ClientThrottled,
            EventKind::BrokerStateChanged,
        ];
        Hears { after, ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let (of, wrong) = match event {
            Event::QuotaChanged { quota, limit: Some(limit), .. } => return self.set.push((*quota, *limit)),
            Event::BrokerStateChanged { state: BrokerState::Recovery } => {
                return drop(self.brokers.remove(&scene.node));
            }
            Event::QuotaUsed { of, amount, counts, is_answered, wait } => {
                let early = is_answered.then(|| self.answered(scene.node, of, *wait)).flatten();
                (of, self.used(scene, of, *amount, *counts, *wait).or(early))
            }
            Event::ClientThrottled { of, time } => {
                self.applied.entry((of.quota, of.limit)).or_insert_with(|| (scene.node, (**of).clone()));
                (of, self.answered(scene.node, of, *time))
            }
            _ => return,
        };
        if let Some((finding, why)) = wrong {
            report(scene.node, of, finding, why, found);
        }
    }

    fn finish(&mut self, _scene: Scene<'_>, found: &mut Found) {
        // A recording may have begun after the quotas were set.
        let unknown =
            self.applied.iter().filter(|(limit, _)| !self.set.is_empty() && !self.set.contains(limit));
        for (_, (broker, of)) in unknown {
            report(*broker, of, Finding::ThrottledBelowQuota, "no such limit was set".into(), found);
        }
    }
}

fn report(node: NodeId, of: &QuotaUse, finding: Finding, why: String, found: &mut Found) {
    found.report(INFO.name, |n| {
        let (broker, client) = (Name(n, node), Name(n, of.client));
        let headline = match finding {
            Finding::ThrottledBelowQuota => {
                format!("{broker} throttles {client} more than its quota asks for")
            }
            Finding::NotThrottledAboveQuota => format!("{broker} does not hold {client} to its quota"),
            _ => format!("{broker} serves {client} on a connection that it has throttled"),
        };
        Violation::new(finding, headline)
            .by(node)
            .because(why)
            .line(Label::Allowed, format!("{} of {}", of.quota.with(of.limit), of.shared_by))
            .line(Label::Message, of.api.name().to_string())
    });
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::ApiKey;

    use super::*;
    use crate::testing::*;

    /// What the check finds if a client with 1,000 bytes a second sends so many bytes at these times, and must wait so long.
    fn found(requests: &[(u64, u64, u64)]) -> Vec<Finding> {
        let mut bench = Bench::of(INFO.name).begun();
        for (clock_ms, amount, wait) in requests.iter().copied() {
            let (quota, shared_by) = (QuotaKind::ProducerByteRate, "client-id p".into());
            let of = QuotaUse {
                client: P1,
                connection: 1,
                api: ApiKey::Produce,
                quota,
                limit: 1_000,
                shared_by,
                clock_ms,
            };
            let wait = Duration::from_millis(wait);
            bench
                .say(b(1), Event::QuotaUsed { of: of.into(), amount, counts: true, is_answered: true, wait });
        }
        bench.judge.violations().iter().map(|it| it.finding).collect()
    }

    #[test]
    fn a_client_that_waits_for_its_excess_passes() {
        assert_eq!(
            found(&[(100, 9_000, 0), (200, 4_000, 2_900), (3_100, 100, 3_100), (20_000, 9_000, 0)]),
            []
        );
    }

    #[test]
    fn too_long_and_too_short_waits_are_reported() {
        assert_eq!(found(&[(100, 9_000, 5)]), [Finding::ThrottledBelowQuota]);
        assert_eq!(found(&[(100, 9_000, 0), (200, 4_000, 0)]), [Finding::NotThrottledAboveQuota]);
        assert_eq!(found(&[(100, 13_000, 3_000), (3_099, 10, 3_000)]), [Finding::ServedWhileThrottled]);
    }
}
