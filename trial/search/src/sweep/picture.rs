//! The plot of a sweep: the figures of each value, or each run if nothing varies.

use trial_library::plot::{Curve, Drawing, Marker, Panel, Scale, Stroke, XAxis};

use super::{
    Sweep, SweptRun,
    figures::Sums,
    show::last_key,
    window::{Measure, Window},
};
use crate::report::words::counted;

/// The picture of a sweep.
pub fn picture(sweep: &Sweep) -> Drawing {
    let mut drawing = Drawing::new(&format!("{}, {}", sweep.plan.scenario, counted(sweep.runs.len(), "run")));
    match sweep.plan.varied.first() {
        Some((path, values)) => {
            by_value(sweep, values, &mut drawing);
            drawing.caption(&format!(
                "From left to right: {path}. p50 is that of the median run, max that of all runs."
            ));
        }
        None => by_run(sweep, &mut drawing),
    }
    drawing.height += 8.0;
    drawing
}

type Figure = (&'static str, fn(&Sums) -> Option<u64>);

/// The first path runs from left to right. Each value of the second one has its curves.
fn by_value(sweep: &Sweep, values: &[String], drawing: &mut Drawing) {
    let second = sweep.plan.varied.get(1);
    let others = second.map_or(1, |it| it.1.len());
    let sums: Vec<Sums> = (0..sweep.plan.points.len()).map(|nth| Sums::of(&sweep.runs_of(nth))).collect();
    let panels: [(&str, Scale, &[Figure]); 4] = [
        ("Runs that pass", Scale::Percent, &[("", |it| (it.passed * 100).checked_div(it.runs))]),
        (
            "Produce latency",
            Scale::Time,
            &[("p50", |it| Some(it.waits?.median)), ("max", |it| Some(it.waits?.worst))],
        ),
        (
            "End-to-end latency",
            Scale::Time,
            &[("p50", |it| Some(it.delays?.median)), ("max", |it| Some(it.delays?.worst))],
        ),
        (
            "Records, the most in one run",
            Scale::Count,
            &[("lost", |it| Some(it.records[0])), ("failed", |it| Some(it.records[1]))],
        ),
    ];
    for (title, scale, figures) in panels {
        let curve = |(other, nth): (usize, usize)| {
            let (name, figure) = figures[nth];
            let value = second.map(|(path, values)| format!("{}={}", last_key(path), values[other]));
            let points = sums.iter().skip(other).step_by(others).enumerate();
            // The width tells the values of the second path apart in grey.
            let stroke = Stroke::of_curve(if second.is_some() { other } else { nth }, nth);
            Curve {
                name: value
                    .into_iter()
                    .chain((!name.is_empty()).then(|| name.into()))
                    .collect::<Vec<_>>()
                    .join(" "),
                stroke: Stroke { width: stroke.width + (others - 1 - other).min(3) as f32 * 0.7, ..stroke },
                marker: Marker::Box,
                points: points.map(|(nth, it)| (nth as f64, figure(it).map(|it| it as f64))).collect(),
            }
        };
        let curves: Vec<Curve> = (0..others)
            .flat_map(|other| (0..figures.len()).map(move |nth| (other, nth)))
            .map(curve)
            .collect();
        if curves.iter().flat_map(|it| &it.points).any(|it| it.1.is_some()) {
            Panel { title: title.into(), scale, curves, ..Panel::default() }
                .draw(&XAxis::of_names(values), drawing);
        }
    }
}

/// A point for each run: over the time that decides, else over the first drawn time, else in the order of the seeds.
fn by_run(sweep: &Sweep, drawing: &mut Drawing) {
    let (point, runs) = (&sweep.plan.points[0], sweep.runs_of(0));
    let window = Window::find(point, &runs, sweep.plan.points.len());
    let measure =
        window.as_ref().map(|it| it.measure).or((!point.ranges.is_empty()).then_some(Measure::Drawn(0)));
    let x = |run: &SweptRun| measure.map_or(Some(run.index as f64), |it| it.of(run).map(|it| it as f64));
    let all = || runs.iter().filter_map(|it| x(it));
    let (from, to) = (all().reduce(f64::min).unwrap_or(0.0), all().reduce(f64::max).unwrap_or(0.0));
    let axis = match measure {
        Some(_) => XAxis::of_time(from - (to - from) / 50.0, to + (to - from) / 50.0),
        None => XAxis::of_names(&(1..=to.min(1e6) as u64 + 1).map(|it| it.to_string()).collect::<Vec<_>>()),
    };
    window.iter().for_each(|it| drawing.caption(&format!("Runs fail {}.", it.sentence(point))));
    type OfRun = (&'static str, Scale, fn(&SweptRun) -> Option<u64>);
    let panels: [OfRun; 3] = [
        ("Max produce latency", Scale::Time, |it| Some(it.waits?.longest)),
        ("Max end-to-end latency", Scale::Time, |it| Some(it.delays?.longest)),
        ("Records that are lost", Scale::Count, |it| Some(it.lost)),
    ];
    for (title, scale, figure) in panels.into_iter().filter(|it| runs.iter().any(|run| it.2(run) > Some(0))) {
        let curve = |(is_bad, name, marker): (bool, &str, Marker)| {
            let points = runs
                .iter()
                .filter(|it| it.is_bad() == is_bad)
                .filter_map(|it| Some((x(it)?, figure(it).map(|it| it as f64))));
            Curve {
                name: name.into(),
                stroke: Stroke::of_curve(usize::from(is_bad), 0),
                marker,
                points: points.collect(),
            }
        };
        let curves =
            [(false, "nothing is broken", Marker::Dot), (true, "something is broken", Marker::Cross)]
                .map(curve)
                .into();
        let shaded = window.iter().map(|it| (it.from as f64, it.to as f64)).collect();
        Panel { title: title.into(), scale, curves, shaded, ..Panel::default() }.draw(&axis, drawing);
    }
    let along = measure.map_or("the number of the seed".into(), |it| it.name(point));
    drawing.caption(&format!("Each point is a run. From left to right: {along}."));
}
