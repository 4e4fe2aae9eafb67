//! The files of `/proc` about the whole machine.

use alloc::{format, string::String, vec::Vec};

use super::{Found, file, split};
use crate::{
    abi::errno::*,
    line::ProcessMessage,
    program::{
        Process,
        arch::cpuinfo,
        clocks::{SECOND, UPTIME},
        process::{
            decoded,
            identity::{FREE_MEMORY, RELEASE, TOTAL_MEMORY, VERSION},
            limits::TICK,
        },
        user::page_size,
    },
};

pub const NAMES: &str = "cgroups cmdline cpuinfo diskstats filesystems loadavg meminfo mounts net partitions self stat \
    swaps sys thread-self uptime version vmstat";
const MISSING: &str =
    "buddyinfo devices interrupts iomem kallsyms locks misc softirqs sysvipc timer_list zoneinfo";
/// The device number, the source, the mount point, the type and the options.
const MOUNTS: [[&str; 5]; 7] = [
    ["8:1", "/dev/sda1", "/", "ext4", "rw,relatime"],
    ["0:22", "proc", "/proc", "proc", "rw,nosuid,nodev,noexec,relatime"],
    ["0:23", "sysfs", "/sys", "sysfs", "ro,nosuid,nodev,noexec,relatime"],
    ["0:27", "cgroup2", "/sys/fs/cgroup", "cgroup2", "ro,nosuid,nodev,noexec,relatime"],
    ["0:25", "tmpfs", "/dev", "tmpfs", "rw,nosuid,relatime"],
    ["0:25", "tmpfs", "/run", "tmpfs", "rw,nosuid,nodev,relatime"],
    ["0:25", "tmpfs", "/dev/shm", "tmpfs", "rw,nosuid,nodev,relatime"],
];

pub fn mounts(is_mountinfo: bool) -> String {
    let line = |(id, [device, source, point, kind, options]): (u32, [&str; 5])| match is_mountinfo {
        true => format!("{id} 1 {device} / {point} {options} - {kind} {source} rw\n"),
        false => format!("{source} {point} {kind} {options} 0 0\n"),
    };
    (1..).zip(MOUNTS).map(line).collect()
}

/// Half of the memory is always free.
pub fn meminfo(prefix: &str) -> String {
    let names = "MemTotal MemFree MemAvailable Buffers Cached SwapCached Active Inactive Active(anon) Inactive(anon) \
        Active(file) Inactive(file) Unevictable Mlocked SwapTotal SwapFree Dirty Writeback AnonPages Mapped Shmem Slab \
        SReclaimable SUnreclaim KernelStack PageTables CommitLimit Committed_AS VmallocTotal VmallocUsed AnonHugePages \
        HugePages_Total HugePages_Free HugePages_Rsvd HugePages_Surp Hugepagesize";
    let line = |name: &str| {
        let size = match name {
            "MemTotal" => TOTAL_MEMORY,
            "MemFree" | "MemAvailable" => FREE_MEMORY,
            "Active" | "Active(anon)" | "AnonPages" | "Committed_AS" => TOTAL_MEMORY - FREE_MEMORY,
            "CommitLimit" => TOTAL_MEMORY / 2,
            "Hugepagesize" => 2 << 20,
            _ => 0,
        };
        let unit = if name.starts_with("HugePages_") { "" } else { " kB" };
        format!("{prefix}{name}:{:1$}{unit}\n", size / 1024, 23 - name.len())
    };
    names.split(' ').map(line).collect()
}

impl Process {
    /// The seed of the machine's start, its CPU time, and the last process id.
    pub(super) fn boot(&mut self) -> Result<[u64; 3], Stop> {
        decoded::<Vec<u64>>(&self.line.reply_to(ProcessMessage::Boot, None)?.data)?
            .try_into()
            .map_err(|_| EIO)
    }

    pub(super) fn system_file(&mut self, name: &str) -> Found {
        let (cpus, uptime) = (self.setup.cpus, UPTIME + self.clock.now);
        let zeros =
            |names: &str, rest: &str| names.split(' ').flat_map(|name| [name, rest]).collect::<String>();
        file(match name {
            "cpuinfo" => (0..cpus).map(|cpu| cpuinfo(cpu, cpus)).collect(),
            "meminfo" => meminfo(""),
            "version" => format!("Linux version {RELEASE} (trial@trial) (gcc) {VERSION}\n"),
            "cmdline" => "root=/dev/sda1\n".into(),
            "loadavg" => format!("0.00 0.00 0.00 1/{} {}\n", self.rows(-1)?.len(), self.boot()?[2]),
            "uptime" => {
                let idle = (uptime * u64::from(cpus)).saturating_sub(self.boot()?[1]);
                [uptime, idle].map(|it| format!("{}.{:02}", it / SECOND, it % SECOND / TICK)).join(" ") + "\n"
            }
            "stat" => {
                let [_, busy, forks] = self.boot()?;
                let times = |busy: u64, cpus: u32| {
                    format!(
                        "{} 0 0 {} 0 0 0 0 0 0\n",
                        busy / TICK,
                        (uptime * u64::from(cpus)).saturating_sub(busy) / TICK
                    )
                };
                let each =
                    (0..cpus).map(|cpu| format!("cpu{cpu} {}", times(if cpu == 0 { busy } else { 0 }, 1)));
                format!(
                    "cpu  {}{}intr 0\nctxt 0\nbtime {}\nprocesses {forks}\nprocs_running 1\nprocs_blocked 0\nsoftirq{}\n",
                    times(busy, cpus),
                    each.collect::<String>(),
                    self.clock.wall().saturating_sub(uptime) / SECOND,
                    " 0".repeat(11),
                )
            }
            "vmstat" => {
                let events = zeros(
                    "nr_dirty nr_writeback pgpgin pgpgout pswpin pswpout pgfault pgmajfault oom_kill",
                    " 0\n",
                );
                format!("nr_free_pages {}\n{events}", FREE_MEMORY / page_size())
            }
            "cgroups" => {
                format!(
                    "#subsys_name\thierarchy\tnum_cgroups\tenabled\n{}",
                    zeros("cpuset cpu cpuacct blkio memory pids", "\t0\t1\t1\n")
                )
            }
            "filesystems" => "nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\nnodev\tcgroup2\n\text4\n".into(),
            "swaps" => "Filename\t\t\t\tType\t\tSize\t\tUsed\t\tPriority\n".into(),
            "diskstats" => format!("   8       1 sda1{}\n", " 0".repeat(17)),
            "partitions" => "major minor  #blocks  name\n\n   8        1   67108864 sda1\n".into(),
            _ => return self.missing("/proc", split(name).0, MISSING),
        })
    }
}
