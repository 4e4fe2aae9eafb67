//! `change_address`: kills a broker or a service, which comes back at another IP address.

use super::{AboutAction, Disturbance, Disturbed, Length, OnNode, Part, Parts, kind};

impl Disturbance for kind::ChangeAddress {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Process,
        length: Length::Returns,
        on_sockets: Err("only programs in the simulation can have it"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
