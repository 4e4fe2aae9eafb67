//! Which internal topics does a cluster have whose clients have been at work for a while?

use trial_model::{
    broker::share_state_topic,
    config::{BrokerConfig, GroupProtocolChoice},
    node::Role,
    offsets_topic::OFFSETS_TOPIC,
    processor::ProcessingGuarantee,
    protocol::topics::NewTopic,
    transaction::TRANSACTIONS_TOPIC,
};

use super::AllNodes;
use crate::scenario::Scenario;

/// The internal topics that the clients of a scenario need, as a broker with this configuration asks for them.
pub fn of(scenario: &Scenario, config: &BrokerConfig) -> Vec<NewTopic> {
    let all = AllNodes::of(scenario);
    let clients: Vec<Role> = all.clients.iter().map(|it| all.role(scenario, it.id)).collect();
    let has_group = |role: &Role| match role {
        Role::Consumer(it) => {
            !it.group_id.0.is_empty() && it.group_protocol != GroupProtocolChoice::ZooKeeper
        }
        Role::Processor(_) | Role::ShareConsumer(_) => true,
        _ => false,
    };
    let has_transactions = |role: &Role| match role {
        Role::Producer(it) => !it.transactional_id.0.is_empty(),
        Role::Processor(it) => it.guarantee == ProcessingGuarantee::ExactlyOnce,
        _ => false,
    };
    let offsets = clients.iter().any(has_group).then(|| offsets_topic(config));
    let transactions = clients.iter().any(has_transactions).then(|| transactions_topic(config));
    let shares =
        clients.iter().any(|it| matches!(it, Role::ShareConsumer(_))).then(|| share_state_topic(config));
    offsets.into_iter().chain(transactions).chain(shares).collect()
}

fn offsets_topic(config: &BrokerConfig) -> NewTopic {
    NewTopic {
        name: OFFSETS_TOPIC.into(),
        partitions: config.offsets_topic_num_partitions,
        replication_factor: config.offsets_topic_replication_factor,
        assignment: Vec::new(),
        config: vec![
            ("cleanup.policy".into(), "compact".into()),
            ("compression.type".into(), "producer".into()),
            ("segment.bytes".into(), config.offsets_topic_segment_bytes.to_string()),
        ],
    }
}

fn transactions_topic(config: &BrokerConfig) -> NewTopic {
    NewTopic {
        name: TRANSACTIONS_TOPIC.into(),
        partitions: config.transaction_state_log_num_partitions,
        replication_factor: config.transaction_state_log_replication_factor,
        assignment: Vec::new(),
        config: vec![
            ("cleanup.policy".into(), "compact".into()),
            ("compression.type".into(), "uncompressed".into()),
            ("min.insync.replicas".into(), config.transaction_state_log_min_isr.to_string()),
            ("segment.bytes".into(), config.transaction_state_log_segment_bytes.to_string()),
            ("unclean.leader.election.enable".into(), "false".into()),
        ],
    }
}
