//! The engine that runs the nodes in a plain loop, without tasks. It is faster than `tasks`.

use trial_model::{
    machine::{Effects, Machine},
    node::Node,
};
use trial_trace::InputKind;

use crate::World;

/// Runs the world until the run is over.
pub fn run(world: &mut World) {
    Nodes::default().run(world);
}

/// The processes of a world.
#[derive(Default)]
pub struct Nodes {
    nodes: Vec<Option<Node>>,
    effects: Effects,
}

impl Nodes {
    pub fn run(&mut self, world: &mut World) {
        while world.next_instant().is_some() {
            self.step(world);
        }
    }

    /// Lets the nodes take their steps in the instant that has begun.
    #[inline]
    pub fn step(&mut self, world: &mut World) {
        if world.has_other_processes() {
            self.replace_processes(world);
        }
        let Nodes { nodes, effects } = self;
        let ready = world.take_ready();
        for &index in &ready {
            while let Some(node) = nodes.get_mut(index).and_then(Option::as_mut)
                && let Some((now, input)) = world.take_input(index, || node.deadline())
            {
                let note = InputKind::from(&input);
                world.note_input(index, &input);
                node.step(now, input, effects);
                world.stepped(index, note, effects, node);
                world.perform(index, effects);
            }
        }
        world.put_back_ready(ready);
    }

    #[cold]
    fn replace_processes(&mut self, world: &mut World) {
        let nodes = &mut self.nodes;
        for index in world.take_ended_nodes() {
            // A process that ends in the instant of its start has no node yet.
            if let Some(node) = nodes.get_mut(index) {
                *node = None;
            }
        }
        for (index, node) in world.take_starts() {
            if nodes.len() <= index {
                nodes.resize_with(index + 1, || None);
            }
            nodes[index] = Some(node);
        }
    }
}
