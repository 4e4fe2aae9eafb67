//! Looks into a machine's processes: between two turns, or in the system call that causes a report.

use std::{collections::BTreeMap, io};

use trial_loader::line::Turn;

use super::Machine;
use crate::{Exit, ProcessView, Report, Snapshot, SocketId, Stage, Trouble};

type Filter = Box<dyn FnMut(&Report) -> bool + Send + Sync>;

/// What a watched call has caused. Positions count from the last time that the reports were taken.
#[derive(PartialEq)]
enum Effect {
    Report(usize),
    /// The bytes of a socket up to this position.
    Sent(SocketId, usize),
    End,
}

pub(super) struct Watch {
    wants: Filter,
    /// How many reports the filter has seen, and how many bytes of each socket.
    seen: usize,
    sent: BTreeMap<SocketId, usize>,
    /// Each with the number of its call, which is an index of `snapshots`.
    effects: Vec<(Effect, usize)>,
    snapshots: Vec<io::Result<Snapshot>>,
}

impl Machine {
    /// The living processes. Call it between two turns.
    pub fn views(&mut self) -> io::Result<Vec<ProcessView>> {
        let living =
            self.processes.iter_mut().filter_map(|(id, it)| Some(it.process.as_mut().ok()?.view(*id)));
        living.filter(|view| !view.as_ref().is_ok_and(|it| it.state.threads.is_empty())).collect()
    }

    /// Copies the living processes. The run stays the same.
    pub fn snapshot(&mut self, stage: &Stage) -> io::Result<Snapshot> {
        self.snapshot_in_turn_of(stage, 0)
    }

    fn snapshot_in_turn_of(&mut self, stage: &Stage, id: i32) -> io::Result<Snapshot> {
        let views = self.views()?;
        Ok(Snapshot {
            processes: views.iter().map(|it| self.process(it.id).copy(it.id)).collect::<io::Result<_>>()?,
            running: views.iter().find(|it| it.id == id).map(|it| it.state.current),
            folder: stage.folder.clone(),
            places: stage.files.relocation.places().into(),
        })
    }

    /// Takes a snapshot in each system call that causes a report which `wants` accepts, and numbers these calls. It sees
    /// `Sent` without the bytes, and `Ended` without the status. The run stays the same.
    pub fn watch_calls(&mut self, wants: impl FnMut(&Report) -> bool + Send + Sync + 'static) {
        let (sent, effects, snapshots) = Default::default();
        self.watch =
            Some(Watch { wants: Box::new(wants), seen: self.reports.len(), sent, effects, snapshots });
    }

    /// Ends the watch. Returns the snapshots, by the numbers of their calls.
    pub fn end_watch(&mut self) -> Vec<io::Result<Snapshot>> {
        self.watch.take().map(|it| it.snapshots).unwrap_or_default()
    }

    /// A process waits after a call, or before its end.
    pub(super) fn look_at_call(&mut self, stage: &Stage, id: i32, ends: bool) -> io::Result<()> {
        self.look_at_reports(stage, id, (ends && id == self.first).then_some(Report::Ended(Exit::Code(0))));
        self.process(id).send(&Turn::default())
    }

    pub(super) fn look_at_endless_loop(&mut self, stage: &Stage, id: i32) {
        self.look_at_reports(stage, id, Some(Report::Broken(Trouble::NeverRests)));
    }

    fn look_at_reports(&mut self, stage: &Stage, id: i32, end: Option<Report>) {
        let Some(mut watch) = self.watch.take() else { return };
        let mut sent = BTreeMap::new();
        for report in &self.sockets.reports {
            if let Report::Sent(socket, bytes) = report {
                *sent.entry(*socket).or_default() += bytes.len();
            }
        }
        let own = self
            .reports
            .iter()
            .enumerate()
            .skip(watch.seen)
            .map(|(nth, it)| (it.clone(), Effect::Report(nth)));
        let grown = sent.iter().filter(|(socket, end)| watch.sent.get(*socket) != Some(*end));
        let sends =
            grown.map(|(socket, end)| (Report::Sent(*socket, Vec::new()), Effect::Sent(*socket, *end)));
        let (number, known) = (watch.snapshots.len(), watch.effects.len());
        let caused = own.chain(sends).chain(end.map(|it| (it, Effect::End)));
        watch.effects.extend(caused.filter(|it| (watch.wants)(&it.0)).map(|it| (it.1, number)));
        if watch.effects.len() > known {
            watch.snapshots.push(self.snapshot_in_turn_of(stage, id));
        }
        self.watch = Some(Watch { seen: self.reports.len(), sent, ..watch });
    }

    /// The reports, each with the number of the watched call that has caused it. The bytes of several calls are one
    /// report, unless `splits` accepts their socket.
    pub fn take_reports_with_calls(
        &mut self,
        splits: impl Fn(SocketId) -> bool,
    ) -> Vec<(Report, Option<usize>)> {
        let reports = self.take_reports();
        let Some(watch) = &mut self.watch else { return reports.into_iter().map(|it| (it, None)).collect() };
        (watch.seen, watch.sent) = Default::default();
        let effects = std::mem::take(&mut watch.effects);
        let call = |effect: Effect| effects.iter().find(|it| it.0 == effect).map(|it| it.1);
        let (mut all, mut sent) = (Vec::new(), BTreeMap::<SocketId, usize>::new());
        for (nth, report) in reports.into_iter().enumerate() {
            match report {
                Report::Sent(socket, bytes) if splits(socket) => {
                    let (position, mut part) = (sent.entry(socket).or_default(), Vec::new());
                    for byte in bytes {
                        part.push(byte);
                        *position += 1;
                        if let Some(number) = call(Effect::Sent(socket, *position)) {
                            all.push((Report::Sent(socket, std::mem::take(&mut part)), Some(number)));
                        }
                    }
                    all.extend((!part.is_empty()).then_some((Report::Sent(socket, part), None)));
                }
                Report::Ended(_) | Report::Broken(_) => all.push((report, call(Effect::End))),
                _ => all.push((report, call(Effect::Report(nth)))),
            }
        }
        all
    }
}
