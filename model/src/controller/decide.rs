//! The decisions of the controller: what causes a decision, what it depends on, and which file makes it.

use alloc::{string::String, sync::Arc, vec::Vec};

use super::{
    acls, alter_partition, balance, brokers, configs, directories, features, group_partitions,
    heartbeats::Sessions,
    image::{BrokerImage, Change, Image},
    leaders, producer_ids,
    quotas::{self, MutationQuota},
    reassignment,
    record::Record,
    topics,
};
use crate::{
    config::{ControllerConfig, TopicConfig},
    flat::FlatMap,
    museum::Museum,
    protocol::{ErrorCode, Request, Response, configs::ConfigOwner, features::ELIGIBLE_LEADERS},
    quota::QuotaSetup,
    replicated::{self, Replicated},
    rng::Rng,
    security::AccessSetup,
    time::Instant,
    units::{BrokerEpoch, NodeId, NodeSet, Offset, ProducerId, TopicId},
};

/// An event that requires a decision.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ControllerTask {
    /// A request of a broker, its own or forwarded for a client.
    Request(Request),
    /// The session of this broker has expired.
    SessionExpired(NodeId),
    /// It is time to check whether leaderships should move back to the preferred replicas.
    BalanceLeaders,
    /// It is time to look for partitions without a leader that may get one by an unclean election.
    ElectUncleanly,
    /// No record was written for `metadata.max.idle.interval.ms`.
    WriteNoOp,
    /// This controller has become active.
    Activated,
    /// This controller has become active in a cluster that an earlier release may have created.
    KeepGroupPartitions,
    /// This controller has become active in a cluster that has quotas from its start.
    WriteFirstQuotas(Arc<QuotaSetup>),
    /// This controller has become active in a cluster that has ACLs or users from its start.
    WriteFirstAccess(Arc<AccessSetup>),
}

/// The input of a decision besides the image.
#[derive(Debug)]
pub struct Context<'a> {
    /// The controller's configuration.
    pub config: &'a ControllerConfig,
    /// The planted bugs.
    pub museum: Museum,
    /// The sessions of the brokers.
    pub sessions: &'a Sessions,
    /// Chooses the brokers for new replicas.
    pub rng: &'a mut Rng,
    /// The time on the controller's monotonic clock.
    pub now: Instant,
    /// The offset of the decision's first record.
    pub next: Offset,
    /// One past the last producer id that this controller itself has allocated.
    pub next_own_producer_id: ProducerId,
    /// The `controller_mutation_rate` of the client, if it has one.
    pub mutations: Option<MutationQuota<'a>>,
    /// The metadata quorum. `None` on ZooKeeper.
    pub quorum: Option<QuorumFacts<'a>>,
}

/// What decisions need to know of the metadata quorum.
#[derive(Clone, Copy, Debug)]
pub struct QuorumFacts<'a> {
    /// The voters.
    pub voters: &'a NodeSet,
    /// Whether they can change: `kraft.version` is 1.
    pub can_change: bool,
}

impl Context<'_> {
    /// The request creates or deletes so many partitions of a topic. Fails if the client is above its quota.
    pub(super) fn mutates(&mut self, partitions: usize) -> Result<(), ErrorCode> {
        self.mutations.as_mut().map_or(Ok(()), |quota| quota.take(partitions))
    }
}

/// The records and the reply. There is no reply to the controller's own timers.
pub type Decision = replicated::Decision<Image>;

impl Replicated for Image {
    type Request = ControllerTask;
    type Reply = Option<Response>;
    type Record = Record;
    type Change = Change;
    type Context<'a> = Context<'a>;

    fn decide(&self, context: &mut Context<'_>, task: &ControllerTask) -> Decision {
        let view = View { image: self, config: context.config, museum: context.museum };
        match task {
            ControllerTask::Request(request) => match answer(view, context, request) {
                Ok((records, response)) => {
                    let time = context.mutations.as_ref().map(MutationQuota::throttle_time);
                    Decision { records, reply: Some(response.throttled(time.unwrap_or_default())) }
                }
                Err(error) => Decision::answer(Some(request.refused(error))),
            },
            ControllerTask::SessionExpired(broker) => {
                Decision { records: brokers::fence(view, *broker), reply: None }
            }
            ControllerTask::BalanceLeaders => Decision { records: balance::balance(view), reply: None },
            ControllerTask::ElectUncleanly => {
                Decision { records: balance::elect_uncleanly(view), reply: None }
            }
            ControllerTask::WriteNoOp => Decision { records: [Record::NoOp].into(), reply: None },
            ControllerTask::Activated => Decision { records: features::activate(view), reply: None },
            ControllerTask::WriteFirstQuotas(setup) => {
                Decision { records: quotas::first(self, &setup.quotas), reply: None }
            }
            ControllerTask::WriteFirstAccess(setup) => {
                Decision { records: acls::first(self, setup), reply: None }
            }
            ControllerTask::KeepGroupPartitions => {
                Decision { records: group_partitions::decide(self), reply: None }
            }
        }
    }

    fn apply(&mut self, at: Offset, record: &Record) -> Change {
        Image::apply(self, at, record)
    }
}

fn answer(
    view: View<'_>,
    context: &mut Context<'_>,
    request: &Request,
) -> Result<(Vec<Record>, Response), ErrorCode> {
    Ok(match request {
        Request::BrokerRegistration(request) => {
            let (records, response) = brokers::register(view, context, request)?;
            (records, Response::BrokerRegistration(response))
        }
        Request::BrokerHeartbeat(request) => {
            let (records, response) = brokers::heartbeat(view, context, request)?;
            (records, Response::BrokerHeartbeat(response))
        }
        Request::AlterPartition(request) => {
            let (records, response) = alter_partition::alter(view, request)?;
            (records, Response::AlterPartition(response))
        }
        Request::AllocateProducerIds(request) => {
            let (records, response) = producer_ids::allocate(view, context, request)?;
            (records, Response::AllocateProducerIds(response))
        }
        Request::CreateTopics(request) => {
            let (records, response) = topics::create(view, context, request)?;
            (records, Response::CreateTopics(response))
        }
        Request::DeleteTopics(request) => {
            let (records, response) = topics::delete(view, context, request);
            (records, Response::DeleteTopics(response))
        }
        Request::CreatePartitions(request) => {
            let (records, response) = topics::create_partitions(view, context, request);
            (records, Response::CreatePartitions(response))
        }
        Request::ElectLeaders(request) => {
            let (records, response) = leaders::elect(view, request);
            (records, Response::ElectLeaders(response))
        }
        Request::AlterPartitionReassignments(request) => {
            let (records, response) = reassignment::alter(view, request);
            (records, Response::AlterPartitionReassignments(response))
        }
        Request::ListPartitionReassignments(request) => {
            (Vec::new(), Response::ListPartitionReassignments(reassignment::list(view, request)))
        }
        Request::AlterConfigs(request) => {
            let (records, response) = configs::alter(view, request);
            (records, Response::AlterConfigs(response))
        }
        Request::IncrementalAlterConfigs(request) => {
            let (records, response) = configs::alter_incrementally(view, request);
            (records, Response::IncrementalAlterConfigs(response))
        }
        Request::AlterClientQuotas(request) => {
            let (records, response) = quotas::alter(view.image, request);
            (records, Response::AlterClientQuotas(response))
        }
        Request::Forwarded(forwarded) => return answer(view, context, &forwarded.request),
        _ => return answer_about_nodes(view, context, request),
    })
}

/// Requests about the versions, the log directories and the registrations of nodes, and about who may use them.
fn answer_about_nodes(
    view: View<'_>,
    context: &Context<'_>,
    request: &Request,
) -> Result<(Vec<Record>, Response), ErrorCode> {
    Ok(match request {
        Request::UpdateFeatures(request) => {
            let (records, response) = features::update(view, context.quorum, request);
            (records, Response::UpdateFeatures(response))
        }
        Request::ControllerRegistration(request) => {
            let (records, response) = features::register_controller(view, request);
            (records, Response::ControllerRegistration(response))
        }
        Request::AssignReplicasToDirs(request) => {
            let (records, response) = directories::assign(view, request)?;
            (records, Response::AssignReplicasToDirs(response))
        }
        Request::UnregisterBroker(request) if context.quorum.is_some() => {
            let (records, response) = brokers::unregister(view, request)?;
            (records, Response::UnregisterBroker(response))
        }
        Request::CreateAcls(request) => {
            let (records, response) = acls::create(view.image, request);
            (records, Response::CreateAcls(response))
        }
        Request::DeleteAcls(request) => {
            let (records, response) = acls::delete(view.image, request);
            (records, Response::DeleteAcls(response))
        }
        Request::AlterUserScramCredentials(request) if context.quorum.is_some() => {
            let (records, response) = acls::alter_passwords(view.image, request);
            (records, Response::AlterUserScramCredentials(response))
        }
        _ => return Err(ErrorCode::UnsupportedVersion),
    })
}

/// The image together with the configuration that decisions depend on.
#[derive(Clone, Copy, Debug)]
pub(super) struct View<'a> {
    pub(super) image: &'a Image,
    pub(super) config: &'a ControllerConfig,
    pub(super) museum: Museum,
}

/// The settings of a topic that govern its leader elections.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct LeaderSettings {
    /// `min.insync.replicas`.
    pub(super) min_isr: usize,
    /// `unclean.leader.election.enable`.
    pub(super) unclean: bool,
}

impl<'a> View<'a> {
    /// The registration of `broker`. Fails with `StaleBrokerEpoch` unless `epoch` is its current broker
    /// epoch.
    pub(super) fn registered(self, broker: NodeId, epoch: BrokerEpoch) -> Result<&'a BrokerImage, ErrorCode> {
        self.image
            .broker(broker)
            .filter(|registration| registration.epoch == epoch)
            .ok_or(ErrorCode::StaleBrokerEpoch)
    }

    /// True if the broker is neither fenced nor in controlled shutdown: only then may it lead and join an
    /// ISR.
    pub(super) fn is_active(self, broker: NodeId) -> bool {
        self.image.broker(broker).is_some_and(BrokerImage::is_active)
    }

    /// Whether the cluster keeps eligible leader replicas (KIP-966).
    pub(super) fn keeps_eligible(self) -> bool {
        self.image
            .feature(ELIGIBLE_LEADERS)
            .map_or(self.config.eligible_leader_replicas_enable, |level| level > 0)
    }

    /// The settings of a topic. A setting that the topic does not have comes from the cluster.
    pub(super) fn settings(self, topic: TopicId) -> LeaderSettings {
        self.settings_with(self.image.topic(topic).map(|topic| &topic.config))
    }

    /// As `settings`, for a topic that has the settings `own`.
    pub(super) fn settings_with(self, own: Option<&FlatMap<String, String>>) -> LeaderSettings {
        let min_insync = self.config.min_insync_replicas.get();
        let mut config = TopicConfig {
            min_insync_replicas: self.image.min_insync_replicas(min_insync, self.museum),
            unclean_leader_election_enable: self.config.unclean_leader_election_enable,
            ..TopicConfig::default()
        };
        for key in ["min.insync.replicas", "unclean.leader.election.enable"] {
            let of_all = || self.image.setting(&ConfigOwner::AllBrokers, key);
            if let Some(value) = own.and_then(|own| own.get(key)).or_else(of_all) {
                // A setting that this version cannot read counts as not set.
                let _ = config.set(key, value);
            }
        }
        LeaderSettings {
            min_isr: config.min_insync_replicas as usize,
            unclean: config.unclean_leader_election_enable,
        }
    }
}
