//! Compares two runs: the first event that differs, and the differences that follow from it.

mod clients;
mod failover;
mod settings;
mod state;

use std::collections::BTreeMap;

use trial_model::{event::EventKind, time::Instant, units::NodeRole};
use trial_sim::{
    Run, Scenario,
    check::{JudgeSetup, Violation},
    judge::totals::ClientTotals,
    trace::{InputKind, is_chatter, names::RunNames, world_line},
};

pub use self::{
    clients::clients_apart,
    failover::failovers,
    settings::{SettingDifference, settings_apart},
    state::{Key, Moment, State, title},
};
use crate::{
    explain::{
        Case, CausalTrace, EventSource, TraceEntry, event_text, recorded, setup_of,
        sheet::{Sheet, hanging},
    },
    report::{
        failure::COLUMNS,
        words::{grouped, seconds},
    },
};

/// One of two runs.
pub struct Side {
    /// The events and steps of the run, with their causes.
    pub record: CausalTrace,
    /// The names of nodes and topics.
    pub names: RunNames,
    /// The nodes and topics of its scenario.
    pub setup: JudgeSetup,
    /// The violation that a report about the run explains. `None` if no check fails.
    pub violation: Option<Violation>,
    /// The first digits of its digest.
    pub digest: String,
    /// What its clients got.
    pub clients: ClientTotals,
    /// When the wrong decision was made, if the run failed and the decision is known.
    pub wrong_at: Option<Instant>,
}

impl Side {
    /// Runs a scenario and keeps everything that a comparison needs.
    pub fn of(scenario: &Scenario, seed: u64) -> Side {
        let (run, record) = recorded(scenario, seed, None);
        let Run { digest, ref names, ref violations, .. } = run;
        let (names, violation, clients) = (names.clone(), violations.first().cloned(), run.clients.clone());
        let setup = setup_of(scenario);
        match violation.is_some().then(|| Case::from(scenario, run, record.clone())).flatten() {
            Some(case) => {
                let wrong_at = case.wrong.as_ref().map(|wrong| wrong.at);
                let violation = Some(case.violation);
                Side { record, names, setup, violation, digest: digest.to_string(), clients, wrong_at }
            }
            None => {
                Side { record, names, setup, violation, digest: digest.to_string(), clients, wrong_at: None }
            }
        }
    }
}

/// The first difference of two runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parting {
    /// The number of equal events before the difference.
    pub same: usize,
    /// The time of the last equal event.
    pub until: Instant,
    /// The event of each run at that point, as text. `None` if the run is over.
    pub sides: [Option<String>; 2],
}

impl Parting {
    /// A sentence for a reader of two equal texts. `None` if the texts differ.
    pub fn hint(&self) -> Option<&'static str> {
        let [a, b] = &self.sides;
        (a == b).then_some("They differ in what these lines leave out, such as the content of a record.")
    }
}

/// An event after the first difference that only one run has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Only {
    /// The run that has it: 0 is A, 1 is B.
    pub side: usize,
    /// When it happened.
    pub at: Instant,
    /// Its number in the trace of that run.
    pub entry: usize,
    /// The node and the event, as text.
    pub text: String,
}

/// All differences of two runs.
pub struct Difference {
    /// The first difference. `None` if the runs are equal.
    pub parting: Option<Parting>,
    /// The moment whose states are compared.
    pub moment: Moment,
    /// The facts that differ at that moment: the node's name, the name of the fact, and its value in each run.
    pub state: Vec<(String, String, [Option<String>; 2])>,
    /// Events after the first difference that only one run has.
    pub only: Vec<Only>,
}

/// Compares two runs. Their states are compared at `moment`: by default when the wrong decision was made, or else at
/// the first difference. With `kind`, only events of this kind are listed in [`Difference::only`].
pub fn compare(a: &Side, b: &Side, moment: Option<Moment>, kind: Option<EventKind>) -> Difference {
    let parting = parting(a, b);
    let wrong = b.wrong_at.or(a.wrong_at).map(Moment::Time);
    let usual = wrong.or(parting.as_ref().map(|parting| Moment::Event(parting.same)));
    let moment = moment.or(usual).unwrap_or(Moment::Time(Instant::FOREVER));
    let [one, other] = [a, b].map(|side| State::at(&side.record, &side.names, &side.setup, moment));
    let state = facts_apart((a, &one), (b, &other));
    let runs = [(&a.record, &a.names), (&b.record, &b.names)];
    let only = parting.as_ref().map_or(Vec::new(), |parting| only_one(runs, parting.same, kind));
    Difference { parting, moment, state, only }
}

/// Whether two events are equal. The numbers of their steps may differ.
fn alike(one: &TraceEntry, other: &TraceEntry) -> bool {
    let same = match (&one.what, &other.what) {
        (
            EventSource::Stated { node, event, .. },
            EventSource::Stated { node: node_b, event: event_b, .. },
        ) => (node, event) == (node_b, event_b),
        (EventSource::Done(event), EventSource::Done(event_b)) => event == event_b,
        _ => false,
    };
    one.at == other.at && same
}

/// The events of a run, with the names of its nodes and topics.
pub type Recorded<'a> = (&'a CausalTrace, &'a RunNames);

/// The first difference of two runs. `None` if they are equal.
pub fn parting(a: &Side, b: &Side) -> Option<Parting> {
    parting_of([(&a.record, &a.names), (&b.record, &b.names)])
}

/// The first difference of two recorded runs. `None` if they are equal.
pub fn parting_of(runs: [Recorded<'_>; 2]) -> Option<Parting> {
    let [a, b] = runs.map(|(record, _)| record);
    let (one, other) = (&a.entries, &b.entries);
    let pairs = one.iter().zip(other);
    let same = pairs.clone().take_while(|(one, other)| alike(one, other)).count();
    let step = a.steps.iter().zip(b.steps.iter()).position(|(one, other)| {
        (one.at, one.node, one.input, one.cause) != (other.at, other.node, other.input, other.cause)
    });
    // If a message takes longer in one run, the steps differ before any event does.
    let event_at = one.get(same).map(|entry| entry.at).min(other.get(same).map(|entry| entry.at));
    let silent = step.filter(|step| {
        let at = a.steps[*step].at.min(b.steps[*step].at);
        event_at.is_none_or(|event| at <= event)
    });
    if let Some(step) = silent {
        let sides = runs.map(|run| step_line(run, step));
        let at = a.steps[step].at.min(b.steps[step].at);
        let same = pairs.take_while(|(one, other)| alike(one, other) && one.at < at).count();
        let until = one[..same].last().map_or(Instant::ZERO, |entry| entry.at);
        if sides[0] != sides[1] {
            return Some(Parting { same, until, sides });
        }
    }
    if same == one.len() && same == other.len() {
        return None;
    }
    let until = one[..same].last().map_or(Instant::ZERO, |entry| entry.at);
    let sides = runs.map(|run| {
        run.0.entries.get(same).map(|entry| format!("{}s  {}", seconds(entry.at.0, 6), text_of(run, entry)))
    });
    Some(Parting { same, until, sides })
}

fn step_line((record, names): Recorded<'_>, step: usize) -> Option<String> {
    let step = record.steps.get(step)?;
    let name = |node| names.node_name(node);
    let what = match step.input {
        InputKind::Request(api, from) => {
            format!("{} → {}  {}", name(from), name(step.node), api.name().to_lowercase())
        }
        InputKind::Response(api, from) => {
            format!("{} → {}  {} reply", name(from), name(step.node), api.name().to_lowercase())
        }
        InputKind::Start => format!("{}  starts", name(step.node)),
        InputKind::Disconnected(peer, _) => {
            format!("{}  loses its connection to {}", name(step.node), name(peer))
        }
        InputKind::Closed => format!("{}  a connection is closed", name(step.node)),
        InputKind::Disk => format!("{}  its disk responds", name(step.node)),
        InputKind::Deadline => format!("{}  a timer", name(step.node)),
        InputKind::Told => format!("{}  receives a command", name(step.node)),
    };
    let took = step.cause.map_or(String::new(), |cause| {
        let took = step.at.0.saturating_sub(record.steps[cause].at.0);
        format!("   after {}ms", seconds(took * 1_000, 3))
    });
    Some(format!("{}s  {what}{took}", seconds(step.at.0, 6)))
}

/// The node and its event, as a trace shows them.
fn text_of((record, names): Recorded<'_>, entry: &TraceEntry) -> String {
    match &entry.what {
        EventSource::Stated { node, .. } => {
            format!("{:<13} {}", names.node_name(*node), event_text(record, names, entry.number))
        }
        EventSource::Done(event) => format!("{:<13} {}", "world", world_line(event, names)),
    }
}

/// The facts that differ. Nodes and partitions of the two runs are matched by name: their numbers may differ.
fn facts_apart(one: (&Side, &State), other: (&Side, &State)) -> Vec<(String, String, [Option<String>; 2])> {
    let mut facts: BTreeMap<(NodeRole, String, Option<String>, &'static str), [Option<String>; 2]> =
        BTreeMap::new();
    for (nth, (side, state)) in [one, other].into_iter().enumerate() {
        for ((node, partition, what), value) in state.facts() {
            let partition = partition.map(|id| side.names.partition_name(id));
            let key = (node.role(), side.names.node_name(node), partition, what);
            facts.entry(key).or_default()[nth] = Some(value);
        }
    }
    let apart = facts.into_iter().filter(|(_, [one, other])| one != other);
    apart
        .map(|((_, node, partition, what), values)| {
            let title = partition.map_or_else(|| what.to_string(), |name| format!("{what} of {name}"));
            (node, title, values)
        })
        .collect()
}

/// The events from number `from` on that only one run has. Two events are equal if they have the same node and text,
/// and the same kind of input triggered them. Their times and numbers may differ.
pub fn only_one([a, b]: [Recorded<'_>; 2], from: usize, kind: Option<EventKind>) -> Vec<Only> {
    type Matched = (String, Option<InputKind>);
    let matched = |side: Recorded<'_>, entry: &TraceEntry| -> Matched {
        (text_of(side, entry), entry.step().map(|step| side.0.steps[step].input))
    };
    let counted = |side: Recorded<'_>| {
        let mut counts: BTreeMap<String, i64> = BTreeMap::new();
        for entry in side.0.entries.iter().skip(from) {
            let (text, input) = matched(side, entry);
            *counts.entry(format!("{text} {input:?}")).or_insert(0) += 1;
        }
        counts
    };
    let mut only = Vec::new();
    for (nth, (side, other)) in [(a, b), (b, a)].into_iter().enumerate() {
        let mut there = counted(other);
        for (number, entry) in side.0.entries.iter().enumerate().skip(from) {
            let told = entry.event().map(|(_, event)| event);
            let wanted = match (kind, told) {
                (Some(kind), Some(event)) => event.kind() == kind,
                (Some(_), None) => false,
                (None, Some(event)) => !is_chatter(event),
                (None, None) => true,
            };
            let (text, input) = matched(side, entry);
            let left = there.entry(format!("{text} {input:?}")).or_insert(0);
            *left -= 1;
            if wanted && *left < 0 {
                only.push(Only { side: nth, at: entry.at, entry: number, text });
            }
        }
    }
    only.sort_by_key(|only| (only.at, only.side, only.entry));
    only
}

/// The differences of two runs as text for a screen, with at most `most` of the events that only one run has.
pub fn show(a: &Side, b: &Side, difference: &Difference, most: usize) -> String {
    let mut out = String::new();
    let Some(parting) = &difference.parting else {
        return format!(
            "A and B are the same run: {} events, trace {}\n",
            grouped(a.record.entries.len() as u64),
            a.digest
        );
    };
    out.push_str(&format!(
        "same for {} events (to {} s), then\n",
        grouped(parting.same as u64),
        seconds(parting.until.0, 3)
    ));
    for (name, side) in ["A", "B"].iter().zip(&parting.sides) {
        let text = side.as_deref().unwrap_or("(nothing: the run is over)");
        out.push_str(&hanging(&format!("  {name} #{}  ", parting.same), text, COLUMNS));
    }
    if let Some(hint) = parting.hint() {
        out.push_str(&format!("  {hint}\n"));
    }
    out.push_str(&states(difference));
    if !difference.only.is_empty() {
        out.push_str(&format!(
            "{} events that only one of them has\n",
            grouped(difference.only.len() as u64)
        ));
        for only in difference.only.iter().take(most) {
            let name = ["A", "B"][only.side];
            let head = format!("  {name} #{:<7} {:>9}  ", only.entry, seconds(only.at.0, 3));
            out.push_str(&hanging(&head, &only.text, COLUMNS));
        }
        if difference.only.len() > most {
            let rest = (difference.only.len() - most) as u64;
            out.push_str(&format!(
                "  … and {} more: --most N shows more, --only KIND fewer\n",
                grouped(rest)
            ));
        }
    }
    out + &verdicts(a, b)
}

/// What the clients got where that differs, and the line that says whether each run passes.
pub fn verdicts(a: &Side, b: &Side) -> String {
    let ended = |name: &str, side: &Side| match &side.violation {
        Some(violation) => format!("{name} fails {} at {} s.", violation.check, seconds(violation.at.0, 3)),
        None => format!("{name} passes."),
    };
    let sheet = clients_apart([&a.clients, &b.clients]);
    let clients = if sheet.rows.is_empty() {
        String::new()
    } else {
        format!("what the clients got, differences only\n{}", sheet.text(COLUMNS))
    };
    format!("{clients}{}  {}\n", ended("A", a), ended("B", b))
}

fn states(difference: &Difference) -> String {
    let when = match difference.moment {
        Moment::Time(Instant::FOREVER) => "at the end".to_string(),
        Moment::Time(at) => format!("at {} s", seconds(at.0, 3)),
        Moment::Event(number) => format!("after event #{number}"),
    };
    if difference.state.is_empty() {
        return format!("state {when}: no difference\n");
    }
    let rows = difference.state.iter();
    let sheet = Sheet {
        columns: vec!["A".into(), "B".into()],
        rows: rows.map(|(node, what, values)| (format!("{node} {what}"), values.to_vec())).collect(),
    };
    format!("state {when}, differences only\n{}", sheet.text(COLUMNS))
}
