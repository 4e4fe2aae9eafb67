//! What a consumer must have done at the end of a step, or wake up for. A processor changes its consumer between steps, so
//! these rules are not for it.

use crate::{
    client::invariants::{Broken, LastStep, rules},
    command::{CommitTiming, NodeCommand},
    consumer::{
        Consumer, MAX_IN_FLIGHT,
        group::{Group, JoinPreparation, MembershipStage},
    },
    event::{CommitReason, EventKind},
    time::Instant,
};

impl Consumer {
    pub(crate) fn verify_duties(&self, step: LastStep<'_>, broken: &mut Broken) {
        let rests = self.brokers_to_ask.iter().filter_map(|it| self.net.rests_until(step.now, it));
        rules! { broken;
            "it does not ask a broker": self.brokers_to_ask.iter().all(|it| !self.net.can_send(step.now, it, MAX_IN_FLIGHT));
            "it is wrong about its next connection": self.reconnects_at == rests.min();
            "it trusts doubtful metadata": !self.leaderless.is_empty() => self.view.is_in_doubt();
            "fetched records wait for no poll": self.group.is_none() && self.polls_at.is_none()
                => self.buffered.iter().all(|it| self.partitions[it.at.0].paused);
        }
        if let Some(group) =
            self.group.as_ref().filter(|it| !it.dead && it.closing.is_none() && !it.is_in_zookeeper())
        {
            self.verify_duties_in(group, step, broken);
        }
    }

    fn verify_duties_in(&self, group: &Group, step: LastStep<'_>, broken: &mut Broken) {
        let (now, polls, config) = (step.now, &group.poll_loop, &self.config);
        let wakes = group.wakes.unwrap_or(Instant::FOREVER);
        let must_commit = matches!(step.command(), Some(NodeCommand::Commit(_)))
            || match polls.application.commits {
                CommitTiming::Before => step.has(EventKind::Delivered),
                CommitTiming::After | CommitTiming::AfterAsync => {
                    step.has(EventKind::Processed) && polls.is_polling()
                }
                _ => false,
            };
        rules! { broken;
            "it does not time its poll": step.has(EventKind::Delivered) => polls.polled_at == now;
            "it oversleeps its next poll": polls.works_until().is_none_or(|at| wakes <= at);
            "it drops a commit of its application": must_commit => polls.commits.is_some() || group.open_commits().next().is_some()
                || step.has(EventKind::CommitFailed) || self.current_positions().is_empty();
            "it oversleeps a commit": group.commits.iter()
                .all(|it| if it.retry_at > now { wakes <= it.retry_at } else { it.gives_up_at.is_none_or(|at| wakes <= at) });
            "it oversleeps its search for a coordinator": group.is_member() && group.search.retry_at > now => wakes <= group.search.retry_at;
            "it does not ask for a subscribed topic": group.subscribed_names().all(|it| self.view.find(it).is_some());
        }
        let Some(coordinator) = group.coordinator else { return };
        let ready_at = group.net.rests_until(now, coordinator).unwrap_or(now);
        let beats_at = group.heartbeat_at.max(group.modern().map_or(now, |it| it.retry_at)).max(ready_at);
        // What happens late in a step is left to the next one.
        let is_idle = polls.is_polling() && !polls.polls_again && step.events.is_empty();
        let is_settled = matches!(group.stage, MembershipStage::Stable)
            && !group.rejoin
            && group.preparation == JoinPreparation::Needed;
        rules! { broken;
            "it oversleeps a heartbeat": group.is_member() && !group.heartbeat_in_flight => wakes <= beats_at;
            "it oversleeps max.poll.interval.ms": group.is_member() && !polls.is_polling()
                => wakes <= polls.polled_at + config.max_poll_interval_ms;
            "it keeps a commit that is ready": ready_at == now
                => group.commits.iter().all(|it| it.retry_at >= now || it.why == CommitReason::Revoked);
            "it oversleeps an OffsetFetch": is_idle && !group.without_committed_offset.is_empty()
                => wakes <= group.offset_fetch_retry_at.max(ready_at);
            "it oversleeps auto.commit.interval.ms": is_idle && is_settled && config.enable_auto_commit && self.assigned() > 0
                => wakes <= group.auto_commit_at;
            "it does not look at its topics": is_idle => !group.topics_may_have_changed;
            "fetched records wait for no poll": is_idle && is_settled
                => self.buffered.iter().all(|it| self.partitions[it.at.0].paused || self.partitions[it.at.0].pending);
        }
        let Some(own) = group.classic() else { return };
        rules! { broken;
            "it oversleeps its session": group.is_member() => wakes <= own.last_response_at + config.session_timeout_ms;
            "it oversleeps its next join": is_idle && group.topics.is_some() && own.join_at > now => wakes <= own.join_at;
        }
    }
}
