//! The application of a producer: the records that it sends, and its transactions.

use std::{io::Write as _, time::Duration};

use bytes::Bytes;
use trial_model::{
    command::{NewRecord, NodeCommand},
    event::RecordTag,
    protocol::{TopicName, transactions::TransactionResult},
    rng::Rng,
    time::Instant,
};
use trial_scenario::{
    file::{self, Keys},
    peaks::{Peak, interval_at, is_in_peak, paced},
    values::Chance,
};

/// Gives a numbered record its content at a time. `None` stops the producer.
pub type RecordFiller = Box<dyn Fn(NewRecord, Instant) -> Option<NewRecord> + Send + Sync>;

/// A producer that sends at a fixed rate, apart from its peaks.
pub struct Producer {
    topic: TopicName,
    partition: Option<u32>,
    pub(super) input: Option<RecordFiller>,
    /// Over how many partitions it spreads records without a key. `None` leaves that to the partitioner.
    spread: Option<u64>,
    /// How many records of its input after the faults are left, once it has sent one.
    new_records: Option<u64>,
    /// How far its times are behind those of the run.
    pub(super) delay: Duration,
    keys: Option<KeyDraw>,
    tombstones: Option<Chance>,
    size: usize,
    headers: Vec<(String, Bytes)>,
    interval: Duration,
    peaks: Vec<Peak>,
    /// The factor of its rate. 0 is a silence.
    pace: u32,
    records: u64,
    from: Instant,
    pub(super) until: Instant,
    next: Instant,
    /// How long after its beginning it sends the first record.
    phase: Duration,
    /// How many records it sends at once, whatever the time is.
    backlog: u64,
    sent: u64,
    /// What the scenario says of the end: after so many records, or at this time.
    finishes: (Option<u64>, Option<Instant>),
    transactions: Option<TransactionPlan>,
    pub(super) rng: Rng,
}

/// How keys are drawn.
struct KeyDraw {
    keys: Keys,
    /// For `Keys::Zipf`: the running sums of the weights.
    weights: Vec<u64>,
}

/// When an application begins and ends its transactions.
struct TransactionPlan {
    records: u64,
    lasts: Duration,
    abort: Chance,
    open: Option<OpenTransaction>,
}

/// The transaction to which the next record belongs.
#[derive(Clone, Copy)]
struct OpenTransaction {
    records: u64,
    ends: Instant,
}

/// Record number `number` of the client `name`. The record's value contains both.
pub fn record(name: &str, number: u64, topic: TopicName, partition: Option<u32>, size: usize) -> NewRecord {
    NewRecord {
        tag: RecordTag(number),
        topic,
        partition,
        key: None,
        value: Some(named_by(name, number, size).into()),
        headers: Vec::new(),
        timestamp: None,
    }
}

/// The name of a record, padded to at least `size` bytes.
fn named_by(name: &str, number: u64, size: usize) -> Vec<u8> {
    let mut value = Vec::with_capacity(size.max(name.len() + 24));
    // Writing into a vector cannot fail.
    let _ = write!(value, "{name}/{number:06}");
    value.resize(size.max(value.len()), b'.');
    value
}

impl Producer {
    /// The application of one client. It stops when the chaos phase ends.
    pub fn new(it: &file::Producer, chaos_ends: Instant, mut rng: Rng) -> Producer {
        let interval = it.rate.interval();
        // Producers with the same rate begin at different times, so that they do not all send in the same instant.
        let phase = Duration::from_micros(rng.below(interval.as_micros() as u64));
        Producer {
            topic: it.topic.as_str().into(),
            partition: it.partition,
            input: None,
            spread: None,
            new_records: None,
            delay: Duration::ZERO,
            keys: it.keys.map(KeyDraw::new),
            tombstones: it.tombstones,
            size: usize::try_from(it.size.0).unwrap_or(usize::MAX),
            headers: it.headers.iter().map(|h| (h.key.clone(), Bytes::from(h.value.clone()))).collect(),
            interval,
            peaks: it.peaks.clone(),
            pace: 1,
            records: it.records.unwrap_or(u64::MAX),
            from: Instant::ZERO + it.from.0,
            until: it.until.map_or(chaos_ends, |until| (Instant::ZERO + until.0).min(chaos_ends)),
            next: Instant::ZERO + it.from.0 + phase.min(interval_at(&it.peaks, interval, it.from.0)),
            phase,
            backlog: 0,
            sent: 0,
            finishes: (it.records, it.until.map(|until| Instant::ZERO + until.0)),
            transactions: it.transactions.as_ref().map(TransactionPlan::new),
            rng,
        }
    }

    /// When the application sends its first record.
    pub fn first(&self) -> Instant {
        self.next
    }

    /// The application begins only now, because the cluster was not there before. It catches up only with its peaks, unless
    /// all its time has passed. Returns when it sends its first record.
    pub(crate) fn begin_late(&mut self, now: Instant) -> Instant {
        let next = now + self.phase.min(self.interval_at(now));
        let first = std::mem::replace(&mut self.next, next);
        let is_over = next >= self.until;
        let times = std::iter::successors(Some(first), |at| Some(*at + self.interval_at(*at)));
        let missed = times.take_while(|at| *at < if is_over { self.until } else { now });
        let missed =
            missed.filter(|at| is_over || is_in_peak(&self.peaks, self.interval, at.since(Instant::ZERO)));
        self.backlog = (missed.count() as u64).min(self.records);
        if self.backlog > 0 { now } else { next }
    }

    /// A burst or a silence begins or ends. Returns the new time of the next record, if a burst brings it forward.
    pub(super) fn set_pace(&mut self, now: Instant, pace: u32) -> Option<Instant> {
        self.pace = pace;
        let next = self.after(now);
        (pace > 1 && now >= self.from && next < self.next).then(|| {
            self.next = next;
            next
        })
    }

    /// Whether the scenario has ended the application: its `until` has passed, or all its `records` are sent. It then
    /// stays away, also after the chaos phase.
    pub fn has_finished(&self, now: Instant) -> bool {
        let (records, until) = self.finishes;
        records.is_some_and(|records| self.sent >= records) || until.is_some_and(|until| now >= until)
    }

    /// Whether its records belong to transactions.
    pub fn has_transactions(&self) -> bool {
        self.transactions.is_some()
    }

    /// The client's process has started. A transaction of the process before it is not continued.
    pub fn started(&mut self) {
        self.transactions.iter_mut().for_each(|transactions| transactions.open = None);
    }

    /// Sends one more record at `now`. If the producer has transactions, the record gets one of its own, which is
    /// committed.
    pub fn probe(&mut self, now: Instant) {
        self.transactions.iter_mut().for_each(|transactions| transactions.abort = Chance::NEVER);
        self.records = self.sent + self.backlog + 1;
        self.until = Instant::FOREVER;
        self.next = now;
    }

    pub fn topic(&self) -> &TopicName {
        &self.topic
    }

    /// Sends its next record after the faults, if its rate permits. Returns whether it has more to send. There are enough to
    /// reach all `partitions`, unless its load was smaller than that.
    pub fn send_new_input(&mut self, partitions: u64, now: Instant) -> bool {
        let left = self.new_records.unwrap_or((4 * partitions).clamp(10, 100).min(self.sent));
        let sends = self.input.is_some() && left > 0 && !self.has_finished(now);
        if sends && now >= self.next {
            (self.spread, self.new_records) = (Some(partitions), Some(left - 1));
            self.probe(now);
        }
        sends
    }

    /// The time from a record at `now` to the next one, without a burst.
    fn interval_at(&self, now: Instant) -> Duration {
        interval_at(&self.peaks, self.interval, now.since(Instant::ZERO))
    }

    /// When the record after one at `now` is due.
    fn after(&self, now: Instant) -> Instant {
        now + paced(self.interval_at(now), self.pace)
    }

    /// The client's next command, if there is one now, and when to ask again.
    pub fn act(&mut self, name: &str, now: Instant) -> (Option<NodeCommand>, Option<Instant>) {
        let is_over = self.backlog == 0 && (self.sent >= self.records || now >= self.until);
        if self.pace == 0 && !is_over && self.backlog == 0 && now >= self.next {
            self.next = self.after(now);
            if self.transactions.is_none() {
                return (None, Some(self.next));
            }
        }
        let is_due = self.backlog > 0 || now >= self.next;
        if let Some(transactions) = &mut self.transactions {
            if let Some(command) = transactions.boundary(now, is_over, is_due, &mut self.rng) {
                return (Some(command), Some(now));
            }
            if !is_over && !is_due {
                return (None, Some(transactions.ends().min(self.next).min(self.until)));
            }
        }
        if is_over || !is_due {
            return (None, None);
        }
        let mut record = record(name, self.sent, self.topic.clone(), self.partition, self.size);
        record.key = self.keys.as_ref().map(|keys| keys.draw(self.sent, &mut self.rng));
        record.headers = self.headers.clone();
        if self.tombstones.is_some_and(|chance| self.rng.chance(chance.0)) {
            // A tombstone has no value, so a header contains the record's name.
            record.value = None;
            record.headers.insert(0, ("name".into(), named_by(name, self.sent, 0).into()));
        }
        if let Some(input) = &self.input {
            let Some(filled) = input(record, now + self.delay) else { return (None, None) };
            record = filled;
            let next = self.spread.filter(|_| record.key.is_none()).and_then(|it| self.sent.checked_rem(it));
            record.partition = record.partition.or(next.map(|it| it as u32));
        }
        self.sent += 1;
        self.backlog = self.backlog.saturating_sub(1);
        self.next = self.after(now);
        // The record may be the last one of its transaction.
        let again = if self.transactions.is_some() || self.backlog > 0 { now } else { self.next };
        (Some(NodeCommand::Send(record)), Some(again))
    }
}

impl TransactionPlan {
    fn new(it: &file::Transactions) -> TransactionPlan {
        TransactionPlan {
            records: it.records.unwrap_or(u64::MAX),
            lasts: it.lasts.map_or(Duration::MAX, |lasts| lasts.0),
            abort: it.abort,
            open: None,
        }
    }

    /// When the open transaction ends at the latest.
    fn ends(&self) -> Instant {
        self.open.map_or(Instant::FOREVER, |open| open.ends)
    }

    /// The command that begins or ends a transaction now, if it is time for that. `is_over` says that the application
    /// sends no more records, `sends` that it sends one now.
    fn boundary(&mut self, now: Instant, is_over: bool, sends: bool, rng: &mut Rng) -> Option<NodeCommand> {
        match &mut self.open {
            Some(open) if is_over || open.records >= self.records || now >= open.ends => {
                self.open = None;
                let aborts = rng.chance(self.abort.0);
                let result = if aborts { TransactionResult::Abort } else { TransactionResult::Commit };
                Some(NodeCommand::EndTransaction(result))
            }
            Some(open) => {
                open.records += u64::from(sends);
                None
            }
            None if sends && !is_over => {
                self.open = Some(OpenTransaction { records: 0, ends: now + self.lasts });
                Some(NodeCommand::BeginTransaction)
            }
            None => None,
        }
    }
}

impl KeyDraw {
    fn new(keys: Keys) -> KeyDraw {
        let weights = match keys {
            Keys::Zipf(of) => (1..=u64::from(of.count))
                .scan(0, |sum, n| {
                    *sum += 1_000_000_000 / n;
                    Some(*sum)
                })
                .collect(),
            _ => Vec::new(),
        };
        KeyDraw { keys, weights }
    }

    fn draw(&self, nth: u64, rng: &mut Rng) -> Bytes {
        let key = match self.keys {
            Keys::Uniform(of) => rng.below(u64::from(of.count)),
            Keys::Any => rng.below(100),
            Keys::Cycle(of) => nth % u64::from(of.count.max(1)),
            Keys::Zipf(_) => {
                let drawn = rng.below(self.weights.last().copied().unwrap_or(1));
                self.weights.partition_point(|sum| *sum <= drawn) as u64
            }
        };
        format!("k-{key}").into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What the application does until the end of a chaos phase of `millis`: `b` begins a transaction, `s` sends a
    /// record, `c` commits and `a` aborts. A dot is a new point in time.
    fn acts(more: &str, millis: u64) -> String {
        let text = format!(r#"{{ "name": "p", "topic": "orders", "rate": "100/s", {more} }}"#);
        let file: file::Producer = serde_json::from_str(&text).expect("it is a producer");
        let ends = Instant::ZERO + Duration::from_millis(millis);
        let mut producer = Producer::new(&file, ends, Rng::named(1, "p"));
        let (mut said, mut now) = (String::new(), producer.first());
        loop {
            let (command, next) = producer.act("p", now);
            said.push_str(match command {
                Some(NodeCommand::BeginTransaction) => "b",
                Some(NodeCommand::Send(_)) => "s",
                Some(NodeCommand::EndTransaction(TransactionResult::Commit)) => "c",
                Some(NodeCommand::EndTransaction(TransactionResult::Abort)) => "a",
                _ => "",
            });
            let Some(next) = next else { return said };
            said.push_str(if next > now { "." } else { "" });
            now = next;
        }
    }

    #[test]
    fn a_transaction_ends_with_its_last_record() {
        assert_eq!(acts(r#""records": 5, "transactions": { "records": 2 }"#, 1_000), "bs.sc.bs.sc.bsc");
        assert_eq!(acts(r#""transactions": { "records": 1, "abort": 1 }"#, 30), "bsa.bsa.bsa.");
        assert_eq!(acts(r#""records": 2"#, 1_000), "s.s.");
    }

    #[test]
    fn a_transaction_ends_when_its_time_is_over_or_the_application_stops() {
        assert_eq!(acts(r#""records": 4, "transactions": { "for": "15ms" }"#, 1_000), "bs.s.c.bs.sc");
        assert_eq!(acts(r#""transactions": { "for": "5s" }"#, 30), "bs.s.s.c");
    }

    #[test]
    fn a_new_process_begins_a_new_transaction() {
        let text = r#"{ "name": "p", "topic": "orders", "rate": "100/s", "transactions": { "records": 9 } }"#;
        let file: file::Producer = serde_json::from_str(text).expect("it is a producer");
        let mut producer = Producer::new(&file, Instant::FOREVER, Rng::named(1, "p"));
        let now = producer.first();
        assert_eq!(producer.act("p", now).0, Some(NodeCommand::BeginTransaction));
        assert!(matches!(producer.act("p", now).0, Some(NodeCommand::Send(_))));
        producer.started();
        assert_eq!(producer.act("p", now + producer.interval).0, Some(NodeCommand::BeginTransaction));
    }
}
