//! Finds the program that does a machine's work. It may be started by a script, `npm` or `uv`, which then only waits.

use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{Arc, Mutex},
};

use trial_programs::{Debugger, Execution, Machine, Stage, Tracee};

use super::{Debuggee, Runtime, locked};

/// Counts the turns of each program during a run.
#[derive(Default)]
pub struct Scout {
    counts: Arc<Mutex<Counts>>,
    places: Vec<(PathBuf, PathBuf)>,
}

#[derive(Default)]
struct Counts {
    programs: Vec<(Execution, u64)>,
    /// For each living process: the index of its program, and its own turns.
    processes: BTreeMap<i32, (usize, u64)>,
}

impl Scout {
    /// Call it between any two instants. Returns whether the program is known already, because the command is a runtime.
    pub fn look(&mut self, machine: &mut Machine, stage: &Stage) -> bool {
        if !machine.has_started() {
            machine.set_debugger(self.counts.clone());
        }
        if self.places.len() != stage.places().len() {
            self.places = stage.places().into();
        }
        locked(&self.counts).programs.first().is_some_and(|it| Runtime::of(&it.0.path).is_some())
    }

    /// The program of the living process with the most turns. If none lives, the program with the most turns.
    pub fn debuggee(&self) -> Option<Debuggee> {
        let Counts { programs, processes } = &*locked(&self.counts);
        let busiest = processes.iter().max_by_key(|(_, it)| it.1);
        let (execution, _) =
            busiest.map(|(_, it)| &programs[it.0]).or(programs.iter().max_by_key(|it| it.1))?;
        Some(Debuggee {
            execution: execution.clone(),
            process: busiest.map(|it| *it.0),
            places: self.places.clone(),
        })
    }
}

impl Debugger for Counts {
    fn executes(&mut self, process: i32, execution: &mut Execution) -> bool {
        let index = self.programs.iter().position(|it| it.0 == *execution).unwrap_or_else(|| {
            self.programs.push((execution.clone(), 0));
            self.programs.len() - 1
        });
        self.processes.insert(process, (index, 0));
        false
    }

    fn takes_turn(&mut self, process: i32) {
        if let Some((index, turns)) = self.processes.get_mut(&process) {
            *turns += 1;
            self.programs[*index].1 += 1;
        }
    }

    fn forked(&mut self, parent: i32, child: Tracee<'_>) {
        if let Some(&(index, _)) = self.processes.get(&parent) {
            self.processes.insert(child.id, (index, 0));
        }
    }

    fn ended(&mut self, process: i32, _: i32) {
        self.processes.remove(&process);
    }
}
