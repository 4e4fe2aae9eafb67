//! Where the program is: on a machine with 4 GiB. Also `prctl`.

use alloc::format;

use super::ensure;
use crate::{
    abi::{errno::*, process::*},
    line::ProcessMessage,
    program::{Process, arch, clocks::SECOND, kernel::Answer, user::UserPtr},
};

pub const RELEASE: &str = "5.15.0";
pub const VERSION: &str = "#1 SMP";
pub const TOTAL_MEMORY: u64 = 4 << 30;
pub const FREE_MEMORY: u64 = 2 << 30;
/// The most bytes of a thread's name, with its zero.
pub const TASK_COMM_LEN: usize = 16;
const USUAL_TIMER_SLACK: u64 = 50_000;

pod! {
    pub struct Sysinfo {
        uptime: u64, loads: [u64; 3], totalram: u64, freeram: u64, shared_buffers_and_swap: [u64; 4], procs: u64,
        high_memory: [u64; 2], mem_unit: u64,
    }
}

/// Settings of a process. Harmless: all but those about privileges only read back. No process dumps core, there are no huge
/// pages and no OOM killer, addresses are never random, and a sleep may always last longer.
#[derive(Default)]
pub struct Attributes {
    pub is_undumpable: bool,
    pub keeps_capabilities: bool,
    pub has_no_new_privileges: bool,
    pub oom_score_adj: i32,
    avoids_huge_pages: bool,
    timer_slack: u64,
    personality: u32,
}

fn padded<const N: usize>(text: &[u8]) -> [u8; N] {
    core::array::from_fn(|nth| text.get(nth).copied().filter(|_| nth < N - 1).unwrap_or(0))
}

impl Process {
    pub(super) fn prctl(&mut self, [request, value, third, fourth, fifth, _]: [u64; 6]) -> Answer {
        let (it, is_alone) = (&mut self.attributes, third | fourth | fifth == 0);
        match request as i32 {
            PR_SET_NAME => UserPtr::new(value)
                .read_text(TASK_COMM_LEN - 1)
                .map(|name| self.thread().name = name)
                .and(Ok(0)),
            PR_GET_NAME => UserPtr::new(value).write(padded::<TASK_COMM_LEN>(&self.thread().name)).and(Ok(0)),
            PR_SET_PDEATHSIG if value > _NSIG as u64 => Err(EINVAL),
            PR_SET_PDEATHSIG => self.set_orphan_rules(self.family.is_subreaper, value as i32),
            PR_GET_PDEATHSIG => UserPtr::new(value).write(self.family.death_signal).and(Ok(0)),
            PR_SET_CHILD_SUBREAPER => self.set_orphan_rules(value != 0, self.family.death_signal),
            PR_GET_CHILD_SUBREAPER => {
                UserPtr::new(value).write(i32::from(self.family.is_subreaper)).and(Ok(0))
            }
            PR_SET_DUMPABLE => ensure(value <= 1, EINVAL).inspect(|_| it.is_undumpable = value == 0),
            PR_GET_DUMPABLE => Ok((!it.is_undumpable).into()),
            PR_SET_KEEPCAPS => ensure(value <= 1, EINVAL).inspect(|_| it.keeps_capabilities = value == 1),
            PR_GET_KEEPCAPS => Ok(it.keeps_capabilities.into()),
            PR_GET_SECUREBITS => Ok(if it.keeps_capabilities { SECBIT_KEEP_CAPS } else { 0 }),
            PR_SET_NO_NEW_PRIVS => {
                ensure(value == 1 && is_alone, EINVAL).inspect(|_| it.has_no_new_privileges = true)
            }
            PR_GET_NO_NEW_PRIVS => Ok(it.has_no_new_privileges.into()),
            PR_SET_THP_DISABLE => ensure(is_alone, EINVAL).inspect(|_| it.avoids_huge_pages = value != 0),
            PR_GET_THP_DISABLE => Ok(it.avoids_huge_pages.into()),
            PR_SET_TIMERSLACK => Ok(0).inspect(|_| it.timer_slack = value),
            PR_GET_TIMERSLACK => Ok(if it.timer_slack == 0 { USUAL_TIMER_SLACK } else { it.timer_slack }),
            PR_GET_SECCOMP => Ok(0),
            PR_SET_SECCOMP => Err(self.refuse("prctl PR_SET_SECCOMP", EINVAL)),
            PR_CAPBSET_READ | PR_CAPBSET_DROP | PR_CAP_AMBIENT => {
                self.control_capabilities(request as i32, value, third)
            }
            PR_SET_SECUREBITS if self.credentials.can(CAP_SETPCAP) => match value {
                0 | SECBIT_KEEP_CAPS => Ok(0).inspect(|_| it.keeps_capabilities = value != 0),
                _ => Err(self.refuse("prctl PR_SET_SECUREBITS", EPERM)),
            },
            PR_SET_SECUREBITS | PR_SET_MM => Err(EPERM),
            request @ 1..=PR_SCHED_CORE => Err(self.refuse(&format!("prctl option {request}"), EINVAL)),
            // Linux 5.15 has no other.
            _ => Err(EINVAL),
        }
    }

    fn set_orphan_rules(&mut self, is_subreaper: bool, death_signal: i32) -> Answer {
        (self.family.is_subreaper, self.family.death_signal) = (is_subreaper, death_signal);
        self.line.tell(ProcessMessage::Orphans { is_subreaper, death_signal });
        Ok(0)
    }

    pub(super) fn personality(&mut self, new: u32) -> Answer {
        match new {
            u32::MAX => Ok(self.attributes.personality.into()),
            0 | ADDR_NO_RANDOMIZE => Ok(core::mem::replace(&mut self.attributes.personality, new).into()),
            _ => Err(self.refuse(&format!("personality {new:#x}"), EINVAL)),
        }
    }

    pub(super) fn uname(&self, to: UserPtr<[[u8; 65]; 6]>) -> Answer {
        let fields = [
            b"Linux",
            &self.setup.host_name[..],
            RELEASE.as_bytes(),
            VERSION.as_bytes(),
            arch::NAME,
            b"(none)",
        ];
        to.write(fields.map(padded)).and(Ok(0))
    }

    pub(super) fn sysinfo(&mut self, to: UserPtr<Sysinfo>) -> Answer {
        let uptime = self.read_clock(false).div_ceil(SECOND);
        let procs = match self.line.process_count {
            Some(count) => count,
            None => self.rows(-1)?.len() as u64,
        };
        self.line.process_count = Some(procs);
        let (totalram, freeram) = (TOTAL_MEMORY, FREE_MEMORY);
        to.write(Sysinfo { uptime, procs, totalram, freeram, mem_unit: 1, ..Sysinfo::default() }).and(Ok(0))
    }

    pub(super) fn getrandom(&mut self, to: UserPtr, size: u64, flags: u64) -> Answer {
        ensure(matches!(flags & !GRND_NONBLOCK, 0 | GRND_RANDOM | GRND_INSECURE), EINVAL)?;
        let (mut done, mut part) = (0, [0; 256]);
        while done < size {
            self.entropy.fill(&mut part);
            match to.at(done).write_up_to(size - done, &part) {
                Err(_) if done > 0 => break,
                written => done += written?,
            }
        }
        Ok(done)
    }
}
