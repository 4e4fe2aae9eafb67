//! `slow_node`: slows a process down.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::SlowNode, kind};

impl Disturbance for kind::SlowNode {
    type Fields = SlowNode;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Process, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut SlowNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node)), ("by", Part::Delay(&mut it.by))]
    }
}
