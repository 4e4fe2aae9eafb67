//! `lose_disk`: kills a process and replaces its disk.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::LoseDisk {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Disk,
        length: Length::Returns,
        on_sockets: Err("a real data directory is never deleted"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Disk(&mut it.node))]
    }
}
