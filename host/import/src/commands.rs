//! What Kafka's tools do to a cluster: `kafka-topics --create`, `kafka-configs --alter`, `kafka-acls --add`, `kafka-storage format`.

use std::collections::BTreeMap;

use trial_model::{protocol::quotas::QuotaKind, security::Mechanism};

use super::{
    ExistingCluster, ExistingTopic, Place, WrittenSetting, acls,
    files::MOST_QUOTAS,
    rpk::RpkCommand,
    shell::{ShellCommand, UNKNOWN, program_name},
    shown,
};

/// The options of a tool, in their order. One without a value has an empty one.
pub(super) struct ToolOptions<'a>(Vec<(&'a str, &'a str)>);

impl<'a> ToolOptions<'a> {
    /// The options, if the command runs this tool: directly, or behind `docker exec`, `timeout` and the like.
    pub(super) fn of(command: &'a ShellCommand, tool: &str) -> Option<ToolOptions<'a>> {
        if ["echo", "printf", "which", "chmod", "ls", "sed", "grep"]
            .contains(&program_name(&command.words[0]))
        {
            return None;
        }
        let mut words = command.words.iter().map(String::as_str).peekable();
        words.find(|word| program_name(word) == tool)?;
        let mut all = Vec::new();
        while let Some(word) = words.next() {
            all.push(match word.split_once('=') {
                _ if !word.starts_with('-') => ("", word),
                Some(both) => both,
                None => (word, words.next_if(|next| !next.starts_with("--")).unwrap_or_default()),
            });
        }
        Some(ToolOptions(all))
    }

    /// The values of an option. Those of `""` are the arguments that belong to no option.
    pub(super) fn all(&self, name: &'a str) -> impl Iterator<Item = &'a str> + '_ {
        self.0.iter().filter(move |option| option.0 == name).map(|option| option.1)
    }

    pub(super) fn get(&self, name: &'a str) -> Option<&'a str> {
        self.all(name).next()
    }

    pub(super) fn has(&self, name: &'a str) -> bool {
        self.get(name).is_some()
    }

    /// Fails if a value that matters is known only when the script runs. Addresses and credentials do not matter.
    fn known(&self) -> Result<(), String> {
        let matters = |name: &str| {
            !["--bootstrap-server", "--zookeeper", "--command-config", "--authorizer-properties"]
                .contains(&name)
        };
        match self.0.iter().find(|(name, value)| matters(name) && value.contains(UNKNOWN)) {
            Some((name, value)) => Err(format!("{} is known only when it runs", unknown_part(name, value))),
            None => Ok(()),
        }
    }
}

/// "`--topic $name`". Only the variable is shown: the rest of a value may be a password.
pub(super) fn unknown_part(option: &str, value: &str) -> String {
    let part = value.split(UNKNOWN).nth(1).unwrap_or_default();
    let part = part.split([',', ']', '=', ' ']).next().unwrap_or_default();
    format!("`{}`", shown(format!("{option} {part}").trim_start()))
}

/// Carries out the commands, and notes those that cannot be read. Topics are created first, because the order in which
/// several containers run is not known.
pub(super) fn apply(commands: &[ShellCommand], cluster: &mut ExistingCluster) {
    let mut topics: BTreeMap<String, usize> =
        cluster.topics.iter().map(|it| it.name.clone()).zip(0..).collect();
    for command in commands {
        let Some(rpk) = RpkCommand::of(command) else { continue };
        let (place, name) = (&command.place, rpk.name());
        match rpk.topics() {
            Ok(created) => {
                for topic in created {
                    topics.entry(topic.name.clone()).or_insert_with(|| {
                        cluster.topics.push(topic);
                        cluster.topics.len() - 1
                    });
                }
                if command.is_conditional {
                    cluster
                        .note(format!("{place}: `{name}` counts, although it runs only under a condition"));
                }
            }
            Err(why) => cluster.note(format!("{place}: `{name}` is not read: {why}")),
        }
    }
    for (tool, action) in [
        ("kafka-topics", "--create"),
        ("kafka-topics", "--alter"),
        ("kafka-configs", "--alter"),
        ("kafka-acls", "--add"),
        ("kafka-acls", "--remove"),
        ("kafka-reassign-partitions", "--execute"),
        ("kafka-features", ""),
    ] {
        for command in commands {
            let Some(options) = ToolOptions::of(command, tool).filter(|it| it.has(action)) else { continue };
            let place = &command.place;
            let outcome = options.known().and_then(|()| match (tool, action) {
                ("kafka-topics", "--create") => {
                    let topic = created(&options, place)?;
                    // Kafka refuses a topic that exists.
                    topics.entry(topic.name.clone()).or_insert_with(|| {
                        cluster.topics.push(topic);
                        cluster.topics.len() - 1
                    });
                    Ok(())
                }
                ("kafka-topics", _) => {
                    let topic =
                        &mut cluster.topics[position(&topics, options.get("--topic").unwrap_or_default())?];
                    let changed = created(&options, place)?;
                    topic.partitions = changed.partitions.or(topic.partitions);
                    topic.settings.extend(changed.settings);
                    Ok(())
                }
                ("kafka-configs", _) => configure(&options, place, &topics, cluster),
                ("kafka-acls", "--add") => acls::add(&options, &mut cluster.security.acls),
                ("kafka-acls", _) => Err("the ACLs stay".into()),
                _ => Err("Trial does not follow this tool".into()),
            });
            let name = format!("{tool} {action}");
            let name = name.trim_end();
            match outcome {
                Err(why) => cluster.note(format!("{place}: `{name}` is not read: {why}")),
                Ok(()) if command.is_conditional => {
                    cluster
                        .note(format!("{place}: `{name}` counts, although it runs only under a condition"));
                }
                Ok(()) => {}
            }
        }
    }
    for command in commands {
        // In a `command` that is one text, Compose removes the backslash at the end of a line.
        let option = command.words[0].split('=').next().unwrap_or_default();
        if ["--create", "--topic", "--partitions", "--replication-factor", "--config", "--add-config"]
            .contains(&option)
        {
            cluster.note(format!(
                "{}: `{option}` begins a line, so the shell does not give it to the command before",
                command.place
            ));
        }
        for credential in
            ToolOptions::of(command, "kafka-storage").iter().flat_map(|it| it.all("--add-scram"))
        {
            let user = credential.split(['[', ',', ']']).find_map(|it| it.trim().strip_prefix("name="));
            match user.filter(|it| !it.contains(UNKNOWN)) {
                Some(user) => cluster.security.add_user(user.trim_matches('"')),
                None => cluster.note(format!("{}: the user of `--add-scram` is not known", command.place)),
            }
        }
        if ToolOptions::of(command, "kafka-topics").is_some_and(|options| options.has("--delete")) {
            cluster.note(format!("{}: `kafka-topics --delete` is not read: the topics stay", command.place));
        }
    }
}

fn position(topics: &BTreeMap<String, usize>, name: &str) -> Result<usize, String> {
    topics.get(name).copied().ok_or_else(|| format!("no file creates the topic `{}`", shown(name)))
}

fn created(options: &ToolOptions<'_>, place: &Place) -> Result<ExistingTopic, String> {
    let name = options.get("--topic").ok_or("it has no `--topic`")?;
    let mut topic = named(name, place)?;
    topic.partitions = options.get("--partitions").map(count).transpose()?.flatten();
    topic.replication = options.get("--replication-factor").map(count).transpose()?.flatten();
    if let Some(text) = options.get("--replica-assignment") {
        let ids = |replicas: &str| {
            replicas.split(':').map(|id| id.trim().parse().ok()).collect::<Option<Vec<i32>>>()
        };
        let all = text.split(',').map(ids).collect::<Option<Vec<_>>>();
        topic.assign(all.ok_or_else(|| format!("expected replicas such as 1:2,2:1, not `{}`", shown(text)))?);
    }
    for setting in options.all("--config") {
        let (key, value) = setting.split_once('=').ok_or("expected `--config KEY=VALUE`")?;
        topic.settings.push(WrittenSetting::new(place, key.trim(), value));
    }
    Ok(topic)
}

pub(super) fn named(name: &str, place: &Place) -> Result<ExistingTopic, String> {
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c)) {
        return Err(format!("`{}` is no name of a topic", shown(name)));
    }
    Ok(ExistingTopic { place: place.clone(), name: name.to_owned(), ..ExistingTopic::default() })
}

/// `None` for -1, the cluster's default.
pub(super) fn count(text: &str) -> Result<Option<u32>, String> {
    match text.trim().parse() {
        Ok(number) if number > 0 => Ok(Some(number)),
        _ if text.trim() == "-1" => Ok(None),
        _ => Err(format!("expected a number above 0, not `{}`", shown(text))),
    }
}

/// The settings of `a=1,cleanup.policy=[compact,delete]`. The brackets may be missing, as in the output of tools.
pub(super) fn settings_with_commas(text: &str, place: &Place) -> Vec<WrittenSetting> {
    let mut all: Vec<WrittenSetting> = Vec::new();
    let mut is_open = false;
    for part in text.split(',').map(str::trim).filter(|part| !part.is_empty()) {
        match (part.split_once('=').filter(|_| !is_open), all.last_mut()) {
            (None, Some(last)) => last.value.extend([",", part.trim_end_matches(']')]),
            (both, _) => {
                let (key, value) = both.unwrap_or((part, ""));
                all.push(WrittenSetting::new(place, key.trim(), value.trim().trim_matches(['[', ']'])));
            }
        }
        is_open = (is_open || part.contains('[')) && !part.ends_with(']');
    }
    all
}

/// `kafka-configs --alter`, for a topic, for brokers, or for a quota.
fn configure(
    options: &ToolOptions<'_>,
    place: &Place,
    topics: &BTreeMap<String, usize>,
    cluster: &mut ExistingCluster,
) -> Result<(), String> {
    const DEFAULT: &str = "<default>";
    if options.has("--add-config-file") {
        return Err("its settings are in another file".into());
    }
    let names = options.0.iter().filter_map(|option| match *option {
        ("--entity-name", name) => Some(name),
        ("--entity-default", _) => Some(DEFAULT),
        _ => None,
    });
    let entities: Vec<(&str, &str)> = options.all("--entity-type").zip(names).collect();
    let entity = |kind: &str, own: &'static str, default: &'static str| {
        let named = entities.iter().find(|it| it.0 == kind).map(|it| it.1);
        named.or_else(|| options.get(own)).or_else(|| options.has(default).then_some(DEFAULT))
    };
    let added = settings_with_commas(options.get("--add-config").unwrap_or_default(), place);
    let deleted: Vec<&str> = options.all("--delete-config").flat_map(|keys| keys.split(',')).collect();
    let change = |settings: &mut Vec<WrittenSetting>| {
        settings.retain(|it| !deleted.contains(&it.key.as_str()));
        settings.extend(added.iter().cloned());
    };
    let user = entity("users", "--user", "--user-defaults");
    let client = entity("clients", "--client", "--client-defaults");
    if let Some(name) = entity("topics", "--topic", "--topic") {
        change(&mut cluster.topics[position(topics, name)?].settings);
    } else if let Some(id) = entity("brokers", "--broker", "--broker-defaults") {
        let nodes = cluster
            .nodes
            .iter_mut()
            .filter(|it| id == DEFAULT || it.id().is_some_and(|own| own.to_string() == id));
        if nodes.map(|node| node.settings.extend(added.iter().cloned())).count() == 0 {
            return Err(format!("no file has the broker {}", shown(id)));
        }
    } else if (user.is_some() || client.is_some()) && cluster.quotas.len() <= MOST_QUOTAS {
        for setting in &added {
            if let (Some(user), Some(Mechanism::Scram(_))) = (user, Mechanism::named(&setting.key)) {
                cluster.security.add_user(user);
                continue;
            }
            if QuotaKind::of_key(&setting.key).is_none() {
                return Err(format!("`{}` is not simulated", shown(&setting.key)));
            }
            cluster.set_quota(user, client, &setting.key, &setting.value);
        }
    } else {
        return Err("expected a topic, a broker, a user or a client".into());
    }
    Ok(())
}

/// Adds the topics of `KAFKA_CREATE_TOPICS`: `orders:6:3,changes:1:3:compact` has names, partitions, replicas and policies.
pub(super) fn add_listed(topics: &str, separator: &str, place: &Place, cluster: &mut ExistingCluster) {
    let topic = |text: &str| -> Result<ExistingTopic, String> {
        let mut parts = text.split(':').map(str::trim);
        let mut topic = named(parts.next().unwrap_or_default(), place)?;
        topic.partitions = parts.next().map(count).transpose()?.flatten();
        topic.replication = parts.next().map(count).transpose()?.flatten();
        // The image appends this part to a command, so people put further `--config` options there.
        for (nth, word) in parts.flat_map(str::split_whitespace).enumerate() {
            let setting = word.trim_start_matches("--config").trim_start_matches('=').split_once('=');
            let setting = setting.or((nth == 0).then_some(("cleanup.policy", word)));
            topic.settings.extend(setting.map(|(key, value)| WrittenSetting::new(place, key, value)));
        }
        Ok(topic)
    };
    let all = topics.split(separator).flat_map(str::lines).map(|text| text.trim().trim_matches(['"', '\'']));
    for text in all.filter(|text| !text.is_empty()) {
        match topic(text) {
            Ok(topic) => cluster.topics.push(topic),
            Err(why) => cluster.note(format!("{place}: a topic of this list is not read: {why}")),
        }
    }
}

impl ExistingTopic {
    /// Takes the partitions and replicas of an assignment with the ids of brokers.
    pub(super) fn assign(&mut self, ids: Vec<Vec<i32>>) {
        self.partitions = u32::try_from(ids.len()).ok();
        self.replication = ids.iter().map(Vec::len).min().and_then(|least| u32::try_from(least).ok());
        self.replica_ids = ids;
    }
}
