//! The disks of one server: their directories, their faults, and damage to their files.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use bytes::Bytes;
use trial_kafka::{Installation, Witness, file_named};
use trial_model::{
    disk::{Dir, DiskId, FileName},
    rng::Rng,
    units::NodeId,
};
use trial_programs::{DiskFault as RealFault, Machine};
use trial_scenario::damage::{Damage, DamagedFile};
use trial_trace::world_event::WorldEvent;
use trial_world::{
    director::Control,
    disk::{Damageable, DamagedLogs, DiskFault, FileDamage, OpKind, RotIn, damage_now, remove_unreadable},
    network::FaultId,
};

use super::server::Plan;
use crate::programs::machine_fault;

pub struct Disks {
    node: NodeId,
    pub seed: u64,
    /// The log directories, each with its real place.
    pub directories: Vec<(String, PathBuf)>,
    /// How often they were replaced by empty ones.
    pub replacements: u32,
    /// The damage that waits for the end of the process.
    later: Vec<(Rng, Damage, FileDamage)>,
}

/// The real places of the files that can be damaged.
struct RealFiles(BTreeMap<FileName, PathBuf>);

impl Disks {
    pub fn new(plan: &Plan, kafka: &Installation, machine: &mut Machine) -> Result<Disks, String> {
        trial_kafka::format(kafka, &plan.settings, 0, |it| machine.real_path(it))?;
        let [write, sync] = plan.slower.map(|it| it.as_nanos() as u64);
        // A family is always prepared for faults of disks. Each write would ask for its delay of zero.
        if write + sync > 0 || trial_scenario::family::branch_time(plan.seed).is_none() {
            machine.disk.begin(u64::MAX, PathBuf::from("/"), RealFault::Slow { write, sync });
        }
        let directories =
            plan.settings.directories().into_iter().map(|it| (it.clone(), machine.real_path(Path::new(&it))));
        Ok(Disks {
            node: plan.settings.node,
            seed: plan.seed,
            directories: directories.collect(),
            replacements: 0,
            later: Vec::new(),
        })
    }

    /// Puts empty disks in their place.
    pub fn replace(&mut self, plan: &Plan, kafka: &Installation, machine: &Machine) -> Result<(), String> {
        self.replacements += 1;
        trial_kafka::format(kafka, &plan.settings, self.replacements, |it| machine.real_path(it))
    }

    /// Carries out a control of disks. Returns what the observers are to be told.
    pub fn apply(
        &mut self,
        control: &Control,
        machine: &mut Machine,
        witness: &Witness,
    ) -> Result<Vec<WorldEvent>, String> {
        match *control {
            Control::BeginDisk(_, id, DiskFault::BitRot(rot)) => {
                let (file, logs) = match rot {
                    RotIn::Log(log) => (Some(DamagedFile::Segment), DamagedLogs::One(log)),
                    _ => (None, DamagedLogs::All),
                };
                let wanted = FileDamage { damage: None, file, place: None, logs };
                let hit =
                    damage_now(&mut self.files(witness), &mut self.rng(id), Damage::ByteFlipped, wanted);
                return Ok(vec![WorldEvent::DiskDamaged {
                    node: self.node,
                    hit: hit.map(|it| (it.0, it.1)),
                    done: None,
                }]);
            }
            // A fault without a directory hits all disks.
            Control::BeginDisk(_, id, fault) => {
                let of_log = |it: &FileName| matches!(fault, DiskFault::Slow { log: Some(log), .. } if it.dir == Dir::Log(log));
                let below = match fault {
                    DiskFault::Slow { log: Some(_), .. } => self
                        .files(witness)
                        .0
                        .into_iter()
                        .find(|it| of_log(&it.0))
                        .and_then(|it| it.1.parent().map(Path::to_owned)),
                    _ => Some("/".into()),
                };
                let real = self.real(fault)?;
                below.into_iter().for_each(|below| machine.disk.begin(id.0.into(), below, real));
                if fault == DiskFault::LyingFlush {
                    return Ok(vec![WorldEvent::DiskDamaged { node: self.node, hit: None, done: None }]);
                }
            }
            // Kafka finds a failed directory at its next write.
            Control::BeginDir(_, _, _, DiskFault::Errors { on: OpKind::Read, .. }) => {}
            Control::BeginDir(_, ref name, id, fault) => {
                let (real, below) = (self.real(fault)?, self.directories.iter().find(|it| it.0 == *name));
                below.into_iter().for_each(|(_, below)| machine.disk.begin(id.0.into(), below.clone(), real));
            }
            Control::EndDisk(_, id) => machine.disk.end(id.0.into()),
            Control::RemoveUnreadable(node) => {
                let removed = remove_unreadable(&mut self.files(witness)).into_iter();
                return Ok(removed
                    .map(|(file, at, done)| WorldEvent::DiskDamaged {
                        node,
                        hit: Some((file, at)),
                        done: Some(done),
                    })
                    .collect());
            }
            Control::DamageFile(_, id, wanted) => {
                let mut rng = self.rng(id);
                let Some(damage) = wanted.damage.or_else(|| rng.pick(&Damage::ALL).copied()) else {
                    return Ok(Vec::new());
                };
                if !machine.is_running() || damage == Damage::ByteFlipped {
                    return Ok(self.damage(&mut rng, damage, wanted, witness).into_iter().collect());
                }
                self.later.push((rng, damage, wanted));
            }
            _ => {}
        }
        Ok(Vec::new())
    }

    fn rng(&self, id: FaultId) -> Rng {
        Rng::named(self.seed, &format!("fault/{}/{}", id.0, self.node))
    }

    fn real(&self, fault: DiskFault) -> Result<RealFault, String> {
        let real = machine_fault(fault).filter(|it| !matches!(it, RealFault::ReadErrors { .. }));
        real.ok_or_else(|| {
            format!("on Apache Kafka the reads of {} cannot fail: leave that fault out", self.node)
        })
    }

    /// The process has ended.
    pub fn damage_closed_files(&mut self, witness: &Witness) -> Vec<WorldEvent> {
        let waiting = std::mem::take(&mut self.later).into_iter();
        waiting
            .filter_map(|(mut rng, damage, wanted)| self.damage(&mut rng, damage, wanted, witness))
            .collect()
    }

    fn damage(
        &self,
        rng: &mut Rng,
        damage: Damage,
        wanted: FileDamage,
        witness: &Witness,
    ) -> Option<WorldEvent> {
        let (file, at, done) = damage_now(&mut self.files(witness), rng, damage, wanted)?;
        Some(WorldEvent::DiskDamaged { node: self.node, hit: Some((file, at)), done: Some(done) })
    }

    fn files(&self, witness: &Witness) -> RealFiles {
        let entries = |directory: &Path| {
            let all = fs::read_dir(directory).into_iter().flatten().flatten();
            all.map(|it| (it.file_name().to_string_lossy().into_owned(), it.path()))
        };
        let mut files = BTreeMap::new();
        for (disk, (_, directory)) in (0..).map(DiskId).zip(&self.directories) {
            for (name, path) in entries(directory) {
                let log = witness.partition_named(self.node, &name).into_iter();
                let of_log = log.flat_map(|log| {
                    entries(&path).filter_map(move |(name, path)| {
                        Some((FileName::of_log(log, file_named(&name)?), path))
                    })
                });
                let of_root = file_named(&name).map(|kind| (FileName::of_root(kind), path.clone()));
                files.extend(of_log.chain(of_root).map(|(name, path)| (name.on(disk), path)));
            }
        }
        RealFiles(files)
    }
}

impl RealFiles {
    /// Changes a file in its place, because the server may have it open.
    fn change(&self, name: FileName, change: impl FnOnce(&mut Vec<u8>)) {
        use std::io::Write;
        let mut bytes = self.content(name).to_vec();
        change(&mut bytes);
        let opened = fs::OpenOptions::new().write(true).open(&self.0[&name]);
        let _ = opened.and_then(|mut file| {
            let modified = file.metadata()?.modified()?;
            file.write_all(&bytes).and(file.set_len(bytes.len() as u64)).and(file.set_modified(modified))
        });
    }
}

impl Damageable for RealFiles {
    fn lengths(&self) -> Vec<(FileName, u64)> {
        self.0.iter().map(|(name, path)| (*name, path.metadata().map_or(0, |it| it.len()))).collect()
    }

    fn content(&self, name: FileName) -> Bytes {
        fs::read(&self.0[&name]).unwrap_or_default().into()
    }

    fn spoil(&mut self, name: FileName, damage: Damage, at: u64, bit: u8) {
        match damage {
            Damage::LastByteMissing | Damage::ByteMissing => {
                self.change(name, |bytes| drop(bytes.drain(at as usize..=at as usize)))
            }
            Damage::ByteFlipped => self.change(name, |bytes| bytes[at as usize] ^= 1 << bit),
            Damage::FileMissing => drop(fs::remove_file(&self.0[&name])),
        }
    }
}
