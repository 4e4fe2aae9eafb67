//! The responses to gdb's packets while a process stands.

use std::{collections::BTreeSet, os::unix::fs::FileExt};

use trial_loader::line::{Resumption, ThreadState};
use trial_programs::ProcessView;

use super::{
    libraries,
    packets::{from_hex, to_hex, xml_text},
    registers,
};

const MOST_BYTES: usize = 0x4000;
const FEATURES: &str = "PacketSize=8000;swbreak+;vContSupported+;qXfer:features:read+;qXfer:auxv:read+;\
                        qXfer:exec-file:read+;qXfer:threads:read+;qXfer:libraries-svr4:read+";
const TARGET: &str = "<target><architecture>i386:x86-64</architecture><osabi>GNU/Linux</osabi></target>";

pub enum Next {
    Respond(Vec<u8>),
    Resume { all_threads: bool },
    Detach,
}

pub struct Halted {
    pub view: ProcessView,
    /// The thread whose registers are meant.
    pub selected: i32,
    pub resumption: Resumption,
    /// The world's time in nanoseconds.
    now: u64,
}

fn number(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}

/// `START,LENGTH`.
fn range(text: &str) -> Option<(u64, usize)> {
    let (start, length) = text.split_once(',')?;
    Some((number(start)?, MOST_BYTES.min(number(length)? as usize)))
}

impl Halted {
    pub fn new(view: ProcessView, now: u64) -> Halted {
        let ids = view.state.threads.iter().map(|it| it.id);
        let selected = ids.min_by_key(|id| *id != view.state.current).unwrap_or(view.id);
        Halted { view, selected, resumption: Resumption::default(), now }
    }

    pub fn thread(&self) -> Option<&ThreadState> {
        self.view.state.threads.iter().find(|it| it.id == self.selected)
    }

    /// Fails for a thread in a system call, whose registers are the call's arguments.
    pub fn change_thread<T>(&mut self, change: impl FnOnce(&mut ThreadState) -> T) -> Option<T> {
        let thread =
            self.view.state.threads.iter_mut().find(|it| it.id == self.selected && !it.is_in_call)?;
        let result = change(thread);
        self.resumption.changed.retain(|it| it.id != thread.id);
        self.resumption.changed.push(thread.clone());
        Some(result)
    }

    fn living(&self, id: &str) -> Option<i32> {
        self.view.state.threads.iter().map(|it| it.id).find(|it| number(id) == Some(*it as u64))
    }

    /// `stop` is the stop reply. A kill only detaches, so that the run gets its verdict.
    pub fn respond(&mut self, packet: &str, stop: &str, breakpoints: &mut BTreeSet<u64>) -> Next {
        match packet.split_once(';').unwrap_or((packet, "")) {
            ("?", _) => Next::Respond(stop.into()),
            ("D" | "k" | "vKill", _) => Next::Detach,
            ("vCont", actions) => self.resume(actions),
            ("c" | "s", _) => self.resume(packet),
            _ => Next::Respond(self.response(packet, breakpoints).unwrap_or_else(|| b"E01".into())),
        }
    }

    fn resume(&mut self, actions: &str) -> Next {
        let actions = actions.split(';').map(|it| it.split_once(':').unwrap_or((it, "")));
        let step = actions.clone().find(|it| it.0.starts_with(['s', 'S']));
        self.resumption.steps = step.map_or(0, |it| self.living(it.1).unwrap_or(self.selected));
        self.resumption.delivers_signal &= actions.clone().any(|it| it.0.starts_with(['C', 'S']));
        Next::Resume { all_threads: actions.clone().any(|it| it.0.starts_with(['c', 'C'])) }
    }

    /// `None` is an error. An empty response says that the packet is not supported.
    fn response(&mut self, packet: &str, breakpoints: &mut BTreeSet<u64>) -> Option<Vec<u8>> {
        match packet.split_at_checked(1)? {
            ("q", query) => return self.query(query),
            ("v", "Cont?") => return Some(b"vCont;c;C;s;S".into()),
            ("g", _) => return Some(to_hex(&registers::encode(self.thread()?))),
            ("m", place) => {
                let (address, length) = range(place)?;
                let mut bytes = vec![0; length];
                let read = self.view.memory.read_at(&mut bytes, address).ok()?;
                return Some(to_hex(&bytes[..read]));
            }
            ("G", values) => self.change_thread(|it| registers::decode(&from_hex(values)?, it))??,
            ("M", rest) => {
                let (place, bytes) = rest.split_once(':')?;
                self.view.memory.write_all_at(&from_hex(bytes)?, range(place)?.0).ok()?;
            }
            ("H", rest) => {
                self.selected = rest.strip_prefix('g').and_then(|it| self.living(it)).unwrap_or(self.selected)
            }
            ("T", id) => _ = self.living(id)?,
            ("Z", rest) if let Some(place) = rest.strip_prefix("0,") => {
                breakpoints.insert(range(place).filter(|it| self.view.read(it.0, 1).is_ok())?.0);
            }
            ("z", rest) if let Some(place) = rest.strip_prefix("0,") => {
                _ = breakpoints.remove(&range(place)?.0)
            }
            _ => return Some(Vec::new()),
        }
        Some(b"OK".into())
    }

    fn query(&self, query: &str) -> Option<Vec<u8>> {
        Some(match query.split(':').collect::<Vec<_>>()[..] {
            ["Supported", ..] => FEATURES.into(),
            ["Attached", ..] => b"1".into(),
            ["C"] => format!("QC{:x}", self.selected).into(),
            ["Xfer", object, "read", _, part] => {
                let ((start, length), whole) = (range(part)?, self.object(object)?);
                let rest = whole.get(start as usize..)?;
                if rest.len() > length { [b"m", &rest[..length]].concat() } else { [b"l", rest].concat() }
            }
            // `monitor time`.
            ["Rcmd,74696d65"] => {
                to_hex(format!("{:?}\n", std::time::Duration::from_nanos(self.now)).as_bytes())
            }
            _ => Vec::new(),
        })
    }

    fn object(&self, name: &str) -> Option<Vec<u8>> {
        let state = &self.view.state;
        let thread = |it: &ThreadState| {
            format!(r#"<thread id="{:x}" name="{}"/>"#, it.id, xml_text(&String::from_utf8_lossy(&it.name)))
        };
        Some(match name {
            "features" => TARGET.into(),
            "auxv" => state.auxiliary.iter().flat_map(|it| it.to_le_bytes()).collect(),
            "exec-file" => self.view.executable()?.into(),
            "threads" => {
                format!("<threads>{}</threads>", state.threads.iter().map(thread).collect::<String>()).into()
            }
            "libraries-svr4" => libraries::list(&self.view).into(),
            _ => return None,
        })
    }
}
