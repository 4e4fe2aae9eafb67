//! The engine that runs each node as a task of the production loop, `trial_host::run`. A scheduler draws their order.
//!
//! The direct engine runs the nodes of an instant one after the other. Here their steps interleave at random. The
//! trace must be the same on both, because it must not depend on the order of different nodes within an instant.

use std::{
    pin::Pin,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, Waker},
};

use trial_model::{
    machine::{Effects, Input},
    node::Node,
    rng::Rng,
    time::{Instant, Now},
};
use trial_trace::InputKind;

use crate::{NodeIndex, World};

/// How this engine orders its tasks. The trace does not depend on it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Scheduling {
    /// The seed from which the scheduler draws its order.
    pub seed: u64,
    /// The scheduler draws which node steps next. This many idle tasks, which do nothing, take part in each draw. So
    /// another number gives another order with the same seed.
    pub noise: usize,
}

/// Before each step a node lets other nodes step first, with a probability of one in this number.
const YIELDS_ONCE_IN: u64 = 4;

/// The world as the task of one process sees it.
struct NodeWorld {
    world: Arc<Mutex<World>>,
    index: NodeIndex,
    /// The number of this process. Every start of the node begins a process with a new number.
    incarnation: u64,
    /// Draws before which steps other nodes may step first.
    dice: Rng,
    /// Tells the scheduler that the node has nothing left to do in this instant.
    waits: Arc<AtomicBool>,
    /// The input of the current step.
    input: InputKind,
}

impl NodeWorld {
    fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().expect("no step panicked while it held the lock")
    }
}

impl trial_host::World for NodeWorld {
    async fn next_input(&mut self, deadline: Option<Instant>) -> Option<(Now, Input)> {
        if self.dice.below(YIELDS_ONCE_IN) == 0 {
            Suspended::default().await;
        }
        loop {
            {
                let mut world = self.world();
                if world.incarnation(self.index) != self.incarnation || !world.is_alive(self.index) {
                    return None;
                }
                if let Some((now, input)) = world.take_input(self.index, || deadline) {
                    let note = InputKind::from(&input);
                    world.note_input(self.index, &input);
                    drop(world);
                    self.input = note;
                    return Some((now, input));
                }
            }
            self.waits.store(true, Ordering::Relaxed);
            Suspended::default().await;
        }
    }

    fn stepped(&mut self, _now: Now, effects: &mut Effects, node: &Node) {
        self.world().stepped(self.index, self.input, effects, node);
    }

    fn perform(&mut self, _now: Now, effects: &mut Effects) {
        self.world().perform(self.index, effects);
    }
}

/// A future that suspends its task once.
#[derive(Default)]
struct Suspended(bool);

impl Future for Suspended {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
        if std::mem::replace(&mut self.0, true) { Poll::Ready(()) } else { Poll::Pending }
    }
}

/// The task of one process.
struct Task {
    /// The production loop; `None` once it has returned.
    life: Option<Pin<Box<dyn Future<Output = Node>>>>,
    waits: Arc<AtomicBool>,
}

impl Task {
    fn begin(world: &Arc<Mutex<World>>, index: NodeIndex, node: Node, scheduling: Scheduling) -> Task {
        let waits = Arc::new(AtomicBool::new(false));
        let incarnation = world.lock().expect("no step panicked while it held the lock").incarnation(index);
        let world = NodeWorld {
            world: world.clone(),
            index,
            incarnation,
            dice: Rng::named(scheduling.seed, &format!("engine/{index}/{incarnation}")),
            waits: waits.clone(),
            input: InputKind::Start,
        };
        Task { life: Some(Box::pin(trial_host::run(node, world))), waits }
    }

    /// Lets the node step. Returns whether it may have more to do in this instant.
    fn step(&mut self) -> bool {
        self.waits.store(false, Ordering::Relaxed);
        let Some(life) = &mut self.life else { return false };
        if life.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready() {
            self.life = None;
        }
        self.life.is_some() && !self.waits.load(Ordering::Relaxed)
    }

    /// Polls the loop until it returns. The world has already ended the process, so the loop gets no more inputs.
    fn end(mut self) {
        while self.step() {}
        assert!(self.life.is_none(), "the loop of an ended process must return");
    }
}

/// Runs the world until the run is over.
pub fn run(world: &Arc<Mutex<World>>, scheduling: Scheduling) {
    let mut dice = Rng::named(scheduling.seed, "engine/order");
    let mut tasks: Vec<Option<Task>> = Vec::new();
    loop {
        let (ends, starts, ready) = {
            let mut world = world.lock().expect("no step panicked while it held the lock");
            if world.next_instant().is_none() {
                break;
            }
            (world.take_ended_nodes(), world.take_starts(), world.take_ready())
        };
        ends.into_iter().filter_map(|index| tasks.get_mut(index)?.take()).for_each(Task::end);
        for (index, node) in starts {
            if tasks.len() <= index {
                tasks.resize_with(index + 1, || None);
            }
            tasks[index] = Some(Task::begin(world, index, node, scheduling));
        }
        let mut running = ready.clone();
        while !running.is_empty() {
            let drawn = dice.below((running.len() + scheduling.noise) as u64) as usize;
            // A number past the end is an idle task: see [`Scheduling::noise`].
            let Some(index) = running.get(drawn) else { continue };
            let task = tasks.get_mut(*index).and_then(Option::as_mut);
            if !task.is_some_and(Task::step) {
                running.swap_remove(drawn);
            }
        }
        world.lock().expect("no step panicked while it held the lock").put_back_ready(ready);
    }
    world.lock().expect("no step panicked while it held the lock").end_all_processes();
    tasks.into_iter().flatten().for_each(Task::end);
}
