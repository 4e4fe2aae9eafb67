//! Does a group process every record before its committed offset? (`BB-alo-end`)

use trial_model::units::{GroupId, Offset};

use super::{Check, ClientInfo, Finding, Found, Label, Name, Scene, Violation, declare};
use crate::state::groups::{Commit, Group, GroupProgress};

declare! {
    safety(groups_process_every_record, "BB-alo-end");
    about "Some member of a group has processed every record before the group's committed offset, unless the application skipped it by a seek.";
    needs [GroupLines WholeRun];
    judged_by Check: GroupsProcessEveryRecord;
    leads_to [];
    finds RecordNeverProcessed "{group} has lost a record of {partition}" ["lost" "committed"];
}

struct GroupsProcessEveryRecord;

impl Check for GroupsProcessEveryRecord {
    fn finish(&mut self, scene: Scene<'_>, found: &mut Found) {
        for group in &scene.cluster.groups.all {
            // The wire does not show what a program has processed.
            let has_program = scene.history.programs.groups.contains_key(&group.id);
            if has_program || !commits_after(scene, &group.id) && !scene.setup.demands(INFO.name) {
                continue;
            }
            for progress in &group.progress {
                self.look(scene, group, progress, found);
            }
        }
    }
}

/// Whether every member of a group commits only processed records.
fn commits_after(scene: Scene<'_>, group: &GroupId) -> bool {
    let members = scene.setup.clients.iter().filter_map(|client| client.member.as_ref());
    members.filter(|member| member.group == *group).all(|member| !member.commits_before)
}

/// Whether a member of a group reads only committed records. The group may then skip others.
fn reads_committed(scene: Scene<'_>, group: &GroupId) -> bool {
    let of_group = |client: &&ClientInfo| client.member.as_ref().is_some_and(|it| it.group == *group);
    scene.setup.clients.iter().filter(of_group).any(|client| client.read_committed)
}

impl GroupsProcessEveryRecord {
    fn look(&self, scene: Scene<'_>, group: &Group, progress: &GroupProgress, found: &mut Found) {
        let stands = |commit: &&Commit| !commit.forgotten && !commit.doubtful;
        let Some(last) = progress.commits.iter().rev().find(stands) else { return };
        let Some(place) = scene.history.partitions.iter().position(|it| it.id == progress.partition) else {
            return;
        };
        let place = place as u32;
        let partition = &scene.history.partitions[place as usize];
        let began = progress.began.unwrap_or(Offset::ZERO);
        let covered = |offset: Offset| {
            let inside = |(from, to): &(Offset, Offset)| *from <= offset && offset < *to;
            progress.processed.iter().chain(&progress.jumped).any(inside)
        };
        let isolated = reads_committed(scene, &group.id);
        let missed = scene
            .history
            .reads(place)
            .filter(|(_, sent)| !isolated || scene.is_shown_to_all(INFO.name, sent))
            .filter(|(offset, sent)| !scene.was_damaged(partition.id, *offset, sent))
            .map(|(offset, _)| offset)
            .filter(|offset| *offset >= began && *offset < last.offset && !covered(*offset))
            .find(|offset| !scene.is_deleted(partition.id, *offset));
        let Some(missed) = missed else { return };
        let Some(known) = scene.cluster.partition(partition.id) else { return };
        let sent = scene.history.read(place, missed).map(|at| &scene.history.records[at as usize]);
        let excuse =
            scene.excuse(|scene| scene.has_replaced(known, missed) || scene.is_ambiguous(partition.id.topic));
        found.report_unless(excuse, INFO.name, |n| {
            let value = sent.map_or(String::new(), |sent| format!(" = {}", scene.history.show(sent.value)));
            Violation::new(
                Finding::RecordNeverProcessed,
                format!("group {} has never processed a record of {}", group.id, Name(n, partition.id)),
            )
            .in_partition(partition.id)
            .of_group(&group.id)
            .of_record(missed)
            .naming(sent.map(|sent| sent.node))
            .line(Label::Lost, format!("@{missed}{value}, which no member has processed"))
            .line(Label::Committed, format!("{}s  @{}", last.at, last.offset))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        disk::{FileKind, FileName},
        event::{Event, GroupState, SeekReason},
        units::Offset,
    };
    use trial_scenario::damage::Damage;
    use trial_trace::{stored::DamageDone, world_event::WorldEvent};

    use super::INFO;
    use crate::testing::*;

    /// Three records, of which a group member has processed the first.
    fn begun() -> Bench {
        let mut bench = Bench::of(INFO.name).begun();
        bench.send(P1, 0).send(P1, 1).send(P1, 2);
        bench.read(C9, 0, P1, 0).read(C9, 1, P1, 1).read(C9, 2, P1, 2);
        bench.coordinates(1, 4).group(1, 4, GroupState::Stable, 5, &[C1]).owns(C1, 5, &[P]);
        bench.processed(C1, 0, 1);
        bench
    }

    #[test]
    fn an_unprocessed_record_is_reported() {
        let mut bench = begun();
        bench.accepts(1, 4, C1, 5, 2).finish();
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn processed_and_skipped_records_pass() {
        let mut bench = begun();
        bench.processed(C1, 1, 2).accepts(1, 4, C1, 5, 2).finish();
        assert_eq!(bench.fired(), 0);
        let mut bench = begun();
        let why = SeekReason::Asked;
        bench.say(C1, Event::PositionMoved { partition: P, from: Some(Offset(1)), to: Offset(3), why });
        bench.accepts(1, 4, C1, 5, 3).finish();
        assert_eq!(bench.fired(), 0);
    }

    #[test]
    fn a_record_that_damage_has_taken_from_the_leader_may_stay_unprocessed() {
        for (damaged, fired) in [(1, 0), (2, 1)] {
            let mut bench = begun();
            let hit = Some((FileName::of_log(P, FileKind::Segment(Offset(0))), 9));
            let records = Some((Offset(1), Offset(2)));
            let done = Some(DamageDone { damage: Damage::FileMissing, records });
            bench.world(WorldEvent::DiskDamaged { node: b(damaged), hit, done });
            bench.accepts(1, 4, C1, 5, 2).finish();
            assert_eq!(bench.fired(), fired, "a file of broker {damaged} is damaged");
        }
    }
}
