//! Does a fetch return only records that the reader may see? (`WB-ReadBound`)

use trial_model::event::{Event, EventKind};

use super::{Check, Cited, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(reads_stay_in_bound, "WB-ReadBound");
    about "A fetch returns no records beyond its upper bound, and for a consumer that bound is never above the high watermark.";
    judged_by Check: ReadsStayInBound;
    leads_to [];
    relies_on OwnTopic;
    finds ServesBeyondBound "{node} serves {partition} beyond what {detail} may read"
        ["read" "bound" "committed"] as ServedUncommitted;
}

struct ReadsStayInBound;

impl Check for ReadsStayInBound {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::ReadServed], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::ReadServed { partition: id, reader, replica, epoch, from, end, bound } = *event else {
            return;
        };
        let over = end > bound && end > from;
        let early = !replica
            && !id.is_metadata()
            && end > from
            && scene
                .cluster
                .partition(id)
                .is_some_and(|partition| !partition.deleted && end > partition.high_watermark);
        if !over && !early {
            return;
        }
        let node = scene.node;
        let excuse = scene.excuse(|scene| {
            !over
                && scene.cluster.partition(id).is_some_and(|it| {
                    scene.is_former_epoch(it, epoch) || scene.serves_given_up(it, epoch, end)
                })
        });
        found.report_unless(excuse, INFO.name, |n| {
            let committed = scene.cluster.partition(id).map_or(0, |partition| partition.high_watermark.0);
            Violation::new(
                Finding::ServesBeyondBound,
                format!(
                    "{} returns records of {} that {} may not read yet",
                    Name(n, node),
                    Name(n, id),
                    Name(n, reader)
                ),
            )
            .in_partition(id)
            .by(node)
            .of_record(from)
            .detailed(Name(n, reader))
            .against(Cited::commit_of(id))
            .told(
                format!("returned @{from}..{end} of {} to {}", Name(n, id), Name(n, reader)),
                format!("only records up to {} may be read", committed.min(bound.0)),
            )
            .line(Label::Read, format!("@{from}..{end} in epoch {epoch}"))
            .line(Label::Bound, bound.to_string())
            .line(Label::Committed, format!("up to {committed}"))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        units::{LeaderEpoch, NodeId, Offset},
    };

    use super::INFO;
    use crate::testing::*;

    fn read(reader: NodeId, replica: bool, end: u64, bound: u64) -> Event {
        let (epoch, from, end, bound) = (LeaderEpoch(1), Offset(0), Offset(end), Offset(bound));
        Event::ReadServed { partition: P, reader, replica, epoch, from, end, bound }
    }

    #[test]
    fn returning_uncommitted_records_to_a_consumer_is_reported() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2]).say(b(1), read(C1, false, 1, 1));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn a_replica_may_read_to_the_log_end() {
        let mut bench = Bench::of(INFO.name).begun();
        bench.replicated(0, 1, 7, &[2]).say(b(1), read(b(3), true, 1, 1));
        bench.hw(1, 1, 1, &[1, 2]).say(b(1), read(C1, false, 1, 1));
        assert_eq!(bench.fired(), 0);
    }
}
