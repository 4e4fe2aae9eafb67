//! `pause`: stops a process without ending it.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::Pause {
    type Fields = OnNode;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Process, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
