//! The events that requests and responses show.

use std::time::Duration;

use trial_model::{
    event::{Event, QuotaUse},
    protocol::{
        ApiKey, PartitionRef, Request, Response, TopicRef,
        quotas::{QuotaKind, Requester},
    },
    units::{NodeId, Offset, TopicPartition},
};

use super::{Witness, replica::Replica, shown::Exchange};

impl Witness {
    /// The APIs whose frames the witness wants to have read.
    pub fn wants(api: ApiKey) -> bool {
        use ApiKey::*;
        matches!(
            api,
            Produce
                | JoinGroup
                | ConsumerGroupHeartbeat
                | OffsetCommit
                | DeleteGroups
                | OffsetDelete
                | InitProducerId
                | Fetch
                | ListOffsets
                | ShareFetch
                | AlterPartitionReassignments
        )
    }

    fn replica(&mut self, node: NodeId, partition: TopicPartition) -> Option<&mut Replica> {
        self.servers.get_mut(&node)?.logs.values_mut().find(|log| log.partition == partition)
    }

    fn partition_of(&self, it: &PartitionRef) -> Option<TopicPartition> {
        match &it.topic {
            TopicRef::Id(_) => it.by_id(),
            TopicRef::Name(name) => {
                Some(TopicPartition::new(self.metadata.image.topic_id(name)?, it.partition))
            }
        }
    }

    /// A server sends a request to another one.
    pub fn sends(&mut self, node: NodeId, request: &Request, events: &mut Vec<Event>) {
        if let Request::InitializeShareGroupState(it) = request {
            let initializes =
                |partition| Event::ShareInitializing { group: it.group.clone(), partition, attempt: None };
            events.extend(it.partitions.iter().map(|(partition, _)| initializes(*partition)));
        }
        let Request::AlterPartition(it) = request else { return };
        for it in &it.partitions {
            let isr = it.isr.iter().map(|(node, _)| *node).collect();
            events.extend(
                self.replica(node, it.partition)
                    .and_then(|log| log.proposes(it.leader_epoch, it.partition_epoch, isr)),
            );
        }
    }

    /// A request reaches a broker.
    pub fn asked(&mut self, node: NodeId, client: NodeId, request: &Request) {
        self.members.asked(node, client, request);
        self.metadata.operations.asked((node, client, request.api()), &self.metadata.image);
        if let (Request::Fetch(_), Some(server)) = (request, self.servers.get_mut(&node)) {
            server.logs.values_mut().for_each(|log| log.readers.extend([client]));
        }
        if request.api() == ApiKey::ShareFetch {
            self.shares.asked(node, client);
        }
        if let Request::AlterPartitionReassignments(it) = request {
            for (named, replicas) in &it.partitions {
                let partition = self.partition_of(&PartitionRef::named(named.topic.clone(), named.partition));
                self.metadata
                    .moves
                    .extend(partition.zip(replicas.as_ref().map(|it| it.iter().copied().collect())));
            }
        }
    }

    /// A broker answers a client, or a follower.
    pub fn answered(
        &mut self,
        node: NodeId,
        client: NodeId,
        request: &Request,
        response: &Response,
        events: &mut Vec<Event>,
    ) {
        let (_, response) = response.throttle_and_rest();
        self.members.answered(node, client, response);
        if request.api() != ApiKey::Fetch {
            let images = self.metadata.operations.answered((node, client, request.api()));
            self.exchanges.push(Exchange {
                client,
                request: request.clone(),
                response: response.clone(),
                images,
            });
        }
        match (request, response) {
            (Request::Produce(request), Response::Produce(response)) => {
                for answer in &response.partitions {
                    let sent = request.partitions.iter().find(|it| it.partition == answer.partition);
                    let Some(log) =
                        self.partition_of(&answer.partition).and_then(|it| self.replica(node, it))
                    else {
                        continue;
                    };
                    let base = answer
                        .result
                        .as_ref()
                        .ok()
                        .map(|it| it.base_offset)
                        .filter(|it| it.0.cast_signed() >= 0);
                    let end = base
                        .zip(sent)
                        .map(|(base, it)| Offset(base.0 + u64::from(it.batch.header().record_count)));
                    let (partition, epoch, error) =
                        (log.partition, log.epoch, answer.result.as_ref().err().copied());
                    events.push(Event::ProduceAnswered {
                        partition,
                        epoch,
                        acks: request.acks,
                        base,
                        end,
                        error,
                        isr: log.isr_for(end),
                    });
                }
            }
            (Request::ShareFetch(request), Response::ShareFetch(it)) => {
                self.shares.fetched(
                    (node, client),
                    (&request.session.group, it),
                    &self.metadata.image,
                    events,
                );
            }
            (_, Response::AlterPartitionReassignments(_)) => self.metadata.moves.clear(),
            (Request::Fetch(request), Response::Fetch(it)) => {
                for it in &it.partitions {
                    let Some(partition) =
                        self.partition_of(&it.partition).filter(|it| self.book.names.of(it.topic).is_some())
                    else {
                        continue;
                    };
                    let log = self.replica(node, partition);
                    events.extend(
                        log.and_then(|log| log.served(client, request.replica.is_some(), &it.batches)),
                    );
                    events.extend(it.error.map(|error| Event::FetchRefused {
                        partition,
                        reader: client,
                        error,
                    }));
                    events.extend(it.diverging_epoch.map(|it| Event::DivergenceFound {
                        partition,
                        reader: client,
                        epoch: it.epoch,
                        end: it.end,
                    }));
                }
            }
            (_, Response::InitProducerId(it)) => {
                let is_new = matches!(request, Request::InitProducerId(it) if it.transactional.is_none());
                events.extend(
                    it.result.iter().filter(|_| is_new).map(|&(id, epoch)| Event::ProducerIdGiven {
                        id,
                        epoch,
                        to: client,
                    }),
                );
            }
            (Request::JoinGroup(request), Response::JoinGroup(it)) if it.error.is_none() => {
                let others = it.members.iter().map(|it| (&it.member, &it.instance));
                for (member, instance) in others.chain([(&it.member, &request.instance)]) {
                    if let Some(instance) = instance.clone() {
                        let group = &request.group;
                        self.coordinating(node, group, events, |it, around| {
                            it.names_member(group, member, instance, around)
                        });
                    }
                }
            }
            _ => {}
        }
    }

    /// A broker tells a client to wait.
    pub fn throttled(
        &self,
        client: (NodeId, &Requester),
        connection: u64,
        api: ApiKey,
        time: Duration,
        clock_ms: u64,
    ) -> Option<Event> {
        let by_bytes = match api {
            ApiKey::Produce => QuotaKind::ProducerByteRate,
            ApiKey::Fetch => QuotaKind::ConsumerByteRate,
            _ => QuotaKind::ControllerMutationRate,
        };
        let applied = |kind| Some((kind, self.metadata.image.quotas().applied(client.1, kind)?));
        let (quota, it) = applied(by_bytes).or_else(|| applied(QuotaKind::RequestPercentage))?;
        let of = QuotaUse {
            client: client.0,
            connection,
            api,
            quota,
            limit: it.limit,
            shared_by: it.shared_by.to_string(),
            clock_ms,
        };
        Some(Event::ClientThrottled { of: Box::new(of), time })
    }
}
