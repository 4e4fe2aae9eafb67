//! Does a member of a group let its session expire, although it runs and has not left?

use std::{collections::BTreeMap, time::Duration};

use trial_model::{
    protocol::{ApiKey, ErrorCode},
    time::Instant,
    units::GroupId,
};
use trial_scenario::words::moment;

use super::{
    ClientFinding,
    process::Membership,
    rule::{Check, Context, Observation, Setback, span},
};
use crate::{findings::declare, found::Label, scene::Scene};

declare! {
    requirement(no_missed_heartbeats);
    about "No program stays in a group and sends no heartbeat for longer than its session timeout.";
    needs [Frames Assignments ProgramWork];
    leads_to [];
    finds ClientStopsHeartbeats "a client stops its heartbeats";
}

/// `socket.connection.setup.timeout.max.ms`. The wire does not show a connection that is being opened.
const RECONNECT: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(crate) struct Watch {
    calm_since: Instant,
    /// When it last looked for the coordinator of each group, or tried to join.
    searched: BTreeMap<GroupId, Instant>,
    /// When each connection last had a request without a response. A heartbeat may wait behind it.
    busy: BTreeMap<u32, Instant>,
    found: Option<ClientFinding>,
}

impl Check for Watch {
    fn observe(&mut self, cx: Context<'_>, observation: Observation<'_>) {
        let now = cx.scene.at;
        match observation {
            Observation::Request(it) if matches!(it.api, ApiKey::FindCoordinator | ApiKey::JoinGroup) => {
                self.searched.extend(it.fields.group.clone().map(|group| (group, now)));
            }
            Observation::Tick { .. } if !cx.process.members.is_empty() => {
                self.calm_since = self.calm_since.max(cx.calm_since());
                let slow = cx.process.pending.values().filter(|it| now.since(it.0) > Duration::from_secs(1));
                self.busy.extend(slow.map(|it| (it.1.connection, now)));
                for member in &cx.process.members {
                    if self.found.as_ref().is_none_or(|it| it.request == Some(member.contact.nth)) {
                        self.found = self.silence(cx, member).or(self.found.take());
                    }
                }
            }
            _ => {}
        }
    }

    fn finding(&self, _: Scene<'_>) -> Option<ClientFinding> {
        self.found.clone()
    }
}

impl Watch {
    fn silence(&self, cx: Context<'_>, member: &Membership) -> Option<ClientFinding> {
        let (now, Membership { group, contact, setback, .. }) = (cx.scene.at, member);
        let of_brokers = match contact.api {
            ApiKey::ShareGroupHeartbeat => cx.scene.setup.share_session_timeout,
            _ => cx.scene.setup.consumer_session_timeout,
        };
        // A longer interval shows that the group has configs of its own.
        let of_group =
            if member.heartbeat_interval < of_brokers { of_brokers } else { member.heartbeat_interval * 3 };
        let session = member.session_timeout.unwrap_or(of_group);
        let busy = self.busy.get(&contact.connection).max(self.searched.get(group)).copied();
        let mut since = contact.at.max(cx.unhindered_since()).max(busy.unwrap_or_default());
        let fetch = cx.process.fetches_of(member).max_by_key(|it| it.at).filter(|it| it.at > contact.at);
        let has_coordinator = cx.process.is_open(cx.scene, contact.connection)
            && matches!(setback, None | Some(Setback::Error(_, ErrorCode::RebalanceInProgress)));
        // Without its coordinator, only fetches show that the consumer was not closed.
        if !has_coordinator {
            since = since.max(self.calm_since) + RECONNECT;
        }
        let alive_at = if has_coordinator { now } else { fetch?.at };
        if member.is_fenced() || alive_at <= since + session {
            return None;
        }
        let timeout = member.session_timeout.map_or(format!("{} by default", span(of_brokers)), span);
        let what = format!(
            "sends no heartbeat to group {group} for {} (session timeout {timeout})",
            span(now.since(contact.at))
        );
        Some(
            cx.finding(INFO, contact.at, Some(contact.nth), &what)
                .stuck(since + session)
                .line(Label::Last, contact.to_string())
                .line(Label::Failed, setback.map(|it| it.to_string()))
                .line(
                    Label::Member,
                    format!("{} still ran at {}, and had not left", member.id, moment(now.0)),
                )
                .line(Label::Fetched, fetch.map(|it| it.to_string())),
        )
    }
}
