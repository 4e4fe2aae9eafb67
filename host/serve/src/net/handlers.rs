//! The `num.io.threads` of a node: which are busy, and which threads wait for the disk.
//!
//! A node takes one step at a time, so its request handlers never compute side by side. A handler is busy from the step
//! with its request until the disk has done what that step asked for. While all are busy, requests stay in the queue.

use std::sync::Arc;

use trial_model::{
    disk::{DiskRequest, DiskTag, FileName},
    machine::{Caller, Input},
    protocol::ApiKey,
    threads::{self, FinishedOperation, ThreadKind},
};

use crate::metrics::{Busy, ThreadUse};

/// What a step has changed for a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// Its handler is done with it.
    Handled,
    /// Its handler is done with it, and its network thread must wait for records from the disk.
    Copying,
    /// These records are read.
    Copied,
}

/// A thread that waits for the disk.
struct DiskWait {
    caller: Caller,
    thread: ThreadKind,
    operations: Vec<(FileName, DiskTag)>,
    _busy: Option<Busy>,
}

/// The request handlers of a node.
pub(crate) struct Handlers {
    free: u32,
    /// The request of the current step.
    working: Option<(Caller, ApiKey, Option<Busy>)>,
    /// The operation whose result the current step has.
    finished: Option<FinishedOperation>,
    waits: Vec<DiskWait>,
    usage: Option<Arc<ThreadUse>>,
}

impl Handlers {
    /// `usage` is set if metrics are collected.
    pub(crate) fn new(count: u32, usage: Option<Arc<ThreadUse>>) -> Handlers {
        Handlers { free: count.max(1), working: None, finished: None, waits: Vec::new(), usage }
    }

    /// Whether the next request may leave the queue.
    pub(crate) fn has_free(&self) -> bool {
        self.free > 0
    }

    /// A step begins. A request needs a free handler.
    pub(crate) fn step_begins(&mut self, input: &Input) {
        match input {
            Input::Request { from, connection, correlation, request } => {
                let caller = Caller { node: *from, connection: *connection, correlation: *correlation };
                self.working = Some((caller, request.api(), self.usage.as_ref().map(ThreadUse::busy)));
            }
            Input::Disk(reply) => self.finished = Some(FinishedOperation::of(reply)),
            _ => {}
        }
    }

    /// The step has ended, and asks the disk for `operations`. Returns the requests that have got further.
    pub(crate) fn step_ended(&mut self, operations: &[DiskRequest]) -> Vec<(Caller, Progress)> {
        if let Some(finished) = self.finished.take() {
            self.waits.iter_mut().for_each(|wait| finished.update(&mut wait.operations, operations));
        }
        let mut progress = Vec::new();
        for done in self.waits.extract_if(.., |wait| wait.operations.is_empty()) {
            let is_handler = done.thread == ThreadKind::Handler;
            self.free += u32::from(is_handler);
            progress.push((done.caller, if is_handler { Progress::Handled } else { Progress::Copied }));
        }
        let Some((caller, api, busy)) = self.working.take() else { return progress };
        let operations = threads::awaited(operations);
        match ThreadKind::that_waits_for_disk(api).filter(|_| !operations.is_empty()) {
            None => progress.push((caller, Progress::Handled)),
            Some(thread @ ThreadKind::Network) => {
                self.waits.push(DiskWait { caller, thread, operations, _busy: None });
                progress.push((caller, Progress::Copying));
            }
            Some(thread @ ThreadKind::Handler) => {
                self.waits.push(DiskWait { caller, thread, operations, _busy: busy });
                self.free -= 1;
            }
        }
        progress
    }
}
