//! The user's own programs in a scenario: what they run, and the folder that their paths count from.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::units::NodeId;

use super::{
    file::{Action, Actor, Client, Fault, Scenario, one},
    node_sets::SetKind,
    readiness::{Dependency, Ready},
    supervision::{RestartPolicy, StopSignal},
    values::{Selector, Size, Span},
};

/// Stands in `folder` for the root of the git repository, so that a repro works in every checkout.
pub const REPOSITORY: &str = "{repository}";

/// An unmodified Linux program with its own Kafka client. It runs under virtual time, on the simulated network.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Program {
    /// Name of the node, and its host name. If `count` is more than one, `app` becomes app-1, app-2 …
    pub name: String,
    /// The command and its arguments, such as `["python", "app.py"]`. `{bootstrap}` stands for the brokers' addresses,
    /// `{name}` for the node's name and `{nth}` for its number, counted from 1. With an `image` it replaces `CMD`, and is optional.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub run: Vec<String>,
    /// A container image as its root file system: a name that your Docker, Podman or skopeo has, or the path of an OCI
    /// layout, a `docker save` archive or a folder. A path begins with `./`, and may end with `:TAG`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// The words before `run`. They replace the image's `ENTRYPOINT` and `CMD`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub entrypoint: Option<Vec<String>>,
    /// Its working directory. Default: the image's `WORKDIR`, or the scenario's folder. A relative path counts from there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workdir: Option<String>,
    /// `USER` or `USER:GROUP` of its image, by name or number. Default: the image's `USER`, or root.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run_as: Option<String>,
    /// Whether each instance has its own copy of the scenario's folder. `verify` sees it as `/trial/disks/NAME`. A program
    /// with `image` or `volumes` always has its own disk. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub own_disk: bool,
    /// Mounts, as in Docker: `NAME:/path` is shared by name, `/path` is one instance's, and `./file:/path` shows a real
    /// file or directory, whose changes go to a copy. `:ro` may follow. Volumes are new for each run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub volumes: Vec<String>,
    /// Directories in memory, such as `["/spool"]`. Each stop of the program empties them. They give it its own disk.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tmpfs: Vec<String>,
    /// Number of instances, each on a machine of its own. Default: 1.
    #[serde(default = "one")]
    pub count: u32,
    /// The most instances that may run together. Those beyond `count` are spares, such as app-2: the fault `add_instance`
    /// starts one, and so may `explore`. Default: `count`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_count: Option<u32>,
    /// The user whose certificate and password it gets, if the cluster has `security`. `{user}` and `{password}` stand for
    /// them, and `{security}` for the folder with its files. Default: `name`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// Its environment variables, with the same placeholders.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// Names of variables that it gets from your environment. Their values stay out of repros.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pass_env: Vec<String>,
    /// A file with more variables, as lines `NAME=VALUE`. Their values stay out of repros. In a command, `{env:NAME}` stands
    /// for one of these or of `pass_env`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub env_file: Option<String>,
    /// Makes it an application on the host of containers, with their published ports: `{ "5432": "db:5432" }`. Other nodes
    /// then also reach what it serves only on localhost.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub localhost: Option<BTreeMap<String, String>>,
    /// More host names by which all programs reach it, such as `["db"]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// The host name of its machine, for all instances. Other programs reach it by that name, too. Default: its node's name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hostname: Option<String>,
    /// Time of the run at which it starts. Default: as soon as the cluster runs.
    #[serde(default)]
    pub from: Span,
    /// Time of the run at which it gets SIGTERM and stays away. Default: after `verify`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Span>,
    /// What shows that it is ready. With `ready`, `after`, `job` or `restart`, the times of load, faults and phases count
    /// from the moment at which all programs are ready.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready: Option<Ready>,
    /// It first starts when these services are ready: jobs have completed, and programs without `ready` have started.
    /// `db:started` waits only for the start, as a plain `depends_on` does.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<Dependency>,
    /// Whether it runs once and must exit with 0, like a migration. The nemesis spares it. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub job: bool,
    /// Whether it starts again after an exit, with Docker's back-off. If this is set, an error exit that it restarts is only
    /// a note, provided that a fault or a starting peer explains it. Default: `"on-failure"`, and `"no"` for a job.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<RestartPolicy>,
    /// Whether it is started again if it dies in a race during startup, as by a second `docker compose up`. A campaign sets
    /// this once it has reported such a race. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retry_start: bool,
    /// The signal that asks it to end. Default: the image's `STOPSIGNAL`, or `"SIGTERM"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop_signal: Option<StopSignal>,
    /// With `false`, its command ignores signals for which it has no handler, as process 1 does in Docker without `--init`.
    /// Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub init: Option<bool>,
    /// The time from the stop signal to SIGKILL. Default: `"30s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop_grace_period: Option<Span>,
    /// Whether it may exit with an error that a fault or a starting peer explains, even without `restart`. `explore` then
    /// also gives it I/O errors. A crash by a signal still fails the run. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub may_fail: bool,
    /// Whether a printed line that begins with `FAIL` fails the run. With `false`, its output is only a log. Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prints_failures: Option<bool>,
    /// The memory limit of its container. Runtimes see it in their cgroup. Above it, the largest process is killed, and the
    /// run fails. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_limit: Option<Size>,
    /// The most real memory that the simulation gives each of its processes. Default: `"4GiB"`, or twice `memory_limit`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory: Option<Size>,
    /// The most real CPU time that it may use without a wait. Default: `"20s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub computes: Option<Span>,
    /// How many CPUs it sees, from 1 to 64. Its threads still run one at a time. Default: 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpus: Option<u32>,
}

/// Judges the result of the programs when they are idle, by `arrives`, a command, or both. It meets no faults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Verify {
    /// A command and its arguments, with the placeholders of a program. The run fails unless its exit code is 0.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub run: Vec<String>,
    /// Where the inputs of built-in clients must arrive. It is checked before `run` starts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub arrives: Vec<super::arrival::Arrives>,
    /// The environment variables of the commands on its machine.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// Names of variables that it gets from your environment. Their values stay out of repros.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pass_env: Vec<String>,
    /// A file with more variables, as for a program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub env_file: Option<String>,
    /// Ports of other nodes that it finds on localhost, as for a program.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub localhost: Option<BTreeMap<String, String>>,
    /// The programs are idle when they have done nothing new for this long. Default: `"10s"`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quiet: Option<Span>,
}

impl Verify {
    /// The name of its node.
    pub const NAME: &str = "verify";
    /// How long it may run.
    pub const PATIENCE: Duration = Duration::from_secs(300);

    /// The same command as a program.
    pub fn program(&self) -> Program {
        Program {
            name: Verify::NAME.into(),
            run: self.run.clone(),
            count: 1,
            max_count: None,
            image: None,
            entrypoint: None,
            workdir: None,
            run_as: None,
            own_disk: false,
            volumes: Vec::new(),
            tmpfs: Vec::new(),
            user: None,
            env: self.env.clone(),
            pass_env: self.pass_env.clone(),
            env_file: self.env_file.clone(),
            localhost: self.localhost.clone(),
            hosts: Vec::new(),
            hostname: None,
            from: Span::default(),
            until: None,
            ready: None,
            after: Vec::new(),
            job: false,
            restart: None,
            retry_start: false,
            stop_signal: None,
            init: None,
            stop_grace_period: None,
            may_fail: false,
            prints_failures: None,
            memory_limit: None,
            memory: None,
            computes: None,
            cpus: None,
        }
    }
}

impl Program {
    /// The limit of `count` and `max_count`. Each instance is at least one real process.
    pub const MOST_INSTANCES: u32 = 100;
}

impl Actor {
    /// The numbers of its spare instances, counted from zero.
    pub fn spares(&self) -> std::ops::Range<u32> {
        let Actor::Program(it) = self else { return 0..0 };
        it.count..it.max_count.unwrap_or(0).min(Program::MOST_INSTANCES)
    }
}

/// The root of the git repository that has this directory.
pub fn repository_of(directory: &Path) -> Option<PathBuf> {
    directory.canonicalize().ok()?.ancestors().find(|it| it.join(".git").exists()).map(Path::to_owned)
}

impl Scenario {
    /// The programs of the workload.
    pub fn programs(&self) -> impl Iterator<Item = &Program> {
        self.workload.iter().filter_map(|actor| match actor {
            Actor::Program(it) => Some(it),
            _ => None,
        })
    }

    /// The instances that only `add_instance` starts. Their nodes follow those of [`Scenario::clients`].
    pub fn spares(&self) -> Vec<Client> {
        let mut last = self.workload.iter().map(Actor::count).fold(0, u32::saturating_add);
        let mut spares = Vec::new();
        for (actor, it) in self.workload.iter().enumerate() {
            for nth in it.spares() {
                last = last.saturating_add(1);
                spares.push(Client { name: it.process(nth), id: NodeId::client(last), actor, nth });
            }
        }
        spares
    }

    /// The clients, and then the spare instances.
    pub fn all_clients(&self) -> Vec<Client> {
        self.clients().into_iter().chain(self.spares()).collect()
    }

    /// Whether a run of the scenario starts commands, or has a node that lives among them.
    pub fn starts_commands(&self) -> bool {
        self.verify.is_some()
            || self.programs().next().is_some()
            || self.workload.iter().any(Actor::is_service)
    }

    /// Whether a selector names a program, or all instances of one.
    pub fn names_program(&self, selector: &Selector) -> bool {
        match selector {
            Selector::Client(name) => self
                .all_clients()
                .iter()
                .any(|it| it.name == *name && matches!(self.workload[it.actor], Actor::Program(_))),
            Selector::Set(SetKind::App, name) => self.programs().any(|it| it.name == *name),
            _ => false,
        }
    }

    /// The faults in which a program's write takes seconds, and for how long such a write can outlast its fault.
    pub fn hanging_writes(&self) -> impl Iterator<Item = (&Fault, Duration)> {
        self.faults.iter().filter_map(|fault| match &fault.act {
            Action::SlowDisk(it) if it.by.max.0 > Duration::from_secs(5) && self.names_program(&it.node) => {
                Some((fault, it.by.max.0))
            }
            _ => None,
        })
    }

    /// Whether the nemesis spares the disks and writes of programs. It does in run directories of the first loader, which
    /// must keep their faults.
    pub fn has_first_nemesis(&self) -> bool {
        self.nemesis_version() == 1
    }

    /// The version of the nemesis for programs. A recorded run keeps its own, and so its faults. Since version 3, no fault
    /// counts printed lines.
    pub fn nemesis_version(&self) -> u32 {
        let Some(build) = self.origin.as_ref().map(|it| &it.build).filter(|it| it.contains_key("binary"))
        else {
            return 3;
        };
        let named = build.get("nemesis").and_then(|it| it.parse().ok());
        named.unwrap_or(if build.contains_key("loader") { 2 } else { 1 })
    }

    /// The real folder that the paths of programs count from.
    pub fn real_folder(&self) -> PathBuf {
        self.folder_from(Path::new("."))
    }

    fn folder_from(&self, directory: &Path) -> PathBuf {
        let folder = self.folder.as_deref().unwrap_or(".");
        match folder
            .strip_prefix(REPOSITORY)
            .zip(repository_of(directory).or_else(|| repository_of(Path::new("."))))
        {
            Some((rest, root)) => root.join(rest.trim_start_matches('/')),
            None => directory.join(folder),
        }
    }

    /// Makes `folder` independent of the place of the scenario's `file`, so that copies and repros find the programs.
    pub fn anchor_folder(&mut self, file: &Path) {
        if !self.starts_commands() && !self.has_input() {
            return;
        }
        let directory = file.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
        let folder = self.folder_from(directory);
        let folder = folder.canonicalize().unwrap_or(folder);
        let inside =
            repository_of(Path::new(".")).and_then(|root| Some(folder.strip_prefix(root).ok()?.to_owned()));
        self.folder = Some(match inside {
            Some(inside) => format!("{REPOSITORY}/{}", inside.to_string_lossy()),
            None => folder.to_string_lossy().into_owned(),
        });
    }
}
