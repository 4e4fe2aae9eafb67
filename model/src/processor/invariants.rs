//! What must hold between a processor, its consumer and its producer after each step.

use super::{Processor, Stage};
use crate::{
    client::invariants::{Broken, LastStep, rules},
    machine::Channel,
};

impl Processor {
    pub(crate) fn verify(&self, step: LastStep<'_>, broken: &mut Broken) {
        if self.closing {
            return;
        }
        let own = (self.stage != Stage::Processing, !self.read.is_empty());
        rules! { broken;
            "its consumer is wrong about its commit": self.consumer.told_by_processor().is_none_or(|it| it == own);
            "it is wrong about its next commit": self.read.is_empty() == self.commit_at.is_none();
            "it miscounts its results": self.unacked.len() == self.producer.open_records();
            "a commit waits without a cause": match self.stage {
                Stage::Processing => self.commit_due().is_none_or(|at| at > step.now) && !self.consumer.waits_for_commit(),
                Stage::Finishing => !self.consumer.has_stopped_polling(),
                Stage::Flushing => !self.unacked.is_empty(),
                Stage::Committing | Stage::Aborting => true,
            };
        }
        self.consumer.verify(step, broken);
        self.producer.verify(step, Channel::OUTPUT, broken);
    }
}
