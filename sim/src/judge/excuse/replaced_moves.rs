//! A reassignment replaces one that has not ended.

use super::Excuse;
use crate::judge::mirror::Partition;

pub(super) const EXCUSE: Excuse = Excuse {
    happens: "a reassignment replaces one that has not ended, and drops a replica that the first one adds",
    then: "the replica counts as added and as removed, and the reassignment never ends. Cancel the first one instead",
    ticket: "",
};

impl Partition {
    /// Whether its reassignment waits for a replica that it removes.
    pub fn moves_for_ever(&self) -> bool {
        self.moving.as_ref().is_some_and(|it| it.adding.iter().any(|broker| it.removing.contains(broker)))
    }
}

#[cfg(test)]
mod tests {
    use crate::{judge::testing::*, trace::world_event::Phase};

    #[test]
    fn a_move_that_removes_what_it_adds_need_not_end() {
        let open = |removing| {
            Bench::of("reassignments_end")
                .begun()
                .moves(&[3], &[removing])
                .phase(Phase::Settle)
                .unsettled()
                .len()
        };
        assert_eq!((open(3), open(2)), (0, 1));
    }
}
