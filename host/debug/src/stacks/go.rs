//! The goroutines of a Go program, from the traceback that it prints at a fatal signal.

use trial_programs::ProcessCopy;

use super::{Frame, Modules, Runtime, Thread, output_at_signal};
use crate::core::Reader;

pub const GO: Runtime = Runtime {
    name: "Go's",
    is_in: |view, modules| modules.all(view).any(|it| it.0.has_section(".go.buildinfo")),
    add_stacks,
    core_reader: Some(Reader {
        words: &["dlv", "core", "PROGRAM", "CORE"],
        install: "go install github.com/go-delve/delve/cmd/dlv@latest",
    }),
};

/// Unlike SIGQUIT, `signal.Notify` cannot take it when the kernel sends it.
const SIGSTKFLT: i32 = 16;

fn add_stacks(process: &mut ProcessCopy, modules: &Modules, threads: &mut Vec<Thread>) -> Result<(), String> {
    let mut goroutines: Vec<Thread> = Vec::new();
    threads.sort_by_key(|it| !it.is_marked);
    // Only its own thread can tell the stack of a goroutine that runs.
    for thread in threads.iter() {
        let told =
            parse(&output_at_signal(process, thread.id, SIGSTKFLT, "\nrax ").unwrap_or_default(), thread);
        for new in told {
            match goroutines.iter_mut().find(|it| it.name == new.name) {
                Some(known) if known.frames.is_empty() => *known = new,
                Some(_) => {}
                None => goroutines.push(new),
            }
        }
        if !goroutines.is_empty() && goroutines.iter().all(|it| !it.frames.is_empty()) {
            break;
        }
    }
    goroutines.first().ok_or("the runtime prints no traceback at this moment")?;
    let is_c = |address: &u64| {
        modules.at(&process.view, *address).is_some_and(|(module, bias)| {
            !module.has_section(".go.buildinfo")
                || module.function_at(address.wrapping_sub(bias)).is_some_and(|it| !it.contains('.'))
        })
    };
    threads.iter_mut().for_each(|it| it.native = it.native.iter().copied().take_while(is_c).collect());
    for goroutine in &mut goroutines {
        goroutine.native.extend(threads.extract_if(.., |it| it.id == goroutine.id).flat_map(|it| it.native));
    }
    threads.append(&mut goroutines);
    Ok(())
}

/// The traceback begins with the goroutine of the thread that has got the signal, or with its scheduler: goroutine 0.
fn parse(traceback: &str, thread: &Thread) -> Vec<Thread> {
    let root =
        traceback.lines().find_map(|it| it.trim().split_once("runtime/proc.go:")).map_or("", |it| it.0);
    let own = traceback.split_whitespace().find(|it| it.starts_with("m="));
    let goroutine = |(nth, block): (usize, &str)| {
        let (header, rest) = block.split_once('\n')?;
        let name = header.split(' ').next().filter(|it| *it != "0")?;
        let is_own = nth == 0 || header.split(' ').any(|it| Some(it) == own);
        let lines: Vec<&str> =
            rest.lines().take_while(|it| !it.is_empty() && !it.contains("stack unavailable")).collect();
        let mut frames: Vec<Frame> = lines.windows(2).filter_map(|it| frame(it[0], it[1], root)).collect();
        let is_internal = |it: &Frame| it.function.trim_start_matches("created by ").starts_with("runtime.");
        match frames.iter().all(is_internal) {
            true => frames.retain(|it| !it.function.starts_with("runtime.go")),
            false => frames.retain(|it| !is_internal(it) && !it.function.contains(".gowrap")),
        }
        Some(Thread {
            id: if is_own { thread.id } else { 0 },
            kind: "goroutine",
            name: name.into(),
            state: match header.split(['[', ']', ',']).nth(1)? {
                "syscall" | "running" if is_own => thread.state.clone(),
                state => state.into(),
            },
            is_marked: is_own && thread.is_marked,
            native: Vec::new(),
            frames,
        })
    };
    traceback.split("\ngoroutine ").skip(1).enumerate().filter_map(goroutine).collect()
}

/// `a/b.(*C).d(0x1)`, and `\t/a/b/c.go:7 +0x1d fp=0x2`. `root` has the standard library; `-trimpath` makes it empty.
fn frame(call: &str, place: &str, root: &str) -> Option<Frame> {
    let place = place.strip_prefix('\t')?.split(" +0x").next()?.split(" fp=0x").next()?;
    let (prefix, function) = match call.strip_prefix("created by ") {
        Some(rest) => ("created by ", rest.split(' ').next()?),
        None => ("", call.rsplit_once('(')?.0),
    };
    let is_runtime = match root {
        "" => !function.starts_with("main.") && !place.split('/').next()?.contains('.'),
        _ => place.starts_with(root),
    };
    Some(Frame::new(&format!("{prefix}{}", function.rsplit('/').next()?), place, is_runtime))
}
