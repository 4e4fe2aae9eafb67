//! Is every record of an idempotent producer in the log only once? (`BB-dup`)

use trial_model::event::{Event, EventKind};

use super::{Check, CheckInfo, Finding, Found, Hears, Label, Name, Scene, Violation, safety};

pub(super) const INFO: CheckInfo = safety(
    "no_duplicates",
    "BB-dup",
    "A record of an idempotent producer is never read at two offsets (KIP-98).",
);

struct NoDuplicates;

pub(super) fn check() -> Box<dyn Check> {
    Box::new(NoDuplicates)
}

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
            Violation::new(
                Finding::RecordReadTwice,
                format!("{} is in {} twice", scene.history.show(sent.value), Name(n, id)),
            )
            .in_partition(id)
            .of_record(first)
            .detailed(scene.history.show(sent.value))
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
    use crate::judge::testing::*;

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
