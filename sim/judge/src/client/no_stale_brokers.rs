//! Does a client keep trying a broker after its partition or its coordinator has moved?
//!
//! Many libraries reconnect to every broker that they know, which does no harm. So a failed connection counts only while
//! the client has not looked up where its work has gone.

use std::{collections::BTreeMap, fmt, time::Duration};

use trial_model::{
    event::Exchange,
    offsets_topic::{self, OFFSETS_TOPIC},
    protocol::{ApiKey, ErrorCode, NamedPartition},
    transaction::{self, TRANSACTIONS_TOPIC},
    units::{GroupId, NodeId, TransactionalId},
};
use trial_scenario::words::{grouped, moment};

use super::{
    ClientFinding,
    process::has_closed,
    rule::{Check, Context, Observation, RequestRef, Setback, Streak, live_leader, partition_named, span},
};
use crate::{findings::declare, found::Label, scene::Scene};

declare! {
    requirement(no_stale_brokers);
    about "No program keeps trying a dead or former leader or coordinator for 20 s while another broker has taken over.";
    needs [Frames ProgramWork];
    leads_to [];
    finds ClientKeepsStaleBroker "a client keeps trying a stale broker";
}

const PATIENCE: Duration = Duration::from_secs(20);
const ATTEMPTS: u64 = 5;

/// What a client needs a broker for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Duty {
    Transactions(TransactionalId),
    Group(GroupId),
    Partition(NamedPartition),
}

impl fmt::Display for Duty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Duty::Transactions(id) => write!(f, "the transaction coordinator of {id}"),
            Duty::Group(id) => write!(f, "the coordinator of group {id}"),
            Duty::Partition(name) => write!(f, "the leader of {name}"),
        }
    }
}

impl Duty {
    /// Those that a message is about, each with its error.
    fn all_of(it: &Exchange) -> Vec<(Duty, Option<ErrorCode>)> {
        use ApiKey::*;
        let transactions = || it.fields.transactional_id.clone().map(Duty::Transactions);
        let coordinator = match it.api {
            Produce | Fetch | ListOffsets | OffsetForLeaderEpoch | ShareFetch | ShareAcknowledge => {
                return it.partitions.iter().map(|it| (Duty::Partition(it.0.clone()), it.1.error)).collect();
            }
            AddOffsetsToTxn => transactions(),
            _ => it.fields.group.clone().map(Duty::Group).or_else(transactions),
        };
        coordinator.map(|duty| (duty, it.error())).into_iter().collect()
    }

    fn holder(&self, scene: Scene<'_>) -> Option<NodeId> {
        let of = |topic, partition| scene.cluster.partition_named(topic, partition);
        let count = |topic| (0..u32::MAX).take_while(|it| of(topic, *it).is_some()).count() as u32;
        let partition = match self {
            Duty::Transactions(id) => {
                of(TRANSACTIONS_TOPIC, transaction::partition_of(id, count(TRANSACTIONS_TOPIC)))
            }
            Duty::Group(id) => of(OFFSETS_TOPIC, offsets_topic::partition_of(id, count(OFFSETS_TOPIC))),
            Duty::Partition(name) => partition_named(scene, name),
        };
        live_leader(scene, partition?)
    }
}

#[derive(Default)]
pub(crate) struct Watch {
    /// The last request for each duty, unless a lookup has followed.
    routes: BTreeMap<Duty, RequestRef>,
    /// The attempts in vain at a broker since another one has the duty.
    attempts: BTreeMap<(Duty, NodeId), Streak>,
    found: Option<(Duty, ClientFinding)>,
}

impl Check for Watch {
    fn observe(&mut self, cx: Context<'_>, observation: Observation<'_>) {
        match observation {
            Observation::Request(it) if it.api == ApiKey::LeaveGroup => {
                self.routes.retain(
                    |duty, _| !matches!(duty, Duty::Group(id) if it.fields.group.as_ref() == Some(id)),
                );
            }
            Observation::Request(it) if it.api != ApiKey::FindCoordinator => {
                self.routes.extend(Duty::all_of(it).into_iter().map(|(duty, _)| (duty, cx.cite(it))));
            }
            Observation::Response { response, .. } => self.response(cx, response),
            Observation::Disconnect(it) if !it.was_open || it.in_flight > 0 => {
                let is_meant = |last: &RequestRef| {
                    last.broker == it.broker
                        && (last.connection == it.connection || !has_closed(cx.scene, last.connection))
                };
                let duties: Vec<Duty> =
                    self.routes.iter().filter(|it| is_meant(it.1)).map(|it| it.0.clone()).collect();
                for duty in duties {
                    self.fails(cx, duty, it.broker, Setback::Connection(cx.scene.at, it));
                }
            }
            _ => {}
        }
    }

    fn finding(&self, _: Scene<'_>) -> Option<ClientFinding> {
        self.found.clone().map(|it| it.1)
    }
}

impl Watch {
    fn response(&mut self, cx: Context<'_>, response: &Exchange) {
        if response.api == ApiKey::Metadata {
            // It names all live brokers. A client asks only about the topics that it still needs.
            self.routes.retain(|duty, _| !matches!(duty, Duty::Partition(_)));
            for (name, fields) in &response.partitions {
                self.looks_up(cx, &Duty::Partition(name.clone()), fields.leader);
            }
        }
        for (duty, error) in Duty::all_of(response) {
            match (error, &duty) {
                _ if response.api == ApiKey::FindCoordinator => {
                    self.looks_up(cx, &duty, response.fields.coordinator)
                }
                (Some(error @ ErrorCode::NotLeaderOrFollower), Duty::Partition(_))
                | (Some(error @ ErrorCode::NotCoordinator), Duty::Group(_) | Duty::Transactions(_)) => {
                    self.fails(cx, duty, response.broker, Setback::Error(cx.cite(response), error));
                }
                // Another client of the process may know better, so only this broker's attempts end.
                _ => drop(self.attempts.remove(&(duty, response.broker))),
            }
        }
    }

    /// After a lookup, only requests show that it keeps a broker. And it cannot know better than the response.
    fn looks_up(&mut self, cx: Context<'_>, duty: &Duty, named: Option<NodeId>) {
        self.routes.remove(duty);
        self.attempts.retain(|it, streak| {
            it.0 != *duty || (streak.last.request().is_some() && named == duty.holder(cx.scene))
        });
    }

    fn fails(&mut self, cx: Context<'_>, duty: Duty, broker: NodeId, setback: Setback) {
        let key = (duty, broker);
        let (duty, before) = (&key.0, self.attempts.remove(&key));
        let Some(holder) = duty.holder(cx.scene).filter(|it| *it != broker) else { return };
        // Two bursts of retries, a long time apart, follow two changes of the leader. A timeout takes longer than an error.
        let gap = if setback.request().is_some() { PATIENCE / 2 } else { PATIENCE * 3 };
        let goes_on =
            |it: &Streak| it.first.at() >= cx.unhindered_since() && cx.scene.at.since(it.last.at()) <= gap;
        let streak = Streak::extended(before.filter(goes_on), setback);
        let Streak { first, last, count } = streak;
        let is_first = self.found.as_ref().is_none_or(|it| it.0 == *duty && it.1.at == first.at().0);
        // What follows the return of a dead broker does not change a finding.
        let is_same = self.found.is_none() || first.request().is_some() == last.request().is_some();
        if is_first && is_same && count >= ATTEMPTS && streak.length() >= PATIENCE {
            let dead = if cx.scene.cluster.alive(broker) { "" } else { "the dead " };
            let what = format!(
                "keeps trying {dead}{broker} for {}, although {holder} is {duty}",
                span(streak.length())
            );
            let lookup =
                if matches!(duty, Duty::Partition(_)) { ApiKey::Metadata } else { ApiKey::FindCoordinator };
            let route = self.routes.get(duty).filter(|it| it.at < first.at());
            let finding = cx
                .finding(INFO, first.at(), first.request(), &what)
                .stuck(first.at() + PATIENCE / 2)
                .line(
                    Label::Before,
                    route
                        .map(|it| format!("{it}; no {} for it until {}", lookup.name(), moment(last.at().0))),
                )
                .line(Label::Failed, first.to_string())
                .line(Label::Then, format!("{} more failed. The last: {last}", grouped(count - 1)));
            let finding = if let Duty::Partition(name) = duty { finding.about(name, None) } else { finding };
            self.found = Some((duty.clone(), finding));
        }
        self.attempts.insert(key, streak);
    }
}
