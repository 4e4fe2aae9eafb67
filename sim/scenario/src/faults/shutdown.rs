//! `shutdown`: shuts a process down in an orderly way.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::Shutdown {
    type Fields = OnNode;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Process, length: Length::Returns, on_sockets: Ok(()) };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
