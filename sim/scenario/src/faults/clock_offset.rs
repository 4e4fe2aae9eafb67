//! `clock_offset`: moves the wall clock for a while.

use super::{AboutAction, Disturbance, Disturbed, Length, Part, Parts, fields::ShiftClock, kind};

impl Disturbance for kind::ClockOffset {
    type Fields = ShiftClock;

    const ABOUT: AboutAction = AboutAction {
        disturbs: Disturbed::Clock,
        length: Length::Lasts,
        on_sockets: Err("the machine's clock cannot be changed"),
    };

    fn parts(it: &mut ShiftClock) -> Parts<'_> {
        vec![("node", Part::Node(&mut it.node)), ("by", Part::Shift(&mut it.by))]
    }
}
