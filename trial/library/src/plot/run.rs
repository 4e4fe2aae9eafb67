//! A run over time, or two: what happened, and below it throughput, waits, lag and replicas.

use trial_sim::judge::totals::{
    Waits,
    timeline::{ClientSeries, Mark, MarkKind, Timeline},
};

use super::{
    drawing::{Anchor, Colour, Drawing, Shape, Stroke},
    panel::{Curve, EDGES, Marker, Panel, Scale, XAxis},
};
use crate::{
    report::{
        Summary, waits,
        words::{counted, shortened},
    },
    scenario::{Scenario, file::Requirement, values::Span},
};

/// So many faults have a row of their own. The others share one.
const FAULT_ROWS: usize = 8;
/// So many producers and so many groups have a panel of waits: those that waited longest.
const WAIT_PANELS: usize = 2;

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
    let is_of_time = |name: &str| ["wait", "lag"].contains(&name);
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
    let panels = [plot.throughput()].into_iter().chain(plot.waits(false)).chain(plot.waits(true));
    for panel in panels.chain([plot.lag(), plot.replicas()]).filter(|it| !it.curves.is_empty()) {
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

    fn throughput(&self) -> Panel {
        self.of_clients("Records a second, acknowledged or processed", |timeline, client| {
            // The last step is not a whole one.
            let whole = client.done.iter().take(client.done.len().saturating_sub(1).max(1));
            whole.map(|it| *it as f64 * 1e9 / timeline.step as f64).collect()
        })
    }

    fn lag(&self) -> Panel {
        let title = "Lag: records that are acknowledged and not processed";
        self.of_clients(title, |_, client| client.lag.iter().map(|it| *it as f64).collect())
    }

    fn replicas(&self) -> Panel {
        let curves = self.timelines().flat_map(|(run, it)| {
            let both =
                [("without a full ISR", &it.short_isr), ("without a leader", &it.leaderless)].into_iter();
            both.enumerate().map(move |(nth, (name, values))| {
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
        clients.sort_by_key(|it| {
            std::cmp::Reverse((has_limit(it), it.waits.iter().flatten().map(|it| it.longest).max()))
        });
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

    /// A row for each fault, one for the elections, and one for the rebalances.
    fn draw_marks(&self, run: usize, timeline: &Timeline, axis: &XAxis, drawing: &mut Drawing) {
        let mut rows: Vec<(&str, Vec<&Mark>)> = Vec::new();
        for kind in [MarkKind::Fault, MarkKind::Election, MarkKind::Rebalance] {
            for mark in timeline.marks.iter().filter(|it| it.kind == kind) {
                let has_row = rows.len() < FAULT_ROWS || rows.iter().any(|it| it.0 == mark.name);
                let name = match kind {
                    MarkKind::Fault if has_row => &mark.name,
                    MarkKind::Fault => "other faults",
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
            let colour =
                if marks[0].kind == MarkKind::Fault { Colour::CURVES[run % 2] } else { Colour::FAINT };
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
