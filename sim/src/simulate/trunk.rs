//! A trunk: a run that waits between two instants, and forks with all its machines for each branch.
//!
//! A branch builds the world of its own scenario, as a plain run does. `world/branching.rs` brings the plan and the
//! observers of that world up to date, and puts them into the running one. Everything else is in [`Premises`].
//!
//! A limb is a branch that stays, and is the trunk of further branches.

use std::{
    collections::BTreeSet,
    io::{self, BufRead, BufReader, Read, Write},
    net::Shutdown,
    os::unix::net::UnixStream,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use trial_model::{config::Release, museum::Museum, time::Instant};
use trial_programs::{Branch, Forked, RunningBranch};
pub use trial_programs::{fork_depth, on_one_cpu};

use super::{
    AllNodes,
    branches::{Course, Line, hold_off_forks},
    build, hosting, judging, put_reported_first, report, resolved, variant_seed,
};
use crate::{
    Action, Engine, Options, Run, Scenario,
    check::Judge,
    cpu::ThreadClock,
    family::branch_time,
    guests::{Inputs, stages},
    panics,
    run::Progress,
    scenario::values::Span,
    trace::names::SharedNames,
    world::{World, engine::direct::Nodes},
};

/// How often a waiting trunk asks whether the run is to go on.
const ASK_EVERY: Duration = Duration::from_millis(50);

type Callback = Option<Box<dyn FnMut(Progress) -> bool + Send>>;

/// All that a branch must have in common with its trunk, apart from the faults so far.
#[derive(Clone, PartialEq)]
struct Premises {
    /// Without its faults and the lengths of its phases.
    scenario: Scenario,
    trunk_seed: u64,
    /// Whether machines prepare for a power loss, and Kafka's for faults of disks. A family prepares for both.
    preparations: Option<(bool, bool)>,
    releases: Vec<Option<Release>>,
    museum: Museum,
    without: BTreeSet<&'static str>,
    unjudged: bool,
    stop_at_first: bool,
    timeline: bool,
    /// If the settings that act are recorded: whether a fault fills a disk.
    acted: Option<bool>,
    clients_wait: Duration,
}

impl Premises {
    fn of(scenario: &Scenario, seed: u64, options: &Options) -> Premises {
        let mut rest = Scenario { faults: Vec::new(), seed: None, about: None, ..scenario.clone() };
        (rest.phases.chaos, rest.phases.settle) = (Span::default(), Span::default());
        let is_prepared = !scenario.has_real_processes()
            || branch_time(seed).is_some() && variant_seed(scenario, seed).is_none();
        Premises {
            scenario: rest,
            trunk_seed: scenario.first_seed(seed),
            preparations: (!is_prepared)
                .then(|| (scenario.has_power_loss(), scenario.kafka.is_some() && scenario.has_disk_faults())),
            releases: scenario.installed_kafkas().into_keys().collect(),
            museum: options.museum,
            without: options.without.clone(),
            unjudged: options.unjudged,
            stop_at_first: options.stop_at_first,
            timeline: options.timeline,
            acted: options
                .acted
                .then(|| scenario.faults.iter().any(|it| matches!(it.act, Action::FullDisk(_)))),
            clients_wait: options.clients_wait,
        }
    }

    /// The options of a trunk, which has no readers and no end.
    fn options(&self) -> Options {
        let Premises { museum, unjudged, stop_at_first, timeline, clients_wait, .. } = *self;
        let (without, acted) = (self.without.clone(), self.acted.is_some());
        Options {
            museum,
            without,
            unjudged,
            stop_at_first,
            timeline,
            acted,
            clients_wait,
            ..Options::default()
        }
    }
}

/// A place for one trunk. The first branch starts it.
#[derive(Default)]
pub(super) struct TrunkSlot {
    trunk: Option<Trunk>,
    /// Why the last trunk was given up.
    failure: Option<TrunkFailure>,
    /// Whether this process is a limb. It has its trunk from the fork, and starts no other.
    is_limb: bool,
}

/// Another trunk with these premises would fare no better.
struct TrunkFailure {
    premises: Premises,
    /// `None` if it has failed before any course could differ.
    course: Option<Course>,
    why: String,
}

/// The two results of [`TrunkSlot::fork_limb`].
pub(super) enum LimbFork {
    Trunk,
    /// In the new process, with its line to the trunk. Dropping the value ends the process.
    Limb(Branch),
}

impl LimbFork {
    /// In the limb, the line on which it gets requests.
    pub(super) fn line(&self) -> Option<&UnixStream> {
        if let LimbFork::Limb(branch) = self { Some(&branch.line) } else { None }
    }
}

struct Trunk {
    /// Its only branch, while that is a limb.
    limb: Option<RunningBranch>,
    /// Must be gone before the machines run or end.
    snapshot: Option<trial_programs::Trunk>,
    world: World,
    inputs: Arc<Inputs>,
    nodes: Nodes,
    names: SharedNames,
    premises: Premises,
    course: Course,
    /// The callback `progress` of the current run.
    callback: Arc<Mutex<Callback>>,
    /// The CPU time of its steps since the last fork. It counts for the next branch.
    cpu: Duration,
}

impl TrunkSlot {
    /// Runs a branch, and returns the bytes of `answer`. After an error, `options` can still serve a plain run.
    pub(super) fn branch(
        &mut self,
        course: &Course,
        (scenario, seed): (&Scenario, u64),
        options: &mut Options,
        answer: &mut dyn FnMut(Run) -> Vec<u8>,
    ) -> Result<Vec<u8>, String> {
        let keeps_more = options.scribe.is_some()
            || options.keep_files.is_some()
            || options.readers.iter().any(|it| it.capture().is_some() || !scenario.has_real_processes());
        if keeps_more || options.engine != Engine::Direct {
            return Err("the run is recorded from its start".into());
        }
        let scenario = resolved(scenario, seed, options);
        self.at_fork(course, Premises::of(&scenario, seed, options), options, |trunk, options| {
            let own = trunk.own_world(&scenario, seed, options)?;
            Ok(trunk.fork(own, (&scenario, seed), options, answer))
        })
    }

    /// Starts a limb at the end of the course, and returns in both processes. The next branch of the trunk ends the limb.
    pub(super) fn fork_limb(&mut self, course: &Course, options: &mut Options) -> Result<LimbFork, String> {
        let premises = Premises::of(&resolved(&course.0, course.1, options), course.1, options);
        let forked = self.at_fork(course, premises, options, |trunk, _| Ok(trunk.fork_limb()))?;
        self.is_limb |= forked.line().is_some();
        Ok(forked)
    }

    /// The line to the limb, while there is one.
    pub(super) fn limb(&self) -> Option<&UnixStream> {
        Some(&self.trunk.as_ref()?.limb.as_ref()?.line)
    }

    /// The instant of a time of the scenario, in a trunk whose stack is ready.
    pub(super) fn instant_of(&self, time: Duration) -> Option<Instant> {
        self.trunk.as_ref()?.world.instant_of(time)
    }

    /// Brings a trunk to the end of the course, and calls `fork` there. Its outer error is one of the branch. The inner one
    /// ends the trunk.
    fn at_fork<T>(
        &mut self,
        course: &Course,
        premises: Premises,
        options: &mut Options,
        fork: impl FnOnce(&mut Trunk, &mut Options) -> Result<io::Result<T>, &'static str>,
    ) -> Result<T, String> {
        let mut of_trunk = premises.options();
        let course = (resolved(&course.0, course.1, &mut of_trunk), course.1, course.2);
        if premises != Premises::of(&course.0, course.1, &of_trunk) {
            return Err("the run has another seed, cluster or workload than the trunk".into());
        }
        let repeats =
            |it: &&TrunkFailure| it.premises == premises && it.course.as_ref().is_none_or(|it| *it == course);
        if let Some(failure) = self.failure.as_ref().filter(repeats) {
            return Err(failure.why.clone());
        }
        self.trunk.take_if(|it| {
            it.premises != premises || it.end_limb().is_err() || !it.follow(&course, &of_trunk)
        });
        if self.is_limb && self.trunk.is_none() {
            return Err("the limb has left the course of the run".into());
        }
        let trunk = self.trunk.get_or_insert_with(|| Trunk::new(course, premises.clone(), of_trunk));
        let result = match trunk.advance(options) {
            Ok(()) => fork(trunk, options)?,
            Err(error) => Err(error),
        };
        let error = match result {
            Ok(forked) => return Ok(forked),
            Err(error) => error.to_string(),
        };
        let course = trunk.course.2.is_some().then(|| trunk.course.clone());
        self.failure = trunk.goes_on(options).then(|| TrunkFailure { premises, course, why: error.clone() });
        self.trunk = None;
        Err(error)
    }
}

impl Trunk {
    fn new(course: Course, premises: Premises, mut options: Options) -> Trunk {
        let (callback, names) = (Arc::<Mutex<Callback>>::default(), SharedNames::default());
        let current = callback.clone();
        options.progress = Some(Box::new(move |at| locked(&current).as_mut().is_none_or(|it| it(at))));
        let mut world = build(&course.0, course.1, &mut options, &names);
        let inputs = hosting::populate(&mut world, &course.0, course.1, &options);
        world.become_trunk();
        let nodes = Nodes::default();
        Trunk {
            limb: None,
            snapshot: None,
            world,
            inputs,
            nodes,
            names,
            premises,
            course,
            callback,
            cpu: Duration::ZERO,
        }
    }

    /// Changes to another course. Returns false if the trunk has already left it, or has gone too far.
    fn follow(&mut self, course: &Course, options: &Options) -> bool {
        if self.course == *course {
            return true;
        }
        let (scenario, seed, stop) = course;
        if *stop < self.course.2 && *stop <= Some(self.world.now()) {
            return false;
        }
        let Ok(own) = self.own_world(scenario, *seed, options) else { return false };
        self.course.clone_from(course);
        self.take_future(own, (scenario, *seed), &mut self.premises.options()).is_some()
    }

    /// Goes on as the run of `own`, with the readers of `options`. Returns a world that is no longer needed, or `None` if a
    /// plain run would have ended by now.
    fn take_future(
        &mut self,
        own: World,
        (scenario, seed): (&Scenario, u64),
        options: &mut Options,
    ) -> Option<World> {
        self.world.take_future(own, scenario, scenario.first_seed(seed));
        options.threads = false;
        let mut observed = build(scenario, seed, options, &SharedNames::default());
        if let Some(setup) = judging::setup_with(scenario, &AllNodes::of(scenario), options)
            && let Some(judge) = self.world.judge::<Judge>().filter(|it| it.shares_past_with(&setup))
        {
            judge.take_future(setup);
            observed.dismiss_judge();
        }
        self.world.take_observers(&mut observed).then_some(observed)
    }

    /// The world of a run without its observers, if the run is the same as the trunk so far.
    fn own_world(
        &mut self,
        scenario: &Scenario,
        seed: u64,
        options: &Options,
    ) -> Result<World, &'static str> {
        if !self.world.has_history()
            && let Some(setup) = judging::setup_with(scenario, &AllNodes::of(scenario), options)
            && self.world.judge::<Judge>().is_some_and(|it| !it.shares_past_with(&setup))
        {
            return Err("the checks allow other times than in the trunk");
        }
        let Options { until, reseed, .. } = *options;
        let mut bare = Options { until, reseed, unjudged: true, ..Options::default() };
        let mut own = build(scenario, seed, &mut bare, &SharedNames::default());
        own.catch_up_with(&self.world).map(|()| own)
    }

    /// Runs until the end of its course.
    fn advance(&mut self, options: &mut Options) -> io::Result<()> {
        *locked(&self.callback) = options.progress.take();
        let began = ThreadClock::start();
        let panic = panics::catch(|| {
            while !self.world.has_reached(self.course.2) {
                self.snapshot = None;
                if self.world.next_instant().is_some() {
                    self.nodes.step(&mut self.world);
                }
            }
        });
        self.cpu += began.elapsed();
        options.progress = locked(&self.callback).take();
        match panic.is_none() && self.world.can_branch() {
            true => Ok(()),
            false => Err(io::Error::other("the run ends or parts from others during its start")),
        }
    }

    fn goes_on(&self, options: &mut Options) -> bool {
        options.progress.as_mut().is_none_or(|it| it(self.world.progress_now()))
    }

    fn fork(
        &mut self,
        own: World,
        (scenario, seed): (&Scenario, u64),
        options: &mut Options,
        answer: &mut dyn FnMut(Run) -> Vec<u8>,
    ) -> io::Result<Vec<u8>> {
        match self.fork_process()? {
            Forked::Branch(branch) => {
                if let Some(run) = self.run_branch(&branch, own, (scenario, seed), options) {
                    let _ = (&branch.line).write_all(&answer(run));
                }
                branch.exit()
            }
            Forked::Trunk(branch) => {
                let bytes = self.await_answer(&branch.line, options);
                self.join(branch).and(bytes)
            }
        }
    }

    fn fork_limb(&mut self) -> io::Result<LimbFork> {
        Ok(match self.fork_process()? {
            Forked::Branch(branch) => LimbFork::Limb(branch),
            Forked::Trunk(branch) => {
                self.limb = Some(branch);
                LimbFork::Trunk
            }
        })
    }

    fn end_limb(&mut self) -> io::Result<()> {
        self.limb.take().map_or(Ok(()), |limb| self.join(limb))
    }

    fn fork_process(&mut self) -> io::Result<Forked> {
        let mut snapshot = match self.snapshot.take() {
            Some(snapshot) => snapshot,
            None => trial_programs::Trunk::new(&mut stages(&mut self.world))?,
        };
        let _alone = hold_off_forks();
        let forked = snapshot.fork(&mut stages(&mut self.world))?;
        self.snapshot = matches!(forked, Forked::Trunk(_)).then_some(snapshot);
        if self.snapshot.is_some() {
            self.cpu = Duration::ZERO;
        }
        Ok(forked)
    }

    fn join(&mut self, branch: RunningBranch) -> io::Result<()> {
        self.snapshot
            .as_mut()
            .expect("a trunk keeps its snapshot while it has a branch")
            .join(branch)
            .map(drop)
    }

    /// A branch has only a copy of the callback, and does not see ctrl-c. So the trunk tells it when to stop.
    fn await_answer(&self, mut line: &UnixStream, options: &mut Options) -> io::Result<Vec<u8>> {
        line.set_read_timeout(Some(ASK_EVERY))?;
        let mut bytes = Vec::new();
        loop {
            match line.read_to_end(&mut bytes) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                ended => return ended.map(|_| bytes),
            }
            if !self.goes_on(options) {
                let _ = line.shutdown(Shutdown::Write);
            }
        }
    }

    /// The rest of the run, in the forked process. `None` if a plain run would have ended before the fork.
    fn run_branch(
        &mut self,
        branch: &Branch,
        own: World,
        (scenario, seed): (&Scenario, u64),
        options: &mut Options,
    ) -> Option<Run> {
        let began = ThreadClock::start();
        let (mut line, mut callback) = (branch.line.try_clone().ok()?, options.progress.take());
        let listener = std::thread::Builder::new().stack_size(64 << 10);
        let stop = listener.spawn(move || line.read_exact(&mut [0])).ok()?;
        *locked(&self.callback) = Some(Box::new(move |at| {
            let is_stopped = stop.is_finished();
            callback.as_mut().is_none_or(|it| it(at)) && !is_stopped
        }));
        let spare = self.take_future(own, (scenario, seed), options)?;
        let mut world = std::mem::replace(&mut self.world, spare);
        world.become_leaf();
        let panic = panics::catch(|| self.nodes.run(&mut world));
        let outcome = hosting::finish(world, &self.inputs, panic.is_none());
        let panic = panic.filter(|_| !options.without.contains("no_panics"));
        let mut run = report(scenario, seed, outcome, panic, &self.names, options);
        put_reported_first(scenario, &mut run);
        Some(Run { cpu: self.cpu + began.elapsed() + run.cpu, ..run })
    }
}

/// Forks the process, which must have no working thread but this one. The new process calls `serve`, and ends. `None` if
/// the system refuses.
pub fn fork_worker(serve: impl FnOnce(Arc<dyn Line>)) -> Option<Arc<dyn Line>> {
    let alone = hold_off_forks();
    let forked = trial_programs::Trunk::new(&mut []).and_then(|mut it| it.fork(&mut [])).ok()?;
    drop(alone);
    match forked {
        Forked::Branch(branch) => {
            if let Ok(socket) = branch.line.try_clone() {
                serve(Arc::new(WorkerLine { socket, worker: None }));
            }
            branch.exit()
        }
        Forked::Trunk(worker) => {
            Some(Arc::new(WorkerLine { socket: worker.line.try_clone().ok()?, worker: Some(worker) }))
        }
    }
}

struct WorkerLine {
    socket: UnixStream,
    /// `None` in the worker itself.
    worker: Option<RunningBranch>,
}

impl Line for WorkerLine {
    fn send(&self, message: &str) {
        let _ = (&self.socket).write_all(format!("{message}\n").as_bytes());
    }

    fn receive(&self, goes_on: &dyn Fn() -> bool) -> Option<String> {
        self.socket.set_read_timeout(Some(ASK_EVERY)).ok()?;
        let (mut reader, mut bytes) = (BufReader::new(&self.socket), Vec::new());
        while let Err(error) = reader.read_until(b'\n', &mut bytes) {
            if error.kind() != io::ErrorKind::WouldBlock {
                return None;
            }
            if !goes_on() {
                let _ = self.socket.shutdown(Shutdown::Write);
            }
        }
        bytes.pop().and_then(|_| String::from_utf8(bytes).ok())
    }

    fn is_closed(&self) -> bool {
        let read = self.socket.set_nonblocking(true).and_then(|()| (&self.socket).read(&mut [0]));
        let _ = self.socket.set_nonblocking(false);
        read.is_ok()
    }
}

impl Drop for WorkerLine {
    /// A worker that ends by itself removes the files of its trunk.
    fn drop(&mut self) {
        if self.worker.is_some() && self.socket.shutdown(Shutdown::Write).is_ok() {
            self.receive(&|| false);
        }
    }
}

fn locked(callback: &Mutex<Callback>) -> MutexGuard<'_, Callback> {
    callback.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Removes the directories of the runs of a process that was killed.
pub fn remove_files_of(process: u32) {
    trial_programs::Stage::remove_left_by(process);
}
