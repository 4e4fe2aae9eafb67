//! The faults of a program's disk.

use trial_programs::DiskFault as MachineFault;
use trial_world::{
    director::Control,
    disk::{DiskFault, OpKind},
};

use super::Programs;

/// A fault as a simulated machine has it. Bit rot needs to know the files.
pub fn machine_fault(fault: DiskFault) -> Option<MachineFault> {
    Some(match fault {
        DiskFault::Errors { on: OpKind::Read, chance } => {
            MachineFault::ReadErrors { chance: (chance.0, chance.1) }
        }
        DiskFault::Errors { on, chance } => {
            MachineFault::Errors { of_sync: on == OpKind::Flush, chance: (chance.0, chance.1) }
        }
        DiskFault::Full => MachineFault::Full,
        DiskFault::Slow { add, .. } => {
            MachineFault::Slow { write: add.as_nanos() as u64, sync: add.as_nanos() as u64 }
        }
        DiskFault::LyingFlush => MachineFault::Lying,
        DiskFault::BitRot(_) | DiskFault::BitRotOfRead(_) => return None,
    })
}

impl Programs {
    /// Carries out a control of a program's disk. Returns whether it was one.
    pub(super) fn apply_to_disk(&mut self, control: &Control) -> bool {
        let (Control::BeginDisk(node, id, _) | Control::EndDisk(node, id)) = *control else { return false };
        let Some(guest) = self.guest(node) else {
            return false;
        };
        let disk = &mut guest.machine.disk;
        match *control {
            // A program has no log of a partition.
            Control::BeginDisk(_, _, DiskFault::Slow { log: Some(_), .. }) => {}
            Control::BeginDisk(_, _, fault) => {
                machine_fault(fault).into_iter().for_each(|it| disk.begin(id.0.into(), "/".into(), it))
            }
            _ => disk.end(id.0.into()),
        }
        true
    }
}
