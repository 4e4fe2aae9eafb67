//! `expire_certificate`: ends the certificate of a node. Its open connections go on.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::ExpireCertificate {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Credentials,
        length: Length::Lasts,
        on_sockets: Err("only simulated credentials can be changed"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node))]
    }
}
