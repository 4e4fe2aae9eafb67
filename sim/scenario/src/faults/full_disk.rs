//! `full_disk`: fills a disk.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::OnNode, kind};

impl Disturbance for kind::FullDisk {
    type Fields = OnNode;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Disk,
        length: Length::Lasts,
        on_sockets: Err("real disks cannot be made faulty"),
    };

    fn parts(it: &mut OnNode) -> Parts<'_> {
        vec![("node", Part::Disk(&mut it.node))]
    }
}
