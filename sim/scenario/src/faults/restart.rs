//! `restart`: starts a process that is down.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::Restart {
    type Fields = OnNode;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Process, length: Length::AtOnce, on_sockets: Ok(()) };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
