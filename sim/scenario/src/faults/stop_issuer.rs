//! `stop_issuer`: lets nodes get no new token of OAUTHBEARER.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::StopIssuer {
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
