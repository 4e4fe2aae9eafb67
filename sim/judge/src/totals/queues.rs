//! How long requests waited for the threads of the servers.

use serde::{Deserialize, Serialize};
use trial_model::{event::Event, protocol::ApiKey, time::Instant, units::NodeId};

use crate::{scene::Scene, totals::Waits};

/// The queue of a broker or controller with simulated threads.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QueueTotal {
    /// The broker or controller.
    pub server: String,
    /// How long requests waited for a request handler.
    pub waits: Waits,
    /// The request that waited longest, such as `PRODUCE`.
    pub api: String,
    /// The client or server that had sent it.
    pub of: String,
    /// When it was answered, in nanoseconds of the run.
    pub at: u64,
}

/// The requests that each server has answered.
#[derive(Debug, Default)]
pub(super) struct Queues {
    servers: Vec<(NodeId, Vec<u64>, Longest)>,
}

#[derive(Clone, Copy, Debug)]
struct Longest {
    wait: u64,
    api: ApiKey,
    of: NodeId,
    at: Instant,
}

impl Queues {
    pub(super) fn event(&mut self, at: Instant, node: NodeId, event: &Event) {
        let Event::RequestDone { api, of, times } = event else { return };
        let wait = u64::try_from(times.request_queue.as_nanos()).unwrap_or(u64::MAX);
        let this = Longest { wait, api: *api, of: *of, at };
        match self.servers.iter_mut().find(|(server, ..)| *server == node) {
            Some((_, waits, longest)) => {
                waits.push(wait);
                if wait > longest.wait {
                    *longest = this;
                }
            }
            None => self.servers.push((node, vec![wait], this)),
        }
    }

    /// The servers in whose queue a request has waited at all, the longest wait first.
    pub(super) fn totals(&self, scene: Scene<'_>) -> Vec<QueueTotal> {
        let mut servers: Vec<_> = self.servers.iter().filter(|(.., longest)| longest.wait > 0).collect();
        servers.sort_by_key(|(server, _, longest)| (std::cmp::Reverse(longest.wait), *server));
        let named =
            |node: NodeId| scene.setup.client(node).map_or_else(|| node.to_string(), |it| it.name.clone());
        servers
            .into_iter()
            .filter_map(|(server, waits, longest)| {
                Some(QueueTotal {
                    server: named(*server),
                    waits: Waits::of(waits.clone())?,
                    api: longest.api.name().to_string(),
                    of: named(longest.of),
                    at: longest.at.0,
                })
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use trial_model::event::RequestTimes;

    use super::*;
    use crate::testing::*;

    #[test]
    fn the_longest_wait_in_a_queue_is_told_with_its_request() {
        let mut bench = Bench::of("isr_is_full").begun();
        for (server, api, millis) in [
            (b(1), ApiKey::Fetch, 4),
            (b(2), ApiKey::Produce, 900),
            (b(2), ApiKey::Fetch, 3),
            (b(3), ApiKey::Fetch, 0),
        ] {
            let times = RequestTimes { request_queue: Duration::from_millis(millis), ..Default::default() };
            bench.say(server, Event::RequestDone { api, of: P1, times });
        }
        let queues = bench.judge.clients().queues;
        let told: Vec<_> = queues
            .iter()
            .map(|it| (it.server.as_str(), it.api.as_str(), it.waits.longest / 1_000_000))
            .collect();
        assert_eq!(told, [("broker-2", "PRODUCE", 900), ("broker-1", "FETCH", 4)]);
    }
}
