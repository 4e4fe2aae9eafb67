//! `late_volume`: keeps a new pod from starting, because its volume is not attached yet.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::LateVolume {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Lasts,
        on_sockets: Err("`late_volume` needs pods, which only the simulation has"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
