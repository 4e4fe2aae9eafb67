//! Every key of the Compose specification: the shape of its value, and what the import does with it.
//!
//! `tests/compose/compare` records the keys that Compose knows, and a test compares them with these tables.

use Shape::{Any, Either, Flag, Keys, List, Map, Named, Null, Number, Text, Word};

/// What a value may be.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    Text,
    /// A number, or a text such as `512m`.
    Number,
    /// A boolean, or a text such as `yes`.
    Flag,
    Null,
    Any,
    /// One of these words.
    Word(&'static str),
    List(&'static Shape),
    /// A map with these keys, and with extensions: keys that begin with `x-`.
    Keys(&'static [KeyRow]),
    /// A map with any keys.
    Map(&'static Shape),
    /// A map whose keys name services or resources.
    Named(&'static Shape),
    Either(&'static [Shape]),
}

/// What the import does with a key.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Treatment {
    Read,
    /// It changes nothing that a program of a run sees. The manual has the reason.
    Harmless(&'static str),
    /// It is not read, and gets a note.
    Reported,
    /// It lies inside a key that is harmless or reported.
    Inner,
}

/// Keys that are alike.
pub(super) struct KeyRow {
    /// With spaces between them. A required key ends with `!`.
    names: &'static str,
    pub(super) shape: Shape,
    pub(super) treatment: Treatment,
}

impl KeyRow {
    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.names.split(' ').map(|name| name.trim_end_matches('!'))
    }

    pub(super) fn required(&self) -> impl Iterator<Item = &'static str> + use<> {
        self.names.split(' ').filter_map(|name| name.strip_suffix('!'))
    }
}

pub(super) fn row_of(rows: &'static [KeyRow], key: &str) -> Option<&'static KeyRow> {
    rows.iter().find(|row| row.names().any(|name| name == key))
}

const fn read(names: &'static str, shape: Shape) -> KeyRow {
    KeyRow { names, shape, treatment: Treatment::Read }
}

const fn harmless(names: &'static str, shape: Shape, reason: &'static str) -> KeyRow {
    KeyRow { names, shape, treatment: Treatment::Harmless(reason) }
}

const fn reported(names: &'static str, shape: Shape) -> KeyRow {
    KeyRow { names, shape, treatment: Treatment::Reported }
}

const fn inner(names: &'static str, shape: Shape) -> KeyRow {
    KeyRow { names, shape, treatment: Treatment::Inner }
}

const LABEL: &str = "They only describe or name something.";
const OF_COMMANDS: &str = "They steer Compose's own commands and logs.";
const OF_BUILDS: &str = "They steer how an image is built or pulled, and Trial does neither.";
const OF_SWARM: &str = "They are for Swarm or Windows.";
const OF_HOSTS: &str = "They share out a real host. Each simulated program has a machine of its own.";
const OF_NETWORKS: &str = "They set up a real network. The services share one simulated network.";
const OF_MOUNTS: &str = "They set up a mount on a real host.";

const TEXTS: Shape = List(&Text);
const TEXT_OR_LIST: Shape = Either(&[Text, TEXTS]);
const COMMAND: Shape = Either(&[Text, TEXTS, Null]);
const PAIRS: Shape = Either(&[Map(&Either(&[Number, Flag, Null])), TEXTS]);
const OPTIONS: Shape = Map(&Number);
const HOSTS: Shape = Either(&[Map(&TEXT_OR_LIST), TEXTS]);
const ULIMITS: Shape = Map(&Either(&[Number, Keys(&[inner("hard! soft!", Number)])]));
const EXTERNAL: Shape = Either(&[Flag, Keys(&[inner("name", Text)])]);
const FILES: Shape = List(&Either(&[
    Text,
    Keys(&[read("source target", Text), reported("uid gid", Text), reported("mode", Number)]),
]));
const DEVICES: Shape = List(&Keys(&[
    inner("capabilities device_ids", TEXTS),
    inner("count", Number),
    inner("driver", Text),
    inner("options", PAIRS),
]));
const HOOK: Shape = Keys(&[
    inner("command!", COMMAND),
    inner("user working_dir", Text),
    inner("privileged", Flag),
    inner("environment", PAIRS),
]);

pub(super) const PROJECT: Shape = Keys(&[
    read("name", Text),
    read("include", List(&INCLUDE)),
    read("services", Named(&Keys(SERVICE))),
    read("volumes", Named(&VOLUME)),
    read("configs", Named(&CONFIG)),
    read("secrets", Named(&SECRET)),
    harmless("version", Text, LABEL),
    harmless("networks", Map(&NETWORK), OF_NETWORKS),
    reported("models", Map(&MODEL)),
    reported("jobs", Any),
]);

pub(super) const INCLUDE: Shape =
    Either(&[Text, Keys(&[read("path env_file", TEXT_OR_LIST), read("project_directory", Text)])]);

pub(super) const EXTENDS: Shape = Either(&[Text, Keys(&[read("service! file", Text)])]);

pub(super) const SERVICE: &[KeyRow] = &[
    read("image container_name hostname network_mode restart stop_grace_period stop_signal", Text),
    read("user working_dir", Text),
    read("command entrypoint", COMMAND),
    read("environment", PAIRS),
    read("env_file", Either(&[Text, List(&ENV_FILE)])),
    read("build", Either(&[Text, Keys(BUILD)])),
    read("configs secrets", FILES),
    read("depends_on", Either(&[TEXTS, Named(&Keys(DEPENDENCY))])),
    read("deploy", Either(&[Keys(DEPLOY), Null])),
    read("expose", List(&Number)),
    read("extends", EXTENDS),
    read("healthcheck", Keys(HEALTHCHECK)),
    read("init", Flag),
    read("links profiles", TEXTS),
    read("mem_limit scale", Number),
    read("networks", Either(&[TEXTS, Named(&Either(&[Keys(ATTACHMENT), Null]))])),
    read("ports", List(&Either(&[Number, Keys(PORT)]))),
    read("pre_start", List(&Keys(PRE_START))),
    read("tmpfs", TEXT_OR_LIST),
    read("volumes", List(&Either(&[Text, Keys(MOUNT)]))),
    harmless("annotations labels", PAIRS, LABEL),
    harmless("label_file", TEXT_OR_LIST, LABEL),
    harmless("attach", Flag, OF_COMMANDS),
    harmless("develop", Either(&[Keys(&[inner("watch", List(&Keys(WATCH)))]), Null]), OF_COMMANDS),
    harmless("logging", Keys(LOGGING), OF_COMMANDS),
    harmless("platform pull_policy pull_refresh_after", Text, OF_BUILDS),
    harmless("credential_spec", Keys(&[inner("config file registry", Text)]), OF_SWARM),
    harmless("isolation", Text, OF_SWARM),
    harmless("cpu_count cpu_percent", Number, OF_SWARM),
    harmless("cgroup", Word("host private"), OF_HOSTS),
    harmless("cgroup_parent", Text, OF_HOSTS),
    harmless("cpu_shares mem_reservation mem_swappiness oom_score_adj", Number, OF_HOSTS),
    reported("cap_add cap_drop device_cgroup_rules dns_opt external_links security_opt volumes_from", TEXTS),
    reported("cpus cpu_period cpu_quota cpu_rt_period cpu_rt_runtime", Number),
    reported("memswap_limit pids_limit shm_size", Number),
    reported("cpuset domainname ipc mac_address runtime userns_mode uts", Text),
    reported("oom_kill_disable privileged read_only stdin_open tty use_api_socket", Flag),
    reported("dns dns_search", TEXT_OR_LIST),
    reported("blkio_config", Keys(BLKIO)),
    reported("devices", List(&Either(&[Text, Keys(&[inner("source! target permissions", Text)])]))),
    reported("extra_hosts", HOSTS),
    reported("gpus", Either(&[Word("all"), DEVICES])),
    reported("group_add", List(&Number)),
    reported("models", Either(&[TEXTS, Map(&MODEL_USE)])),
    reported("pid", Either(&[Text, Null])),
    reported("post_start pre_stop", List(&HOOK)),
    reported("provider", Keys(&[inner("type!", Text), inner("options", Map(&Any))])),
    reported("storage_opt", Map(&Any)),
    reported("sysctls", PAIRS),
    reported("ulimits", ULIMITS),
    reported("umask", Either(&[Number, Null])),
];

const ENV_FILE: Shape = Either(&[Text, Keys(&[read("path! format", Text), read("required", Flag)])]);

const BUILD: &[KeyRow] = &[
    read("context dockerfile dockerfile_inline target", Text),
    read("args", PAIRS),
    harmless("cache_from cache_to entitlements platforms tags", TEXTS, OF_BUILDS),
    harmless("no_cache privileged provenance pull sbom", Flag, OF_BUILDS),
    harmless("isolation network", Text, OF_BUILDS),
    harmless("labels ssh", PAIRS, OF_BUILDS),
    harmless("extra_hosts", HOSTS, OF_BUILDS),
    harmless("no_cache_filter", TEXT_OR_LIST, OF_BUILDS),
    harmless("secrets", FILES, OF_BUILDS),
    harmless("shm_size", Number, OF_BUILDS),
    harmless("ulimits", ULIMITS, OF_BUILDS),
    reported("additional_contexts", PAIRS),
];

const DEPENDENCY: &[KeyRow] = &[
    read("condition!", Word("service_started service_healthy service_completed_successfully")),
    read("required", Flag),
    harmless("restart", Flag, OF_COMMANDS),
];

const DEPLOY: &[KeyRow] = &[
    read("replicas", Number),
    read("resources", Keys(&[read("limits", Keys(LIMITS)), read("reservations", Keys(RESERVATIONS))])),
    read("restart_policy", Keys(RESTART_POLICY)),
    harmless("labels", PAIRS, OF_SWARM),
    harmless("endpoint_mode mode", Text, OF_SWARM),
    harmless("placement", Keys(PLACEMENT), OF_SWARM),
    harmless("rollback_config update_config", Keys(ROLLOUT), OF_SWARM),
];

const LIMITS: &[KeyRow] = &[read("memory", Text), reported("cpus pids", Number)];

const RESERVATIONS: &[KeyRow] = &[
    harmless("cpus", Number, OF_HOSTS),
    harmless("memory", Text, OF_HOSTS),
    harmless("generic_resources", List(&Keys(&[inner("discrete_resource_spec", RESOURCE)])), OF_SWARM),
    reported("devices", DEVICES),
];

const RESOURCE: Shape = Keys(&[inner("kind", Text), inner("value", Number)]);

const RESTART_POLICY: &[KeyRow] =
    &[read("condition", Text), read("max_attempts", Number), harmless("delay window", Text, OF_SWARM)];

const PLACEMENT: &[KeyRow] = &[
    inner("constraints", TEXTS),
    inner("preferences", List(&Keys(&[inner("spread", Text)]))),
    inner("max_replicas_per_node", Number),
];

const ROLLOUT: &[KeyRow] = &[
    inner("parallelism max_failure_ratio", Number),
    inner("delay failure_action monitor", Text),
    inner("order", Word("start-first stop-first")),
];

const HEALTHCHECK: &[KeyRow] = &[
    read("test", TEXT_OR_LIST),
    read("interval timeout start_period start_interval", Text),
    read("retries", Number),
    read("disable", Flag),
];

/// A service's entry for one of its networks.
const ATTACHMENT: &[KeyRow] = &[
    read("aliases", TEXTS),
    harmless("driver_opts", OPTIONS, OF_NETWORKS),
    harmless("gw_priority priority", Number, OF_NETWORKS),
    reported("interface_name ipv4_address ipv6_address mac_address", Text),
    reported("link_local_ips", TEXTS),
    reported("use_service_name_alias", Any),
];

const PORT: &[KeyRow] = &[
    read("target published", Number),
    read("protocol", Text),
    harmless("app_protocol name", Text, LABEL),
    harmless("host_ip mode", Text, OF_NETWORKS),
];

const PRE_START: &[KeyRow] = &[
    read("command", COMMAND),
    read("image user working_dir", Text),
    read("environment", PAIRS),
    reported("per_replica privileged", Flag),
    // Later releases than 5.5 take all keys of a container.
    reported(
        "annotations blkio_config cap_add cap_drop cgroup cgroup_parent configs cpu_count cpu_percent cpu_period \
         cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset credential_spec device_cgroup_rules devices \
         dns dns_opt dns_search domainname entrypoint env_file extra_hosts gpus group_add hostname init ipc isolation \
         label_file labels logging mac_address mem_limit mem_reservation mem_swappiness memswap_limit models \
         network_mode networks oom_kill_disable oom_score_adj pid pids_limit platform pull_policy pull_refresh_after \
         read_only runtime secrets security_opt shm_size stop_grace_period stop_signal storage_opt sysctls tmpfs \
         ulimits umask use_api_socket userns_mode uts volumes volumes_from",
        Any,
    ),
];

/// An entry of a service's `volumes`.
const MOUNT: &[KeyRow] = &[
    read("type!", Word("bind volume tmpfs cluster npipe image")),
    read("source target", Text),
    read("read_only", Flag),
    read(
        "volume",
        Keys(&[read("subpath", Text), harmless("labels", PAIRS, LABEL), reported("nocopy", Flag)]),
    ),
    read("tmpfs", Keys(&[read("size", Number), reported("mode", Number)])),
    harmless("consistency", Text, OF_MOUNTS),
    harmless("bind", Keys(BIND), OF_MOUNTS),
    reported("image", Keys(&[inner("subpath", Text)])),
];

const BIND: &[KeyRow] = &[
    inner("propagation", Text),
    inner("create_host_path", Flag),
    inner("recursive", Word("enabled disabled writable readonly")),
    inner("selinux", Word("z Z")),
];

const WATCH: &[KeyRow] = &[
    inner("path! target", Text),
    inner("action!", Word("rebuild sync restart sync+restart sync+exec")),
    inner("ignore include", TEXT_OR_LIST),
    inner("exec", HOOK),
    inner("initial_sync", Flag),
];

const LOGGING: &[KeyRow] = &[inner("driver", Text), inner("options", Map(&Either(&[Number, Null])))];

const BLKIO: &[KeyRow] = &[
    inner(
        "device_read_bps device_read_iops device_write_bps device_write_iops",
        List(&Keys(&[inner("path", Text), inner("rate", Number)])),
    ),
    inner("weight", Number),
    inner("weight_device", List(&Keys(&[inner("path", Text), inner("weight", Number)]))),
];

const MODEL_USE: Shape = Either(&[Keys(&[inner("endpoint_var model_var", Text)]), Null]);

const MODEL: Shape =
    Keys(&[inner("name model!", Text), inner("context_size", Number), inner("runtime_flags", TEXTS)]);

pub(super) const VOLUME: Shape = Either(&[
    Keys(&[
        read("name driver", Text),
        read("driver_opts", OPTIONS),
        harmless("labels", PAIRS, LABEL),
        reported("external", EXTERNAL),
    ]),
    Null,
]);

pub(super) const CONFIG: Shape = Keys(&[
    read("file environment content", Text),
    read("external", EXTERNAL),
    harmless("name", Text, LABEL),
    harmless("labels", PAIRS, LABEL),
    reported("template_driver", Text),
]);

pub(super) const SECRET: Shape = Keys(&[
    read("file environment", Text),
    read("external", EXTERNAL),
    harmless("name", Text, LABEL),
    harmless("labels", PAIRS, LABEL),
    reported("driver template_driver", Text),
    reported("driver_opts", OPTIONS),
]);

const NETWORK: Shape = Either(&[
    Keys(&[
        inner("name driver", Text),
        inner("driver_opts", OPTIONS),
        inner("attachable enable_ipv4 enable_ipv6 internal", Flag),
        inner("external", EXTERNAL),
        inner("labels", PAIRS),
        inner("ipam", Keys(IPAM)),
    ]),
    Null,
]);

const IPAM: &[KeyRow] = &[
    inner("driver", Text),
    inner("options", Map(&Text)),
    inner(
        "config",
        List(&Keys(&[inner("subnet ip_range gateway", Text), inner("aux_addresses", Map(&Text))])),
    ),
];
