//! Start once, branch many: runs that begin alike are forks of one trunk.
//!
//! A branch gives the result of [`simulate`]. Where that is not certain, the run starts afresh.

use std::{
    io::{BufRead, BufReader, Read, Write},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use trial_model::time::Instant;

pub use super::trunk::{fork_depth, fork_worker, on_one_cpu, remove_files_of};
use super::{simulate, trunk::TrunkSlot};
use crate::{Options, Run, Scenario, family::limb_seed};

/// Why no further run is a branch, once one has had another digest than its plain replay.
pub const BRANCH_DIFFERED: &str = "a branch differed from its plain replay";

const UNDRAWN: &str = "the faults of `explore` are not drawn";

/// How a run with real processes began.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunStart {
    /// As a fork of a trunk.
    Branch,
    /// From time zero, for this reason.
    Fresh(String),
}

impl RunStart {
    /// Whether `TRIAL_BRANCHES=check` asks for a plain replay of every branch.
    pub fn is_checked() -> bool {
        is_switched_to("check")
    }

    /// With `TRIAL_BRANCHES=check`, prints a line about a run. `plain` is its digest without a fork.
    pub fn print_check(&self, seed: u64, digest: &str, plain: &str) {
        match self {
            _ if !RunStart::is_checked() => {}
            RunStart::Branch if digest == plain => eprintln!("branch {seed:#x} {digest} same"),
            RunStart::Branch => eprintln!("branch {seed:#x} {digest} differs {plain}"),
            RunStart::Fresh(why) => eprintln!("fresh {seed:#x} {digest} {why}"),
        }
    }
}

fn is_switched_to(mode: &str) -> bool {
    std::env::var_os("TRIAL_BRANCHES").is_some_and(|it| it == mode)
}

/// No branch starts while the result lives. A thread must hold it to work beside one that forks.
pub fn hold_off_forks() -> MutexGuard<'static, ()> {
    static FORKS: Mutex<()> = Mutex::new(());
    FORKS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The connection between a process and its [worker](fork_worker). The two take turns.
pub trait Line: Send + Sync {
    /// Sends one line of text. An error shows when the other side does not answer.
    fn send(&self, message: &str);
    /// The next message, or `None` if the other side is gone. Once `goes_on` is false, the other side finds the line closed.
    fn receive(&self, goes_on: &dyn Fn() -> bool) -> Option<String>;
    /// Whether the other side has closed the line. Only the side whose turn it is may ask.
    fn is_closed(&self) -> bool;
}

/// The run that the trunk follows, and the instant before which it stops.
pub(super) type Course = (Scenario, u64, Option<Instant>);

/// Runs variants of a scenario. It must stay on one thread, because the trunk's processes end with their thread.
#[derive(Default)]
pub struct Branches {
    course: Option<Course>,
    trunk: TrunkSlot,
    has_forked: bool,
    /// Whether the failing branch that was replayed had the same digest.
    is_faithful: Option<bool>,
    /// Whether runs without real processes are forked, too.
    forks_model: bool,
    /// The seed of the last limb.
    limb: Option<u64>,
}

impl Branches {
    /// Also forks runs without real processes. No other thread of the process may work while a branch starts.
    pub fn of_any_run() -> Branches {
        Branches { forks_model: true, ..Branches::default() }
    }

    /// Starts every run afresh.
    pub fn without_forks() -> Branches {
        Branches { is_faithful: Some(false), ..Branches::default() }
    }

    /// Later runs branch off this run before `at`, or at the branch time of its seed. The instant is moved into the chaos
    /// phase. Nothing runs until a branch is needed.
    pub fn branch_off(&mut self, scenario: &Scenario, seed: u64, at: Option<Instant>) {
        let forks = scenario.has_families() || self.forks_model && scenario.second_cluster.is_none();
        self.course = forks.then(|| (scenario.clone(), seed, at));
    }

    /// Lets a limb answer: a branch of the trunk that stays, and follows the runs with the same [`limb_seed`]. `None` if it
    /// cannot, or if `answer` says so.
    ///
    /// The limb keeps the `answer` of the call that has started it. `options` are those of the trunk.
    pub fn ask_limb<Q: Serialize + DeserializeOwned, T: Serialize + DeserializeOwned>(
        &mut self,
        seed: u64,
        mut options: Options,
        question: &Q,
        answer: impl Fn(&mut Limb<'_>, Q) -> Option<T>,
    ) -> Option<T> {
        let is_known = self.limb.replace(limb_seed(seed)) == Some(limb_seed(seed));
        if !is_known || self.trunk.limb().is_none() {
            let course = self.usable_course().ok()?.clone();
            let forked = self.trunk.fork_limb(&course, &mut options).ok()?;
            if let Some(mut line) = forked.line() {
                while let Some(question) = receive(&mut line) {
                    send(&mut line, &answer(&mut Limb(self), question));
                }
            }
        }
        let mut line = self.trunk.limb()?;
        send(&mut line, question);
        self.has_forked = true;
        receive(&mut line)?
    }

    /// Ends the trunk. Later runs start afresh.
    pub fn leave(&mut self) {
        (self.course, self.trunk) = (None, TrunkSlot::default());
    }

    /// [`Branches::run_confirmed`] replays no branch. The caller confirms its result in another way.
    pub fn trust(&mut self) {
        self.is_faithful.get_or_insert(true);
    }

    /// Whether any run was a branch.
    pub fn has_forked(&self) -> bool {
        self.has_forked
    }

    /// Runs a scenario, and returns what `answer` makes of the run. In a branch, `answer` and the readers of `options`
    /// work in another process: all that they change is lost.
    pub fn run<T: Serialize + DeserializeOwned>(
        &mut self,
        scenario: &Scenario,
        seed: u64,
        mut options: Options,
        answer: impl FnOnce(Run) -> T,
    ) -> (T, RunStart) {
        let mut answer = Some(answer);
        let mut once = |run| answer.take().expect("each process answers once")(run);
        match self.fork(scenario, seed, &mut options, &mut once) {
            Ok(answered) => (answered, RunStart::Branch),
            Err(why) => (once(simulate(scenario, seed, options)), RunStart::Fresh(why)),
        }
    }

    /// Like [`Branches::run`], but the first branch that fails is also replayed without a fork.
    pub fn run_confirmed<T: Serialize + DeserializeOwned>(
        &mut self,
        scenario: &Scenario,
        seed: u64,
        mut options: Options,
        answer: impl Fn(Run) -> T,
    ) -> T {
        let mut with_digest = |run: Run| {
            let (kept, digest) = (run.kept(), judged_digest(&run));
            (answer(run), kept, digest)
        };
        let branch = match self.fork(scenario, seed, &mut options, &mut with_digest) {
            Ok((answered, kept, _)) if (kept || self.is_faithful.is_some()) && !RunStart::is_checked() => {
                return answered;
            }
            other => other,
        };
        let plain = simulate(scenario, seed, options);
        let replayed = judged_digest(&plain);
        match branch {
            // A limit of real time may have ended the replay.
            Ok((.., digest)) if digest != replayed && plain.kept() && !plain.complete => {}
            Ok((.., digest)) => {
                self.is_faithful = Some(digest == replayed);
                RunStart::Branch.print_check(seed, &digest, &replayed);
            }
            Err(why) if self.course.is_some() => RunStart::Fresh(why).print_check(seed, &replayed, &replayed),
            Err(_) => {}
        }
        answer(plain)
    }

    fn fork<T: Serialize + DeserializeOwned>(
        &mut self,
        scenario: &Scenario,
        seed: u64,
        options: &mut Options,
        answer: &mut dyn FnMut(Run) -> T,
    ) -> Result<T, String> {
        let course = &self.usable_course()?.clone();
        if scenario.explores() {
            return Err(UNDRAWN.into());
        }
        let mut as_bytes = |run| serde_json::to_vec(&answer(run)).unwrap_or_default();
        let bytes = self.trunk.branch(course, (scenario, seed), options, &mut as_bytes)?;
        self.has_forked = true;
        // If the run itself ends its process, the fresh run shows how.
        serde_json::from_slice(&bytes).map_err(|_| "the branch ended without a result".into())
    }

    fn usable_course(&self) -> Result<&Course, &'static str> {
        match self.course.as_ref().ok_or("there is no trunk")? {
            (scenario, ..) if scenario.explores() => Err(UNDRAWN),
            _ if is_switched_to("off") => Err("TRIAL_BRANCHES is off"),
            _ if self.is_faithful == Some(false) => Err(BRANCH_DIFFERED),
            course => Ok(course),
        }
    }
}

/// The digest of a run, and after it a hash of its violations if it has any.
fn judged_digest(run: &Run) -> String {
    let violations = blake3::hash(format!("{:?}", run.violations).as_bytes()).to_hex();
    run.digest.hex() + if run.kept() { "" } else { &violations[..8] }
}

/// The process that answers [`Branches::ask_limb`].
pub struct Limb<'a>(&'a mut Branches);

impl Limb<'_> {
    /// Follows a run until this time of its scenario, and branches there. `None` if the limb has gone another way.
    pub fn run<T: Serialize + DeserializeOwned>(
        &mut self,
        (scenario, seed): (&Scenario, u64),
        time: Duration,
        mut options: Options,
        answer: impl FnOnce(Run) -> T,
    ) -> Option<T> {
        self.0.branch_off(scenario, seed, Some(self.0.trunk.instant_of(time)?));
        let mut answer = Some(answer);
        let mut once = |run| answer.take().expect("each process answers once")(run);
        self.0.fork(scenario, seed, &mut options, &mut once).ok()
    }
}

/// An error shows when the other side does not answer.
fn send(line: &mut impl Write, message: &impl Serialize) {
    let _ = line.write_all((serde_json::to_string(message).unwrap_or_default() + "\n").as_bytes());
}

/// The two sides take turns, so nothing follows the message.
fn receive<T: DeserializeOwned>(line: &mut impl Read) -> Option<T> {
    serde_json::from_str(&BufReader::new(line).lines().next()?.ok()?).ok()
}
