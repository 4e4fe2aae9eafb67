//! An operator unregisters a broker that runs.

use super::Excuse;
use crate::judge::mirror::Broker;

pub(super) const EXCUSE: Excuse = Excuse {
    happens: "an operator unregisters a broker that runs",
    then: "the controller refuses its heartbeats, and it stays out of the cluster until it starts again",
    ticket: "",
};

impl Broker {
    /// Whether the registration of its present process was removed. A process registers only once.
    pub fn was_unregistered(&self) -> bool {
        self.unregistered && self.epoch.is_some()
    }
}

#[cfg(test)]
mod tests {
    use trial_model::event::Event;

    use crate::{judge::testing::*, trace::world_event::Phase};

    #[test]
    fn only_the_process_that_was_unregistered_stays_out() {
        let mut bench = Bench::of("brokers_are_unfenced");
        let at = bench.next_record();
        bench.say(c(1), Event::BrokerUnregistered { broker: b(2), at, active: true }).phase(Phase::Settle);
        assert_eq!(bench.unsettled(), Vec::<String>::new());
        assert_eq!(bench.crash(b(2)).start(b(2)).unsettled().len(), 1);
    }
}
