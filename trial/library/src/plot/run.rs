//! A run over time, or two: what happened, and below it failed records, throughput, waits, lag, replicas and disks.

use std::{cmp::Reverse, collections::BTreeSet};

use trial_sim::{
    judge::ledger::ConsumedState,
    judge::totals::{
        Waits,
        timeline::{ClientSeries, DiskSeries, Mark, MarkKind, RecordFailure, Timeline},
    },
    words::moment,
};

use super::{
    drawing::{Anchor, Colour, Drawing, Shape, Stroke},
    panel::{Curve, EDGES, Marker, Panel, Scale, XAxis},
};
use crate::{
    report::{
        Summary, waits,
        words::{counted, grouped, shortened, size, wrapped},
    },
    scenario::{Scenario, file::Requirement, values::Span},
};
use trial_sim::judge::require::Required;

/// So many faults have a row of their own. The others share one.
const FAULT_ROWS: usize = 8;
/// So many producers and so many groups have a panel of waits: those that waited longest.
const WAIT_PANELS: usize = 2;
/// So many curves of failed records are drawn for a run: the worst kinds.
const FAILURE_CURVES: usize = 8;
/// So many disks are drawn for a run: the fullest.
const DISK_CURVES: usize = 4;

/// A run that has kept its timeline.
#[derive(Clone, Copy)]
pub struct PlottedRun<'a> {
    /// Its scenario, for the limits.
    pub scenario: &'a Scenario,
    /// Its summary.
    pub summary: &'a Summary,
    /// What tells it from the other run, beside name and seed. May be empty.
    pub changes: &'a str,
}

/// Whether the question of a run is one of time: a limit for waits or lag is broken, or is all that is asked.
pub fn is_about_time(run: PlottedRun<'_>) -> bool {
    let is_of_time = |name: &str| ["produce_latency", "lag"].contains(&name);
    match run.summary.violations.iter().chain(&run.summary.against).next() {
        Some(first) => is_of_time(&first.check),
        None => run.scenario.require.iter().any(|it| is_of_time(it.info().name)),
    }
}

/// The picture of one run or of two. Colours tell runs apart, and dashes the curves of one run.
pub fn of_runs(runs: &[PlottedRun<'_>]) -> Drawing {
    let plot = Plot { runs };
    let about = |run: &PlottedRun<'_>| {
        let Summary { scenario, seed, verdict, .. } = run.summary;
        let broken = run.summary.broken().join(", ");
        let parts =
            [&format!("{scenario}, seed {seed}"), run.changes, &format!("{} {broken}", verdict.name())];
        parts.into_iter().filter(|it| !it.is_empty()).map(str::trim_end).collect::<Vec<_>>().join(" · ")
    };
    let mut drawing = Drawing::new(&if let [one] = runs { about(one) } else { "Two runs over time".into() });
    runs.iter()
        .enumerate()
        .filter(|_| runs.len() > 1)
        .for_each(|(nth, it)| drawing.caption(&plot.named(nth, &about(it))));
    let axis = XAxis::of_time(0.0, plot.timelines().map(|it| it.1.ended).max().unwrap_or(0) as f64);
    drawing.height += 4.0;
    for (nth, timeline) in plot.timelines() {
        plot.draw_marks(nth, timeline, &axis, &mut drawing);
    }
    for (nth, run) in runs.iter().enumerate() {
        let lines = exits(run).into_iter().flat_map(|it| wrapped(&plot.named(nth, &it), 135, 2));
        lines.for_each(|line| drawing.caption(&line));
    }
    let has_values = |it: &Panel| it.curves.iter().flat_map(|it| &it.points).any(|it| it.1.is_some());
    let panels =
        [plot.failures(), plot.throughput()].into_iter().chain(plot.waits(false)).chain(plot.waits(true));
    for panel in panels.chain([plot.lag(), plot.replicas(), plot.disks()]).filter(has_values) {
        panel.draw(&axis, &mut drawing);
    }
    let left_out = plot.timelines().map(|it| it.1.left_out).max().filter(|it| *it > 0);
    let left_out =
        left_out.map_or(String::new(), |it| format!(" Not drawn: {}.", counted(it, "more client")));
    drawing.caption(&format!(
        "Simulated time. Latency is plotted at send time; a limit is about the whole run.{left_out}"
    ));
    drawing.height += 8.0;
    drawing
}

/// A sentence for each reason for which servers ended without a fault.
fn exits(run: &PlottedRun<'_>) -> Vec<String> {
    let (timeline, chaos) = (&run.summary.timeline, run.scenario.ends().0);
    // Apache Kafka's own servers can exit for reasons that the model does not know.
    let is_repair = |it: &Mark| run.scenario.kafka.is_none() && u128::from(it.from) >= chaos.as_nanos();
    let mut reasons: Vec<Vec<&Mark>> = Vec::new();
    for mark in timeline.marks.iter().filter(|it| matches!(it.kind, MarkKind::Exit | MarkKind::Kill)) {
        match reasons.iter_mut().find(|it| it[0].reason == mark.reason) {
            Some(same) => same.push(mark),
            None => reasons.push(vec![mark]),
        }
    }
    let sentence = |marks: Vec<&Mark>| {
        let names: BTreeSet<&str> = marks.iter().map(|it| it.name.as_str()).collect();
        let who =
            if names.len() > 3 { counted(names.len(), "server") } else { Vec::from_iter(names).join(", ") };
        let what = counted(marks.len(), if marks[0].kind == MarkKind::Kill { "kill" } else { "exit" });
        let [first, last] = [0, marks.len() - 1].map(|nth| moment(marks[nth].from));
        let when = if first == last { format!("at {first}") } else { format!("from {first} to {last}") };
        let reason = match &marks[0].reason {
            Some(reason) => format!(": {reason}"),
            None if is_repair(marks[0]) => ": restarts that repair the cluster after the faults".into(),
            None => String::new(),
        };
        format!("{what} of {who} {when}{reason}.")
    };
    reasons.into_iter().map(sentence).collect()
}

/// The name of a kind of failure in CSV, and its words as in the report.
pub(super) const fn failure_names(kind: RecordFailure) -> (&'static str, &'static str) {
    match kind {
        RecordFailure::Lost => ("lost", "lost"),
        RecordFailure::Skipped => ("skipped", "skipped"),
        RecordFailure::Deleted => ("deleted_unread", "deleted unread"),
        RecordFailure::Archived => ("archived", "archived"),
        RecordFailure::Expired => ("expired", "failed (expired)"),
        RecordFailure::Rejected => ("rejected", "failed (rejected)"),
        RecordFailure::Reprocessed => ("reprocessed", "reprocessed"),
        RecordFailure::Unanswered => ("unanswered", "unanswered"),
        RecordFailure::Redelivered => ("redelivered", "redelivered"),
    }
}

struct Plot<'a> {
    runs: &'a [PlottedRun<'a>],
}

impl Plot<'_> {
    fn timelines(&self) -> impl Iterator<Item = (usize, &Timeline)> {
        self.runs.iter().map(|it| &it.summary.timeline).enumerate()
    }

    fn named(&self, run: usize, name: &str) -> String {
        if self.runs.len() > 1 { format!("{}: {name}", ["A", "B"][run % 2]) } else { name.into() }
    }

    /// The `nth` curve of a run in its panel.
    fn curve(&self, run: usize, nth: usize, name: &str, values: impl Iterator<Item = Option<f64>>) -> Curve {
        let step = self.runs[run].summary.timeline.step as f64;
        let stroke = Stroke::of_curve(if self.runs.len() > 1 { run } else { nth + nth / 4 }, nth);
        Curve {
            name: self.named(run, name),
            // The first run shows beside the second one where both are equal.
            stroke: if run + 1 < self.runs.len() { Stroke { width: 3.0, ..stroke } } else { stroke },
            marker: Marker::None,
            points: values.enumerate().map(|(nth, value)| ((nth as f64 + 0.5) * step, value)).collect(),
        }
    }

    /// A curve for each client that `values` has figures of.
    fn of_clients(&self, title: &str, values: impl Fn(&Timeline, &ClientSeries) -> Vec<f64>) -> Panel {
        let mut curves = Vec::new();
        for (run, timeline) in self.timelines() {
            let all =
                timeline.clients.iter().map(|it| (it, values(timeline, it))).filter(|it| !it.1.is_empty());
            curves.extend(
                all.enumerate()
                    .map(|(nth, (it, values))| self.curve(run, nth, &it.name, values.into_iter().map(Some))),
            );
        }
        Panel { title: title.into(), curves, ..Panel::default() }
    }

    fn failures(&self) -> Panel {
        let notes =
            vec!["Errors and duplicates count when they occur, all others at their send time.".to_string()];
        let mut panel = Panel { title: "Affected records, cumulative".into(), notes, ..Panel::default() };
        for (run, timeline) in self.timelines() {
            for (nth, it) in timeline.failures.iter().take(FAILURE_CURVES).enumerate() {
                let (client, total) = (shortened(&it.client, 16), grouped(it.records.iter().sum()));
                let sums = it.records.iter().scan(0_u64, |sum, more| {
                    *sum += more;
                    Some(Some(*sum as f64))
                });
                panel.curves.push(self.curve(
                    run,
                    nth,
                    &format!("{client}: {total} {}", failure_names(it.kind).1),
                    sums,
                ));
            }
            match timeline.failures.len() {
                0 => panel.notes.push(self.named(run, "none.")),
                1..=FAILURE_CURVES => {}
                all => {
                    panel.notes.push(self.named(
                        run,
                        &format!("Only in CSV: {}.", counted(all - FAILURE_CURVES, "more curve")),
                    ))
                }
            }
        }
        panel
    }

    fn disks(&self) -> Panel {
        let mut panel =
            Panel { title: "Disk usage, the fullest".into(), scale: Scale::Bytes, ..Panel::default() };
        let most = |it: &DiskSeries| it.used.iter().copied().max().unwrap_or(0);
        for (run, timeline) in self.timelines() {
            let mut disks: Vec<&DiskSeries> = timeline.disks.iter().collect();
            disks.sort_by_key(|it| Reverse(most(it)));
            disks.truncate(DISK_CURVES);
            disks.sort_by_key(|it| it.node.clone());
            for (nth, it) in disks.into_iter().enumerate() {
                panel.curves.push(self.curve(run, nth, &it.node, it.used.iter().map(|it| Some(*it as f64))));
                // A capacity far above the usage would flatten the curves.
                let near = it.capacity.filter(|capacity| capacity / 10 <= most(it));
                let limit = near.map(|it| (it as f64, format!("capacity: {}", size(it))));
                let limit = limit.filter(|it| !panel.limits.contains(it));
                panel.limits.extend(limit);
            }
        }
        panel
    }

    fn throughput(&self) -> Panel {
        let panel = self.of_clients("Records a second, acknowledged or processed", |timeline, client| {
            // The last step is not a whole one.
            let whole = client.done.iter().take(client.done.len().saturating_sub(1).max(1));
            whole.map(|it| *it as f64 * 1e9 / timeline.step as f64).collect()
        });
        // In a long settle phase, the end of the load looks like an outage.
        let notes = self.runs.iter().enumerate().filter_map(|(run, it)| {
            let chaos = Span(it.scenario.ends().0).nanos();
            let is_long = !it.scenario.starts_commands() && chaos < it.summary.timeline.ended / 10 * 9;
            is_long.then(|| {
                self.named(run, &format!("The load ends with the chaos phase, at {}.", moment(chaos)))
            })
        });
        Panel { scale: Scale::Rate, notes: notes.collect(), ..panel }
    }

    fn lag(&self) -> Panel {
        let title = "Lag: records that are acknowledged and not processed";
        let mut panel = self.of_clients(title, |_, client| client.lag.iter().map(|it| *it as f64).collect());
        for (run, plotted) in self.runs.iter().enumerate() {
            for it in plotted.summary.clients.groups.iter().filter(|it| it.lag > 0).take(WAIT_PANELS) {
                let uncommitted = it.ledger.get(&ConsumedState::Uncommitted).map_or(String::new(), |it| {
                    format!(", of which {} are processed but not committed", grouped(*it))
                });
                panel.notes.push(
                    self.named(run, &format!("{} has {} left{uncommitted}.", it.group, grouped(it.lag))),
                );
            }
        }
        panel
    }

    fn replicas(&self) -> Panel {
        let curves = self.timelines().flat_map(|(run, it)| {
            let all = [
                ("under-replicated", &it.under_replicated),
                ("offline", &it.offline),
                ("under min ISR", &it.under_min_isr),
            ];
            all.into_iter().enumerate().map(move |(nth, (name, values))| {
                self.curve(run, nth, name, values.iter().map(|it| Some(*it as f64)))
            })
        });
        Panel { title: "Partitions".into(), curves: curves.collect(), ..Panel::default() }
    }

    /// The panels of the producers, or of the groups.
    fn waits(&self, of_readers: bool) -> Vec<Panel> {
        let mut clients: Vec<&ClientSeries> =
            self.timelines().flat_map(|it| &it.1.clients).filter(|it| it.is_reader == of_readers).collect();
        let has_limit = |it: &ClientSeries| !self.limits(it).is_empty();
        clients
            .sort_by_key(|it| Reverse((has_limit(it), it.waits.iter().flatten().map(|it| it.longest).max())));
        let mut chosen: Vec<&ClientSeries> = Vec::new();
        for client in clients {
            chosen.extend(chosen.iter().all(|it| it.name != client.name).then_some(client));
        }
        chosen.into_iter().take(WAIT_PANELS).map(|it| self.waits_of(it)).collect()
    }

    fn waits_of(&self, client: &ClientSeries) -> Panel {
        type Figure = (&'static str, fn(Waits) -> u64);
        const FIGURES: [Figure; 3] =
            [("p50", |it| it.median), ("p99", |it| it.p99), ("max", |it| it.longest)];
        let title = match client.is_reader {
            true => format!("End-to-end latency of {}", client.name),
            false => format!("Produce latency of {}", client.name),
        };
        let mut panel = Panel { title, scale: Scale::Time, limits: self.limits(client), ..Panel::default() };
        let is_it = |name: &str, is_reader| name == client.name && is_reader == client.is_reader;
        for (run, timeline) in self.timelines() {
            for it in timeline.clients.iter().filter(|it| is_it(&it.name, it.is_reader)) {
                let curve = |(nth, (name, figure)): (usize, &Figure)| {
                    self.curve(run, nth, name, it.waits.iter().map(|it| it.map(|it| figure(it) as f64)))
                };
                panel.curves.extend(FIGURES.iter().enumerate().map(curve));
            }
            for it in
                timeline.waits.iter().filter(|it| is_it(&it.client, it.is_reader) && it.took >= 1_000_000_000)
            {
                panel.notes.push(self.named(run, &waits::sentence(it)));
                panel.shaded.extend(
                    it.holds.first().filter(|_| run == 0).map(|it| (it.from as f64, it.until as f64)),
                );
            }
        }
        panel
    }

    /// What the scenarios require of a client's waits.
    fn limits(&self, client: &ClientSeries) -> Vec<(f64, String)> {
        let is_meant = |name: &Option<String>| name.as_ref().is_none_or(|it| *it == client.name);
        let of = |it: &Requirement| match it {
            Requirement::Wait(it) if !client.is_reader && is_meant(&it.client) => {
                [it.median, it.p99, it.longest]
            }
            Requirement::Lag(it) if client.is_reader && is_meant(&it.group) => {
                [it.median, it.p99, it.longest]
            }
            _ => [None; 3],
        };
        let named = |(limit, name): (Option<Span>, &str)| {
            limit.map(|it| (it.nanos() as f64, format!("limit for {name}: {it}")))
        };
        let all = self.runs.iter().flat_map(|it| &it.scenario.require);
        let mut limits: Vec<(f64, String)> =
            all.flat_map(|it| of(it).into_iter().zip(["p50", "p99", "max"])).filter_map(named).collect();
        limits.sort_by(|one, other| one.1.cmp(&other.1));
        limits.dedup();
        limits
    }

    /// A row for each fault, and one for each other kind of mark.
    fn draw_marks(&self, run: usize, timeline: &Timeline, axis: &XAxis, drawing: &mut Drawing) {
        let mut rows: Vec<(&str, Vec<&Mark>)> = Vec::new();
        for kind in [
            MarkKind::Fault,
            MarkKind::Kill,
            MarkKind::Exit,
            MarkKind::NoController,
            MarkKind::Election,
            MarkKind::Rebalance,
        ] {
            for mark in timeline.marks.iter().filter(|it| it.kind == kind) {
                let has_row = rows.len() < FAULT_ROWS || rows.iter().any(|it| it.0 == mark.name);
                let name = match kind {
                    MarkKind::Fault if has_row => &mark.name,
                    MarkKind::Fault => "other faults",
                    MarkKind::Kill => "kubelet kills",
                    MarkKind::Exit => "server exits",
                    MarkKind::NoController => "no controller",
                    MarkKind::Election => "new leaders",
                    MarkKind::Rebalance => "rebalances",
                };
                match rows.iter_mut().find(|it| it.0 == name) {
                    Some(row) => row.1.push(mark),
                    None => rows.push((name, vec![mark])),
                }
            }
        }
        for (name, marks) in rows {
            let middle = drawing.height + 7.0;
            drawing.text(
                (EDGES.0 - 8.0, middle + 4.0),
                Anchor::End,
                Colour::INK,
                &shortened(&self.named(run, name), 16),
            );
            drawing.line((EDGES.0, middle), (EDGES.1, middle), Stroke::thin(Colour::GRID));
            let colour = match marks[0].kind {
                MarkKind::Fault => Colour::CURVES[run % 2],
                MarkKind::Kill | MarkKind::Exit | MarkKind::NoController => Colour::ALARM,
                MarkKind::Election | MarkKind::Rebalance => Colour::FAINT,
            };
            let mut covered = 0.0;
            for mark in marks {
                let left = axis.place(mark.from as f64);
                let right = axis.place(mark.until as f64).max(left + 1.5);
                if right > covered + 0.5 {
                    drawing.shapes.push(Shape::Box([left, middle - 4.0, right - left, 8.0], colour));
                    covered = right;
                }
            }
            drawing.height += 14.0;
        }
    }
}
