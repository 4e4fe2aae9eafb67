//! What a report says about inputs that have arrived late, and about those that still wait.

use std::{collections::BTreeMap, time::Duration};

use trial_model::{event::Event, time::Instant};
use trial_scenario::words::{brief, moment};
use trial_services::{
    arrivals::{Comparison, Rules},
    client::Outcome,
};

use super::{backlog::Uncommitted, verdict::Examination, waiting::Wait};

impl Examination<'_> {
    /// `2 of 32 accepted requests arrived late, after 137 s`, with the time from the acceptance of the slowest. Records
    /// and requests have their own times, so they may also be late before the programs are idle.
    pub fn late_arrivals(
        &self,
        rules: &Rules<'_>,
        comparison: &Comparison<'_>,
        wait: &Wait,
    ) -> Option<String> {
        let accepted = self.acceptance_times();
        let delays = comparison.with(Outcome::Accepted).filter_map(|(input, arrivals)| {
            let from = *accepted.get(&(input.sender, input.id))?;
            let after = |at: Instant| at.0.saturating_sub(from.0);
            let sent = arrivals.iter().filter_map(|arrival| comparison.rows[arrival.row].whole.at).min();
            let sent = sent.map(|at| after(Instant(at)));
            let Some(late) = wait.late.get(&input.id) else {
                let delay = sent.filter(|delay| Duration::from_nanos(*delay) > wait.within)?;
                return Some((input, delay..=delay));
            };
            let bounds = after(late.last_missed)..=after(late.found?);
            // A record may have been sent long before a consumer could read it.
            let exact = sent.filter(|delay| bounds.contains(delay));
            Some((input, exact.map_or(bounds, |delay| delay..=delay)))
        });
        let all: Vec<_> = delays.collect();
        let (slowest, delay) = all.iter().max_by_key(|(_, delay)| *delay.end())?;
        let time = match delay.start() == delay.end() {
            true => brief(*delay.end()),
            false => format!("{} to {}", brief(*delay.start()), brief(*delay.end())),
        };
        Some(format!(
            "{} arrived late, after {time} (the slowest: {}, for {})",
            rules.count_of_accepted(all.len(), comparison),
            slowest.name(),
            comparison.endings[0].name
        ))
    }

    /// Why the inputs that live members hold are neither lost nor a pass.
    pub fn held_inputs(
        &self,
        rules: &Rules<'_>,
        comparison: &Comparison<'_>,
        backlog: &BTreeMap<u64, Uncommitted>,
        wait: &Wait,
    ) -> Option<String> {
        let first = comparison.missing().find(|it| rules.held.contains(&it.id))?;
        let record = backlog.get(&first.id)?;
        let (member, now) = (self.name(record.member?), self.facts.now);
        Some(format!(
            "{} have not arrived in {} after waiting {}: {member}, a live consumer of group {}, holds them without a \
             commit. First: {}, {}. If it needs longer, raise `--within` (`within` in the scenario). If it hangs, `trial \
             replay --at {} --stacks {member}` shows where",
            rules.count_of_accepted(rules.held.len(), comparison),
            comparison.endings[0].name,
            brief(now.0 - wait.began.0),
            record.group,
            first.name(),
            self.waiting_record(record),
            moment(wait.began.0).replace(' ', "")
        ))
    }

    /// By the node of the sender and the id.
    fn acceptance_times(&self) -> BTreeMap<(u32, u64), Instant> {
        let accepted = self.journal.entries.iter().filter_map(|entry| match entry.event {
            Event::HttpResponse { id, .. } => Some(((entry.node.0, id), entry.at)),
            Event::RecordAcked { tag, .. } => Some(((entry.node.0, tag.0), entry.at)),
            _ => None,
        });
        accepted.collect()
    }
}
