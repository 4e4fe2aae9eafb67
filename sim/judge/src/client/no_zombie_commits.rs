//! Does a consumer commit a partition that it has lost to another member?
//!
//! A member cannot know at once that it was removed, so a commit that the coordinator rejects is no mistake. But the
//! coordinator of a classic group checks only the generation, and in a transaction only if the commit names one.

use std::collections::BTreeMap;

use trial_model::{
    event::Exchange,
    protocol::{ApiKey, NamedPartition},
    time::Instant,
    units::{GroupId, Offset},
};
use trial_scenario::words::moment;

use super::{
    ClientFinding,
    process::Membership,
    rule::{Check, Context, Observation, is_commit, name_of, partition_named},
};
use crate::{findings::declare, found::Label, scene::Scene};

declare! {
    requirement(no_zombie_commits);
    about "No program has a commit accepted for a partition that it has lost to another member of its group.";
    needs [Frames Assignments ProgramWork];
    leads_to [];
    finds ClientCommitsLostPartition "a client commits a partition that it has lost";
}

#[derive(Default)]
pub(crate) struct Watch {
    /// When an assignment last had each partition.
    assigned_at: BTreeMap<(GroupId, NamedPartition), Instant>,
    /// The commits that wait for their responses.
    suspects: BTreeMap<(u64, NamedPartition), ClientFinding>,
    found: Option<ClientFinding>,
}

impl Check for Watch {
    fn observe(&mut self, cx: Context<'_>, observation: Observation<'_>) {
        match observation {
            _ if self.found.is_some() => {}
            Observation::Request(request) if is_commit(request) => {
                for (name, fields) in &request.partitions {
                    let suspect = fields.offset.and_then(|offset| self.suspect(cx, request, name, offset));
                    self.suspects.extend(suspect.map(|it| ((request.nth, name.clone()), it)));
                }
            }
            Observation::Response { response, .. } if is_commit(response) => {
                self.found = response.partitions.iter().find_map(|(name, fields)| {
                    self.suspects.remove(&(response.nth, name.clone())).filter(|_| fields.error.is_none())
                });
            }
            Observation::Response { response, .. }
                if matches!(response.api, ApiKey::SyncGroup | ApiKey::ConsumerGroupHeartbeat) =>
            {
                let Some(group) = &response.fields.group else { return };
                self.assigned_at.extend(
                    response.partitions.iter().map(|it| ((group.clone(), it.0.clone()), cx.scene.at)),
                );
            }
            _ => {}
        }
    }

    fn finding(&self, _: Scene<'_>) -> Option<ClientFinding> {
        self.found.clone()
    }
}

impl Watch {
    fn suspect(
        &self,
        cx: Context<'_>,
        request: &Exchange,
        name: &NamedPartition,
        offset: Offset,
    ) -> Option<ClientFinding> {
        let (scene, group) = (cx.scene, request.fields.group.as_ref()?);
        let had_at = *self.assigned_at.get(&(group.clone(), name.clone()))?;
        let owns = |it: &&Membership| it.group == *group && it.assigned.contains(name);
        let generation = request.fields.generation.filter(|it| *it >= 0);
        // With a generation, the coordinator decides whether the assignment that the member knows is still valid.
        if generation.is_some() && cx.process.members.iter().any(|it| owns(&it)) {
            return None;
        }
        let programs = cx
            .processes
            .iter()
            .filter_map(|(node, it)| Some((*node, it.members.iter().find(owns)?.assigned_at)));
        let built_in = scene
            .cluster
            .groups
            .holders(group, partition_named(scene, name)?.id)
            .map(|it| (it.node, it.since));
        let (owner, since) = programs.chain(built_in).find(|it| it.0 != scene.node && it.1 > had_at)?;
        let owner = name_of(scene, owner);
        let what = format!(
            "commits {name} @{offset} at {}, after it has lost that partition to {owner}",
            moment(scene.at.0)
        );
        let fencing = generation.map_or("without a generation".into(), |it| format!("in generation {it}"));
        Some(
            cx.finding(INFO, scene.at, Some(request.nth), &what)
                .about(name, Some(offset))
                .line(
                    Label::Group,
                    format!(
                        "{group} assigned {name} to it at {}, and to {owner} at {}",
                        moment(had_at.0),
                        moment(since.0)
                    ),
                )
                .line(Label::Commit, format!("{}, {fencing}, was accepted", cx.cite(request))),
        )
    }
}
