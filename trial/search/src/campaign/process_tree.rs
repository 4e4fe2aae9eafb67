//! The CPU time of a process with all its descendants, living or ended, as Linux shows it in `/proc`.

use std::{fs, process, time::Duration};

/// The unit of the times in `/proc`: one over `USER_HZ`.
const TICK: Duration = Duration::from_millis(10);

/// A part of `/proc/PID/stat`.
#[derive(Debug, PartialEq)]
struct ProcessStat {
    id: u32,
    is_zombie: bool,
    group: u32,
    /// With that of the children which it has reaped.
    cpu: Duration,
}

impl ProcessStat {
    fn read(id: u32) -> Option<ProcessStat> {
        ProcessStat::parse(id, &String::from_utf8_lossy(&fs::read(format!("/proc/{id}/stat")).ok()?))
    }

    fn parse(id: u32, text: &str) -> Option<ProcessStat> {
        // The name of the command comes first, and may have any characters.
        let fields: Vec<&str> = text.rsplit_once(')')?.1.split_whitespace().take(15).collect();
        let number = |field: &&str| field.parse::<u32>().ok();
        let cpu = fields.get(11..15)?.iter().map(|it| Some(TICK * number(it)?)).sum::<Option<_>>()?;
        Some(ProcessStat { id, is_zombie: fields[0] == "Z", group: number(&fields[2])?, cpu })
    }
}

/// Linux lists them by the thread that has started or adopted them.
fn children_of(id: u32) -> Vec<u32> {
    let threads = fs::read_dir(format!("/proc/{id}/task")).into_iter().flatten().flatten();
    let lists: String = threads.flat_map(|it| fs::read_to_string(it.path().join("children"))).collect();
    lists.split_whitespace().flat_map(str::parse).collect()
}

/// `None` if the process is gone, or the system does not list its children.
pub fn cpu_time(root: u32) -> Option<Duration> {
    fs::metadata(format!("/proc/{root}/task/{root}/children")).ok()?;
    let (mut waiting, mut total) = (vec![root], None);
    // A parent is read before its children. So a child that is reaped meanwhile never counts twice.
    while let Some(id) = waiting.pop() {
        if let Some(stat) = ProcessStat::read(id) {
            *total.get_or_insert_default() += stat.cpu;
        }
        waiting.extend(children_of(id));
    }
    total
}

/// Makes this process the parent of the programs whose worker is killed. Otherwise their time would be lost, also to `time`.
pub fn adopt_orphans() {
    #[cfg(target_os = "linux")]
    let _ = rustix::process::set_child_subreaper(Some(rustix::process::getpid()));
}

/// Reaps the adopted programs that have ended. Workers and branches lead their process groups, and are left alone.
pub fn reap_orphans() {
    adopted().iter().filter(|it| it.is_zombie && it.id != it.group).for_each(|it| end(it.id));
}

/// Kills and reaps all adopted processes. No worker may exist.
pub fn end_orphans() {
    // The children of an orphan are adopted when it ends.
    const GENERATIONS: usize = 8;
    let generations = std::iter::repeat_with(adopted).take(GENERATIONS).take_while(|it| !it.is_empty());
    generations.flatten().for_each(|it| end(it.id));
}

/// The children that belong to a worker's process group, or to that of a branch.
fn adopted() -> Vec<ProcessStat> {
    let Some(own) = ProcessStat::read(process::id()) else { return Vec::new() };
    children_of(own.id).into_iter().filter_map(ProcessStat::read).filter(|it| it.group != own.group).collect()
}

#[cfg(target_os = "linux")]
fn end(child: u32) {
    use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};

    if let Some(child) = i32::try_from(child).ok().and_then(Pid::from_raw)
        && kill_process(child, Signal::KILL).is_ok()
    {
        let _ = rustix::io::retry_on_intr(|| waitpid(Some(child), WaitOptions::empty()));
    }
}

#[cfg(not(target_os = "linux"))]
fn end(_: u32) {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_of_reaped_children_counts() {
        let text = "7 (a) b) Z 3 5 1 0 -1 4194304 90 0 0 0 100 20 3 4 20 0 1 0 55";
        let cpu = Duration::from_millis(1_270);
        let expected = ProcessStat { id: 7, is_zombie: true, group: 5, cpu };
        assert_eq!(ProcessStat::parse(7, text), Some(expected));
        assert_eq!(ProcessStat::parse(7, "7 (a) S 3"), None);
    }
}
