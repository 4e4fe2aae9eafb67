//! Checks the clients: their names, settings and steps.

use std::collections::HashSet;

use trial_model::{
    config::{ConsumerConfig, ProducerConfig},
    producer::MOST_IN_FLIGHT,
};
use trial_sim::scenario::workload::mistakes::{Mistake, PathSegment};

use super::{Checker, Problem, config, groups, operations, processors, transactions};
use crate::scenario::{
    file::{Acks, Actor, Consumer, ConsumerAction, Producer},
    text::JsonLocation,
    values::{PartitionName, Selector, Span},
};

/// The largest number of processes of one actor.
pub const PROCESSES: u32 = Actor::MAX_COUNT;
/// The largest number of all clients' processes. The next ids are those of the clients that every run has.
const ALL_PROCESSES: u64 = 9_000;

pub fn check(it: &mut Checker<'_>) {
    let scenario = it.scenario;
    // A failover brings the clients of both clusters together.
    let moving =
        scenario.second_cluster.iter().filter(|it| it.failover.is_some()).flat_map(|it| &it.workload);
    let all: u64 =
        scenario.workload.iter().chain(moving).map(|it| u64::from(it.count().min(PROCESSES))).sum();
    if all > ALL_PROCESSES {
        let title = format!("a cluster has at most {ALL_PROCESSES} processes of clients");
        it.report(Problem::new(title, it.root.key("workload").name(), format!("these are {all}")));
    }
    for (i, actor) in scenario.workload.iter().enumerate() {
        let at = it.root.key("workload").nth(i).variant();
        name(it, actor, at, i);
        super::input::check(it, actor, at);
        scenario.mistakes_of(i).into_iter().for_each(|mistake| report(it, mistake, at));
        match actor {
            Actor::Producer(producer) => check_producer(it, producer, at),
            Actor::Consumer(consumer) => check_consumer(it, consumer, at),
            Actor::ShareConsumer(member) => super::share_consumers::check(it, member, at),
            Actor::Admin(admin) => operations::check(it, admin, at),
            Actor::Processor(processor) => processors::check(it, processor, at),
            Actor::Program(program) => super::programs::check(it, program, at),
            service if service.is_service() => super::services::check(it, i, at),
            _ => {}
        }
    }
}

/// Reports what an actor has found wrong with itself. `entry` is the actor in the file.
fn report(it: &mut Checker<'_>, mistake: Mistake, entry: JsonLocation<'_>) {
    let at = mistake.at.0.iter().fold(entry, |at, segment| match segment {
        PathSegment::Key(key) => at.key(key),
        PathSegment::Nth(nth) => at.nth(*nth),
    });
    let nearest = mistake
        .misspelling
        .and_then(|wrong| it.suggest(&wrong.word, wrong.choices.iter().map(String::as_str)));
    it.report(Problem::new(mistake.title, at.bytes(), mistake.label).with_help(nearest.or(mistake.help)));
}

/// Reports a client name that another client has, or that selects other nodes.
fn name(it: &mut Checker<'_>, actor: &Actor, at: JsonLocation<'_>, nth: usize) {
    let name = actor.name();
    if !(1..=PROCESSES).contains(&actor.count()) {
        let title = format!("`{name}` must have 1 to {PROCESSES} processes");
        return it.report_at(at.key("count"), title, format!("not {}", actor.count()));
    }
    match name.parse() {
        Ok(Selector::Client(_)) if name.len() <= 60 => {}
        // Without ZooKeeper the name is free.
        Ok(Selector::ZooKeeper(_)) if !it.scenario.topology.has_zookeeper() => {}
        Ok(Selector::Client(_)) => {
            return it.report_at(at.key("name"), "this client name is too long", "at most 60 characters");
        }
        Ok(_) => {
            return it.report_at(
                at.key("name"),
                format!("`{name}` cannot name a client"),
                "this name selects other nodes",
            );
        }
        Err(_) => {
            return it.report_at(
                at.key("name"),
                format!("`{name}` cannot name a client"),
                "1 to 60 letters, digits, `.`, `_`, `-`",
            );
        }
    }
    let taken =
        (0..actor.count()).chain(actor.spares()).map(|process| actor.process(process)).find_map(|name| {
            let first = *it.index.clients.get(&name)?;
            (first < nth).then_some((name, first))
        });
    if let Some((name, before)) = taken {
        let problem =
            Problem::new(format!("two clients are called `{name}`"), at.key("name").bytes(), "second");
        let first = it.root.key("workload").nth(before).variant().key("name");
        it.report(problem.with_context(first.bytes(), "first"));
    }
}

fn check_producer(it: &mut Checker<'_>, producer: &Producer, at: JsonLocation<'_>) {
    let name = &producer.name;
    match producer.partition {
        Some(partition) => {
            let partition = PartitionName { topic: producer.topic.clone(), partition };
            let location = if it.most_partitions(&partition.topic).is_none() {
                at.key("topic")
            } else {
                at.key("partition")
            };
            it.needs_partition(&partition, location, &format!("`{name}` cannot send: "));
        }
        None => it.needs_topic(&producer.topic, at.key("topic"), &format!("`{name}` cannot send: ")),
    }
    let set = config::check(it, &producer.config, at.key("config"), ProducerConfig::default());
    set_by_field(
        it,
        at,
        &[
            ("acks", "acks"),
            ("idempotent", "enable.idempotence"),
            ("max_in_flight", "max.in.flight.requests.per.connection"),
        ],
    );
    idempotence(it, producer, at);
    transactions::check(it, producer, &set, at);
    let in_flight = producer.max_in_flight.unwrap_or(set.max_in_flight_requests_per_connection);
    if in_flight == 0 {
        it.report_at(at.key("max_in_flight"), format!("`{name}` cannot send anything"), "must be at least 1");
    }
    config::relations(it, &producer.config, at.key("config"), &set);
    if producer.size.0 > i32::MAX as u64 {
        it.report_at(
            at.key("size"),
            format!("the records of `{name}` are too large for Kafka's protocol"),
            "less than 2GiB",
        );
    }
    if let Some(keys) = producer.keys {
        use crate::scenario::file::Keys;
        if let Keys::Uniform(keys) | Keys::Zipf(keys) | Keys::Cycle(keys) = keys
            && !(1..=1_000_000).contains(&keys.count)
        {
            let title = format!("`{name}` must have 1 to 1000000 keys");
            it.report_at(at.key("keys").variant().key("count"), title, format!("not {}", keys.count));
        }
    }
    if producer.tombstones.is_some() && producer.keys.is_none() {
        let title = format!("`{name}` needs keys to send tombstones");
        it.report_at(at.key("tombstones"), title, "add `keys`");
    }
    if producer.records == Some(0) {
        it.report_at(at.key("records"), format!("`{name}` would send no records"), "must be at least 1");
    }
    for (nth, peak) in producer.peaks.iter().enumerate() {
        let (at, chaos) = (at.key("peaks").nth(nth), it.scenario.phases.chaos);
        if peak.lasts.0.is_zero() {
            it.report_at(at.key("for"), format!("this peak of `{name}` has no length"), "more than 0s");
        } else if peak.at >= chaos {
            it.report_at(
                at.key("at"),
                format!("this peak of `{name}` never begins"),
                format!("the chaos phase ends at {chaos}"),
            );
        }
    }
    if producer.peaks.len() > 1_000 {
        it.report_at(at.key("peaks"), format!("`{name}` has too many peaks"), "at most 1,000");
    }
    working_time(it, producer, at);
}

/// Reports settings that Kafka refuses for idempotent producers: they need acks=all and at most five requests
/// in flight.
///
/// Producers are idempotent by default. Then Kafka switches that off if `acks` or `retries` rule it out, but it refuses
/// more than five requests in flight in any case (`ProducerConfig.postProcessAndValidateIdempotenceConfigs`).
fn idempotence(it: &mut Checker<'_>, producer: &Producer, at: JsonLocation<'_>) {
    if let Some(in_flight) = producer.max_in_flight.filter(|count| *count > MOST_IN_FLIGHT)
        && producer.idempotent != Some(false)
    {
        let title = format!("`{}` cannot be idempotent with {in_flight} requests in flight", producer.name);
        let problem = Problem::new(title, at.key("max_in_flight").bytes(), "at most 5");
        it.report(match producer.idempotent {
            Some(_) => problem.with_context(at.key("idempotent").bytes(), "set here"),
            None => problem.with_help(Some(
                "Kafka's producers are idempotent by default and do not start with this value: write \
                 `\"idempotent\": false` next to it, or at most 5"
                    .to_string(),
            )),
        });
    }
    if producer.idempotent != Some(true) {
        return;
    }
    if producer.acks != Acks::All {
        let title = format!("`{}` cannot be idempotent with acks={}", producer.name, producer.acks.name());
        let problem = Problem::new(title, at.key("acks").bytes(), "must be \"all\"");
        it.report(problem.with_context(at.key("idempotent").bytes(), "set here"));
    }
    if producer.config.get("retries").is_some_and(|retries| retries.0.trim() == "0") {
        let title = format!("`{}` cannot be idempotent without retries", producer.name);
        let retries = at.key("config").key("retries");
        let problem = Problem::new(title, retries.bytes(), "must be at least 1");
        it.report(problem.with_context(at.key("idempotent").bytes(), "set here"));
    }
}

/// Reports keys in `config` that must be set with a field of the client.
fn set_by_field(it: &mut Checker<'_>, at: JsonLocation<'_>, pairs: &[(&str, &str)]) {
    for (field, key) in pairs {
        let kafkas = at.key("config").key(key);
        if !kafkas.exists() {
            continue;
        }
        let problem = Problem::new(
            format!("set `{key}` with the field `{field}`, not in `config`"),
            kafkas.name(),
            "remove it here",
        );
        let own = at.key(field);
        it.report(if own.exists() { problem.with_context(own.name(), "set here") } else { problem });
    }
}

fn working_time(it: &mut Checker<'_>, producer: &Producer, at: JsonLocation<'_>) {
    let chaos = it.scenario.phases.chaos;
    let until = producer.until.unwrap_or(chaos);
    if producer.from >= until {
        let key = if producer.until.is_some() { "until" } else { "from" };
        let title = format!("`{}` stops before it starts", producer.name);
        it.report_at(at.key(key), title, format!("it runs from {} until {until}", producer.from));
    } else if producer.until.is_some_and(|until| until > chaos) {
        after_chaos(it, at.key("until"), until, &format!("`{}` stops after the chaos phase", producer.name));
    }
}

/// Reports a time after the end of the chaos phase.
fn after_chaos(it: &mut Checker<'_>, at: JsonLocation<'_>, time: Span, title: &str) {
    let chaos = it.scenario.phases.chaos;
    let problem = Problem::new(title, at.bytes(), format!("{time} is too late"));
    it.report(problem.with_context(
        it.root.key("phases").key("chaos").bytes(),
        format!("the chaos phase ends at {chaos}"),
    ));
}

fn check_consumer(it: &mut Checker<'_>, consumer: &Consumer, at: JsonLocation<'_>) {
    let name = &consumer.name;
    let title = format!("`{name}` cannot read: ");
    groups::check(it, consumer, at);
    match (&consumer.topic, &consumer.partitions) {
        _ if consumer.group.is_some() => {}
        (Some(_), Some(_)) => {
            let problem = Problem::new(
                format!("`{name}` has both `topic` and `partitions`"),
                at.key("partitions").name(),
                "and here",
            );
            it.report(problem.with_context(at.key("topic").name(), "here"));
        }
        (Some(topic), None) => it.needs_topic(topic, at.key("topic"), &title),
        (None, Some(partitions)) => all_partitions(it, partitions, at.key("partitions"), &title),
        (None, None) => {
            let assigns =
                |step: &crate::scenario::file::ConsumerStep| matches!(step.act, ConsumerAction::Assign(_));
            if !consumer.steps.iter().any(assigns) {
                let problem = Problem::new(
                    format!("`{name}` reads nothing"),
                    at.bytes(),
                    "needs `topic` or `partitions`",
                );
                it.report(Problem { at: at.own_key("name"), ..problem });
            }
        }
    }
    config::check(it, &consumer.config, at.key("config"), ConsumerConfig::default());
    for (i, step) in consumer.steps.iter().enumerate() {
        let here = at.key("steps").nth(i);
        late_step(it, here.key("at"), step.at);
        let arguments = here.key("do").variant();
        match &step.act {
            ConsumerAction::Seek(seek) => {
                it.needs_partition(&seek.partition, arguments.key("partition"), &title)
            }
            ConsumerAction::Assign(assign) => {
                all_partitions(it, &assign.partitions, arguments.key("partitions"), &title)
            }
            ConsumerAction::SeekToTime(seek) => {
                some_partitions(it, seek.partitions.as_deref(), arguments, &title);
            }
            ConsumerAction::SeekToBeginning(of)
            | ConsumerAction::SeekToEnd(of)
            | ConsumerAction::Pause(of)
            | ConsumerAction::Resume(of)
            | ConsumerAction::EndOffset(of) => {
                some_partitions(it, of.partitions.as_deref(), arguments, &title)
            }
            ConsumerAction::Commit(_) | ConsumerAction::Unsubscribe(_) | ConsumerAction::Subscribe(_) => {
                groups::needs_group(it, consumer, here.key("do"));
            }
            ConsumerAction::Stall(_) => {}
        }
    }
}

fn some_partitions(
    it: &mut Checker<'_>,
    partitions: Option<&[PartitionName]>,
    at: JsonLocation<'_>,
    title: &str,
) {
    if let Some(partitions) = partitions {
        all_partitions(it, partitions, at.key("partitions"), title);
    }
}

/// Reports partitions that do not exist, or that are listed twice. `title` is the start of the sentence.
pub fn all_partitions(it: &mut Checker<'_>, partitions: &[PartitionName], at: JsonLocation<'_>, title: &str) {
    let mut seen = HashSet::new();
    for (i, partition) in partitions.iter().enumerate() {
        if !seen.insert(partition.to_string()) {
            it.report_at(at.nth(i), format!("`{partition}` is listed twice"), "second time");
        }
        it.needs_partition(partition, at.nth(i), title);
    }
}

/// Reports a step whose time is after the end of the run.
pub fn late_step(it: &mut Checker<'_>, at: JsonLocation<'_>, time: Span) {
    let ends = Span(it.scenario.ends().1);
    if time <= ends {
        return;
    }
    let problem = Problem::new("this step can never happen", at.bytes(), format!("{time} is after the end"));
    it.report(problem.with_context(it.root.key("phases").bytes(), format!("the run ends at {ends}")));
}
