//! Do the offsets that a mirror stores and translates stay behind every record that is still owed? (`WB-MirrorGap`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind, RecordTag},
    protocol::TopicName,
    units::Offset,
};
use trial_trace::{names::MIRROR, world_event::WorldEvent};

use super::{Check, Finding, Found, Hears, Label, Scene, Violation, declare};

declare! {
    safety(mirror_skips_nothing, "WB-MirrorGap");
    about "A mirror never goes on behind a record whose copy is not acknowledged, and a translated offset never takes a group past a record that it has not committed.";
    judged_by Check: MirrorSkipsNothing::default();
    leads_to [];
    finds MirrorSkipsRecords "the mirror goes on behind records that it has not copied";
    finds TranslationSkipsRecords "the mirror translates an offset too far";
}

/// A partition of the source.
type Source = (TopicName, u32);

#[derive(Default)]
struct MirrorSkipsNothing {
    /// The copies of the present process that are not acknowledged, with their originals.
    owed: BTreeMap<RecordTag, (Source, Offset)>,
    /// For each offset in the target, the smallest offset of an original whose copy was acknowledged there.
    copies: BTreeMap<Source, BTreeMap<Offset, Offset>>,
    /// One past the greatest offset of an original with an acknowledged copy.
    copied: BTreeMap<Source, Offset>,
}

impl Check for MirrorSkipsNothing {
    fn hears(&self) -> Hears {
        use EventKind::*;
        Hears {
            after: &[RecordMirrored, RecordAcked, MirrorStored, MirrorResumed, OffsetTranslated],
            ..Hears::default()
        }
    }

    fn world(&mut self, _: Scene<'_>, event: &WorldEvent, _: &mut Found) {
        if let WorldEvent::NodeStopped { node: MIRROR, .. } = event {
            self.owed.clear();
        }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        match event {
            _ if scene.node != MIRROR => {}
            Event::RecordMirrored { topic, nth, offset, tag, .. } => {
                self.owed.insert(*tag, ((topic.clone(), *nth), *offset));
            }
            Event::RecordAcked { tag, offset, .. } => {
                let Some((source, original)) = self.owed.remove(tag) else { return };
                let copied = self.copied.entry(source.clone()).or_default();
                *copied = original.next().max(*copied);
                let Some(offset) = offset else { return };
                let known = self.copies.entry(source).or_default().entry(*offset).or_insert(original);
                *known = original.min(*known);
            }
            Event::MirrorStored { topic, nth, offset }
            | Event::MirrorResumed { topic, nth, offset: Some(offset) } => {
                let source = (topic.clone(), *nth);
                let copied = self.copied.get(&source).copied().unwrap_or_default();
                if *offset > copied {
                    let headline =
                        format!("the mirror goes on in {topic}-{nth} at {offset}, and skips records");
                    let acked = format!("the copies of the records up to {copied}");
                    let violation =
                        Violation::new(Finding::MirrorSkipsRecords, headline).line(Label::Acked, acked);
                    found.report(INFO.name, |_| violation.by(MIRROR));
                }
            }
            Event::OffsetTranslated { group, topic, nth, upstream, downstream } => {
                let copies = self.copies.get(&(topic.clone(), *nth));
                let original = |at: Offset| copies.and_then(|copies| copies.get(&at)).copied();
                let before = downstream.before().and_then(original);
                // The group goes on right behind a record that it has committed, or at a record that is not beyond them.
                if before.is_some_and(|it| it < *upstream)
                    || original(*downstream).is_some_and(|it| it <= *upstream)
                {
                    return;
                }
                let headline = format!(
                    "the mirror translates offset {upstream} of {group} in {topic}-{nth} to {downstream}"
                );
                let (why, has) = match before {
                    Some(before) => ("the group would skip records", format!("the copy of @{before}")),
                    None => ("the target has not got so far", "no copy that is acknowledged".into()),
                };
                let violation = Violation::new(Finding::TranslationSkipsRecords, headline).because(why);
                found.report(INFO.name, |_| violation.by(MIRROR).of_group(group).line(Label::Before, has));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Payload;

    use super::*;
    use crate::testing::*;

    /// The records 0, 2 and 4 of the source are copied to 0, 1 and 2. The copy of 6 is not acknowledged.
    fn copied() -> Bench {
        let mut bench = Bench::of(INFO.name).begun();
        for nth in 0..4 {
            let (topic, origin, tag) = ("orders".into(), Payload(Default::default()), RecordTag(nth));
            bench.say(MIRROR, Event::RecordMirrored { topic, nth: 0, offset: Offset(nth * 2), origin, tag });
            if nth < 3 {
                bench.say(MIRROR, Event::RecordAcked { tag, partition: P, offset: Some(Offset(nth)) });
            }
        }
        bench
    }

    fn findings(event: Event) -> Vec<Finding> {
        copied().say(MIRROR, event).judge.violations().iter().map(|it| it.finding).collect()
    }

    #[test]
    fn a_stored_offset_stays_before_the_first_copy_that_is_owed() {
        let stored =
            |offset| findings(Event::MirrorStored { topic: "orders".into(), nth: 0, offset: Offset(offset) });
        assert_eq!(stored(5), []);
        assert_eq!(stored(7), [Finding::MirrorSkipsRecords]);
    }

    #[test]
    fn a_translation_may_lag_but_not_lead() {
        for (upstream, downstream, is_lawful) in
            [(2, 1, true), (3, 2, true), (9, 1, true), (2, 2, false), (9, 5, false)]
        {
            let (group, topic) = (GROUP.into(), "orders".into());
            let (upstream, downstream) = (Offset(upstream), Offset(downstream));
            let found = findings(Event::OffsetTranslated { group, topic, nth: 0, upstream, downstream });
            assert_eq!(found.is_empty(), is_lawful, "{upstream} to {downstream}");
        }
    }
}
