//! `slow_disk`: slows down a disk.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::SlowNode, kind};

impl Disturbance for kind::SlowDisk {
    type Fields = SlowNode;

    const ABOUT: AboutAction =
        AboutAction { disturbs: Disturbed::Disk, length: Length::Lasts, on_sockets: Ok(()) };

    fn parts(it: &mut SlowNode) -> Parts<'_> {
        vec![("node", Part::Disk(&mut it.node)), ("by", Part::Delay(&mut it.by))]
    }
}
