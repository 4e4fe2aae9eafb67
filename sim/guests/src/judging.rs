//! How guests reach the judge of their world.

use trial_model::units::NodeId;

use crate::{
    check::Inspector,
    judge::{Judge, wire::WireFact},
    world::World,
};

/// Waits for the judge's answer. `None` in a run without a judge.
pub fn ask_judge<T: Send + 'static>(
    world: &mut World,
    question: impl FnOnce(&Judge) -> T + Send + 'static,
) -> Option<T> {
    world.observing.ask(|observers| observers.judge.as_ref().map(question))
}

/// The judge gets these facts about a program with the steps of the current instant.
pub fn tell_judge(world: &mut World, node: NodeId, facts: impl IntoIterator<Item = WireFact>) {
    let now = world.now();
    world.batch.wire.extend(facts.into_iter().map(|fact| (now, node, fact)));
}

/// The checks that look into a process. `None` in a run without a judge.
pub fn inspector_of(world: &mut World) -> Option<&mut Inspector> {
    world.inspector.as_mut()
}
