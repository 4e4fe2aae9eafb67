//! Is every record of an idempotent producer in the log only once? (`BB-dup`)

use trial_model::event::{Event, EventKind};

use super::{Check, Cited, Finding, Found, Hears, Label, Mistake, Name, Scene, Violation, declare};

declare! {
    safety(no_duplicates, "BB-dup");
    about "A record of an idempotent producer is never read at two offsets (KIP-98).";
    judged_by Check: NoDuplicates;
    leads_to [acked_offset_holds_the_record sends_keep_their_order];
    relies_on OwnTopic;
    finds RecordReadTwice "{detail} is in {partition} twice" ["record" "offsets" "seen"];
}

struct NoDuplicates;

impl Check for NoDuplicates {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Delivered], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::Delivered { partition: id, offset, .. } = *event else { return };
        let latest = scene.history.latest;
        let (Some(at), Some(first)) = (latest.record, latest.first_read) else { return };
        let sent = &scene.history.records[at as usize];
        let promised = scene.setup.demands(INFO.name)
            || scene.setup.client(sent.node).is_some_and(|client| client.idempotent);
        if first == offset || !promised {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            scene.cluster.partition(id).is_some_and(|known| {
                scene.excuses_move_of(known, sent) || scene.excuses_repeat_of(known, sent)
            }) || scene.excuses_copy_behind(INFO.name, sent, first.min(offset))
        });
        found.report_unless(excuse, INFO.name, |n| {
            let is_idempotent = scene.setup.client(sent.node).is_some_and(|client| client.idempotent);
            let (mistake, decided, but) = match scene.renumbering_of(sent) {
                Some(it) => {
                    (Mistake::RenumberedAppended, it, format!("the log had a record already, @{first}"))
                }
                // `producer_state_matches_log` finds a leader that takes a sequence number twice.
                None if is_idempotent => (
                    Mistake::RenumberedAppended,
                    Cited::sending_of(sent, id),
                    format!("the record is at @{first}, and got another sequence number"),
                ),
                None => (
                    Mistake::AppendedTwice,
                    Cited::append_of(id, offset),
                    format!(
                        "it is already @{first}: the producer sent it again, and without idempotence the \
                         leader cannot know"
                    ),
                ),
            };
            let did = if mistake == Mistake::AppendedTwice { "appended" } else { "sent" };
            Violation::new(
                Finding::RecordReadTwice,
                format!("{} is in {} twice", scene.history.show(sent.value), Name(n, id)),
            )
            .in_partition(id)
            .of_record(first)
            .detailed(scene.history.show(sent.value))
            .mistaken(mistake)
            .decided(decided)
            .against(Cited::append_of(id, first))
            .told(format!("{did} a second copy of {}", scene.history.show(sent.value)), but)
            .line(
                Label::Record,
                format!("{} of {}, sent {}s", scene.history.show(sent.value), Name(n, sent.node), sent.at),
            )
            .line(Label::Offsets, format!("@{first} and @{offset}"))
            .line(Label::Seen, format!("by {}", Name(n, node)))
        });
    }
}

#[cfg(test)]
mod tests {

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn a_record_at_two_offsets_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).read(C1, 0, P1, 0).read(C1, 1, P1, 0);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn without_idempotence_duplicates_are_allowed() {
        let mut bench = Bench::with(INFO.name, |setup| setup.clients[0].idempotent = false);
        bench.send(P1, 0).read(C1, 0, P1, 0).read(C1, 1, P1, 0);
        assert_eq!(bench.fired(), 0);
        let mut bench = Bench::with(INFO.name, |setup| {
            setup.clients[0].idempotent = false;
            setup.demanded = vec![INFO.name.into()];
        });
        bench.send(P1, 0).read(C1, 0, P1, 0).read(C1, 1, P1, 0);
        assert_eq!(bench.fired(), 1, "unless the scenario demands it");
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).read(C1, 0, P1, 0).read(C9, 0, P1, 0);
        assert_eq!(bench.fired(), 0, "two consumers may read the same offset");
    }
}
