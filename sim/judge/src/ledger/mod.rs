//! The ledger: each record that was sent ends in exactly one state for its producer, and in one for each reader of its
//! topic. Totals, requirements and plots only count and time these states.
//!
//! - `produced`: the state of a record for its producer.
//! - `consumed`: the state of a record for a reader. One rule serves all kinds of readers.
//! - `first_start`: when a reader's first start counts as latency.
//! - `built_in`, `programs`, `shares`: how far each kind of reader has come.

mod produced;
mod consumed;
mod first_start;
mod built_in;
mod programs;
mod shares;

use trial_model::{time::Instant, units::Offset};

use self::built_in::Origins;
pub use self::{
    built_in::Reading,
    consumed::{ConsumedRecord, Reader, ReaderKind},
    produced::{ProducedRecord, Sending, UnplacedRecord, was_aborted},
};
pub use self::{consumed::ConsumedState, produced::ProducedState};
use super::{history::SentRecord, scene::Scene};

/// The states of all records at one moment. Lists by record have the order of the history.
pub struct Ledger<'a> {
    pub scene: Scene<'a>,
    pub produced: Vec<ProducedRecord>,
    /// The records that never got a partition. The history does not have them.
    pub(crate) unplaced: Vec<UnplacedRecord>,
    pub(crate) origins: Origins<'a>,
    /// The record of a program behind each sighting of the history.
    sighted: Vec<Option<u32>>,
    /// Further offsets at which retries have stored records. Only known in runs with programs.
    copies: Vec<(u32, Offset)>,
    reading: &'a Reading,
    /// When the cluster first ran. No latency counts from an earlier time.
    up: Instant,
    /// When faults disturbed the cluster, in order.
    disturbances: Vec<(Instant, Instant)>,
}

impl<'a> Ledger<'a> {
    pub(crate) fn of(
        scene: Scene<'a>,
        sending: &Sending,
        reading: &'a Reading,
        up: Instant,
        disturbances: Vec<(Instant, Instant)>,
    ) -> Ledger<'a> {
        let mut ledger = Ledger {
            scene,
            produced: Vec::new(),
            unplaced: Vec::new(),
            origins: Origins::new(scene.history, reading),
            sighted: Vec::new(),
            copies: Vec::new(),
            reading,
            up,
            disturbances,
        };
        ledger.enter_produced(sending, up);
        ledger
    }

    /// The indexes of the lost records: those that were acknowledged, and those that were sent with `acks=0`.
    pub(crate) fn lost(&self) -> [Vec<u32>; 2] {
        [ProducedState::Lost, ProducedState::UnconfirmedLost].map(|state| {
            self.produced.iter().zip(0..).filter(|it| it.0.state == state).map(|it| it.1).collect()
        })
    }

    /// Whether a program has yet to finish with a record that was sent until `sent_until`: to read it, to commit it, or to
    /// get it acknowledged.
    #[allow(dead_code, reason = "only programs need it, and not every system has them")]
    pub fn has_work_for_programs(&self, sent_until: Instant) -> bool {
        let history = self.scene.history;
        let may_be_retried = |sent: &SentRecord| {
            let response = history.wire.record(sent.node, sent.nth).map(|it| it.response);
            response.is_some_and(|it| it.is_none_or(|(_, result)| result.is_err_and(|it| it.is_retriable())))
        };
        let is_unanswered = |(sent, it): (&SentRecord, &ProducedRecord)| {
            matches!(it.state, ProducedState::Pending | ProducedState::Rejected)
                && sent.at <= sent_until
                && may_be_retried(sent)
        };
        let lags = |reader: Reader| {
            let reader = Reader { due_until: Some(sent_until), ..reader };
            reader.nodes.iter().any(|node| {
                history.wire.nodes.get(node).is_some_and(|it| it.end_of_process(self.scene.at).is_none())
            }) && self.consumed(&reader).any(|it| it.state == ConsumedState::Pending)
        };
        history.records.iter().zip(&self.produced).any(is_unanswered)
            || self.program_readers().chain(self.share_groups()).any(lags)
    }

    /// All readers. Each is made when it is asked for, because it has an entry for every record.
    pub fn readers(&self) -> impl Iterator<Item = Reader> {
        self.built_in_readers().chain(self.program_readers()).chain(self.share_groups())
    }
}
