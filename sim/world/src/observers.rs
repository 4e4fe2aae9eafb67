//! Shows a run to its observers (readers, counters and checks), on this thread or on one of their own.

use std::{
    sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel},
    thread::JoinHandle,
    time::Duration,
};

use trial_model::time::Instant;
use trial_trace::{Recorder, names::SharedNames, observer::Observer, world_event::WorldEvent};

use super::{Batch, Tally};
use crate::cpu::ThreadClock;

/// How many batches may wait for the observers. The simulation pauses when there are more.
const AHEAD: usize = 8;

/// Everything that observes a run and cannot change it.
pub struct Observers {
    /// The readers of the trace.
    pub recorder: Recorder,
    /// The counters.
    pub tally: Tally,
    /// The checks. `None` if the run is not judged.
    pub judge: Option<Box<dyn Observer>>,
    /// The names of nodes and topics as of the batch that is shown. The checks share them.
    pub names: SharedNames,
    /// All that they have seen, in a trunk that keeps it for the observers of its branches.
    pub history: Option<Vec<Observation>>,
}

impl Observers {
    /// Shows them what other observers have seen, in the same batches.
    pub(crate) fn catch_up(&mut self, history: &[Observation]) {
        for observation in history {
            match observation {
                Observation::Steps(batch) => self.see(&mut batch.clone()),
                Observation::World(at, event) => self.world(*at, event),
            }
        }
    }

    /// Shows a batch to each observer in turn.
    fn see(&mut self, batch: &mut Batch) {
        if let Some(history) = &mut self.history {
            history.push(Observation::Steps(batch.clone()));
        }
        let mut names = self.names.get();
        batch.named.iter().for_each(|event| names.learn(event));
        batch.since(0).for_each(|step| self.recorder.step(step, &names));
        batch.since(0).for_each(|step| self.tally.step(step.at, step.node, step.events, &names));
        // The checks lock the names themselves.
        drop(names);
        if let Some(judge) = &mut self.judge {
            judge.see(batch);
        }
    }

    fn world(&mut self, at: Instant, event: &WorldEvent) {
        if let Some(history) = &mut self.history {
            history.push(Observation::World(at, event.clone()));
        }
        if let Some(judge) = &mut self.judge {
            judge.hear(at, event);
        }
        self.tally.world(at, event);
        self.recorder.world(at, event, &self.names.get());
    }
}

/// A question to the observers, which sends its answer by itself.
type Question = Box<dyn FnOnce(&Observers) + Send>;

/// What the simulation sends to the observers' thread.
enum Order {
    See(Batch),
    World(Instant, WorldEvent),
    Answer(Question),
}

/// Shows a run to its observers. They see the same events in the same order on either thread.
pub enum Observing {
    /// On the simulation's thread. The batch is empty and is kept so that its memory is used again.
    SameThread(Box<Observers>, Batch),
    /// On a thread of their own, some batches behind the simulation.
    OwnThread(ObserverThread),
}

/// What observers have seen.
pub enum Observation {
    Steps(Batch),
    World(Instant, WorldEvent),
}

/// The simulation's end of the observers' thread.
pub struct ObserverThread {
    orders: SyncSender<Order>,
    /// Batches that come back empty, so that their memory is used again.
    seen: Receiver<Batch>,
    thread: Option<JoinHandle<(Observers, Duration)>>,
}

impl Observing {
    /// Runs the observers on this thread, or on a new one if `own_thread` is true.
    pub fn new(observers: Observers, own_thread: bool) -> Observing {
        if !own_thread {
            return Observing::SameThread(Box::new(observers), Batch::default());
        }
        let (orders, taken) = sync_channel(AHEAD);
        let (give_back, seen) = channel();
        let thread = std::thread::spawn(move || observe(observers, &taken, &give_back));
        Observing::OwnThread(ObserverThread { orders, seen, thread: Some(thread) })
    }

    /// Shows the closed instants of a batch.
    pub fn see(&mut self, batch: &mut Batch) {
        match self {
            Observing::SameThread(observers, seen) => {
                *seen = batch.take(std::mem::take(seen));
                observers.see(seen);
                seen.clear();
            }
            Observing::OwnThread(thread) => {
                let taken = batch.take(thread.seen.try_recv().unwrap_or_default());
                thread.order(Order::See(taken));
            }
        }
    }

    /// The observers, unless they have a thread of their own.
    pub(crate) fn here(&mut self) -> Option<&mut Observers> {
        match self {
            Observing::SameThread(observers, _) => Some(observers),
            Observing::OwnThread(_) => None,
        }
    }

    /// Shows an event that happened from outside. All batches before it must have been shown.
    pub fn world(&mut self, at: Instant, event: WorldEvent) {
        match self {
            Observing::SameThread(observers, _) => observers.world(at, &event),
            Observing::OwnThread(thread) => thread.order(Order::World(at, event)),
        }
    }

    /// Asks the observers once they have seen everything that was shown so far, and waits for the answer.
    pub fn ask<T: Send + 'static>(&mut self, question: impl FnOnce(&Observers) -> T + Send + 'static) -> T {
        match self {
            Observing::SameThread(observers, _) => question(observers),
            Observing::OwnThread(thread) => {
                let (answer, answered) = channel();
                thread.order(Order::Answer(Box::new(move |observers| {
                    drop(answer.send(question(observers)));
                })));
                answered.recv().unwrap_or_else(|_| thread.fail())
            }
        }
    }

    /// Ends the observation. Returns the observers and the processor time of their thread.
    pub fn end(self) -> (Observers, Duration) {
        match self {
            Observing::SameThread(observers, _) => (*observers, Duration::ZERO),
            Observing::OwnThread(ObserverThread { orders, thread, .. }) => {
                drop(orders);
                let thread = thread.expect("observers that panicked have ended the run");
                thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
            }
        }
    }
}

impl ObserverThread {
    fn order(&mut self, order: Order) {
        if self.orders.send(order).is_err() {
            self.fail();
        }
    }

    /// Passes a panic of the observers on to the simulation.
    fn fail(&mut self) -> ! {
        match self.thread.take().map(JoinHandle::join) {
            Some(Err(panic)) => std::panic::resume_unwind(panic),
            _ => panic!("the observers have ended too early"),
        }
    }
}

fn observe(
    mut observers: Observers,
    orders: &Receiver<Order>,
    give_back: &Sender<Batch>,
) -> (Observers, Duration) {
    let began = ThreadClock::start();
    for order in orders {
        match order {
            Order::See(mut batch) => {
                observers.see(&mut batch);
                batch.clear();
                // Errors are ignored here and below: a simulation that has panicked no longer receives anything.
                let _ = give_back.send(batch);
            }
            Order::World(at, event) => observers.world(at, &event),
            Order::Answer(question) => question(&observers),
        }
    }
    (observers, began.elapsed())
}
