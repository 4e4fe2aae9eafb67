//! Start once, branch many: runs that begin alike are forks of one trunk.
//!
//! A branch gives the result of [`simulate`]. Where that is not certain, the run starts afresh.

use std::time::Duration;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use trial_model::time::Instant;

pub use super::trunk::{on_one_cpu, remove_files_of};
use super::{simulate, trunk::TrunkSlot};
use crate::{Options, Run, Scenario};

/// Why no further run is a branch, once one has had another digest than its plain replay.
pub const BRANCH_DIFFERED: &str = "a branch differed from its plain replay";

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
}

impl Branches {
    /// Starts every run afresh.
    pub fn without_forks() -> Branches {
        Branches { is_faithful: Some(false), ..Branches::default() }
    }

    /// Later runs branch off this run before `at`, or at the branch time of its seed. The instant is moved into the chaos
    /// phase. Nothing runs until a branch is needed.
    pub fn branch_off(&mut self, scenario: &Scenario, seed: u64, at: Option<Instant>) {
        self.course = scenario.has_families().then(|| (scenario.clone(), seed, at));
    }

    /// The same for variants that remove or move the fault that began at `began`, or later ones.
    pub fn branch_before_fault(&mut self, scenario: &Scenario, seed: u64, began: Option<Instant>) {
        const MOVED: u64 = Duration::from_millis(1_100).as_nanos() as u64;
        self.branch_off(scenario, seed, began.map(|at| Instant(at.0 - MOVED.min(at.0 / 4))));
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
        answer: impl Fn(&Run) -> T,
    ) -> T {
        let mut with_digest = |run: Run| (answer(&run), run.kept(), run.digest.hex());
        let branch = match self.fork(scenario, seed, &mut options, &mut with_digest) {
            Ok((answered, kept, _)) if (kept || self.is_faithful.is_some()) && !RunStart::is_checked() => {
                return answered;
            }
            other => other,
        };
        let plain = simulate(scenario, seed, options);
        let replayed = plain.digest.hex();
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
        answer(&plain)
    }

    fn fork<T: Serialize + DeserializeOwned>(
        &mut self,
        scenario: &Scenario,
        seed: u64,
        options: &mut Options,
        answer: &mut dyn FnMut(Run) -> T,
    ) -> Result<T, String> {
        let course = self.course.as_ref().ok_or("there is no trunk")?;
        if scenario.explores() || course.0.explores() {
            return Err("the faults of `explore` are not drawn".into());
        }
        if is_switched_to("off") {
            return Err("TRIAL_BRANCHES is off".into());
        }
        if self.is_faithful == Some(false) {
            return Err(BRANCH_DIFFERED.into());
        }
        let mut as_bytes = |run| serde_json::to_vec(&answer(run)).unwrap_or_default();
        let bytes = self.trunk.branch(course, (scenario, seed), options, &mut as_bytes)?;
        self.has_forked = true;
        // If the run itself ends its process, the fresh run shows how.
        serde_json::from_slice(&bytes).map_err(|_| "the branch ended without a result".into())
    }
}
