//! `add_instance`: starts a spare instance of a program.

use super::{AboutAction, Disturbance, Disturbed, Length, OnNode, Part, Parts, kind};

impl Disturbance for kind::AddInstance {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Lasts,
        on_sockets: Err("only programs in the simulation can have it"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
