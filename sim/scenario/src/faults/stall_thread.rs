//! `stall_thread`: stops the background thread of a client, while its application goes on.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::StallThread {
    type Fields = OnNode;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Process, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
