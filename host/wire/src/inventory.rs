//! Asks any Kafka cluster for its brokers, topics, quotas and settings, and changes nothing.
//!
//! The model's own types leave out what the model does not have, such as racks and most settings. These functions return
//! it. They speak the newest version that both sides support, so the cluster can be older than this build.

use bytes::Bytes;
use kacrab_protocol::{
    KafkaString,
    generated::{
        api_versions_response::ApiVersionsResponseData,
        describe_client_quotas_request::DescribeClientQuotasRequestData,
        describe_client_quotas_response::DescribeClientQuotasResponseData,
        describe_cluster_request::DescribeClusterRequestData,
        describe_cluster_response::DescribeClusterResponseData,
        describe_configs_request::{DescribeConfigsRequestData, DescribeConfigsResource},
        describe_configs_response::DescribeConfigsResponseData,
        describe_quorum_request::{DescribeQuorumRequestData, PartitionData, TopicData},
        describe_quorum_response::DescribeQuorumResponseData,
        metadata_request::MetadataRequestData,
        metadata_response::MetadataResponseData,
    },
};
use trial_model::protocol::{
    ErrorCode,
    api::{ApiVersions, DescribeAcls, DescribeClientQuotas, DescribeConfigs, DescribeQuorum, Metadata},
    security::DescribeAclsRequest,
};
use trial_model::security::{Acl, AclFilter};

use crate::{
    api::{Codec, api_versions, describe_cluster::DescribeCluster},
    book::ClusterBook,
    call::Call,
    configs::{BROKER, TOPIC},
    convert::string,
    entry,
    frame::{FrameError, Message, read_response_header, write_request_frame},
    quotas::{CLIENT_ID, USER},
    versions::Listener,
    vocabulary::KafkaError,
};

/// The client id in the requests.
const CLIENT: &str = "trial";
/// Since version 3 the response lists features.
const FEATURES: i16 = 3;
/// Since version 4 a request says whether missing topics may be created. Earlier versions cannot create any either if
/// they ask for all topics.
const AUTO_CREATION: i16 = 4;
/// Since version 2 the response can list fenced brokers (KIP-1073).
const FENCED: i16 = 2;
/// Kafka's `DescribeConfigsResponse.ConfigSource`: the topic's own setting, and a setting that nobody has set.
const OF_TOPIC: i8 = 1;
const DEFAULT: i8 = 5;

/// A request, and what is needed to read its response.
pub struct Question {
    /// The frame, with the size in front.
    pub frame: Bytes,
    call: Call,
}

/// What a broker supports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BrokerAbilities {
    versions: Vec<(i16, i16, i16)>,
    /// The levels of the cluster's features, such as `transaction.version`.
    pub features: Vec<(String, i16)>,
    /// The highest `metadata.version` that the broker knows.
    pub highest_metadata_version: Option<i16>,
}

/// A broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InventoryBroker {
    /// Its number.
    pub id: i32,
    /// The address that it gives to clients. The host is empty if it is down.
    pub host: String,
    /// The port.
    pub port: u16,
    /// Its `broker.rack`.
    pub rack: Option<String>,
}

/// A topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InventoryTopic {
    /// Its name.
    pub name: String,
    /// Whether Kafka itself uses it.
    pub is_internal: bool,
    /// The brokers of each partition, the preferred leader first.
    pub replicas: Vec<Vec<i32>>,
}

/// A quota. `<default>` stands for each user or client id. One for an address has neither.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InventoryQuota {
    /// The user.
    pub user: Option<String>,
    /// The client id.
    pub client_id: Option<String>,
    /// The limits by their keys, with at most six decimals.
    pub limits: Vec<(String, String)>,
}

/// The owner of settings.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InventoryOwner {
    /// A broker by its number. Only this broker knows its settings.
    Broker(i32),
    /// A topic.
    Topic(String),
}

/// Settings that somebody has set, by key, or why the cluster does not show them.
pub type InventorySettings = Result<Vec<(String, String)>, KafkaError>;

impl BrokerAbilities {
    /// The newest version of an API that both sides support.
    fn version(&self, key: i16) -> Result<i16, FrameError> {
        let own = entry::find(key)
            .and_then(|api| api.supported(Listener::Broker))
            .ok_or(FrameError::UnknownApi { key })?;
        let (_, least, most) =
            self.versions.iter().find(|(known, ..)| *known == key).ok_or(FrameError::UnknownApi { key })?;
        let version = own.max.min(*most);
        if version < *least.max(&own.min) {
            Err(FrameError::UnknownVersion { key, version })
        } else {
            Ok(version)
        }
    }
}

fn question(call: Call, message: &impl Message) -> Result<Question, FrameError> {
    let frame = write_request_frame(&call, CLIENT, message)?;
    Ok(Question { frame, call })
}

/// Asks what a broker supports. Brokers before Kafka 2.4 refuse `latest`, so that the question must be repeated without.
pub fn ask_abilities(latest: bool) -> Result<Question, FrameError> {
    let version = if latest { FEATURES } else { 0 };
    question(Call::new(ApiVersions::KEY, version, 0), &api_versions::request())
}

/// `None` if the broker does not support the version of the question.
pub fn read_abilities(question: &Question, mut frame: Bytes) -> Result<Option<BrokerAbilities>, FrameError> {
    read_response_header(&question.call, &mut frame)?;
    // A refusal has version 0, where the error code is the first field, too.
    let unsupported = ErrorCode::UnsupportedVersion.code().to_be_bytes();
    if frame.starts_with(&unsupported) {
        return Ok(None);
    }
    let data = ApiVersionsResponseData::read(&mut frame, question.call.version)?;
    let versions = data.api_keys.iter().map(|api| (api.api_key, api.min_version, api.max_version));
    let features = data.finalized_features.iter();
    let metadata = data.supported_features.iter().find(|it| it.name.as_str() == "metadata.version");
    Ok(Some(BrokerAbilities {
        highest_metadata_version: metadata.map(|it| it.max_version),
        versions: versions.collect(),
        features: features.map(|it| (it.name.as_str().to_owned(), it.max_version_level)).collect(),
    }))
}

/// Asks for all brokers and topics.
pub fn ask_topics(abilities: &BrokerAbilities) -> Result<Question, FrameError> {
    let version = abilities.version(Metadata::KEY)?;
    let request = MetadataRequestData {
        // In version 0 an empty list means all topics.
        topics: (version == 0).then(Vec::new),
        allow_auto_topic_creation: version < AUTO_CREATION,
        ..Default::default()
    };
    question(Call::new(Metadata::KEY, version, 0), &request)
}

/// The brokers that run, and all topics that the client may see.
pub fn read_topics(
    question: &Question,
    mut frame: Bytes,
) -> Result<(Vec<InventoryBroker>, Vec<InventoryTopic>), FrameError> {
    read_response_header(&question.call, &mut frame)?;
    let data = MetadataResponseData::read(&mut frame, question.call.version)?;
    let brokers = data.brokers.iter().map(|it| broker(it.node_id, &it.host, it.port, it.rack.as_ref()));
    let topics = data.topics.iter().filter_map(|topic| {
        let mut partitions: Vec<_> = topic.partitions.iter().collect();
        partitions.sort_by_key(|partition| partition.partition_index);
        Some(InventoryTopic {
            name: topic.name.as_ref()?.as_str().to_owned(),
            is_internal: topic.is_internal,
            replicas: partitions.iter().map(|partition| partition.replica_nodes.clone()).collect(),
        })
    });
    Ok((brokers.collect(), topics.collect()))
}

fn broker(id: i32, host: &KafkaString, port: i32, rack: Option<&KafkaString>) -> InventoryBroker {
    let rack = rack.map(|rack| rack.as_str().to_owned()).filter(|rack| !rack.is_empty());
    InventoryBroker {
        id,
        host: host.as_str().to_owned(),
        port: u16::try_from(port).unwrap_or_default(),
        rack,
    }
}

/// Asks for all brokers, also for those that are down. `None` if the cluster is too old to list them.
pub fn ask_brokers(abilities: &BrokerAbilities) -> Option<Question> {
    let version = abilities.version(DescribeCluster::KEY).ok().filter(|version| *version >= FENCED)?;
    let request =
        DescribeClusterRequestData { endpoint_type: 1, include_fenced_brokers: true, ..Default::default() };
    question(Call::new(DescribeCluster::KEY, version, 0), &request).ok()
}

/// All registered brokers. Empty if the client may not see them.
pub fn read_brokers(question: &Question, mut frame: Bytes) -> Result<Vec<InventoryBroker>, FrameError> {
    read_response_header(&question.call, &mut frame)?;
    let data = DescribeClusterResponseData::read(&mut frame, question.call.version)?;
    let brokers = data.brokers.iter();
    Ok(brokers.map(|it| broker(it.broker_id, &it.host, it.port, it.rack.as_ref())).collect())
}

/// Asks for the settings of brokers or topics.
pub fn ask_settings(abilities: &BrokerAbilities, owners: &[InventoryOwner]) -> Result<Question, FrameError> {
    let resource = |owner: &InventoryOwner| {
        let (resource_type, name) = match owner {
            InventoryOwner::Broker(id) => (BROKER, string(&id.to_string())),
            InventoryOwner::Topic(name) => (TOPIC, string(name)),
        };
        DescribeConfigsResource {
            resource_type,
            resource_name: name,
            configuration_keys: None,
            ..Default::default()
        }
    };
    let request =
        DescribeConfigsRequestData { resources: owners.iter().map(resource).collect(), ..Default::default() };
    question(Call::new(DescribeConfigs::KEY, abilities.version(DescribeConfigs::KEY)?, 0), &request)
}

/// The settings of each owner, without defaults and without secrets.
pub fn read_settings(
    question: &Question,
    mut frame: Bytes,
) -> Result<Vec<(InventoryOwner, InventorySettings)>, FrameError> {
    read_response_header(&question.call, &mut frame)?;
    let data = DescribeConfigsResponseData::read(&mut frame, question.call.version)?;
    let owners = data.results.iter().map(|result| {
        let name = result.resource_name.as_str();
        let owner = match result.resource_type {
            BROKER => InventoryOwner::Broker(name.parse().map_err(|_| FrameError::Malformed)?),
            _ => InventoryOwner::Topic(name.to_owned()),
        };
        if result.error_code != 0 {
            return Ok((owner, Err(KafkaError::of_code(result.error_code))));
        }
        // A topic also reports what its broker sets. That is not its own.
        let is_own = |source: i8| match owner {
            InventoryOwner::Topic(_) => source == OF_TOPIC,
            InventoryOwner::Broker(_) => source != DEFAULT,
        };
        let set = result.configs.iter().filter(|it| is_own(it.config_source) && !it.is_sensitive);
        let settings =
            set.filter_map(|it| Some((it.name.as_str().to_owned(), it.value.as_ref()?.as_str().to_owned())));
        let settings = settings.collect();
        Ok((owner, Ok(settings)))
    });
    owners.collect()
}

/// Asks for all quotas.
pub fn ask_quotas(abilities: &BrokerAbilities) -> Result<Question, FrameError> {
    let key = DescribeClientQuotas::KEY;
    question(Call::new(key, abilities.version(key)?, 0), &DescribeClientQuotasRequestData::default())
}

/// The quotas, or why the cluster does not show them.
pub fn read_quotas(
    question: &Question,
    mut frame: Bytes,
) -> Result<Result<Vec<InventoryQuota>, KafkaError>, FrameError> {
    read_response_header(&question.call, &mut frame)?;
    let data = DescribeClientQuotasResponseData::read(&mut frame, question.call.version)?;
    if data.error_code != 0 {
        return Ok(Err(KafkaError::of_code(data.error_code)));
    }
    let quotas = data.entries.iter().flatten().map(|entry| {
        let name = |kind: &str| {
            let part = entry.entity.iter().find(|part| part.entity_type.as_str() == kind)?;
            Some(part.entity_name.as_ref().map_or("<default>", KafkaString::as_str).to_owned())
        };
        let number =
            |value: f64| format!("{value:.6}").trim_end_matches('0').trim_end_matches('.').to_owned();
        let limits = entry.values.iter().map(|it| (it.key.as_str().to_owned(), number(it.value))).collect();
        InventoryQuota { user: name(USER), client_id: name(CLIENT_ID), limits }
    });
    Ok(Ok(quotas.collect()))
}

/// Asks for all ACLs.
pub fn ask_acls(abilities: &BrokerAbilities) -> Result<Question, FrameError> {
    let mut call = Call::new(DescribeAcls::KEY, abilities.version(DescribeAcls::KEY)?, 0);
    let request = DescribeAcls::write_request(
        &DescribeAclsRequest { filter: AclFilter::default() },
        &mut call,
        &ClusterBook::default(),
    );
    question(call, &request)
}

/// The ACLs, or why the cluster does not show them.
pub fn read_acls(question: &Question, mut frame: Bytes) -> Result<Result<Vec<Acl>, ErrorCode>, FrameError> {
    read_response_header(&question.call, &mut frame)?;
    let data = Message::read(&mut frame, question.call.version)?;
    Ok(DescribeAcls::read_response(data, &mut question.call.clone())?.acls)
}

/// Asks for the voters of the metadata quorum.
pub fn ask_voters(abilities: &BrokerAbilities) -> Result<Question, FrameError> {
    let partitions = vec![PartitionData::default()];
    let topic = TopicData { topic_name: string("__cluster_metadata"), partitions, ..Default::default() };
    let request = DescribeQuorumRequestData { topics: vec![topic], ..Default::default() };
    question(Call::new(DescribeQuorum::KEY, abilities.version(DescribeQuorum::KEY)?, 0), &request)
}

/// The number of voters. `None` if the cluster does not show them.
pub fn read_voters(question: &Question, mut frame: Bytes) -> Result<Option<u32>, FrameError> {
    read_response_header(&question.call, &mut frame)?;
    let data = DescribeQuorumResponseData::read(&mut frame, question.call.version)?;
    let partition = data.topics.first().and_then(|topic| topic.partitions.first());
    Ok(partition.and_then(|it| u32::try_from(it.current_voters.len()).ok()).filter(|voters| *voters > 0))
}
