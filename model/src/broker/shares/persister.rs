//! Requests to share coordinators.
//!
//! One request is in flight to each broker. The calls that have gathered meanwhile go together in the next one. A call that
//! finds no coordinator is made five times, with a back-off of two seconds that doubles.
//!
//! Kafka: `PersisterStateManager`. It asks with FindCoordinator what a broker here looks up in its own metadata.

use alloc::{boxed::Box, collections::VecDeque, vec, vec::Vec};
use core::time::Duration;

use super::{Due, offsets::Describing};
use crate::{
    broker::{Broker, peers::Purpose},
    duty::{Audit, duty},
    event::Event,
    flat::FlatMap,
    group::share::StateChange,
    machine::{Caller, Effects},
    protocol::{
        ErrorCode, Request, Response,
        list_offsets::{ListOffsetsRequest, OffsetSpec, PartitionListOffsets},
        share::{ShareState, ShareStateCall, ShareStateRequest, ShareStateResponse, StateBatch},
        transactions::IsolationLevel,
    },
    share::{StateKey, WriteId},
    time::Now,
    units::{GroupId, NodeId, TopicPartition},
};

const ATTEMPTS: u32 = 5;
const FIRST_BACKOFF: Duration = Duration::from_secs(2);

/// What is asked about a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Question {
    /// Something of its share coordinator.
    State(ShareStateCall),
    /// The end of its log, of its leader. The answer has it as `start`.
    End,
}

impl From<ShareStateCall> for Question {
    fn from(call: ShareStateCall) -> Question {
        Question::State(call)
    }
}

/// What the answers are for.
#[derive(Clone, Debug)]
pub(super) enum Job {
    /// The share partition with this number is loaded.
    Load(StateKey, u64),
    /// Its records have changed. A request may wait for that.
    Write { key: StateKey, number: u64, write: WriteId, batches: Vec<StateBatch>, waiting: Option<Caller> },
    /// A group coordinator initialises or deletes states.
    Change(StateChange),
    /// DescribeShareGroupOffsets.
    Describe(Box<Describing>),
}

/// A question about one partition.
#[derive(Clone, Debug)]
struct Call {
    /// The number of its job, and its place among the job's answers.
    job: (u64, usize),
    question: Question,
    group: GroupId,
    asked: (TopicPartition, ShareState),
    attempts: u32,
}

/// The calls of a broker that are not answered yet.
#[derive(Clone, Debug, Default)]
pub(super) struct Persister {
    /// Each job with its answers so far, and how many are missing.
    jobs: FlatMap<u64, (Job, ShareStateResponse, usize)>,
    queued: FlatMap<NodeId, VecDeque<Call>>,
    in_flight: FlatMap<NodeId, Vec<Call>>,
    /// The calls in their back-off, by the number of their timer.
    resting: FlatMap<u64, Call>,
}

impl Persister {
    /// The jobs that wait for answers.
    pub(super) fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.jobs.values().map(|it| &it.0)
    }
}

impl Broker {
    /// Asks about each partition of a request, and finishes `job` with all answers.
    pub(super) fn ask_state(
        &mut self,
        now: Now,
        question: Question,
        request: ShareStateRequest,
        job: Job,
        effects: &mut Effects,
    ) {
        let (number, answers) = (self.shares.next_number(), request.refused(ErrorCode::RequestTimedOut));
        if request.partitions.is_empty() {
            return self.finish_job(now, job, answers, effects);
        }
        self.shares.persister.jobs.insert(number, (job, answers, request.partitions.len()));
        for (at, asked) in request.partitions.into_iter().enumerate() {
            self.queue_call(
                now,
                Call { job: (number, at), question, group: request.group.clone(), asked, attempts: 0 },
                effects,
            );
        }
    }

    fn queue_call(&mut self, now: Now, mut call: Call, effects: &mut Effects) {
        call.attempts += 1;
        if call.question == Question::State(ShareStateCall::Initialize) {
            let (group, partition, attempt) = (call.group.clone(), call.asked.0, Some(call.attempts));
            effects.note(Event::ShareInitializing { group, partition, attempt });
        }
        let receiver = match call.question {
            Question::State(_) => {
                self.find_share_coordinator(now, &super::hosting::key_text(&call.group, call.asked.0))
            }
            Question::End => self
                .metadata
                .image
                .partition(call.asked.0)
                .and_then(|it| it.leader)
                .ok_or(ErrorCode::LeaderNotAvailable),
        };
        self.shares.has_work = true;
        match receiver {
            Ok(receiver) => self.shares.persister.queued.entry(receiver).or_default().push_back(call),
            Err(error) => self.on_state_answer(now, call, Err(error), effects),
        }
    }

    pub(super) fn retry_state_call(&mut self, now: Now, number: u64, effects: &mut Effects) {
        if let Some(call) = self.shares.persister.resting.remove(&number) {
            self.queue_call(now, call, effects);
        }
    }

    /// Sends one request to a broker that has none in flight. Returns whether there was one.
    pub(super) fn send_state_requests(&mut self, now: Now, effects: &mut Effects) -> bool {
        let Persister { queued, in_flight, .. } = &mut self.shares.persister;
        let next = queued.iter_mut().find(|(to, calls)| !calls.is_empty() && !in_flight.contains_key(*to));
        let Some((&to, calls)) = next else { return false };
        let (question, group) = (calls[0].question, calls[0].group.clone());
        let (together, rest): (VecDeque<Call>, _) =
            calls.drain(..).partition(|it| it.question == question && it.group == group);
        *calls = rest;
        let asked = together.iter().map(|it| it.asked.clone());
        let request = match question {
            Question::State(call) => call.request(ShareStateRequest { group, partitions: asked.collect() }),
            Question::End => {
                let end = |(it, _): (TopicPartition, _)| PartitionListOffsets {
                    partition: crate::protocol::PartitionRef::named(
                        self.metadata.image.topic(it.topic).map_or("".into(), |it| it.name.clone()),
                        it.partition,
                    ),
                    current_leader_epoch: None,
                    spec: OffsetSpec::Latest,
                };
                let isolation = IsolationLevel::ReadUncommitted;
                Request::ListOffsets(ListOffsetsRequest {
                    replica: None,
                    isolation,
                    partitions: asked.map(end).collect(),
                })
            }
        };
        in_flight.insert(to, together.into());
        self.ask_broker(now, to, request, Purpose::Share, effects);
        true
    }

    /// The request to a broker was answered, or is lost.
    pub(in crate::broker) fn on_state_response(
        &mut self,
        now: Now,
        from: NodeId,
        response: Option<Response>,
        effects: &mut Effects,
    ) {
        self.shares.has_work = true;
        let results: Vec<Result<ShareState, ErrorCode>> = match response.map(|it| it.without_throttle().1) {
            Some(Response::ListOffsets(it)) => {
                let ends =
                    it.partitions.into_iter().map(|it| it.result.map(|found| found.map(|it| it.offset)));
                ends.map(|end| end.map(|start| ShareState { start, ..ShareState::default() })).collect()
            }
            other => other
                .and_then(ShareStateCall::of_response)
                .map_or(vec![], |(_, it)| it.partitions.into_iter().map(|it| it.1).collect()),
        };
        let mut results = results.into_iter();
        for call in self.shares.persister.in_flight.remove(&from).unwrap_or_default() {
            self.on_state_answer(
                now,
                call,
                results.next().unwrap_or(Err(ErrorCode::NetworkException)),
                effects,
            );
        }
    }

    fn on_state_answer(
        &mut self,
        now: Now,
        call: Call,
        result: Result<ShareState, ErrorCode>,
        effects: &mut Effects,
    ) {
        use ErrorCode::{
            CoordinatorLoadInProgress, CoordinatorNotAvailable, NetworkException, NotCoordinator,
            UnknownTopicOrPartition,
        };
        let may_pass = matches!(
            result,
            Err(CoordinatorLoadInProgress
                | CoordinatorNotAvailable
                | NetworkException
                | NotCoordinator
                | UnknownTopicOrPartition)
        );
        if may_pass && call.attempts < ATTEMPTS && call.question != Question::End {
            let number = self.shares.next_number();
            self.shares
                .due
                .set(now.monotonic + FIRST_BACKOFF * (1 << (call.attempts - 1)), Due::Retry(number));
            self.shares.persister.resting.insert(number, call);
            return;
        }
        let jobs = &mut self.shares.persister.jobs;
        let Some((_, answers, missing)) = jobs.get_mut(&call.job.0) else { return };
        (answers.partitions[call.job.1].1, *missing) = (result, *missing - 1);
        if *missing == 0
            && let Some((job, answers, _)) = jobs.remove(&call.job.0)
        {
            self.finish_job(now, job, answers, effects);
        }
    }

    fn finish_job(&mut self, now: Now, job: Job, mut answers: ShareStateResponse, effects: &mut Effects) {
        let mut only =
            || answers.partitions.pop().map_or(Err(ErrorCode::UnknownServerError), |(_, result)| result);
        match job {
            Job::Load(key, number) => self.on_state_read(now, (&key, number), only(), effects),
            Job::Write { key, number, write, batches, waiting } => {
                let error =
                    self.on_state_written(now, (&key, number), (write, &batches), only().err(), effects);
                waiting
                    .into_iter()
                    .for_each(|caller| self.on_acknowledged(now, (caller, key.0), error, effects));
            }
            Job::Change(change) => self.on_state_changed(now, change, &answers, effects),
            Job::Describe(describing) => self.on_offsets_answered(now, describing, answers, effects),
        }
    }

    pub(super) fn audit_persister(&self) -> Audit {
        let Persister { jobs, queued, in_flight, resting } = &self.shares.persister;
        let calls = queued.values().flatten().chain(in_flight.values().flatten()).chain(resting.values());
        duty!(
            "keep its calls to share coordinators",
            calls.count() == jobs.values().map(|it| it.2).sum::<usize>()
        );
        let sent = self.peers.in_flight().filter(|it| matches!(it.1, Purpose::Share)).count();
        let wait_in_turn = queued.iter().all(|(to, calls)| calls.is_empty() || in_flight.contains_key(to));
        duty!("call a share coordinator", sent == in_flight.len() && wait_in_turn);
        duty!(
            "retry a call to a share coordinator",
            resting.keys().all(|it| self.shares.due.get(&Due::Retry(*it)).is_some())
        );
        Ok(())
    }
}
