//! What Redpanda's CLI tool does to a cluster. Only `rpk topic create` is read.

use super::{
    ExistingTopic, Place, WrittenSetting,
    commands::{count, named, unknown_part},
    shell::{ShellCommand, UNKNOWN, program_name},
    shown,
};

/// The groups of commands that may change a cluster.
pub(super) const GROUPS: [&str; 7] =
    ["topic", "acl", "security", "cluster", "group", "registry", "transform"];
/// Words of the commands that only read.
const READING: &str = "list ls describe describe-storage info metadata health status get export consume help";
/// Options with a value that tell how to reach the cluster.
const OF_CONNECTION: &str = "-X --brokers --config --profile --user --password --sasl-mechanism --tls-cert --tls-key \
                             --tls-truststore --api-urls";
const SWITCHES: [&str; 7] = ["--if-not-exists", "--tls-enabled", "-v", "--verbose", "-d", "--dry", "--help"];

/// A call of `rpk`.
pub(super) struct RpkCommand<'a> {
    place: &'a Place,
    operands: Vec<&'a str>,
    options: Vec<(&'a str, &'a str)>,
}

impl<'a> RpkCommand<'a> {
    /// `None` unless the command runs `rpk`, and may change the cluster.
    pub(super) fn of(command: &'a ShellCommand) -> Option<RpkCommand<'a>> {
        if ["echo", "printf", "grep"].contains(&program_name(&command.words[0])) {
            return None;
        }
        let mut words = command.words.iter().map(String::as_str);
        words.find(|word| program_name(word) == "rpk")?;
        let (mut operands, mut options) = (Vec::new(), Vec::new());
        while let Some(word) = words.next() {
            if !word.starts_with('-') {
                operands.push(word);
                continue;
            }
            let joined = if word.starts_with("--") {
                word.split_once('=')
            } else {
                word.split_at_checked(2).filter(|it| !it.1.is_empty())
            };
            options.push(match joined {
                Some((name, value)) => (name, value.trim_start_matches('=')),
                None if SWITCHES.contains(&word) => (word, ""),
                None => (word, words.next().unwrap_or_default()),
            });
        }
        let rpk = RpkCommand { place: &command.place, operands, options };
        // The third word of a command about topics is a name.
        let length = if rpk.operands.first() == Some(&"topic") { 2 } else { 3 };
        let reads = rpk.operands.iter().take(length).any(|word| READING.split(' ').any(|it| it == *word))
            || rpk.options.iter().any(|it| ["--dry", "--help", "-h"].contains(&it.0));
        (GROUPS.contains(rpk.operands.first()?) && !reads).then_some(rpk)
    }

    /// Such as `rpk acl create`.
    pub(super) fn name(&self) -> String {
        let words = self.operands[..self.operands.len().min(2)].join(" ");
        format!("rpk {}", shown(&words.replace(UNKNOWN, "")))
    }

    /// The topics that it creates. Fails with the reason why it is not read.
    pub(super) fn topics(&self) -> Result<Vec<ExistingTopic>, String> {
        let ["topic", "create", names @ ..] = &self.operands[..] else {
            return Err("of this tool, Trial follows only `rpk topic create`".into());
        };
        let known = |option: &str, value: &str| match value.contains(UNKNOWN) {
            true => Err(format!("{} is known only when it runs", unknown_part(option, value))),
            false => Ok(()),
        };
        let (mut partitions, mut replication, mut settings) = (None, None, Vec::new());
        for &(option, value) in &self.options {
            if OF_CONNECTION.split(' ').any(|it| it == option) {
                continue;
            }
            known(option, value)?;
            match option {
                "-p" | "--partitions" => partitions = count(value)?,
                "-r" | "--replicas" => replication = count(value)?,
                "-c" | "--topic-config" => {
                    let (key, value) = value.split_once('=').ok_or("expected `-c KEY=VALUE`")?;
                    settings.push(WrittenSetting::new(self.place, key.trim(), value));
                }
                "-d" => return Ok(Vec::new()),
                _ if SWITCHES.contains(&option) => {}
                _ => return Err(format!("Trial does not know `{}`", shown(option))),
            }
        }
        let mut all = Vec::new();
        for &name in names {
            known("", name)?;
            let settings = settings.clone();
            all.push(ExistingTopic { partitions, replication, settings, ..named(name, self.place)? });
        }
        Ok(all)
    }
}
