//! `half_open`: leaves a program with connections that its peer no longer has.

use super::{AboutAction, BetweenNodes, Disturbance, Disturbed, Length, Part, Parts, kind};

impl Disturbance for kind::HalfOpen {
    type Fields = BetweenNodes;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Network,
        length: Length::Lasts,
        on_sockets: Err("only programs in the simulation can have it"),
    };

    fn parts(it: &mut BetweenNodes) -> Parts<'_> {
        vec![("from", Part::Ends(&mut it.from, &mut it.to))]
    }
}
