//! The directory of a process or a thread in `/proc`.

use alloc::{
    format,
    string::{String, ToString},
    vec::Vec,
};
use core::ops::Range;

use super::{Found, ProcEntry, cpu_list, cpu_mask, directory, file, link, number, split, system};
use crate::{
    abi::{
        errno::*,
        files::{F_GETFD, O_CLOEXEC, O_PATH, SEEK_CUR},
        process::*,
    },
    line::{INIT, ProcessRow},
    program::{
        Process,
        clocks::UPTIME,
        io::descriptors::Kind,
        kernel::syscall,
        process::{
            limits::{TICK, line},
            mappings::{Mapping, Origin},
            memory::HEAP,
            scheduling::allowed_cpus,
        },
        threads::Thread,
        user::{UserPtr, bytes_of, page_size},
        vdso::VDSO,
    },
};

const NAMES: &str = "auxv cgroup cmdline comm cpuset cwd environ exe fd fdinfo limits maps mountinfo mounts net ns \
    oom_score oom_score_adj root schedstat smaps smaps_rollup stat statm status io wchan";
const MISSING: &str =
    "clear_refs map_files mem mountstats numa_maps oom_adj pagemap personality syscall timerslack_ns";
/// The inode numbers of the first namespaces are constants of Linux.
const NAMESPACES: [(&str, u32); 7] = [
    ("cgroup", 0xefff_fffb),
    ("ipc", 0xefff_ffff),
    ("mnt", 0xf000_0001),
    ("net", 0xf000_0000),
    ("pid", 0xefff_fffc),
    ("user", 0xefff_fffd),
    ("uts", 0xefff_fffe),
];
const LIMITS: &str = "cpu time/seconds,file size/bytes,data size/bytes,stack size/bytes,core file size/bytes,\
    resident set/bytes,processes/processes,open files/files,locked memory/bytes,address space/bytes,file locks/locks,\
    pending signals/signals,msgqueue size/bytes,nice priority,realtime priority,realtime timeout/us";

/// What `stat` and `status` describe.
struct Task<'a> {
    process: &'a Process,
    thread: &'a Thread,
    row: ProcessRow,
    time: u64,
    is_running: bool,
}

fn kilobytes(separator: &str, sizes: &[(&str, u64)]) -> String {
    sizes
        .iter()
        .map(|(name, size)| [*name, ":", separator, &format!("{:8} kB\n", size / 1024)].concat())
        .collect()
}

impl Process {
    /// `thread` is an index, or `None` for the whole process. `has_turn` is false if another process asks.
    pub(super) fn task_entry(&mut self, thread: Option<usize>, path: &str, has_turn: bool) -> Found {
        let index = thread.unwrap_or(0);
        let time = thread.map_or(self.clock.spent, |index| self.threads[index].spent);
        let memory = |range: &Range<u64>| {
            UserPtr::new(range.start).read_all(range.end - range.start).unwrap_or_default()
        };
        let is_open =
            |descriptor: &i32| *descriptor < line() && syscall!(fcntl, *descriptor, F_GETFD).is_ok();
        let open = |name: &str| number(name).ok().filter(is_open).ok_or(ENOENT);
        match split(path) {
            ("", _) => {
                directory(NAMES.split(' ').chain([if thread.is_some() { "children" } else { "task" }]))
            }
            ("task", "") if thread.is_none() => directory(self.threads.iter().map(|it| it.id)),
            ("task", rest) if thread.is_none() => {
                let index =
                    self.threads.iter().position(|it| number(split(rest).0) == Ok(it.id)).ok_or(ENOENT)?;
                self.task_entry(Some(index), split(rest).1, has_turn)
            }
            ("children", "") if thread.is_some() => {
                let children = self.rows(-1)?.into_iter().filter(|it| it.parent == self.threads[index].id);
                file(children.map(|it| it.id.to_string() + " ").collect::<String>())
            }
            ("fd" | "fdinfo", "") => directory(self.descriptors.all().map(|it| it.0).filter(is_open)),
            ("fd", name) => open(name).map(ProcEntry::Descriptor),
            ("fdinfo", name) => self.descriptor_info(open(name)?),
            ("net", "") => directory(String::from_utf8_lossy(&self.proc_net(b"")?).lines()),
            ("net", name) => file(self.proc_net(name.as_bytes())?),
            ("exe", "") => link(self.executable.clone()),
            ("cwd", "") => link(self.working_directory()?),
            ("auxv", "") => file(bytes_of(&self.first_stack.auxiliary)),
            ("environ", "") => file(memory(&self.first_stack.environment)),
            ("cmdline", "") => {
                let mut text: Vec<u8> = memory(&self.first_stack.arguments);
                // A new title may reach into the environment.
                if text.last().is_some_and(|it| *it != 0) {
                    text.extend(memory(&self.first_stack.environment));
                    text.truncate(text.iter().position(|it| *it == 0).map_or(usize::MAX, |end| end + 1));
                }
                file(text)
            }
            ("stat" | "status", "") => {
                let (row, thread) = (self.row(0)?, &self.threads[index]);
                let is_running = has_turn && index == self.current
                    || thread.call.as_ref().is_none_or(|it| !it.is_repeated);
                Task { process: self, thread, row, time, is_running }.describe(path)
            }
            ("schedstat", "") => file(format!("{time} 0 0\n")),
            _ => self
                .plain_task_entry(index, path)
                .or_else(|_| self.missing("/proc/PID", split(path).0, MISSING)),
        }
    }

    /// For a zombie, or for `init`.
    pub(super) fn entry_without_program(&mut self, id: i32, path: &str) -> Found {
        let (row, mut process) = (self.row(id).map_err(|_| ENOENT)?, Process::default());
        process.setup.cpus = self.setup.cpus;
        process.threads.push(Thread { id, name: row.name.clone(), ..Thread::default() });
        match split(path) {
            ("", _) => directory(NAMES.split(' ').chain(["task"])),
            ("task", "") => directory([id]),
            ("task", rest) if number(split(rest).0) == Ok(id) => {
                self.entry_without_program(id, split(rest).1)
            }
            ("cmdline", "") => file(if id == INIT { "init\0" } else { "" }),
            ("fd" | "fdinfo" | "environ" | "auxv", _) => Err(EACCES),
            ("exe" | "cwd", _) if id == INIT => Err(EACCES),
            ("stat" | "status", "") => Task {
                process: &process,
                thread: &process.threads[0],
                time: row.usage.time,
                row,
                is_running: false,
            }
            .describe(path),
            _ => process.plain_task_entry(0, path),
        }
    }

    fn plain_task_entry(&self, thread: usize, path: &str) -> Found {
        let all = &self.memory.mappings;
        match path {
            "root" => link("/"),
            "comm" => file([&self.threads[thread].name[..], b"\n"].concat()),
            "cgroup" => file("0::/\n"),
            "cpuset" => file("/\n"),
            "oom_score" => file("0\n"),
            "oom_score_adj" => file(format!("{}\n", self.attributes.oom_score_adj)),
            "wchan" => file("0"),
            // Nothing is counted, so that a run stays the same when a library reads one file more.
            "io" => file(
                "rchar: 0\nwchar: 0\nsyscr: 0\nsyscw: 0\nread_bytes: 0\nwrite_bytes: 0\ncancelled_write_bytes: 0\n",
            ),
            "mounts" | "mountinfo" => file(system::mounts(path == "mountinfo")),
            "limits" => file(self.limits_table()),
            "maps" | "smaps" => file(self.maps(path == "smaps")),
            "smaps_rollup" => file(format!(
                "00000000-{VDSO:x} ---p 00000000 00:00 0 [rollup]\n{}",
                residence(all.resident())
            )),
            "statm" => {
                let sizes = [
                    all.size(|_| true),
                    all.resident(),
                    0,
                    all.size(|it| self.is_text(it)),
                    0,
                    all.size(Mapping::is_data),
                    0,
                ];
                file(sizes.map(|size| (size / page_size()).to_string()).join(" ") + "\n")
            }
            "ns" => directory(NAMESPACES.map(|it| it.0)),
            _ => {
                let (name, inode) = NAMESPACES.iter().find(|it| split(path) == ("ns", it.0)).ok_or(ENOENT)?;
                link(format!("{name}:[{inode}]"))
            }
        }
    }

    fn is_text(&self, it: &Mapping) -> bool {
        it.protection & PROT_EXEC != 0
            && matches!(&it.origin, Origin::File(path) if **path == *self.executable)
    }

    fn descriptor_info(&mut self, descriptor: i32) -> Found {
        let position = syscall!(lseek, descriptor, 0, SEEK_CUR).unwrap_or(0);
        let flags = self.status_flags(descriptor).unwrap_or(O_PATH)
            | (syscall!(fcntl, descriptor, F_GETFD)? * O_CLOEXEC);
        let more = match self.descriptors.kind(descriptor) {
            Kind::Pidfd(process) => format!("Pid:\t{}\n", self.row(process).map_or(-1, |it| it.id)),
            Kind::Signals(set) => format!("sigmask:\t{set:016x}\n"),
            _ => String::new(),
        };
        file(format!("pos:\t{position}\nflags:\t0{flags:o}\nmnt_id:\t1\n{more}"))
    }

    fn limits_table(&self) -> String {
        let mut text = format!("{:25} {:20} {:20} {:10}\n", "Limit", "Soft Limit", "Hard Limit", "Units");
        for ((name, unit), limits) in LIMITS.split(',').map(split).zip(self.limits.0) {
            let [soft, hard] =
                limits.map(|it| if it == RLIM_INFINITY { "unlimited".into() } else { it.to_string() });
            text += &format!(
                "Max {name:21} {soft:20} {hard:20} {unit:0$}\n",
                if unit.is_empty() { 0 } else { 10 }
            );
        }
        text
    }

    fn maps(&self, has_sizes: bool) -> String {
        let vdso = Mapping { protection: PROT_READ | PROT_EXEC, ..Mapping::default() };
        let (mut text, mut files) = (String::new(), Vec::new());
        for (range, it) in self
            .memory
            .mappings
            .all()
            .chain(self.memory.mappings.all().take(1).map(|_| (VDSO..VDSO + page_size(), &vdso)))
        {
            let name = match &it.origin {
                Origin::File(path) => String::from_utf8_lossy(path).replace('\n', "\\012"),
                Origin::Segment { key, .. } => format!("/SYSV{key:08x} (deleted)"),
                Origin::Heap => "[heap]".into(),
                Origin::Stack => "[stack]".into(),
                Origin::Anonymous if range.start == VDSO => "[vdso]".into(),
                Origin::Anonymous if it.is_shared => "/dev/zero (deleted)".into(),
                Origin::Anonymous => String::new(),
            };
            // The inode only tells files apart. It is not that of `stat`.
            if it.base != 0 && !files.contains(&name) {
                files.push(name.clone());
            }
            let inode = files.iter().position(|it| *it == name).map_or(0, |nth| nth + 1);
            let (offset, device) =
                if it.base == 0 { (0, "00:00") } else { (range.start.wrapping_sub(it.base), "08:01") };
            let [r, w, x] = [(PROT_READ, 'r'), (PROT_WRITE, 'w'), (PROT_EXEC, 'x')]
                .map(|(bit, letter)| if it.protection & bit != 0 { letter } else { '-' });
            let sharing = if it.is_shared { 's' } else { 'p' };
            let start = format!(
                "{:08x}-{:08x} {r}{w}{x}{sharing} {offset:08x} {device} {inode}",
                range.start, range.end
            );
            text += &format!("{start:0$} {name}\n", if name.is_empty() { 0 } else { 72 });
            if has_sizes {
                text += &kilobytes(
                    " ",
                    &[
                        ("Size", range.end - range.start),
                        ("KernelPageSize", page_size()),
                        ("MMUPageSize", page_size()),
                    ],
                );
                text += &(residence(it.resident(&range)) + "VmFlags: mr mw me \n");
            }
        }
        text
    }
}

fn residence(size: u64) -> String {
    let names = "Rss Pss Shared_Clean Shared_Dirty Private_Clean Private_Dirty Referenced Anonymous AnonHugePages Swap SwapPss";
    let counts = |name| matches!(name, "Rss" | "Pss" | "Private_Dirty" | "Referenced" | "Anonymous");
    names.split(' ').map(|name| kilobytes(" ", &[(name, if counts(name) { size } else { 0 })])).collect()
}

impl Task<'_> {
    fn describe(&self, name: &str) -> Found {
        let state = match self.row {
            ProcessRow { is_zombie: true, .. } => "Z (zombie)",
            ProcessRow { is_stopped: true, .. } => "T (stopped)",
            _ if self.is_running => "R (running)",
            _ => "S (sleeping)",
        };
        let comm = String::from_utf8_lossy(&self.thread.name);
        file(match name {
            "stat" => format!("{} ({comm}) {} {}\n", self.thread.id, &state[..1], self.stat()),
            _ => format!(
                "Name:\t{comm}\nUmask:\t{:04o}\nState:\t{state}\n{}",
                self.process.file_mode_mask(),
                self.status()
            ),
        })
    }

    /// From the fourth field on: see proc_pid_stat(5).
    fn stat(&self) -> String {
        let Task { process, thread, row, .. } = self;
        let (all, stack, scheduling) = (&process.memory.mappings, &process.first_stack, &thread.scheduling);
        let text = all.all().find(|it| process.is_text(it.1)).map_or(0..0, |it| it.0);
        let [ignored, caught] = process.signals.ignored_and_caught();
        let (nice, policy) = (scheduling.nice as u64, (scheduling.policy & !SCHED_RESET_ON_FORK) as u64);
        let numbers: [&[u64]; 7] = [
            &[0, 0, 0, 0, 0, self.time / TICK, 0, process.family.children.time / TICK, 0],
            &[PRIO_MAX as u64 + nice, nice, process.threads.len() as u64, 0, (UPTIME + row.started) / TICK],
            &[
                all.size(|_| true),
                all.resident() / page_size(),
                RLIM_INFINITY,
                text.start,
                text.end,
                stack.pointer,
                0,
                0,
            ],
            &[process.signals.pending_for(thread.id), thread.mask, ignored, caught]
                .map(|set| set & i32::MAX as u64),
            &[
                0,
                0,
                0,
                row.exit_signal as u64,
                scheduling.cpus.first().map_or(0, |it| (*it).into()),
                0,
                policy,
            ],
            &[0, 0, 0, 0, 0, HEAP],
            &[stack.arguments.start, stack.arguments.end, stack.environment.start, stack.environment.end, 0],
        ];
        let numbers: Vec<String> = numbers.concat().iter().map(u64::to_string).collect();
        format!("{} {} {} 0 -1 {}", row.parent, row.group, row.session, numbers.join(" "))
    }

    fn status(&self) -> String {
        let Task { process, thread, row: ProcessRow { id, parent, group, session, credentials, .. }, .. } =
            self;
        let (all, signals, own) = (&process.memory.mappings, &process.signals, thread.id);
        let [uid, gid] = [credentials.user, credentials.group]
            .map(|it| format!("\t{}\t{}\t{}\t{}", it.real, it.effective, it.saved, it.fs));
        let groups = credentials.groups.iter().map(u32::to_string).collect::<Vec<_>>().join(" ");
        let mut text = format!(
            "Tgid:\t{id}\nNgid:\t0\nPid:\t{own}\nPPid:\t{parent}\nTracerPid:\t0\nUid:{uid}\nGid:{gid}\nFDSize:\t{}\n\
             Groups:\t{groups} \nNStgid:\t{id}\nNSpid:\t{own}\nNSpgid:\t{group}\nNSsid:\t{session}\n",
            process.descriptors.all().count().next_power_of_two().max(64),
        );
        if let (size @ 1.., resident) = (all.size(|_| true), all.resident()) {
            let (locked, stack) = (all.size(|it| it.is_locked), all.size(|it| it.origin == Origin::Stack));
            let (code, own_code) =
                (all.size(|it| it.protection & PROT_EXEC != 0), all.size(|it| process.is_text(it)));
            text += &kilobytes("\t", &[("VmPeak", size), ("VmSize", size), ("VmLck", locked), ("VmPin", 0)]);
            text += &kilobytes("\t", &[("VmHWM", resident), ("VmRSS", resident), ("RssAnon", resident)]);
            text +=
                &kilobytes("\t", &[("RssFile", 0), ("RssShmem", 0), ("VmData", all.size(Mapping::is_data))]);
            text += &kilobytes("\t", &[("VmStk", stack), ("VmExe", own_code), ("VmLib", code - own_code)]);
            text += &kilobytes("\t", &[("VmPTE", 0), ("VmSwap", 0), ("HugetlbPages", 0)]);
        }
        let (queued, room) = (signals.pending.len(), process.limit(RLIMIT_SIGPENDING));
        text += &format!("Threads:\t{}\nSigQ:\t{queued}/{room}\n", process.threads.len());
        let [ignored, caught] = signals.ignored_and_caught();
        let sets = [
            signals.pending_for(own),
            signals.pending_for(0),
            thread.mask,
            ignored,
            caught,
            credentials.inheritable,
            credentials.permitted,
            credentials.effective,
            credentials.bounding(),
            credentials.ambient,
        ];
        for (name, set) in
            "SigPnd ShdPnd SigBlk SigIgn SigCgt CapInh CapPrm CapEff CapBnd CapAmb".split(' ').zip(sets)
        {
            text += &format!("{name}:\t{set:016x}\n");
        }
        let cpus = allowed_cpus(&thread.scheduling, process.setup.cpus);
        text + &format!(
            "NoNewPrivs:\t{}\nSeccomp:\t0\nCpus_allowed:\t{}\nCpus_allowed_list:\t{}\nMems_allowed:\t00000000,00000001\n\
             Mems_allowed_list:\t0\nvoluntary_ctxt_switches:\t0\nnonvoluntary_ctxt_switches:\t0\n",
            u8::from(process.attributes.has_no_new_privileges),
            cpu_mask(&cpus, process.setup.cpus),
            cpu_list(&cpus),
        )
    }
}
