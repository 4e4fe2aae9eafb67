//! The rules for arrivals, and what a report says about them. An open input may arrive or not.

use std::collections::{BTreeMap, BTreeSet};

use super::{Comparison, Row, SentInput, excerpt};
use crate::{client::Outcome, ids};

/// A report lists this many ids or rows.
const LISTED: usize = 3;

/// A way in which a destination is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    NothingArrives,
    Missing,
    IdAssignedTwice,
    Duplicated,
    Reordered,
    NeverSent,
    Refused,
}

/// What is required beyond one arrival of each accepted input, and the words for it.
pub struct Rules<'a> {
    pub exactly_once: bool,
    pub in_order: bool,
    pub allows_refused: bool,
    /// The client's name.
    pub sender: &'a str,
    /// `requests` or `records`.
    pub noun: &'a str,
    /// Such as `topic invoices`.
    pub destination: &'a str,
}

/// A broken rule.
pub struct Breach {
    pub rule: Rule,
    pub headline: String,
    /// The first bad id, if it has the form of a client's id.
    pub first: Option<u64>,
    /// What the destination holds, or lacks.
    pub evidence: Vec<String>,
}

impl Rules<'_> {
    pub fn breaches(&self, it: &Comparison<'_>) -> Vec<Breach> {
        if it.with(Outcome::Accepted).next().is_none() {
            return Vec::new();
        }
        if it.arrivals.iter().all(Vec::is_empty) {
            return self.nothing_arrives(it).into_iter().collect();
        }
        let all = [
            self.assigned_twice(it),
            self.missing(it),
            self.duplicated(it).filter(|_| self.exactly_once),
            self.reordered(it).filter(|_| self.in_order),
            self.never_sent(it),
            self.refused(it).filter(|_| !self.allows_refused),
        ];
        all.into_iter().flatten().collect()
    }

    /// Why the comparison is no pass, even without a breach.
    pub fn doubt(&self, it: &Comparison<'_>) -> Option<String> {
        let Rules { sender, noun, destination, .. } = self;
        let accepted = it.with(Outcome::Accepted).count();
        if accepted == 0 {
            return Some(self.nothing_accepted(it.search.inputs));
        }
        if let Some(input) = it.missing().find(|input| lacks_id(it, input)) {
            return Some(format!("a response to {sender} has no id at `id_from`: {}", input.response));
        }
        let used: Vec<usize> = BTreeSet::from_iter(it.arrivals.concat()).into_iter().collect();
        if let [only] = used[..]
            && accepted > 1
        {
            let row = &it.rows[only];
            if self.in_order
                || it.search.containing.is_some()
                || self.exactly_once && ids::in_text(row.text.as_bytes()).len() > row.ids.len()
            {
                return Some(format!(
                    "{destination} has all ids in one row, and this entry needs a row for each. {}",
                    row.show()
                ));
            }
        }
        let mut keys = BTreeSet::new();
        let is_alone =
            |(it, _): (&SentInput, _)| it.key.clone().is_none_or(|key| keys.insert((it.sender, key)));
        (self.in_order && it.with(Outcome::Accepted).all(is_alone)).then(|| {
            format!(
                "`in_order` checked nothing: no two accepted {noun} of {sender} share a key. Set `input.key`"
            )
        })
    }

    /// What a comparison without a breach and without a doubt has shown.
    pub fn checked(&self, it: &Comparison<'_>) -> String {
        let Rules { sender, noun, destination, .. } = self;
        let accepted = it.with(Outcome::Accepted).count();
        let times = if self.exactly_once { "exactly" } else { "at least" };
        let mut text =
            format!("all {accepted} accepted {noun} of {sender} arrived in {destination}, {times} once");
        let repeated = it.with(Outcome::Accepted).filter(|it| it.1.len() > 1).count();
        text.extend((repeated > 0).then(|| format!(" ({repeated} more than once)")));
        text.extend(self.in_order.then_some(", in order for each key"));
        for (outcome, name) in [(Outcome::Open, "open"), (Outcome::Refused, "refused")] {
            let (all, arrived) =
                (it.with(outcome).count(), it.with(outcome).filter(|it| !it.1.is_empty()).count());
            // Without the server's id, an input may have arrived unrecognised.
            text.extend(
                (all > 0 && !it.search.has_assigned_ids)
                    .then(|| format!("; {arrived} of {all} {name} ones arrived")),
            );
        }
        let unknown = it.anonymous + it.unsent.len();
        text.extend((unknown > 0).then(|| format!("; not checked: {} without a known id", rows(unknown))));
        text
    }

    fn nothing_accepted(&self, inputs: &[SentInput]) -> String {
        let Rules { sender, noun, .. } = self;
        let (Some(first), Some(last)) = (inputs.first(), inputs.last()) else {
            return format!("{sender} sent no {noun}, so no arrival was checked");
        };
        let responses = match first.response == last.response {
            true => format!("First and last: {}", first.response),
            false => format!("First: {}. Last: {}", first.response, last.response),
        };
        format!("none of the {} {noun} of {sender} was accepted. {responses}", inputs.len())
    }

    fn nothing_arrives(&self, it: &Comparison<'_>) -> Option<Breach> {
        let first = it.missing().find(|input| !lacks_id(it, input))?;
        let search = &it.search;
        let holds = match (rows(it.rows.len()), search.pointer, search.containing) {
            _ if it.rows.is_empty() => "nothing".into(),
            (rows, _, Some(text)) if !it.rows.iter().any(|row| search.counts(row)) => {
                format!("{rows}, none with `{text}`")
            }
            (rows, Some(pointer), _) => format!("{rows}, none with one of the ids at {pointer}"),
            (rows, None, _) if search.has_assigned_ids => {
                format!(
                    "{rows}, none with one of the ids. A short id must be the whole row, or at the pointer `id`"
                )
            }
            (rows, None, _) => format!("{rows}, none with one of the ids"),
        };
        let evidence = [holds].into_iter().chain(it.rows.iter().take(LISTED).map(Row::show)).collect();
        let headline = format!("none of {} arrived", self.accepted(it));
        Some(breach(Rule::NothingArrives, &headline, first, evidence))
    }

    fn missing(&self, it: &Comparison<'_>) -> Option<Breach> {
        let all: Vec<_> =
            it.missing().filter(|input| !lacks_id(it, input) && namesake(it, input).is_none()).collect();
        let id = |it: &&SentInput| it.assigned_id.as_deref().map_or(it.id.to_string(), excerpt);
        let gap = if all.len() > LISTED + 1 { "… " } else { "" };
        let mut ids: Vec<String> = all.iter().take(LISTED).map(id).collect();
        ids.extend(all.iter().skip(LISTED).next_back().map(|it| format!("{gap}{}", id(it))));
        let headline = format!("{} of {} never arrived", all.len(), self.accepted(it));
        let with = it.search.containing.map_or(String::new(), |text| format!("`{text}` and "));
        let evidence = format!("{}, none with {with}id {}", rows(it.rows.len()), ids.join(", "));
        Some(breach(Rule::Missing, &headline, all.first()?, vec![evidence]))
    }

    /// A server that has lost an insert may assign its id again. The one row must not count for both requests.
    fn assigned_twice(&self, it: &Comparison<'_>) -> Option<Breach> {
        let all: Vec<_> =
            it.with(Outcome::Accepted).filter_map(|(input, _)| Some((namesake(it, input)?, input))).collect();
        let (first, second) = all.first()?;
        let headline =
            format!("{} of {} got an id that the server had assigned before", all.len(), self.accepted(it));
        let evidence = format!("no way to tell {} from {}", first.name(), second.name());
        Some(breach(Rule::IdAssignedTwice, &headline, first, vec![evidence]))
    }

    fn duplicated(&self, it: &Comparison<'_>) -> Option<Breach> {
        let all: Vec<_> = it.search.inputs.iter().zip(&it.arrivals).filter(|it| it.1.len() > 1).collect();
        let (first, rows) = all.first()?;
        let mut evidence = shown(it, rows);
        if it.search.pointer.is_none() && rows.iter().any(|row| it.rows[*row].ids.len() > 1) {
            evidence.push("several ids in one row: the pointer `id` says which one counts".into());
        }
        let headline =
            format!("{} of {} {} arrived more than once", all.len(), it.search.inputs.len(), self.noun);
        Some(breach(Rule::Duplicated, &headline, first, evidence))
    }

    /// Only first arrivals count: after a redelivery, 1 2 1 2 3 is in order.
    fn reordered(&self, it: &Comparison<'_>) -> Option<Breach> {
        let accepted: Vec<_> = it.with(Outcome::Accepted).collect();
        let (mut earliest, mut overtaken) = (BTreeMap::new(), Vec::new());
        for (input, rows) in accepted.into_iter().rev() {
            let (Some(key), Some(&row)) = (&input.key, rows.first()) else { continue };
            match earliest.get(&(input.sender, key)) {
                Some(&(later, its_row)) if its_row < row => {
                    overtaken.push((input, key, later, [its_row, row]))
                }
                _ => drop(earliest.insert((input.sender, key), (input.id, row))),
            }
        }
        let (first, key, later, rows) = overtaken.last()?;
        let order = format!("id {later} first, which was sent later with the same key {}", excerpt(key));
        let headline = format!("{} of {} arrived out of order", overtaken.len(), self.accepted(it));
        Some(breach(Rule::Reordered, &headline, first, [vec![order], shown(it, rows)].concat()))
    }

    fn never_sent(&self, it: &Comparison<'_>) -> Option<Breach> {
        let (_, first) = it.unsent.first()?;
        // A request without a response may have got any id.
        let all = it.search.inputs.iter().chain(it.search.others);
        let unnamed = all.filter(|input| input.outcome != Outcome::Refused && lacks_id(it, input)).count();
        let count = it.unsent.iter().map(|it| &it.1).collect::<BTreeSet<_>>().len();
        let headline = match (count, unnamed) {
            _ if count <= unnamed => return None,
            (1, 0) => "1 id arrived that was never sent".into(),
            (_, 0) => format!("{count} ids arrived that were never sent"),
            _ => format!("{count} unknown ids arrived, and open requests explain only {unnamed}"),
        };
        Some(Breach {
            rule: Rule::NeverSent,
            headline: format!("{headline}. First: id {}", excerpt(first)),
            first: ids::in_text(first.as_bytes()).first().copied(),
            evidence: shown(it, &it.unsent.iter().map(|it| it.0).collect::<Vec<_>>()),
        })
    }

    fn refused(&self, it: &Comparison<'_>) -> Option<Breach> {
        let all: Vec<_> = it.with(Outcome::Refused).filter(|it| !it.1.is_empty()).collect();
        let (first, rows) = all.first()?;
        let refused = it.with(Outcome::Refused).count();
        let headline = format!("{} of {refused} refused {} arrived anyway", all.len(), self.noun);
        Some(breach(Rule::Refused, &headline, first, shown(it, rows)))
    }

    fn accepted(&self, it: &Comparison<'_>) -> String {
        format!("{} accepted {}", it.with(Outcome::Accepted).count(), self.noun)
    }
}

fn breach(rule: Rule, headline: &str, first: &SentInput, evidence: Vec<String>) -> Breach {
    Breach { rule, headline: format!("{headline}. First: {}", first.name()), first: Some(first.id), evidence }
}

fn lacks_id(it: &Comparison<'_>, input: &SentInput) -> bool {
    it.search.has_assigned_ids && input.assigned_id.is_none()
}

/// The earlier input to which the server has assigned the same id.
fn namesake<'a>(it: &Comparison<'a>, input: &SentInput) -> Option<&'a SentInput> {
    input.assigned_id.as_ref()?;
    it.search.inputs.iter().find(|it| it.assigned_id == input.assigned_id).filter(|it| it.id != input.id)
}

fn shown(it: &Comparison<'_>, rows: &[usize]) -> Vec<String> {
    rows.iter().take(LISTED).map(|row| it.rows[*row].show()).collect()
}

fn rows(count: usize) -> String {
    format!("{count} row{}", if count == 1 { "" } else { "s" })
}
