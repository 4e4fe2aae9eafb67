//! Subscriptions by regular expression: when they are matched against the topics.
//!
//! Kafka's `maybeUpdateRegularExpressions` and `handleRegularExpressionsResult`. All regular expressions of a
//! group are resolved together, after the heartbeat's own records are appended. The matching topics are written
//! to the log, so that the next coordinator continues with them. A group's regular expressions are resolved at
//! most every ten seconds.

use alloc::{sync::Arc, vec::Vec};
use core::time::Duration;

use super::{GroupEpoch, MatchingTopics, ModernGroup, Subscription, hash_of_topics, heartbeat::GroupUpdate};
use crate::{
    client::pattern::Pattern,
    controller::image::Image,
    event::RebalanceReason,
    flat::FlatSet,
    group::{
        Coordinator, CoordinatorContext,
        image::{AfterCommit, GroupWrite},
        record::GroupRecord,
    },
    machine::Caller,
    protocol::{ErrorCode, TopicName, consumer_group::ConsumerGroupHeartbeatRequest},
    security::{Operation, Resource},
    time::Timestamp,
    units::{GroupId, Offset},
};

/// The minimum time between two resolutions (Kafka: `REGEX_BATCH_REFRESH_MIN_INTERVAL_MS`).
const REST: Duration = Duration::from_secs(10);

/// Regular expressions with the topics that match them now.
type PatternMatches = Vec<(Arc<str>, FlatSet<TopicName>)>;

impl Coordinator {
    /// Resolves the regular expressions of a group if one is new, if new topics match, or if
    /// `group.consumer.regex.refresh.interval.ms` has passed. Increments the group epoch if the matching
    /// topics have changed. Only topics match that the sender of this heartbeat may describe.
    pub(super) fn resolve_patterns(&mut self, caller: Caller, id: &GroupId, cx: &mut CoordinatorContext<'_>) {
        let Some(group) = self.shard.state().and_then(|state| state.consumer(id)) else { return };
        let checked_topics = group.resolved.values().next().map(|resolved| resolved.at);
        let since = |at: Timestamp| Duration::from_millis(u64::try_from(cx.now.wall.0 - at.0).unwrap_or(0));
        if checked_topics.is_some_and(|at| since(at) <= REST) {
            return;
        }
        let patterns = group.patterns();
        let unknown = patterns.iter().any(|pattern| !group.resolved.contains_key(pattern));
        let old = checked_topics.is_some_and(|at| since(at) > self.settings.modern_regex_refresh);
        let fingerprint = cx.metadata.fingerprint();
        if patterns.is_empty() || (!unknown && !old && self.matched_topics.get(id) == Some(&fingerprint)) {
            return;
        }
        let mut fitting = fitting(patterns, cx.metadata);
        if !unknown && !old && !group.matches_new_topics(&fitting) {
            self.matched_topics.insert(id.clone(), fingerprint);
            return;
        }
        if let Some(access) = cx.access {
            let peer = access.peer(caller.connection);
            let is_seen = |topic: &TopicName| {
                access.authorizer().allows(&peer, Operation::Describe, &Resource::topic(topic))
            };
            for (_, topics) in &mut fitting {
                *topics = topics.iter().filter(|it| is_seen(it)).cloned().collect();
            }
        }
        let mut next = GroupUpdate::of(id, group);
        let changed = next.resolve(fitting, cx.metadata, cx.metadata_end, cx.now.wall);
        let records = next.records();
        // If the write fails, the next heartbeat tries again.
        if self
            .write(None, &GroupWrite::Append { records: records.clone(), then: AfterCommit::Nothing }, cx)
            .is_err()
        {
            return;
        }
        self.matched_topics.insert(id.clone(), fingerprint);
        if changed {
            self.report_new_epoch(id, RebalanceReason::TopicsChanged, cx);
        }
        self.report_assignments(id, &records, cx);
    }
}

/// Matches each regular expression against all existing topics, including internal ones.
fn fitting(patterns: FlatSet<Arc<str>>, metadata: &Image) -> PatternMatches {
    let fitting = |pattern: Arc<str>| {
        let fits = Pattern(pattern.clone()).matcher();
        let topics = metadata.names().map(|(name, _)| name).filter(|name| fits(name.as_str()));
        let topics = topics.cloned().collect();
        (pattern, topics)
    };
    patterns.into_iter().map(fitting).collect()
}

impl ModernGroup {
    /// The regular expressions that members are subscribed to.
    fn patterns(&self) -> FlatSet<Arc<str>> {
        self.members.values().filter_map(|member| member.pattern.clone()).collect()
    }

    /// Whether any regular expression matches topics that it did not match before.
    fn matches_new_topics(&self, fitting: &PatternMatches) -> bool {
        fitting.iter().any(|(pattern, topics)| {
            self.resolved.get(pattern).is_none_or(|before| !topics.is_subset(&before.topics))
        })
    }

    /// Refuses an invalid regular expression with `InvalidRegularExpression`. One that another member already
    /// uses is valid.
    pub(super) fn check_pattern(&self, request: &ConsumerGroupHeartbeatRequest) -> Result<(), ErrorCode> {
        let Some(pattern) = request.pattern.as_ref().filter(|pattern| !pattern.is_empty()) else {
            return Ok(());
        };
        let known = self.members.values().any(|member| member.pattern.as_ref() == Some(pattern));
        if known || Pattern(pattern.clone()).is_valid() {
            Ok(())
        } else {
            Err(ErrorCode::InvalidRegularExpression)
        }
    }

    /// Whether the regular expression of this subscription has never been resolved. Resolving it will
    /// increment the group epoch if any topic matches.
    pub(super) fn needs_resolving(&self, subscription: &Subscription) -> bool {
        subscription.pattern.as_ref().is_some_and(|pattern| !self.resolved.contains_key(pattern))
    }
}

impl GroupUpdate<'_> {
    /// Stores the matching topics. Returns whether they have changed. If so, the group epoch is incremented.
    fn resolve(&mut self, fitting: PatternMatches, metadata: &Image, version: Offset, at: Timestamp) -> bool {
        let mut changed = false;
        for (pattern, topics) in fitting {
            let before = self.after.resolved.get(&pattern).map(|before| &before.topics);
            changed |= before.map_or(!topics.is_empty(), |before| *before != topics);
            let value = Some(MatchingTopics { topics, version, at });
            self.push(GroupRecord::Pattern { group: self.id.clone(), pattern, value });
        }
        let metadata_hash = hash_of_topics(&self.after.topics(metadata), metadata);
        changed |= metadata_hash != self.after.metadata_hash();
        if changed {
            let value = GroupEpoch { epoch: self.after.epoch() + 1, metadata_hash };
            self.push(GroupRecord::Epoch { group: self.id.clone(), value: Some(value) });
        }
        changed
    }

    /// Deletes the stored topics of regular expressions that no member uses any more.
    pub(super) fn delete_unused_patterns(&mut self) {
        if self.after.resolved.is_empty() {
            return;
        }
        let patterns = self.after.patterns();
        let unused: Vec<Arc<str>> =
            self.after.resolved.keys().filter(|it| !patterns.contains(*it)).cloned().collect();
        for pattern in unused {
            self.push(GroupRecord::Pattern { group: self.id.clone(), pattern, value: None });
        }
    }
}
