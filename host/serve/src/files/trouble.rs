//! What users read about a node's files: why its disk has failed, and which records damage has cost.

use std::{
    collections::HashMap,
    fs, io,
    path::{Path, PathBuf},
    sync::{Mutex, OnceLock, PoisonError},
};

use trial_model::{
    disk::{DiskError, FileName},
    event::{DamageReason, Event, HaltReason, LogDamage},
};

/// How many damaged places of one log are described.
const DESCRIBED: usize = 5;

/// The troubles of one node with its files, since its start.
#[derive(Debug)]
pub(crate) struct DiskTrouble {
    /// The node's data directory.
    root: PathBuf,
    /// What the system has said about failed operations, by file.
    errors: Mutex<HashMap<String, String>>,
    /// Why the node has ended.
    failure: OnceLock<String>,
    /// Why the last operation has failed.
    last: Mutex<Option<String>>,
}

impl DiskTrouble {
    pub(crate) fn new(root: PathBuf) -> DiskTrouble {
        DiskTrouble { root, errors: Mutex::default(), failure: OnceLock::new(), last: Mutex::default() }
    }

    /// Notes an error of the system. The node may end because of it.
    pub(crate) fn refused(&self, file: FileName, error: &io::Error) {
        let mut errors = self.errors.lock().unwrap_or_else(PoisonError::into_inner);
        errors.insert(file.to_string(), error.to_string());
    }

    /// Why the node has ended, with the file. `None` if its disk has not failed.
    pub(crate) fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    /// Takes an event of the node. Calls `tell` with a sentence for each place where a log is damaged, and for a log
    /// directory that fails.
    pub(crate) fn hear(&self, event: &Event, mut tell: impl FnMut(&str)) {
        let last = || self.last.lock().unwrap_or_else(PoisonError::into_inner).take();
        match event {
            Event::DiskFailed { file, error } => {
                *self.last.lock().unwrap_or_else(PoisonError::into_inner) = Some(self.reason(file, *error));
            }
            Event::LogDirFailed { disk } => {
                tell(&format!("goes on without {disk}: {}", last().unwrap_or_default()))
            }
            Event::Halted { why: HaltReason::DiskFailed } => drop(last().map(|why| self.failure.set(why))),
            Event::Recovered { partition, damage, .. } if !damage.is_empty() => {
                let directory = partition.to_string();
                let name = link_to(&self.root, &directory).unwrap_or(directory);
                damage.0.iter().take(DESCRIBED).for_each(|damage| tell(&lost(&name, damage)));
                if let more @ 1.. = damage.0.len().saturating_sub(DESCRIBED) {
                    tell(&format!("found {more} more damaged places in {name}"));
                }
            }
            _ => {}
        }
    }

    fn reason(&self, file: &str, error: DiskError) -> String {
        let path = super::shown(&self.named(file));
        match error {
            DiskError::Full => format!("no space left on the disk for {path}"),
            DiskError::Damaged => format!("{path} is damaged"),
            DiskError::NotFound => format!("{path} is missing"),
            DiskError::Io => {
                let errors = self.errors.lock().unwrap_or_else(PoisonError::into_inner);
                format!("{path}: {}", errors.get(file).map_or("the disk has failed", String::as_str))
            }
        }
    }

    /// The path of a file, with the topic's name if there is a link with it.
    fn named(&self, file: &str) -> PathBuf {
        let named = file
            .split_once('/')
            .and_then(|(directory, file)| Some(self.root.join(link_to(&self.root, directory)?).join(file)));
        named.unwrap_or_else(|| self.root.join(file))
    }
}

/// The name of the link in `root` that leads to `directory`, such as `orders-0` for `topic#5-0`.
fn link_to(root: &Path, directory: &str) -> Option<String> {
    let leads_there = |entry: &fs::DirEntry| {
        entry.file_type().is_ok_and(|kind| kind.is_symlink())
            && fs::read_link(entry.path()).is_ok_and(|target| target == Path::new(directory))
    };
    let link = fs::read_dir(root).ok()?.flatten().find(leads_there)?;
    link.file_name().into_string().ok()
}

/// What damage has cost a log, in a sentence without a subject.
fn lost(partition: &str, damage: &LogDamage) -> String {
    let LogDamage { from, to, bytes, why } = damage;
    let (first, is_missing) = (grouped(from.0), *why == DamageReason::Missing);
    let why = match grouped(*bytes) {
        _ if damage.bytes == 0 => "a segment file is missing".to_owned(),
        bytes if is_missing => format!("{bytes} bytes are missing"),
        bytes => format!("{bytes} bytes were damaged ({why})"),
    };
    let verb = if damage.why == DamageReason::Corrupt { "cannot read" } else { "has lost" };
    match to.map(|to| to.0.saturating_sub(1)) {
        None if is_missing => format!("has lost {partition} from offset {first} on: {why}"),
        None => format!("truncated {partition} at offset {first}: {why}"),
        Some(last) if last <= from.0 => format!("{verb} offset {first} of {partition}: {why}"),
        Some(last) => format!("{verb} offsets {first} to {} of {partition}: {why}", grouped(last)),
    }
}

/// The number with a comma before every third digit from the end.
fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut out = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            out.push(',');
        }
        out.push(digit);
    }
    out
}

#[cfg(test)]
mod tests {
    use trial_model::{
        event::LogDamages,
        units::{Offset, TopicId, TopicPartition},
    };

    use super::*;

    fn damage(from: u64, to: Option<u64>, bytes: u64, why: DamageReason) -> LogDamage {
        LogDamage { from: Offset(from), to: to.map(Offset), bytes, why }
    }

    fn heard(trouble: &DiskTrouble, damage: Vec<LogDamage>) -> Vec<String> {
        let recovered = Event::Recovered {
            partition: TopicPartition::new(TopicId(5), 0),
            start: Offset(0),
            end: Offset(9),
            clean: true,
            cut: 0,
            damage: LogDamages(damage),
            last_epoch: None,
            last_crc: None,
        };
        let mut told = Vec::new();
        trouble.hear(&recovered, |text| told.push(text.to_owned()));
        told
    }

    #[test]
    fn damage_is_described_with_partition_offset_size_and_reason() {
        let trouble = DiskTrouble::new(PathBuf::from("/nowhere"));
        let cases = [
            (
                damage(2_692, None, 23_112, DamageReason::Incomplete),
                "truncated topic#5-0 at offset 2,692: 23,112 bytes were damaged (incomplete batch)",
            ),
            (
                damage(1_000, Some(1_012), 46, DamageReason::Corrupt),
                "cannot read offsets 1,000 to 1,011 of topic#5-0: 46 bytes were damaged (damaged batch)",
            ),
            (
                damage(7, Some(8), 0, DamageReason::Missing),
                "has lost offset 7 of topic#5-0: a segment file is missing",
            ),
            (
                damage(379, Some(759), 99_812, DamageReason::Missing),
                "has lost offsets 379 to 758 of topic#5-0: 99,812 bytes are missing",
            ),
            (
                damage(0, None, 2_000, DamageReason::Missing),
                "has lost topic#5-0 from offset 0 on: 2,000 bytes are missing",
            ),
        ];
        for (damage, text) in cases {
            assert_eq!(heard(&trouble, vec![damage]), [text]);
        }
        let many = heard(&trouble, vec![cases[0].0; 8]);
        assert_eq!((many.len(), many[5].as_str()), (6, "found 3 more damaged places in topic#5-0"));
        assert_eq!(trouble.failure(), None);
    }

    #[cfg(unix)]
    #[test]
    fn a_failure_names_the_file_by_its_topic() -> io::Result<()> {
        let directory = tempfile::tempdir()?;
        std::os::unix::fs::symlink("topic#5-0", directory.path().join("orders-0"))?;
        let root = directory.path().to_string_lossy().into_owned();
        let why = |file: &str, error, said: Option<&str>| {
            let trouble = DiskTrouble::new(directory.path().to_owned());
            if let Some(said) = said {
                trouble
                    .errors
                    .lock()
                    .unwrap_or_else(PoisonError::into_inner)
                    .insert(file.into(), said.into());
            }
            trouble.hear(&Event::DiskFailed { file: file.into(), error }, |_| ());
            trouble.hear(&Event::Halted { why: HaltReason::DiskFailed }, |_| ());
            trouble.failure().unwrap_or_default().replace(&root, "DIR")
        };
        assert_eq!(
            why("topic#5-0/7.log", DiskError::Full, None),
            "no space left on the disk for DIR/orders-0/7.log"
        );
        let state = "__cluster_metadata-0/quorum-state";
        assert_eq!(why(state, DiskError::Damaged, None), format!("DIR/{state} is damaged"));
        assert_eq!(why("topic#6-0/7.log", DiskError::Io, Some("bad luck")), "DIR/topic#6-0/7.log: bad luck");
        Ok(())
    }
}
