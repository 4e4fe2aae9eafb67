//! Does a consumer read each partition in ascending order? (`BB-nonmono`)

use trial_model::event::{Event, EventKind};

use super::{Check, Finding, Found, Hears, Label, Name, Scene, Violation, declare};
use crate::excuse::MovesByName;

declare! {
    safety(reads_never_go_back, "BB-nonmono");
    about "A consumer reads a partition in ascending order, each offset once, unless its position was moved.";
    judged_by Check: ReadsNeverGoBack::default();
    leads_to [];
    relies_on OwnTopic;
    finds ConsumerGoesBack "{node} goes back in {partition}" ["position" "read"];
}

#[derive(Default)]
struct ReadsNeverGoBack {
    moves: MovesByName,
}

impl Check for ReadsNeverGoBack {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::Delivered, EventKind::PositionMoved], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        if let Event::PositionMoved { partition, .. } = *event {
            self.moves.moved(scene, partition);
        }
        let Event::Delivered { partition: id, offset, ref value, .. } = *event else { return };
        let was_moved = self.moves.was_moved(scene, id);
        let Some(expected) = scene.history.latest.expected.filter(|expected| offset < *expected) else {
            return;
        };

        let node = scene.node;
        let sender = scene.history.latest.record.map(|at| scene.history.records[at as usize].node);
        let excuse =
            scene.excuse(|scene| scene.confuses_topics(was_moved || scene.cluster.is_deleted(id.topic)));
        found.report_unless(excuse, INFO.name, |n| {
            Violation::new(
                Finding::ConsumerGoesBack,
                format!("{} goes back to an earlier record of {}", Name(n, node), Name(n, id)),
            )
            .in_partition(id)
            .by(node)
            .of_record(expected)
            .naming(sender)
            .line(Label::Position, format!("@{expected}"))
            .line(Label::Read, format!("@{offset} = {value}"))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;
    use trial_trace::world_event::Stop;

    use super::INFO;
    use crate::testing::*;

    #[test]
    fn reading_an_offset_again_is_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).read(C1, 0, P1, 0).read(C1, 0, P1, 0);
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_restart_or_a_new_assignment_may_go_back() {
        let mut bench = Bench::of(INFO.name);
        bench.send(P1, 0).read(C1, 0, P1, 0).stop(C1, Stop::Crash).start(C1).read(C1, 0, P1, 0);
        bench
            .say(C1, Event::Assigned { partitions: vec![] })
            .say(C1, Event::Assigned { partitions: vec![P] });
        bench.read(C1, 0, P1, 0).read(C9, 0, P1, 0);
        assert_eq!(bench.fired(), 0);
        // A partition that stays assigned keeps its position.
        bench.say(C1, Event::Assigned { partitions: vec![P] }).read(C1, 0, P1, 0);
        assert_eq!(bench.fired(), 1);
    }
}
