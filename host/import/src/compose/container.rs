//! What the container of a service runs, and which settings Kafka gets in it.

use super::{
    edits::EditedFiles,
    images::{Image, ImageFamily},
    service::{MountSource, MountedFile, Service},
};
use crate::{
    ExistingCluster, ExistingNode, Place, PropertiesError, WrittenSetting,
    commands::{ToolOptions, unknown_part},
    dotenv::Variable,
    files::Budget,
    last_of_each, lines, listed,
    shell::{Shell, ShellCommand, UNKNOWN, program_name},
    shown,
    variables::{self, Naming},
};

/// What the `server.properties` that comes with Kafka has, and Kafka's defaults have not.
const SHIPPED: [(&str, &str); 3] = [
    ("offsets.topic.replication.factor", "1"),
    ("transaction.state.log.min.isr", "1"),
    ("transaction.state.log.replication.factor", "1"),
];
/// The scripts of images that make settings of the variables, and start Kafka.
pub(super) const STARTERS: [&str; 6] = [
    "/docker/run",
    "/docker/launch",
    "/docker/configure",
    "/kafka/run.sh",
    "/kafka/setup.sh",
    "start-kafka.sh",
];

pub(crate) struct Container<'a> {
    pub(crate) service: &'a Service,
    pub(crate) image: Image,
    pub(crate) commands: Vec<ShellCommand>,
    /// What its commands assign to Kafka's variables, and whether under a condition.
    assigned: Vec<(Variable, bool)>,
    /// The commands of the init containers of its pod, or the `RUN` lines of its Dockerfile.
    earlier: Vec<ShellCommand>,
    budget: &'a Budget,
}

impl<'a> Container<'a> {
    pub(crate) fn of(service: &'a Service, budget: &'a Budget) -> Result<Container<'a>, PropertiesError> {
        let scripts = |path: &str, place: &Place| {
            // Programs are mounted, too. Only a script is followed, and no tool of Kafka.
            let is_tool = program_name(path).starts_with("kafka-") && path.contains("bin/");
            let may_be_script =
                path.ends_with(".sh") || path.contains('/') && !program_name(path).contains('.');
            if is_tool || !may_be_script {
                return Ok(None);
            }
            Ok(match service.file_at(path, budget, place)? {
                MountedFile::Found(file) if path.ends_with(".sh") || is_shell_script(&file.text) => {
                    Some(file)
                }
                _ => None,
            })
        };
        let mut shell = Shell::new(&service.environment, &scripts, budget);
        if let Some((_, place)) = service.command.as_ref().or(service.entrypoint.as_ref()) {
            // Options alone are arguments of the image's entry point.
            let mut words = service.words();
            words.splice(
                ..0,
                words.first().is_some_and(|it| it.starts_with('-')).then(|| "entrypoint".into()),
            );
            // The entry point of Redpanda's image is `rpk`.
            if service.entrypoint.is_none()
                && Image::of(&service.image).family == ImageFamily::Lookalike
                && words.first().is_some_and(|it| crate::rpk::GROUPS.contains(&it.as_str()))
            {
                words.insert(0, "rpk".into());
            }
            shell.execute(&words, place)?;
        }
        Ok(Container {
            service,
            image: Image::of(&service.image),
            commands: shell.commands,
            assigned: shell.assigned,
            earlier: service.runtime.dockerfile.iter().flat_map(|it| it.commands.clone()).collect(),
            budget,
        })
    }

    /// Puts the commands of an init container before all others: it may write the settings.
    pub(crate) fn follow(&mut self, init: &Container<'_>) -> Result<(), PropertiesError> {
        self.budget.spend(
            init.commands
                .iter()
                .flat_map(|it| it.words.iter().chain(&it.here_document))
                .map(|it| it.len() + size_of::<String>())
                .sum(),
            &self.service.place,
        )?;
        self.earlier.splice(..0, init.commands.iter().cloned());
        Ok(())
    }

    /// Whether the name of its image fits a broker.
    pub(crate) fn may_be_kafka(&self) -> bool {
        let is_named = self.image.family == ImageFamily::Unknown
            && (program_name(&self.service.image).contains("kafka") || self.service.name == "kafka");
        let has_own_start =
            self.runs_starter() || self.unread_scripts().next().is_some() || self.has_variables_of_a_node();
        (self.image.is_of_kafka() || is_named) && has_own_start && !self.is_zookeeper()
    }

    /// The settings of each file of properties that a ConfigMap or a config gives it.
    pub(crate) fn mounted_texts(&self) -> Vec<Vec<WrittenSetting>> {
        let files = self
            .service
            .mounts
            .iter()
            .filter(|it| it.target.contains(".properties") || it.target.ends_with(".cfg"));
        files
            .filter_map(|it| match &it.source {
                MountSource::Text(text) => lines::properties(text, Some(&it.name)).ok(),
                MountSource::Path(_) => None,
            })
            .collect()
    }

    fn options_of(&self, tool: &str) -> Option<(ToolOptions<'_>, &Place)> {
        self.commands.iter().find_map(|command| Some((ToolOptions::of(command, tool)?, &command.place)))
    }

    /// Whether the image's own script starts Kafka.
    fn runs_starter(&self) -> bool {
        let is_starter = |word: &String| STARTERS.iter().any(|it| word.ends_with(it));
        let is_bitnamis = |word: &String| self.image.family == ImageFamily::Bitnami && word == "/run.sh";
        let runs = |it: &ShellCommand| match program_name(&it.words[0]) {
            name if name.ends_with("entrypoint") => {
                it.words.iter().any(|it| is_starter(it) || is_bitnamis(it))
            }
            _ => is_starter(&it.words[0]) || is_bitnamis(&it.words[0]) || it.words[0] == "start",
        };
        self.service.words().is_empty() || self.commands.iter().any(runs)
    }

    /// The scripts that it runs, and that are not among the user's files.
    pub(crate) fn unread_scripts(&self) -> impl Iterator<Item = &ShellCommand> {
        self.commands.iter().filter(|command| {
            let path = command.words[0].as_str();
            let is_tool =
                ["kafka-", "zookeeper-", "connect-"].iter().any(|it| program_name(path).starts_with(it))
                    && (path.contains("bin/") || !path.contains('/'));
            let is_of_image = STARTERS.iter().any(|it| path.ends_with(it))
                || path.starts_with("/etc/confluent/")
                || path == "/__cacert_entrypoint.sh"
                || self.image.family == ImageFamily::Bitnami
                    && (path == "/entrypoint.sh" || path.starts_with("/opt/bitnami/scripts/"));
            let is_script = path.ends_with(".sh") || path.starts_with(['/', '.']) && !path.contains("bin/");
            is_script && !is_tool && !is_of_image
        })
    }

    /// Whether it starts nothing but Kafka's CLI tools, and what a script needs to wait for a broker.
    pub(crate) fn runs_only_tools(&self) -> bool {
        const OF_SCRIPTS: &str =
            "[ [[ : true echo printf set sleep exit break continue return test read nc cub grep cat tail cd";
        let is_tool = |name: &str| name.starts_with("kafka-") || OF_SCRIPTS.split(' ').any(|it| it == name);
        self.commands.iter().all(|it| is_tool(program_name(&it.words[0])))
    }

    pub(crate) fn is_zookeeper(&self) -> bool {
        self.image.family == ImageFamily::ZooKeeper && self.options_of("kafka-server-start").is_none()
            || self.options_of("zookeeper-server-start").is_some()
    }

    fn variables(&self) -> variables::ContainerSettings {
        let environment = &Vec::from_iter(
            self.service.environment.iter().chain(self.assigned.iter().map(|it| &it.0)).cloned(),
        );
        variables::settings(environment, self.image.naming().unwrap_or_else(|| Naming::guessed(environment)))
    }

    pub(crate) fn has_variables_of_a_node(&self) -> bool {
        self.image.family != ImageFamily::Companion && variables::are_of_a_node(&self.variables().settings)
    }

    /// Whether it runs a broker or a controller.
    pub(crate) fn is_node(&self) -> bool {
        if self.options_of("kafka-server-start").is_some() {
            true
        } else if self.is_zookeeper() || self.image.family == ImageFamily::Lookalike {
            false
        } else if self.runs_starter() {
            self.image.is_of_kafka() || self.has_variables_of_a_node()
        } else {
            // A tool on Confluent's image has `KAFKA_BROKER_ID: ignored`, but no listeners.
            let listens = self.variables().settings.iter().any(|it| it.key.ends_with("listeners"));
            listens && self.has_variables_of_a_node() && self.unread_scripts().next().is_some()
        }
    }

    /// Whether its image or its command shows that it is a node, and not only its variables.
    pub(crate) fn is_surely_node(&self) -> bool {
        self.is_node() && (self.image.is_of_kafka() || self.options_of("kafka-server-start").is_some())
    }

    /// Whether it is a client of these nodes, with variables such as `KAFKA_LISTENERS` or with a broker's `env_file`. A
    /// further node would know the controllers or ZooKeeper, and have an identity of its own.
    pub(crate) fn is_client_of(&self, nodes: &[&Container<'_>]) -> bool {
        let values = |of: &Container<'_>, keys: &[&str]| -> Vec<String> {
            let all = of.variables().settings;
            keys.iter().filter_map(|key| Some(all.iter().find(|it| it.key == *key)?.value.clone())).collect()
        };
        let identity = |of: &Container<'_>| values(of, &["node.id", "broker.id", "advertised.listeners"]);
        if nodes.is_empty() || self.is_surely_node() {
            return false;
        }
        let own = identity(self);
        values(self, &["process.roles", "controller.quorum.voters", "zookeeper.connect"]).is_empty()
            || !own.is_empty() && nodes.iter().any(|it| identity(it) == own)
    }

    /// Whether it runs a broker that is not Apache Kafka.
    pub(crate) fn is_lookalike(&self) -> bool {
        let words = self.service.words().join(" ");
        self.image.family == ImageFamily::Lookalike
            && (words.is_empty() || words.split_whitespace().any(|it| ["start", "serve"].contains(&it)))
    }

    /// A broker of Kafka in place of a lookalike.
    pub(crate) fn stand_in(&self) -> ExistingNode {
        let (name, settings) = (self.service.name.clone(), self.shipped(&[]));
        ExistingNode { name, count: 1, is_broker: true, is_controller: true, version: None, settings }
    }

    /// The node that it runs. `cluster` gets the notes.
    pub(crate) fn node(&self, cluster: &mut ExistingCluster) -> Result<ExistingNode, PropertiesError> {
        let service = self.service;
        if let Some(error) = &service.unread {
            return Err(error.clone());
        }
        let start = self.options_of("kafka-server-start");
        let original = |path: &str| {
            self.mounted(path, &mut ExistingCluster::default()).ok()?.or_else(|| self.file_of_image(path))
        };
        let edited = EditedFiles::of(self.earlier.iter().chain(&self.commands), &original, self.budget)?;
        let file = start
            .as_ref()
            .filter(|_| !self.runs_starter())
            .and_then(|it| it.0.get("").or(it.0.get("-daemon")));
        // The working directory is not known.
        let is_file = |path: &str| {
            file.is_some_and(|it| path.ends_with(it.trim_start_matches('.')) || it.ends_with(path))
        };
        let written = edited.files.iter().find(|it| is_file(it.0)).map(|it| it.1.clone());
        let is_written = written.is_some();
        let is_known = self.image.family != ImageFamily::Unknown
            || is_written
            || service.mounts.iter().any(|it| is_file(&it.target));
        let mut settings = match &start {
            Some((_, place)) if !self.runs_starter() && is_known => {
                self.of_direct_start(file.unwrap_or_default(), written, place, cluster)?
            }
            _ => self.of_image(cluster)?,
        };
        if let Some((options, place)) = start {
            for (key, value) in options.all("--override").map(|it| it.split_once('=').unwrap_or((it, ""))) {
                match key.contains(UNKNOWN) {
                    true => cluster.note_unread(format!(
                        "{place}: `--override {}` is not read: {} is known only when it runs",
                        shown(&key.replace(UNKNOWN, "")),
                        unknown_part("", &format!("{key}={value}"))
                    )),
                    false => settings.push(WrittenSetting::new(place, key, value)),
                }
            }
        }
        if let Some((options, place)) = self.options_of("kafka-storage") {
            let release = options.get("--release-version").filter(|it| !it.contains(UNKNOWN));
            cluster.metadata_version = release.map(str::to_owned).or(cluster.metadata_version.take());
            if options.get("--feature").is_some() {
                cluster.note(format!("{place}: `kafka-storage --feature` is not read"));
            }
        }
        for (command, is_understood) in edited.commands {
            let (place, program) = (&command.place, shown(program_name(&command.words[0])));
            if !is_understood || !is_written {
                cluster
                    .note_unread(format!("{place}: what `{program}` does to a file of settings is not read"));
            } else if command.is_conditional {
                cluster.note(format!("{place}: `{program}` counts, although it runs only under a condition"));
            }
        }
        let conditional =
            self.assigned.iter().filter(|it| it.1 && !it.0.name.ends_with("_ID")).map(|it| &it.0.name);
        cluster.note_all(
            "set under a condition, and the last value counts for all nodes",
            std::collections::BTreeSet::from_iter(conditional),
        );
        self.note_build(cluster);
        self.add_users(cluster)?;
        let (name, count) = (service.name.clone(), service.replicas.unwrap_or(1));
        let (version, settings) = (self.image.version, self.known(last_of_each(settings), cluster)?);
        ExistingNode { name, count, version, settings, ..ExistingNode::default() }.with_roles()
    }

    /// Notes what its Dockerfile may do to the settings, beyond what is read.
    fn note_build(&self, cluster: &mut ExistingCluster) {
        let Some(built) = &self.service.runtime.dockerfile else { return };
        let name = shown(&self.service.name);
        for why in &built.unread {
            cluster.note_unread(format!("settings of `{name}` may be missing: {why}"));
        }
        if self.image.family == ImageFamily::Unknown && !built.base.is_empty() {
            cluster.note_unread(format!(
                "`{name}` is built on {}: settings that it makes itself are missing",
                shown(&built.base)
            ));
        }
        // An edit of a file of settings has its own note.
        for step in built.unfollowed.iter().filter(|it| !it.words.concat().contains(".properties")) {
            cluster.note_unread(format!(
                "{}: what `{}` does to `{name}` is not read",
                step.place,
                shown(&step.words[0])
            ));
        }
    }

    /// Fills in the container's variables, and removes the settings whose values are known only when it runs.
    fn known(
        &self,
        settings: Vec<WrittenSetting>,
        cluster: &mut ExistingCluster,
    ) -> Result<Vec<WrittenSetting>, PropertiesError> {
        let shell = Shell::new(&self.service.environment, &|_, _| Ok(None), self.budget);
        let mut known = Vec::new();
        for mut it in settings {
            if it.value.contains("${") && !it.value.contains(UNKNOWN) {
                it.value = shell.expand_text(&it.value.replace("${env:", "${"), &it.place)?;
            }
            // The names of listeners and the number of voters can be read without the hosts.
            let is_address = [
                "listeners",
                ".id",
                ".voters",
                ".servers",
                ".connect",
                ".dirs",
                ".dir",
                ".config",
                ".password",
            ]
            .iter()
            .any(|end| it.key.ends_with(end));
            if it.key.contains(UNKNOWN) {
                cluster.note_unread(format!(
                    "{}: a line of settings is known only when the container runs",
                    it.place
                ));
            } else if !it.value.contains(UNKNOWN) || is_address || !variables::is_kafkas(&it.key) {
                known.push(WrittenSetting { value: it.value.replace(UNKNOWN, ""), ..it });
            } else if it.key == "broker.rack" {
                cluster.has_unnamed_racks = true;
            } else {
                cluster.note_unread_value(
                    &it.key,
                    format!(
                        "{}: {} is not read: its value is known only when the container runs",
                        it.place,
                        shown(&it.name)
                    ),
                );
            }
        }
        Ok(known)
    }

    /// The users in a mounted JAAS file, and in the variable of Bitnami's image.
    fn add_users(&self, cluster: &mut ExistingCluster) -> Result<(), PropertiesError> {
        let service = self.service;
        let listed = service.variable(&["KAFKA_CLIENT_USERS"]).filter(|it| !it.value.contains(UNKNOWN));
        listed.iter().flat_map(|it| it.value.split([',', ';'])).for_each(|it| cluster.security.add_user(it));
        let mut seen = std::collections::BTreeSet::new();
        let last = service.environment.iter().rev().filter(|it| seen.insert(it.name.clone()));
        let mut options = last.flat_map(|it| it.value.split([' ', '"', '\n']));
        let path = options.find_map(|it| it.strip_prefix("-Djava.security.auth.login.config="));
        let Some(path) = path.or(service
            .mounts
            .iter()
            .map(|it| it.target.as_str())
            .find(|it| it.ends_with("/kafka_jaas.conf")))
        else {
            return Ok(());
        };
        match service.file_at(path, self.budget, &service.place)? {
            MountedFile::Found(file) => cluster.security.add_jaas_users(&file.text),
            _ => {
                cluster.security.missing_jaas.insert(path.to_owned());
            }
        }
        Ok(())
    }

    /// The settings in a mounted file. `None` if the path is not mounted.
    fn mounted(
        &self,
        path: &str,
        cluster: &mut ExistingCluster,
    ) -> Result<Option<Vec<WrittenSetting>>, PropertiesError> {
        match self.service.file_at(path, self.budget, &self.service.place)? {
            MountedFile::NotMounted => Ok(None),
            MountedFile::Found(file) => lines::properties(&file.text, Some(&file.name)).map(Some),
            MountedFile::Missing(name) => {
                cluster.note_unread(format!(
                    "{} is mounted, but cannot be read: its settings are missing",
                    shown(&name)
                ));
                Ok(None)
            }
        }
    }

    fn shipped(&self, more: &[(&str, &str)]) -> Vec<WrittenSetting> {
        SHIPPED
            .iter()
            .chain(more)
            .map(|(key, value)| WrittenSetting::new(&self.service.place, key, value))
            .collect()
    }

    /// `kafka-server-start FILE` reads this file, and no variables.
    fn of_direct_start(
        &self,
        file: &str,
        written: Option<Vec<WrittenSetting>>,
        place: &Place,
        cluster: &mut ExistingCluster,
    ) -> Result<Vec<WrittenSetting>, PropertiesError> {
        let variables = self.variables().settings;
        let is_written = written.is_some();
        let own = written.or(self.mounted(file, cluster)?);
        if self.unread_scripts().next().is_some() {
            // That script may well make the file of the variables.
            return Ok([own.unwrap_or_default(), variables].concat());
        }
        let overridden: Vec<&str> =
            self.commands.iter().flat_map(|it| &it.words).filter_map(|it| it.split('=').next()).collect();
        let unused = variables
            .iter()
            .filter(|it| variables::is_kafkas(&it.key) && !overridden.contains(&it.key.as_str()));
        let unused = unused.filter(|it| !is_written || own.iter().flatten().all(|own| own.key != it.key));
        let unused = listed(unused.map(|it| &it.name));
        if !unused.is_empty() {
            cluster.note(format!(
                "without effect, because a command starts Kafka without the script of its image: {unused}"
            ));
        }
        if let Some(settings) = own {
            return Ok(settings);
        }
        let (of_image, name) = (self.file_of_image(file), shown(&file.replace(UNKNOWN, "")));
        let template = self.mounted_texts().into_iter().find(|it| variables::are_of_a_node(it));
        if let Some(template) = template.filter(|_| of_image.is_none() || !self.earlier.is_empty()) {
            let source = shown(template[0].place.file.as_deref().unwrap_or_default());
            cluster.note(format!("{place}: {name} is assumed to be made of the mounted {source}"));
            return Ok(template);
        }
        if of_image.is_none() {
            cluster.note_unread(format!("{place}: {name} is not among your files: its settings are missing"));
        }
        Ok(of_image.unwrap_or_default())
    }

    /// The settings of a file that comes with Kafka.
    fn file_of_image(&self, file: &str) -> Option<Vec<WrittenSetting>> {
        let is_kraft = file.contains("kraft/") || self.image.version.is_some_and(|it| it.major >= 4);
        Some(match program_name(file) {
            _ if !file.contains("config/") && !file.starts_with("/etc/kafka/")
                || file.starts_with("/config/") =>
            {
                return None;
            }
            "controller.properties" => self.shipped(&[("process.roles", "controller")]),
            "broker.properties" => self.shipped(&[("process.roles", "broker")]),
            name if !name.ends_with("server.properties") => return None,
            _ if is_kraft => self.shipped(&[("process.roles", "broker,controller")]),
            _ => self.shipped(&[]),
        })
    }

    /// The settings that the script of the image makes.
    fn of_image(&self, cluster: &mut ExistingCluster) -> Result<Vec<WrittenSetting>, PropertiesError> {
        let service = self.service;
        let variables::ContainerSettings { mut settings, misnamed } = self.variables();
        if !misnamed.is_empty() {
            let right = if misnamed[0].starts_with("KAFKA_CFG_") { "without" } else { "with" };
            cluster.note(format!(
                "without effect, because the image takes names {right} CFG_: {}",
                listed(misnamed)
            ));
        }
        let single =
            [("process.roles", "broker,controller"), ("controller.quorum.voters", "1@localhost:9093")];
        let mut mounts = service.mounts.iter().map(|it| it.target.as_str());
        let own_file = mounts.rfind(|target| target.ends_with("/server.properties"));
        let (path, base) = match self.image.family {
            ImageFamily::Apache => {
                let has_settings = settings.iter().any(|it| !it.key.starts_with("KAFKA_"));
                match self.mounted("/mnt/shared/config/server.properties", cluster)? {
                    Some(mounted) => (Some("/mnt/shared/config/server.properties"), mounted),
                    None if has_settings => (None, Vec::new()),
                    None => {
                        let path = "/etc/kafka/docker/server.properties";
                        (Some(path), self.mounted(path, cluster)?.unwrap_or_else(|| self.shipped(&single)))
                    }
                }
            }
            ImageFamily::Confluent => (None, Vec::new()),
            ImageFamily::ConfluentLocal => {
                (None, self.shipped(&[single[0], single[1], ("group.initial.rebalance.delay.ms", "0")]))
            }
            ImageFamily::Bitnami | ImageFamily::Shipped => {
                if let Some(mounted) = self.mounted("/bitnami/kafka/config/server.properties", cluster)? {
                    if !settings.is_empty() {
                        cluster.note("the variables have no effect where /bitnami/kafka/config has a server.properties");
                    }
                    return Ok(mounted);
                }
                let mounted = own_file.map(|path| self.mounted(path, cluster)).transpose()?.flatten();
                (own_file, mounted.unwrap_or_else(|| self.shipped(&[])))
            }
            _ => {
                if !service.image.is_empty() {
                    let image = shown(&service.image);
                    cluster.note_unread(format!(
                        "the image {image} is not known: settings that it makes itself are missing"
                    ));
                }
                let bare = Vec::from_iter(service.environment.iter().filter_map(variables::without_prefix));
                cluster.note_all("assumed to set the key of that name", bare.iter().map(|it| &it.name));
                settings.splice(..0, bare);
                let mounted = own_file.map(|path| self.mounted(path, cluster)).transpose()?.flatten();
                // Only an image that is built on Bitnami's takes its names.
                let is_bitnamis = Naming::guessed(&service.environment) != Naming::Plain;
                (own_file, mounted.or_else(|| is_bitnamis.then(|| self.shipped(&[]))).unwrap_or_default())
            }
        };
        if let Some(unused) = own_file.filter(|own| Some(*own) != path) {
            cluster.note(format!(
                "{} is mounted, but not read: the image takes its settings elsewhere",
                shown(unused)
            ));
        }
        let is_set = |key: &str| base.iter().chain(&settings).any(|it| it.key == key);
        if self.image.family == ImageFamily::Bitnami
            && !is_set("sasl.enabled.mechanisms")
            && settings.iter().any(|it| it.value.contains("SASL_"))
        {
            settings.push(WrittenSetting::new(
                &service.place,
                "sasl.enabled.mechanisms",
                "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
            ));
        }
        // Debezium's image has these names without `KAFKA_`.
        let bare = [
            ("ZOOKEEPER_CONNECT", "zookeeper.connect"),
            ("BROKER_ID", "broker.id"),
            ("NODE_ID", "node.id"),
            ("NODE_ROLE", "process.roles"),
        ];
        for (name, key) in bare.into_iter().filter(|_| self.image.family == ImageFamily::Shipped) {
            let value = |text: &str| text.replace("combined", "broker,controller");
            settings.extend(
                service.variable(&[name]).map(|it| WrittenSetting::new(&it.place, key, &value(&it.value))),
            );
        }
        let is_shipped =
            |it: &&WrittenSetting| it.place == service.place && SHIPPED.iter().any(|known| known.0 == it.key);
        let kept = base.iter().filter(is_shipped).filter(|it| !settings.iter().any(|own| own.key == it.key));
        let kept = listed(kept.map(|it| format!("{}={}", it.key, it.value)));
        if !kept.is_empty() {
            cluster.note(format!("the image itself sets {kept}"));
        }
        Ok([base, settings].concat())
    }
}

fn is_shell_script(text: &str) -> bool {
    text.lines().next().is_some_and(|first| first.starts_with("#!") && first.contains("sh"))
}
