//! Requests that are alike: what makes them so, and their text with the first and the last value of each field.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::{Display, Write},
    time::Duration,
};

use trial_model::{
    event::{Exchange, MessageFields, PartitionFields},
    protocol::{ApiKey, NamedPartition},
    time::Instant,
    units::NodeId,
};
use trial_sim::words::{brief, moment};

use super::{
    calls::{Call, NoResponse},
    few,
};
use crate::report::words::shortened;

/// So many partitions of a message are shown.
const PARTITIONS: usize = 6;
/// A partition that joins a row so much later is shown with its time.
const LATE: Duration = Duration::from_secs(1);
/// From this time on, the wait for a response is shown.
const NOTABLE: Duration = Duration::from_millis(200);

/// The APIs whose offsets move on with each request.
fn is_stream(api: ApiKey) -> bool {
    use ApiKey::*;
    matches!(
        api,
        Produce | Fetch | OffsetCommit | TxnOffsetCommit | AddPartitionsToTxn | ShareFetch | ShareAcknowledge
    )
}

/// The API of a request, and its broker unless any broker would do.
pub(super) fn lane(request: &Exchange) -> (ApiKey, Option<NodeId>) {
    use ApiKey::*;
    let is_for_any = matches!(request.api, Metadata | FindCoordinator | ApiVersions | Authenticate);
    (request.api, (!is_for_any).then_some(request.broker))
}

/// Calls with the same likeness can share a row.
pub(super) fn likeness(call: &Call<'_>) -> String {
    let (request, errors) = (&call.request, call.errors());
    let MessageFields { group, transactional_id, commit, topics, .. } = &request.fields;
    let outcome = (call.response.err(), call.is_late(), errors);
    let mut text = format!("{:?}", (lane(request), group, transactional_id, commit, topics, outcome));
    for it in [request].into_iter().chain(call.response).filter(|it| !is_stream(it.api)) {
        let leaders: BTreeSet<_> =
            it.partitions.iter().map(|(name, it)| (name, it.leader, it.timestamp)).collect();
        let details = it.fields.details.as_ref().filter(|_| it.fields.member.is_none());
        let _ = write!(text, "{:?}", (it.fields.error, it.fields.coordinator, details, leaders));
    }
    text
}

/// The first and the last fields of the requests or the responses of a row.
struct Side {
    fields: [MessageFields; 2],
    partitions: BTreeMap<NamedPartition, [PartitionFields; 2]>,
    records: u64,
    /// The partitions that were first named long after the row began, and when.
    late: BTreeMap<NamedPartition, Instant>,
}

impl Side {
    fn new(first: &Exchange) -> Side {
        Side {
            fields: [first.fields.clone(), first.fields.clone()],
            partitions: BTreeMap::new(),
            records: 0,
            late: BTreeMap::new(),
        }
    }

    fn add(&mut self, next: &Exchange, is_shown: impl Fn(&NamedPartition) -> bool) {
        self.fields[1].clone_from(&next.fields);
        for (partition, it) in next.partitions.iter().filter(|it| is_shown(&it.0)) {
            self.records += u64::from(it.records.unwrap_or(0));
            let [_, last] =
                self.partitions.entry(partition.clone()).or_insert_with(|| [it.clone(), it.clone()]);
            // A fetch without records does not hide how far the others came.
            *last = PartitionFields { end: it.end.or(last.end), ..it.clone() };
        }
    }

    fn has_other_identity(&self, next: &Exchange) -> bool {
        let (last, next) = (&self.fields[1], &next.fields);
        (&last.member, last.generation, last.producer_id) != (&next.member, next.generation, next.producer_id)
    }

    /// Partitions with the same fields are named together.
    fn partitions(&self, text_of: impl Fn(&[PartitionFields; 2]) -> String) -> String {
        let mut all: Vec<(Vec<&NamedPartition>, String)> = Vec::new();
        for (partition, text) in self.partitions.iter().map(|(partition, it)| (partition, text_of(it))) {
            let text = text
                + &self.late.get(partition).map_or(String::new(), |it| format!(" from {}", moment(it.0)));
            match all.iter_mut().find(|it| it.1 == text) {
                Some((same, _)) => same.push(partition),
                None => all.push((vec![partition], text)),
            }
        }
        let more: usize = all.iter().skip(PARTITIONS).map(|it| it.0.len()).sum();
        let shown = all.iter().take(PARTITIONS).map(|(names, text)| format!(" {}{text}", few(names)));
        shown.chain((more > 0).then(|| format!(" {more} more partitions"))).collect::<Vec<_>>().join(";")
    }
}

/// ` offset=3`, ` offset=3…57`, or nothing.
fn field<T: Display + PartialEq>(name: &str, first: &Option<T>, last: &Option<T>) -> String {
    match (first, last) {
        (Some(first), Some(last)) if first != last => format!(" {name}={first}…{last}"),
        (Some(it), _) | (_, Some(it)) => format!(" {name}={it}"),
        (None, None) => String::new(),
    }
}

macro_rules! fields {
    ($both:expr => $($name:ident)*) => {
        [$(field(stringify!($name), &$both[0].$name, &$both[1].$name)),*].concat()
    };
}

fn details(text: &Option<String>) -> String {
    text.as_ref().map_or(String::new(), |it| format!(" ({})", shortened(it, 120)))
}

/// The calls of a row.
pub(super) struct Repeats {
    api: ApiKey,
    began: Instant,
    brokers: BTreeSet<NodeId>,
    request: Side,
    response: Result<Side, NoResponse>,
    /// The longest wait that is worth showing.
    took: Option<Duration>,
}

impl Repeats {
    /// An empty row for calls like this one.
    pub fn new(call: &Call<'_>) -> Repeats {
        let (request, response) = (Side::new(&call.request), call.response.map(Side::new));
        Repeats {
            api: call.request.api,
            began: call.sent.at,
            brokers: BTreeSet::new(),
            request,
            response,
            took: None,
        }
    }

    /// If some partitions have errors, the others are left out.
    pub fn add(&mut self, call: &Call<'_>) {
        let failed: Vec<&NamedPartition> = call.errors().into_iter().filter_map(|it| it.0).collect();
        let is_shown = |it: &NamedPartition| failed.is_empty() || failed.contains(&it);
        self.brokers.insert(call.request.broker);
        if call.sent.at.since(self.began) >= LATE {
            let new =
                call.request.partitions.iter().filter(|it| !self.request.partitions.contains_key(&it.0));
            self.request.late.extend(new.map(|it| (it.0.clone(), call.sent.at)));
        }
        self.request.add(&call.request, is_shown);
        if let (Ok(side), Ok(response)) = (&mut self.response, call.response) {
            side.add(response, is_shown);
        }
        let is_notable =
            call.is_late() || (call.request.fields.max_wait_ms.is_none() && call.took() >= NOTABLE);
        self.took = self.took.max(is_notable.then(|| call.took()));
    }

    /// Whether a call has another member, generation or producer id than the last one, or goes back in a partition.
    pub(crate) fn is_left_by(&self, call: &Call<'_>) -> bool {
        let is_same_epoch = self.request.fields[1].producer_epoch == call.request.fields.producer_epoch;
        let goes_back = |(partition, it): &(NamedPartition, PartitionFields)| {
            self.request.partitions.get(partition).is_some_and(|[_, last]| {
                it.offset < last.offset || (is_same_epoch && it.sequence < last.sequence)
            })
        };
        // Each transaction may have an epoch of its own (KIP-890).
        (!is_same_epoch && call.request.fields.transactional_id.is_none())
            || self.request.has_other_identity(&call.request)
            || matches!((&self.response, call.response), (Ok(side), Ok(it)) if side.has_other_identity(it))
            || call.request.partitions.iter().any(goes_back)
    }

    /// Settings such as timeouts are left to the single events.
    pub(crate) fn request_text(&self) -> String {
        let Side { fields: both, records, .. } = &self.request;
        let mut text = format!("{:?} to {}", self.api, few(&self.brokers));
        text += &fields!(both => group generation producer_id producer_epoch commit topics);
        if both[1].producer_id.is_none() {
            text += &fields!(both => transactional_id);
        }
        text += &field("records", &None, &Some(*records).filter(|it| *it > 0));
        if self.api != ApiKey::SyncGroup {
            text += &details(&both[1].details);
        }
        text += if both[1].assigned.is_some_and(|it| it > 0) { " owns" } else { "" };
        text + &self.request.partitions(|it| {
            let is_commit = matches!(self.api, ApiKey::OffsetCommit | ApiKey::TxnOffsetCommit);
            let epochs = if is_commit { String::new() } else { fields!(it => leader_epoch epoch) };
            let time = match it[1].timestamp {
                Some(-1) => " latest".into(),
                Some(-2) => " earliest".into(),
                _ => fields!(it => timestamp),
            };
            fields!(it => offset sequence) + &time + &epochs + &details(&it[1].details)
        })
    }

    pub(crate) fn outcome_text(&self, times: u64) -> String {
        let text = match &self.response {
            Ok(side) => self.response_text(side),
            Err(NoResponse::NotWanted) => "no response (acks=0)".into(),
            Err(NoResponse::Connection(why)) => format!("no response: {why}"),
            Err(NoResponse::ProcessEnded) => "no response: the process ended".into(),
            Err(NoResponse::NotYet) => "no response yet".into(),
        };
        let most = if times > 1 { "up to " } else { "" };
        let took = self.took.map(|it| format!(", after {most}{}", brief(it.as_nanos() as u64)));
        let text = Some(text.trim()).filter(|it| !it.is_empty()).unwrap_or("ok");
        format!("{text}{}", took.unwrap_or_default())
    }

    fn response_text(&self, side: &Side) -> String {
        let both = &side.fields;
        let mut text = both[1].error.map_or(String::new(), |it| it.to_string());
        text += &fields!(both => generation producer_id producer_epoch coordinator assignor throttle_ms);
        text += match both[1].assigned {
            None => "",
            Some(0) => " assigned nothing",
            Some(_) => " assigned",
        };
        let has_errors = side.partitions.values().any(|it| it[1].error.is_some());
        text += &match self.api {
            _ if has_errors => side.partitions(|it| {
                it[1].error.map_or(String::new(), |it| format!(" {it}")) + &fields!(it => leader leader_epoch)
            }),
            ApiKey::Fetch | ApiKey::ShareFetch => {
                let ends = side.partitions(|[_, it]| {
                    let behind = it.high_watermark.filter(|mark| Some(*mark) != it.end);
                    field("end", &None, &it.end)
                        + &field("high_watermark", &None, &behind)
                        + &details(&it.details)
                });
                format!(" records={}{ends}", side.records)
            }
            ApiKey::OffsetFetch => side.partitions(|it| {
                if it[1].offset.is_some() { fields!(it => offset) } else { " no offset".into() }
            }),
            api if is_stream(api) && api != ApiKey::Produce => String::new(),
            ApiKey::Produce => side.partitions(|it| fields!(it => offset)),
            _ => side.partitions(|it| fields!(it => offset epoch end leader leader_epoch)),
        };
        // The request has named its only partition or topic.
        if let ([only], 1) = (&Vec::from_iter(self.request.partitions.keys())[..], side.partitions.len())
            && both[1].assigned.is_none()
        {
            text = text.replacen(&format!(" {only} "), " ", 1);
        }
        let has_one_topic = self.request.fields[1].topics.as_ref().is_some_and(|it| !it.contains(','));
        if has_one_topic && both[1].error.is_some() { text } else { text + &details(&both[1].details) }
    }
}
