//! Checks configurations: does Kafka have these keys, and does it accept these values?

use trial_model::config::{
    BrokenOrder, BrokenSum, BrokerConfig, ConfigError, ConfigKey, ConsumerConfig, ControllerConfig, KeyOwner,
    KeySupport, ProducerConfig, SecurityConfig, TopicConfig, ZooKeeperConfig,
};

use super::{Checker, Problem};
use crate::scenario::{
    file::{Config, Topology},
    text::JsonLocation,
};

/// The longest string in Kafka's protocol, in bytes.
pub const LONGEST_NAME: usize = i16::MAX as usize;

/// A configuration of Kafka: of brokers, controllers, topics, producers or consumers.
pub trait Configured: Default {
    /// Its keys.
    const KEYS: &'static [ConfigKey];
    /// The owner of this configuration, as messages name it: "a broker".
    const WHAT: &'static str;
    /// The same for Kafka.
    const OWNER: KeyOwner;
    /// Sets one key.
    fn set(&mut self, key: &str, text: &str) -> Result<(), ConfigError>;
    /// The pairs of values that Kafka rejects together.
    fn broken_orders(&self) -> Vec<BrokenOrder>;
    /// The values that are below the sum of two others.
    fn broken_sums(&self) -> Vec<BrokenSum>;
}

macro_rules! configured {
    ($($name:ident = $what:literal, $owner:ident;)*) => { $(
        impl Configured for $name {
            const KEYS: &'static [ConfigKey] = $name::KEYS;
            const WHAT: &'static str = $what;
            const OWNER: KeyOwner = KeyOwner::$owner;
            fn set(&mut self, key: &str, text: &str) -> Result<(), ConfigError> {
                $name::set(self, key, text)
            }
            fn broken_orders(&self) -> Vec<BrokenOrder> {
                $name::broken_orders(self)
            }
            fn broken_sums(&self) -> Vec<BrokenSum> {
                $name::broken_sums(self)
            }
        }
    )* };
}

configured! {
    BrokerConfig = "a broker", Server;
    ControllerConfig = "a controller", Server;
    TopicConfig = "a topic", Topic;
    ProducerConfig = "a producer", Producer;
    ConsumerConfig = "a consumer", Consumer;
    SecurityConfig = "`security`", Server;
    ZooKeeperConfig = "a server of ZooKeeper", Server;
}

/// Reports every unknown key and every invalid value of `config`. Returns `onto` with the valid values set.
pub fn check<C: Configured>(it: &mut Checker<'_>, config: &Config, at: JsonLocation<'_>, mut onto: C) -> C {
    for (key, setting) in config {
        if setting.0.len() > LONGEST_NAME {
            let title = format!("the value of `{key}` is too long");
            it.report_at(at.key(key), title, format!("at most {LONGEST_NAME} bytes"));
            continue;
        }
        match onto.set(key, &setting.0) {
            Ok(()) => {}
            Err(ConfigError::UnknownKey) => it.report(unknown_key::<C>(it, key, at.key(key))),
            Err(ConfigError::BadValue { expected }) => {
                let title = format!("`{key}` cannot be `{}`", shortened(&setting.0));
                let is_too_large = setting.0.parse::<u128>().is_ok_and(|number| number > i64::MAX as u128);
                let most = if is_too_large { format!(", at most {}", i64::MAX) } else { String::new() };
                it.report_at(at.key(key), title, format!("expected {expected}{most}"));
            }
        }
    }
    onto
}

/// A value as a message repeats it: the beginning of a long one.
fn shortened(value: &str) -> String {
    match value.char_indices().nth(60) {
        Some((end, _)) => format!("{}…", &value[..end]),
        None => value.into(),
    }
}

/// Whether a value of the servers' configurations is too long to be read. [`servers`] reports it.
pub fn has_too_long_value(topology: &Topology) -> bool {
    let configs = topology.node_config.values().chain([&topology.broker_config, &topology.controller_config]);
    configs.flat_map(Config::values).any(|setting| setting.0.len() > LONGEST_NAME)
}

/// The problem of a key that this configuration does not have here. It says whether Kafka has it.
fn unknown_key<C: Configured>(it: &Checker<'_>, key: &str, at: JsonLocation<'_>) -> Problem {
    let is_of_security = C::WHAT == SecurityConfig::WHAT;
    if !is_of_security && SecurityConfig::KEYS.iter().any(|it| it.name == key) {
        let problem = Problem::new(format!("`{key}` is a setting of all servers"), at.name(), "not here");
        return problem.with_help("put it into `topology.security.config`".to_string());
    }
    match C::OWNER.support(key) {
        _ if C::WHAT == ZooKeeperConfig::WHAT || is_of_security => {}
        KeySupport::NotSimulated => {
            let title = format!("Trial does not simulate `{key}`");
            return Problem::new(title, at.name(), "Kafka has this key; leave it out here");
        }
        KeySupport::Former => {
            let title = format!("Kafka 4.3 has no configuration key `{key}`");
            return Problem::new(title, at.name(), "only earlier versions had it; leave it out");
        }
        KeySupport::Simulated | KeySupport::Unknown => {}
    }
    let title = format!("{} has no configuration key `{key}`", C::WHAT);
    let near = || it.suggest(key, C::KEYS.iter().map(|key| key.name));
    let help = in_milliseconds(key, C::KEYS).or_else(near).or_else(|| elsewhere(key));
    let help = help.or_else(|| Some("`trial list config` shows all keys".into()));
    Problem::new(title, at.name(), "unknown key").with_help(help)
}

/// Advice for a time in another unit, or with the name that it has on brokers: `retention.ms` for `retention.hours` and
/// for `log.retention.ms`.
fn in_milliseconds(key: &str, keys: &[ConfigKey]) -> Option<String> {
    let (stem, unit) = key.strip_prefix("log.").unwrap_or(key).rsplit_once('.')?;
    let is_time = ["ms", "seconds", "minutes", "hours", "days"].contains(&unit);
    let right = keys.iter().filter(|_| is_time).find(|known| known.name.strip_suffix(".ms") == Some(stem))?;
    Some(format!("did you mean `{}`?", right.name))
}

/// Reports the values of `config` that Kafka refuses together. An order that only gets a
/// [note](crate::scenario::notes) is left out.
pub fn relations(it: &mut Checker<'_>, given: &Config, at: JsonLocation<'_>, config: &impl Configured) {
    for order in config.broken_orders().into_iter().filter(|order| order.noted.is_none()) {
        broken_order(it, given, at, order);
    }
    for BrokenSum { key, parts: [first, second], least } in config.broken_sums() {
        let title = format!("{key} must be at least {first} + {second}");
        let set = [key, second, first].into_iter().find(|key| at.key(key).exists()).unwrap_or(key);
        it.report(Problem::new(title, at.key(set).bytes(), format!("needs {key} ≥ {least}")));
    }
}

/// [`check`], and then [`relations`].
pub fn check_with_relations<C: Configured>(
    it: &mut Checker<'_>,
    given: &Config,
    at: JsonLocation<'_>,
    onto: C,
) -> C {
    let config = check(it, given, at, onto);
    relations(it, given, at, &config);
    config
}

/// Reports two values in the wrong order. Reports nothing if neither key is `given`, by the file or by `--set`.
pub fn broken_order(it: &mut Checker<'_>, given: &Config, at: JsonLocation<'_>, order: BrokenOrder) {
    let (own, other) = match order {
        BrokenOrder { smaller, larger, .. } if given.contains_key(larger.key) => (larger, smaller),
        BrokenOrder { smaller, larger, .. } if given.contains_key(smaller.key) => (smaller, larger),
        _ => return,
    };
    let title = format!("`{}` {} `{}`", order.smaller.key, order.demand(), order.larger.key);
    let problem = Problem::new(title, at.key(own.key).bytes(), format!("`{}` is {}", other.key, other.value));
    let context = at.key(other.key);
    it.report(if context.exists() { problem.with_context(context.bytes(), "set here") } else { problem });
}

/// Advice for a key that belongs to another configuration.
fn elsewhere(key: &str) -> Option<String> {
    let has = |keys: &[ConfigKey]| keys.iter().any(|known| known.name == key);
    let owner = if has(TopicConfig::KEYS) {
        "a topic's `config`"
    } else if has(ControllerConfig::KEYS) {
        "`controller_config`"
    } else if has(BrokerConfig::KEYS) {
        "`broker_config`"
    } else if has(ProducerConfig::KEYS) {
        "a producer's `config`"
    } else if has(ConsumerConfig::KEYS) {
        "a consumer's `config`"
    } else if has(ZooKeeperConfig::KEYS) {
        "`zookeeper_config`"
    } else {
        return None;
    };
    Some(format!("it belongs in {owner}"))
}

/// Checks the configurations of all brokers, all controllers and single nodes. Returns the configuration that all
/// brokers share.
pub fn servers(it: &mut Checker<'_>, topology: &Topology, at: JsonLocation<'_>) -> BrokerConfig {
    let broker =
        check_with_relations(it, &topology.broker_config, at.key("broker_config"), BrokerConfig::default());
    check_with_relations(
        it,
        &topology.controller_config,
        at.key("controller_config"),
        ControllerConfig::default(),
    );
    check_with_relations(
        it,
        &topology.zookeeper_config,
        at.key("zookeeper_config"),
        ZooKeeperConfig::default(),
    );
    for (node, config) in &topology.node_config {
        let here = at.key("node_config").key(node);
        let number = |prefix: &str| node.strip_prefix(prefix).and_then(|nth| nth.parse::<u32>().ok());
        if number("broker-").is_some_and(|nth| (1..=topology.brokers).contains(&nth)) {
            let own = check_with_relations(it, config, here, broker.clone());
            super::topology::internal_topics(it, &own, here);
        } else if number("controller-").is_some_and(|nth| (1..=topology.voter_count()).contains(&nth)) {
            check_with_relations(it, config, here, ControllerConfig::default());
        } else if number("zookeeper-").is_some_and(|nth| (1..=topology.voter_count()).contains(&nth)) {
            check_with_relations(it, config, here, ZooKeeperConfig::default());
        } else {
            let help = it.suggest(node, it.index.nodes());
            let problem = Problem::new(
                format!("there is no broker or controller `{node}`"),
                here.name(),
                "unknown node",
            );
            it.report(problem.with_help(help));
        }
    }
    broker
}
