//! Threads that are left behind if they hang.
//!
//! A planted bug can keep one step of a run from ending. No limit inside the simulation ends such a run.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

/// How often the threads are looked at.
const LOOK: Duration = Duration::from_millis(5);

/// Why not all tasks were done.
#[derive(Debug, PartialEq, Eq)]
pub enum Unfinished {
    /// The task with this number gave no sign of life for too long.
    Hangs(usize),
    /// The caller has asked to stop.
    Interrupted,
}

/// The last sign of life of each task that is at work.
#[derive(Default)]
struct Signs(Mutex<BTreeMap<usize, Instant>>);

impl Signs {
    fn of_tasks(&self) -> MutexGuard<'_, BTreeMap<usize, Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Calls `work` for the tasks `0..tasks`, on `jobs` threads. A task must call its second argument at least once in
/// `patience`.
pub fn run(
    (tasks, jobs): (usize, usize),
    patience: Duration,
    is_interrupted: impl Fn() -> bool,
    work: impl Fn(usize, &dyn Fn()) + Send + Sync + 'static,
) -> Result<(), Unfinished> {
    let (next, signs, work) = (Arc::new(AtomicUsize::new(0)), Arc::new(Signs::default()), Arc::new(work));
    let start = |_| {
        let (next, signs, work) = (next.clone(), signs.clone(), work.clone());
        thread::spawn(move || {
            for task in
                std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed)).take_while(|it| *it < tasks)
            {
                let is_alive = || _ = signs.of_tasks().insert(task, Instant::now());
                is_alive();
                work(task, &is_alive);
                signs.of_tasks().remove(&task);
            }
        })
    };
    let mut threads: Vec<_> = (0..jobs.min(tasks)).map(start).collect();
    while !threads.is_empty() {
        if is_interrupted() {
            return Err(Unfinished::Interrupted);
        }
        if let Some((task, _)) = signs.of_tasks().iter().find(|(_, sign)| sign.elapsed() > patience) {
            return Err(Unfinished::Hangs(*task));
        }
        thread::sleep(LOOK);
        for ended in threads.extract_if(.., |it| it.is_finished()) {
            ended.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_secs(3_600);

    #[test]
    fn every_task_is_done_once() {
        let done = Arc::new(Mutex::new(Vec::new()));
        let noted = done.clone();
        let work = move |task, _: &dyn Fn()| noted.lock().expect("no task panics").push(task);
        assert_eq!(run((5, 2), LONG, || false, work), Ok(()));
        let mut done = done.lock().expect("no task panics").clone();
        done.sort_unstable();
        assert_eq!(done, [0, 1, 2, 3, 4]);
    }

    #[test]
    fn a_task_that_hangs_is_left_behind() {
        let hang = |_, _: &dyn Fn()| thread::sleep(LONG);
        assert_eq!(run((1, 1), Duration::from_millis(20), || false, hang), Err(Unfinished::Hangs(0)));
        assert_eq!(run((1, 1), LONG, || true, hang), Err(Unfinished::Interrupted));
    }
}
