//! `drain`: evicts pods as fast as their PodDisruptionBudget allows.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::Drain {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Returns,
        on_sockets: Err("`drain` needs pods, which only the simulation has"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
