//! `rolling_update`: replaces pods one after the other, as a StatefulSet or Strimzi does.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::RollingUpdate {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Returns,
        on_sockets: Err("`rolling_update` needs pods, which only the simulation has"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
