//! What excuses remember of a run, and how they hear its events.

use std::cell::{Ref, RefCell};

use trial_model::event::{Event, EventKind};
use trial_trace::world_event::WorldEvent;

use super::StateCells;
use crate::{found::Found, scene::Scene, setup::JudgeSetup};

/// What one excuse remembers. Its row in the list of excuses names the type, and [`Scene::state`] returns the value.
///
/// The hooks of an event are called in the order in which they stand here, each in the order of the rows. A hook may ask
/// about the state of other excuses. To ask the scene for its own state is a panic.
pub(super) trait ExcuseState: Default {
    /// The events of nodes that it needs in this run. It hears all events of the world.
    fn hears(_setup: &JudgeSetup) -> Hooks {
        Hooks::default()
    }
    /// An event that no check has seen yet.
    fn before(&mut self, _scene: Scene<'_>, _event: &Event) {}
    /// An event that checks have seen in their `before`. The judge applies it to the cluster next.
    fn applying(&mut self, _scene: Scene<'_>, _event: &Event, _found: &mut Found) {}
    /// An event that the judge has applied to the cluster. The history and the `after` of checks get it next.
    fn after(&mut self, _scene: Scene<'_>, _event: &Event) {}
    /// An event of the simulated world, before the judge applies it.
    fn before_world(&mut self, _scene: Scene<'_>, _event: &WorldEvent) {}
    /// An event of the simulated world, after the judge has applied it. Checks get it next.
    fn after_world(&mut self, _scene: Scene<'_>, _event: &WorldEvent) {}
}

/// The kinds of events for each hook of [`ExcuseState`].
#[derive(Default)]
pub(super) struct Hooks {
    pub(super) before: &'static [EventKind],
    pub(super) applying: &'static [EventKind],
    pub(super) after: &'static [EventKind],
}

/// A state that has a row in the list of excuses.
pub(super) trait Listed: ExcuseState {
    fn cell(cells: &StateCells) -> &RefCell<Self>;
}

type Hook<E> = fn(&Scene<'_>, &E);
type ApplyingHook = fn(&Scene<'_>, &Event, &mut Found);

/// The hooks that hear one kind of event.
#[derive(Clone, Default)]
struct Listeners {
    before: Vec<Hook<Event>>,
    applying: Vec<ApplyingHook>,
    after: Vec<Hook<Event>>,
}

/// The states of all excuses in a run.
pub(crate) struct ExcuseStates {
    cells: Box<StateCells>,
    /// By the kind of the event.
    listeners: Vec<Listeners>,
    before_world: Vec<Hook<WorldEvent>>,
    after_world: Vec<Hook<WorldEvent>>,
    /// Whether the run has ended.
    pub(crate) is_over: bool,
}

impl ExcuseStates {
    pub(crate) fn new(setup: &JudgeSetup) -> ExcuseStates {
        let mut states = ExcuseStates {
            cells: Box::default(),
            listeners: vec![Listeners::default(); EventKind::ALL.len()],
            before_world: Vec::new(),
            after_world: Vec::new(),
            is_over: false,
        };
        super::add_states(&mut states, setup);
        states
    }

    pub(super) fn add<S: Listed>(&mut self, setup: &JudgeSetup) {
        let Hooks { before, applying, after } = S::hears(setup);
        for kind in before {
            self.listeners[*kind as usize]
                .before
                .push(|scene, event| scene.cell::<S>().borrow_mut().before(*scene, event));
        }
        for kind in applying {
            self.listeners[*kind as usize]
                .applying
                .push(|scene, event, found| scene.cell::<S>().borrow_mut().applying(*scene, event, found));
        }
        for kind in after {
            self.listeners[*kind as usize]
                .after
                .push(|scene, event| scene.cell::<S>().borrow_mut().after(*scene, event));
        }
        self.before_world.push(|scene, event| scene.cell::<S>().borrow_mut().before_world(*scene, event));
        self.after_world.push(|scene, event| scene.cell::<S>().borrow_mut().after_world(*scene, event));
    }

    /// The hooks [`ExcuseState::before`] for a kind of event.
    #[inline]
    pub(crate) fn before(&self, kind: usize) -> &[Hook<Event>] {
        &self.listeners[kind].before
    }

    /// The hooks [`ExcuseState::applying`] for a kind of event.
    #[inline]
    pub(crate) fn applying(&self, kind: usize) -> &[ApplyingHook] {
        &self.listeners[kind].applying
    }

    /// The hooks [`ExcuseState::after`] for a kind of event.
    #[inline]
    pub(crate) fn after(&self, kind: usize) -> &[Hook<Event>] {
        &self.listeners[kind].after
    }

    /// Passes an event of the world that the judge has not applied yet.
    pub(crate) fn before_world(&self, scene: Scene<'_>, event: &WorldEvent) {
        self.before_world.iter().for_each(|hook| hook(&scene, event));
    }

    /// Passes an event of the world that the judge has applied.
    pub(crate) fn after_world(&self, scene: Scene<'_>, event: &WorldEvent) {
        self.after_world.iter().for_each(|hook| hook(&scene, event));
    }
}

impl<'a> Scene<'a> {
    /// What an excuse remembers.
    pub(super) fn state<S: Listed>(&self) -> Ref<'a, S> {
        self.cell().borrow()
    }

    fn cell<S: Listed>(&self) -> &'a RefCell<S> {
        S::cell(&self.excuse_states.cells)
    }
}
