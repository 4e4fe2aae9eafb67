//! `silence`: lets a producer or an HTTP client send nothing.

use super::{AboutAction, Disturbance, Disturbed, Length, OnNode, Part, Parts, kind};

impl Disturbance for kind::Silence {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Lasts,
        on_sockets: Err("only simulated load can be changed"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
