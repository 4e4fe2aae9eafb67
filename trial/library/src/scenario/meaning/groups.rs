//! Checks consumers in groups: their subscription, sessions and commits.

use trial_model::{
    client::pattern::Pattern,
    config::{ConsumerConfig, GroupProtocolChoice},
};

use super::{Checker, Problem, config::LONGEST_NAME};
use crate::scenario::{
    file::{CommitPolicy, Config, Consumer},
    text::JsonLocation,
};

/// The fields that only group members may have.
const MEMBER_FIELDS: [&str; 5] = ["topics", "pattern", "instance", "per_record", "commits"];

pub fn check(it: &mut Checker<'_>, consumer: &Consumer, at: JsonLocation<'_>) {
    keys(it, consumer, at);
    if consumer.group.is_none() {
        for field in MEMBER_FIELDS {
            if at.key(field).exists() {
                let title = format!("only group members have `{field}`");
                it.report(Problem::new(title, at.key(field).name(), "needs `group`"));
            }
        }
        return;
    }
    match consumer.group.as_deref().map_or(0, str::len) {
        0 => it.report_at(at.key("group"), "the name of the group is empty", "expected a name"),
        1..=LONGEST_NAME => {}
        _ => it.report_at(
            at.key("group"),
            "the name of the group is too long for Kafka's protocol",
            format!("at most {LONGEST_NAME} bytes"),
        ),
    }
    instance(it, consumer, at);
    subscription(it, consumer, at);
    sessions(it, consumer, at);
}

/// Reports a `group.instance.id` that Kafka refuses. Each process has its own, such as `till-2`.
fn instance(it: &mut Checker<'_>, consumer: &Consumer, at: JsonLocation<'_>) {
    let Some(instance) = &consumer.instance else { return };
    let letter = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let numbered = if consumer.count > 1 { consumer.count.to_string().len() + 1 } else { 0 };
    if instance.is_empty()
        || instance.len() + numbered > 249
        || !instance.chars().all(letter)
        || (numbered == 0 && matches!(instance.as_str(), "." | ".."))
    {
        let title = format!("`{instance}` cannot be a `group.instance.id`");
        it.report_at(at.key("instance"), title, "1 to 249 letters, digits, `.`, `_`, `-`");
    }
}

/// Reports a step that only group members can take.
pub fn needs_group(it: &mut Checker<'_>, consumer: &Consumer, at: JsonLocation<'_>) {
    if consumer.group.is_none() {
        let title = format!("`{}` is not in a group", consumer.name);
        it.report(Problem::new(title, at.bytes(), "needs `group`"));
    }
}

/// Reports keys in `config` that must be set with a field of the consumer, and an `enable.auto.commit` that contradicts
/// the consumer's other settings.
fn keys(it: &mut Checker<'_>, consumer: &Consumer, at: JsonLocation<'_>) {
    for (key, field) in [("group.id", "group"), ("group.instance.id", "instance")] {
        if consumer.config.contains_key(key) {
            let problem = Problem::new(
                format!("set `{key}` with the field `{field}`, not in `config`"),
                at.key("config").key(key).name(),
                "remove it here",
            );
            it.report(problem.with_help(Some(format!("write `\"{field}\"` next to `\"name\"`"))));
        }
    }
    let auto = consumer.config.get("enable.auto.commit");
    let auto = auto.map(|setting| setting.0.trim().eq_ignore_ascii_case("true"));
    let by_itself = consumer.commits.is_none_or(|policy| policy == CommitPolicy::Auto);
    if auto.is_some_and(|auto| auto != by_itself) && consumer.group.is_some() {
        let here = at.key("config").key("enable.auto.commit");
        let problem = Problem::new("`enable.auto.commit` contradicts `commits`", here.bytes(), "set here");
        it.report(problem.with_context(at.key("commits").bytes(), "and here"));
    }
    if auto == Some(true) && consumer.group.is_none() {
        let here = at.key("config").key("enable.auto.commit");
        it.report(Problem::new(
            "a consumer without a group cannot commit offsets",
            here.name(),
            "needs `group`",
        ));
    }
}

/// Reports a subscription that is missing, given twice or unknown.
fn subscription(it: &mut Checker<'_>, consumer: &Consumer, at: JsonLocation<'_>) {
    let name = &consumer.name;
    let title = format!("`{name}` cannot read: ");
    if consumer.partitions.is_some() {
        let problem = Problem::new(
            format!("`{name}` gets its partitions from its group"),
            at.key("partitions").name(),
            "remove it",
        );
        return it.report(problem.with_context(at.key("group").bytes(), "its group"));
    }
    let subscriptions = [consumer.topic.is_some(), !consumer.topics.is_empty(), consumer.pattern.is_some()];
    match subscriptions.iter().filter(|given| **given).count() {
        0 => {
            let problem = Problem::new(
                format!("`{name}` reads nothing"),
                at.own_key("name"),
                "needs `topic`, `topics` or `pattern`",
            );
            it.report(problem);
        }
        1 => {}
        _ => it.report_at(
            at,
            format!("`{name}` has more than one subscription"),
            "use only one of `topic`, `topics` and `pattern`",
        ),
    }
    if let Some(pattern) = &consumer.pattern
        && !Pattern(pattern.as_str().into()).is_valid()
    {
        let title = format!("{title}`{pattern}` is not a regular expression");
        it.report_at(at.key("pattern"), title, "expected the RE2 syntax that Kafka's brokers use");
    }
    if let Some(topic) = &consumer.topic {
        it.needs_topic(topic, at.key("topic"), &title);
    }
    for (i, topic) in consumer.topics.iter().enumerate() {
        it.needs_topic(topic, at.key("topics").nth(i), &title);
    }
}

/// The keys that Kafka refuses with `group.protocol=consumer`. In that protocol the coordinator sets the intervals and
/// computes the assignment.
const CLASSIC_KEYS: [&str; 3] =
    ["session.timeout.ms", "heartbeat.interval.ms", "partition.assignment.strategy"];

/// Reports keys that do not fit the member's group protocol. In classic groups, also reports a session timeout that
/// ends before the first heartbeat.
fn sessions(it: &mut Checker<'_>, consumer: &Consumer, at: JsonLocation<'_>) {
    let mut own = ConsumerConfig::default();
    set(&consumer.config, |key, text| drop(own.set(key, text)));
    if own.group_protocol == GroupProtocolChoice::ZooKeeper {
        return super::zookeeper::member(it, consumer, at);
    }
    if own.group_protocol == GroupProtocolChoice::Consumer {
        for key in CLASSIC_KEYS {
            let here = at.key("config").key(key);
            if consumer.config.contains_key(key) {
                let title = format!("`{key}` cannot be set with group.protocol=consumer");
                let problem = Problem::new(title, here.name(), "remove it");
                it.report(problem.with_context(at.key("config").key("group.protocol").bytes(), "set here"));
            }
        }
        return;
    }
    let assignor = at.key("config").key("group.remote.assignor");
    if assignor.exists() {
        let title = "`group.remote.assignor` needs group.protocol=consumer";
        it.report(Problem::new(
            title,
            assignor.name(),
            "in a classic group a member computes the assignment",
        ));
    }
    for order in own.broken_orders() {
        let (smaller, larger, config) = (order.smaller.key, order.larger.key, at.key("config"));
        if smaller != "heartbeat.interval.ms" {
            super::config::broken_order(it, &consumer.config, config, order);
            continue;
        }
        let set = [smaller, larger].into_iter().map(|key| config.key(key)).find(|here| here.exists());
        it.report(Problem::new(
            format!("the session of `{}` ends before its first heartbeat", consumer.name),
            set.map_or_else(|| at.own_key("name"), |here| here.bytes()),
            format!("{smaller} {} {larger}", order.demand()),
        ));
    }
}

fn set(config: &Config, mut each: impl FnMut(&str, &str)) {
    for (key, setting) in config {
        each(key, &setting.0);
    }
}
