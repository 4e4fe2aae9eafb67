//! Does every node do the work for which it asks to be woken? (`WB-Spin`)

use super::{Finding, Found, Inside, Inspect, Name, Violation, declare};
use crate::inspector::SPIN;

declare! {
    safety(nodes_do_not_spin, "WB-Spin");
    about "No node is busy with a timer that stays due. On a real machine it would use a whole processor. The run ends there.";
    judged_by Inspect: NodesDoNotSpin;
    leads_to [];
    relies_on Nothing;
    finds NodeSpins "{node} spins";
}

struct NodesDoNotSpin;

impl Inspect for NodesDoNotSpin {
    fn spins(&mut self, inside: Inside<'_>, found: &mut Found) -> bool {
        found.report(INFO.name, |n| {
            Violation::new(Finding::NodeSpins, format!("{} spins", Name(n, inside.node)))
                .because(format!("a timer has been due for {SPIN:?}, and it is woken in every microsecond"))
                .by(inside.node)
        });
        true
    }
}
