//! What must hold for the calls of an admin client after each step.

use super::{
    Admin,
    RequestPurpose::{Call, FindCoordinator, Metadata, Procedure},
};
use crate::client::{
    invariants::{Broken, LastStep, rules},
    is_invalid_metadata,
};

impl Admin {
    pub(crate) fn verify(&self, step: LastStep<'_>, broken: &mut Broken) {
        let is_open = |nth: &u64| self.calls.contains_key(nth) || self.procedures.contains_key(nth);
        let goes_on = |nth: &u64| {
            let is_sent =
                self.net.has(|it| matches!(it, Call(of) | FindCoordinator(of) | Procedure(of) if of == nth));
            u8::from(is_sent)
                + u8::from(self.due.get(nth).is_some())
                + u8::from(self.leaderless.contains(nth))
                == 1
        };
        let is_misled = self.calls.values().any(|it| it.last_error.is_some_and(is_invalid_metadata));
        rules! { broken;
            "a call has no next attempt, or two": self.calls.keys().chain(self.procedures.keys()).all(goes_on);
            "it keeps an ended call": self.due.iter().map(|it| it.0).chain(&self.leaderless).all(is_open);
            "a call outlasts its timeout": self.calls.values().all(|it| it.gives_up_at > step.now);
            "it forgets a failed attempt": self.calls.values().all(|it| (it.failures > 0) == it.last_error.is_some());
            "it trusts doubtful metadata": !self.leaderless.is_empty() || is_misled && !self.view.is_learned() => self.view.is_in_doubt();
        }
        self.net.verify(broken);
        // A Metadata response may be for a procedure.
        self.view.verify(step.now, self.net.has(|it| matches!(it, Metadata)), None, broken);
    }
}
