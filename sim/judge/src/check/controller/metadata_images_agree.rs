//! Do all nodes build the same image from the same metadata? (`WB-MetaImage`)

use std::collections::BTreeMap;

use trial_model::{
    event::{Event, EventKind},
    units::{NodeId, Offset},
};

use super::{Check, Coordination, Finding, Found, Hears, Label, Name, Scene, Violation, declare};

declare! {
    safety(metadata_images_agree, "WB-MetaImage").only_under(Coordination::KRaft);
    about "The metadata image at an offset is the same on every node, whether built from the log or from a snapshot.";
    needs [Memory];
    judged_by Check: MetadataImagesAgree::default();
    leads_to [];
    relies_on Log;
    finds MetadataImagesDiffer "{detail} and {node} disagree about the metadata up to" ["one" "another"];
}

/// The fingerprint of the image at each offset, the first node that reported it, and whether it came from a snapshot.
#[derive(Default)]
struct MetadataImagesAgree {
    images: BTreeMap<Offset, (u64, NodeId, bool)>,
}

impl Check for MetadataImagesAgree {
    fn hears(&self) -> Hears {
        Hears { after: &[EventKind::MetadataApplied], ..Hears::default() }
    }

    fn after(&mut self, scene: Scene<'_>, event: &Event, found: &mut Found) {
        let Event::MetadataApplied { end, fingerprint, from_snapshot, .. } = *event else { return };
        let (first, by, snapshot) =
            *self.images.entry(end).or_insert((fingerprint, scene.node, from_snapshot));
        if self.images.len() > 8_192 {
            self.images.pop_first();
        }
        if first == fingerprint {
            return;
        }
        let node = scene.node;
        found.report(INFO.name, |n| {
            let told = |node, image: u64, snapshot: bool| {
                format!("{} {image:016x}{}", Name(n, node), if snapshot { " from a snapshot" } else { "" })
            };
            Violation::new(
                Finding::MetadataImagesDiffer,
                format!(
                    "{} and {} have different metadata images at offset {end}",
                    Name(n, by),
                    Name(n, node)
                ),
            )
            .by(node)
            .detailed(Name(n, by))
            .line(Label::One, told(by, first, snapshot))
            .line(Label::Another, told(node, fingerprint, from_snapshot))
        });
    }
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::Event,
        units::{LeaderEpoch, Offset},
    };

    use super::INFO;
    use crate::testing::*;

    fn applied(end: u64, fingerprint: u64) -> Event {
        Event::MetadataApplied { end: Offset(end), epoch: LeaderEpoch(1), fingerprint, from_snapshot: false }
    }

    #[test]
    fn two_images_of_one_offset_are_reported() {
        let mut bench = Bench::of(INFO.name);
        bench.say(b(1), applied(9, 1)).say(b(2), applied(9, 2));
        assert_eq!(bench.fired(), 1);
    }

    #[test]
    fn images_of_two_offsets_may_differ() {
        let mut bench = Bench::of(INFO.name);
        bench.say(b(1), applied(9, 1)).say(b(2), applied(8, 2)).say(b(2), applied(9, 1));
        assert_eq!(bench.fired(), 0);
    }
}
