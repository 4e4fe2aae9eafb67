//! How guests reach the judge of their world.

use std::sync::Arc;

use trial_judge::{Judge, check::Inspector, observing::JudgeAside, wire::WireFact};
use trial_model::units::NodeId;
use trial_world::World;

/// Waits for the judge's answer. `None` in a run without a judge.
pub fn ask_judge<T: Send + 'static>(
    world: &mut World,
    question: impl FnOnce(&Judge) -> T + Send + 'static,
) -> Option<T> {
    world.ask_observer(question)
}

/// The judge gets these facts about a program with the steps of the current instant.
pub fn tell_judge(world: &mut World, node: NodeId, facts: impl IntoIterator<Item = WireFact>) {
    let now = world.now();
    let facts: Vec<_> = facts.into_iter().map(|fact| (now, node, fact)).collect();
    if !facts.is_empty() {
        world.tell_observer(Arc::new(JudgeAside::Wire(facts)));
    }
}

/// The checks that look into a process. `None` in a run without a judge.
pub fn inspector_of(world: &mut World) -> Option<&mut Inspector> {
    world.watch()
}
