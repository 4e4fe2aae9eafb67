//! Worker processes, which run one scenario at a time and are watched from outside.
//!
//! A run that needs too much memory, overflows its stack or never ends takes down only its own process. The campaign
//! starts another process and goes on.

use std::{
    io::{BufRead, BufReader, Read, Write},
    path::PathBuf,
    process::{Child, ChildStdin, Command, ExitStatus, Stdio},
    sync::{Arc, Mutex, PoisonError, mpsc},
    thread,
    time::{Duration, Instant},
};

use super::{
    meter,
    wire::{WorkerRequest, WorkerResponse},
};
use crate::shown::ShowPath;

/// How often a waiting thread checks for an interruption.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// How long an idle worker may take to exit.
const EXIT_GRACE: Duration = Duration::from_secs(5);
/// How many of the last bytes on standard error are kept. They explain why a process died.
const STDERR_TAIL: usize = 4_096;

/// The command line that starts a worker process.
#[derive(Clone, Debug)]
pub struct WorkerCommand {
    /// The program.
    pub program: PathBuf,
    /// Its arguments.
    pub args: Vec<String>,
}

/// The result of a request to a worker process.
#[derive(Debug)]
pub enum WorkerReply {
    /// The response.
    Response(WorkerResponse),
    /// There was no response in time. The process was killed.
    TooLong,
    /// The campaign was interrupted. The process was killed.
    Interrupted,
    /// The process died while it worked on the request.
    Died(WorkerDeath),
    /// No process could be started, or its response was invalid.
    Broken(String),
}

/// Why a process died, with a message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WorkerDeath {
    /// It ran out of memory.
    Memory(String),
    /// Any other reason.
    Other(String),
}

/// A place for one worker process. If the process dies, the next request starts another one.
pub struct WorkerSlot {
    worker_command: WorkerCommand,
    worker: Option<Worker>,
    /// Whether the runs that it is asked for repeat earlier ones.
    is_replaying: bool,
}

struct Worker {
    child: Child,
    questions: Option<ChildStdin>,
    answers: mpsc::Receiver<String>,
    stderr_tail: Arc<Mutex<Vec<u8>>>,
}

impl WorkerSlot {
    /// Creates an empty slot. The first request starts a process.
    pub fn new(worker_command: WorkerCommand) -> WorkerSlot {
        WorkerSlot { worker_command, worker: None, is_replaying: false }
    }

    /// Counts the CPU time of the runs that `work` asks for as that of replays.
    pub fn replaying<T>(&mut self, work: impl FnOnce(&mut WorkerSlot) -> T) -> T {
        let was_replaying = std::mem::replace(&mut self.is_replaying, true);
        let result = work(self);
        self.is_replaying = was_replaying;
        result
    }

    /// Sends a request and waits for the response, at most for `limit` and while `keeps_waiting` returns true.
    pub fn ask(
        &mut self,
        ask: &WorkerRequest,
        limit: Duration,
        keeps_waiting: &dyn Fn() -> bool,
    ) -> WorkerReply {
        let mut worker = match self.worker.take().map_or_else(|| Worker::start(&self.worker_command), Ok) {
            Ok(worker) => worker,
            Err(why) => return WorkerReply::Broken(why),
        };
        let is_run = matches!(ask, WorkerRequest::Try(..) | WorkerRequest::Branch(_)) && !self.is_replaying;
        let reply = match is_run {
            true => worker.ask(ask, limit, keeps_waiting),
            false => meter::count_replay(worker.child.id(), || worker.ask(ask, limit, keeps_waiting)),
        };
        match &reply {
            WorkerReply::Response(WorkerResponse::Tried(outcome)) if is_run => meter::count_run(outcome.cpu),
            WorkerReply::Response(_) => {}
            _ => {
                meter::reap_orphans();
                return reply;
            }
        }
        self.worker = Some(worker);
        reply
    }
}

impl Drop for WorkerSlot {
    /// An idle worker may hold a trunk. At the end of its input it ends those processes, and removes their files.
    fn drop(&mut self) {
        if let Some(worker) = &mut self.worker {
            worker.questions = None;
            let _ = worker.answers.recv_timeout(EXIT_GRACE);
        }
    }
}

impl Worker {
    fn start(worker_command: &WorkerCommand) -> Result<Worker, String> {
        let mut command = Command::new(&worker_command.program);
        command
            .args(&worker_command.args)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        if let Some(out) = trial_sim::scenario::results::directory() {
            command.arg("--out").arg(std::path::Path::new(".").join(out));
        }
        command.env_remove("RUST_LOG");
        command.envs(trial_sim::scenario::variables::for_child_process());
        // The allocator reserves a gibibyte at once. The limit of memory must count only what is used of it.
        command.env("MIMALLOC_ARENA_EAGER_COMMIT", "0");
        // In a process group of its own, the worker does not receive ctrl-c. The campaign ends it.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(&mut command, 0);
        let failed = |why: String| format!("{} cannot be started: {why}", worker_command.program.shown());
        let mut child = command.spawn().map_err(|error| failed(error.to_string()))?;
        let (questions, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let (Some(questions), Some(stdout), Some(stderr)) = (questions, stdout, stderr) else {
            return Err(failed("it has no pipes".into()));
        };
        let (tell, answers) = mpsc::channel();
        thread::spawn(move || {
            for line in BufReader::new(stdout).lines().map_while(Result::ok) {
                if tell.send(line).is_err() {
                    return;
                }
            }
        });
        let stderr_tail = Arc::new(Mutex::new(Vec::new()));
        let kept = stderr_tail.clone();
        thread::spawn(move || keep_stderr_tail(stderr, &kept));
        Ok(Worker { child, questions: Some(questions), answers, stderr_tail })
    }

    fn ask(&mut self, ask: &WorkerRequest, limit: Duration, keeps_waiting: &dyn Fn() -> bool) -> WorkerReply {
        let question = match serde_json::to_string(ask) {
            Ok(question) => question + "\n",
            Err(error) => return WorkerReply::Broken(error.to_string()),
        };
        let began = Instant::now();
        if self.questions.as_mut().is_none_or(|it| it.write_all(question.as_bytes()).is_err()) {
            return self.died();
        }
        loop {
            let left = limit.saturating_sub(began.elapsed());
            match self.answers.recv_timeout(CHECK_INTERVAL.min(left)) {
                Ok(line) => {
                    return serde_json::from_str(&line).map_or_else(
                        |error| {
                            WorkerReply::Broken(format!("a worker process sent an invalid response: {error}"))
                        },
                        WorkerReply::Response,
                    );
                }
                Err(mpsc::RecvTimeoutError::Disconnected) => return self.died(),
                Err(mpsc::RecvTimeoutError::Timeout) if !keeps_waiting() => return WorkerReply::Interrupted,
                Err(mpsc::RecvTimeoutError::Timeout) if left.is_zero() => return WorkerReply::TooLong,
                Err(mpsc::RecvTimeoutError::Timeout) => {}
            }
        }
    }

    fn died(&mut self) -> WorkerReply {
        let status = match self.child.wait() {
            Ok(status) => status,
            Err(error) => return WorkerReply::Broken(error.to_string()),
        };
        if status.code() == Some(super::standstill::EXIT_CODE) {
            return WorkerReply::TooLong;
        }
        // The thread that reads standard error may need a moment for the last bytes.
        let mut stderr = String::new();
        for _ in 0..10 {
            let kept = self.stderr_tail.lock().unwrap_or_else(PoisonError::into_inner).clone();
            stderr = String::from_utf8_lossy(&kept).into_owned();
            if !stderr.is_empty() {
                break;
            }
            thread::sleep(Duration::from_millis(10));
        }
        WorkerReply::Died(death(status, &stderr))
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        // Killing a process that has ended already fails, which is fine.
        let _ = self.child.kill();
        let _ = self.child.wait();
        trial_sim::simulate::branches::remove_files_of(self.child.id());
    }
}

fn keep_stderr_tail(mut stderr: impl Read, kept: &Mutex<Vec<u8>>) {
    let mut buffer = [0; 1_024];
    while let Ok(read) = stderr.read(&mut buffer)
        && read > 0
    {
        let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
        kept.extend_from_slice(&buffer[..read]);
        let over = kept.len().saturating_sub(STDERR_TAIL);
        kept.drain(..over);
    }
}

/// Why a process died, judged by its exit status and the end of its standard error.
fn death(status: ExitStatus, stderr: &str) -> WorkerDeath {
    let first_line = stderr.lines().map(str::trim).find(|line| !line.is_empty()).unwrap_or_default();
    let first_line = if first_line.is_empty() { String::new() } else { format!(": {first_line}") };
    // Messages of Rust's runtime when an allocation fails or a thread's stack cannot be allocated.
    let memory = ["memory allocation of", "Cannot allocate memory", "failed to spawn thread"];
    if memory.iter().any(|sign| stderr.contains(sign)) {
        return WorkerDeath::Memory(format!("the run exceeded its memory limit{first_line}"));
    }
    #[cfg(unix)]
    if std::os::unix::process::ExitStatusExt::signal(&status) == Some(9) {
        return WorkerDeath::Memory(
            "the process of the run was killed, probably by the system because memory was short".into(),
        );
    }
    WorkerDeath::Other(format!("the process of the run ended with {status}{first_line}"))
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;
    use crate::{
        scenario::values::Seed,
        search::fuzz::{DrawOptions, draw},
    };

    fn slot(script: &str) -> WorkerSlot {
        WorkerSlot::new(WorkerCommand { program: "/bin/sh".into(), args: vec!["-c".into(), script.into()] })
    }

    fn question() -> WorkerRequest {
        WorkerRequest::Try(Box::new(draw(1, DrawOptions::default())), Seed(1), false)
    }

    fn ask(script: &str) -> WorkerReply {
        slot(script).ask(&question(), Duration::from_millis(1_500), &|| true)
    }

    #[test]
    fn a_process_handles_several_requests() {
        let mut slot = slot(r#"while read line; do echo "{\"refused\":\"$$\"}"; done"#);
        let mut asked = || match slot.ask(&question(), Duration::from_secs(20), &|| true) {
            WorkerReply::Response(WorkerResponse::Refused(process)) => process,
            reply => panic!("{reply:?}"),
        };
        assert_eq!(asked(), asked());
    }

    #[test]
    fn a_process_without_a_response_is_killed() {
        let began = Instant::now();
        let reply = ask("exec sleep 30");
        assert!(matches!(reply, WorkerReply::TooLong), "{reply:?}");
        assert!(began.elapsed() < Duration::from_secs(20));
    }

    #[test]
    fn an_interruption_ends_the_wait() {
        let reply = slot("exec sleep 30").ask(&question(), Duration::from_secs(60), &|| false);
        assert!(matches!(reply, WorkerReply::Interrupted), "{reply:?}");
    }

    #[test]
    fn the_reason_for_a_death_is_recognized() {
        let died = |script: &str| match ask(script) {
            WorkerReply::Died(death) => death,
            reply => panic!("{script}: {reply:?}"),
        };
        let memory = died("read line; echo 'memory allocation of 8 bytes failed' >&2; kill -ABRT $$");
        assert!(
            matches!(&memory, WorkerDeath::Memory(why) if why.contains("allocation of 8 bytes")),
            "unexpected output: {memory:?}"
        );
        let killed = died("read line; kill -KILL $$");
        assert!(matches!(killed, WorkerDeath::Memory(_)), "{killed:?}");
        let other = died("read line; echo 'thread has overflowed its stack' >&2; exit 7");
        assert!(
            matches!(&other, WorkerDeath::Other(why) if why.contains("overflowed")),
            "unexpected output: {other:?}"
        );
    }

    #[test]
    fn invalid_responses_and_missing_programs_are_reported() {
        assert!(matches!(ask("read line; echo hello; sleep 5"), WorkerReply::Broken(_)));
        let missing = WorkerCommand { program: "/no/such/program".into(), args: Vec::new() };
        let reply = WorkerSlot::new(missing).ask(&question(), Duration::from_secs(1), &|| true);
        assert!(
            matches!(&reply, WorkerReply::Broken(why) if why.contains("/no/such/program")),
            "unexpected output: {reply:?}"
        );
    }
}
