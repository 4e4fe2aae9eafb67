//! Asks a running cluster for its brokers, racks, topics, quotas, ACLs and settings. Nothing in the cluster changes.

use std::{
    collections::BTreeMap,
    fmt, io,
    net::{TcpStream, ToSocketAddrs},
    str::FromStr,
    time::{Duration, Instant},
};

use trial_model::{
    config::{MetadataVersion, Release},
    protocol::{ErrorCode, quotas::QuotaKind},
};
use trial_secure::{ClientSecurity, ListenerSettings, Stream};
use trial_wire::{
    FrameError,
    inventory::{
        self, BrokerAbilities, InventoryBroker, InventoryOwner, InventorySettings, InventoryTopic, Question,
    },
};

use super::{
    ExistingCluster, ExistingNode, ExistingTopic, ExistingZooKeeper, KafkaVersion, Place, WrittenSetting,
};

/// How long a connection or a response may take.
const PATIENCE: Duration = Duration::from_secs(10);
/// The largest accepted response.
const MAX_RESPONSE: usize = 200 << 20;
/// For how many topics one request asks.
const AT_ONCE: usize = 200;
/// Feature levels of new clusters of Kafka 4.3, with the settings that Trial has for them.
const FEATURES: [(&str, &str); 2] = [
    ("transaction.version", "transaction.version"),
    ("eligible.leader.replicas.version", "eligible.leader.replicas.enable"),
];

/// Addresses of brokers, such as `kafka-1:9092,kafka-2:9092`. The first that answers is enough.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Addresses(Vec<(Option<&'static str>, String, u16)>);

/// What may stand in front of an address, besides `PLAINTEXT://`.
const SECURED: [&str; 3] = ["SASL_PLAINTEXT://", "SASL_SSL://", "SSL://"];

impl FromStr for Addresses {
    type Err = ();

    fn from_str(text: &str) -> Result<Addresses, ()> {
        let address = |text: &str| {
            let text = text.trim();
            let protocol = SECURED.into_iter().find(|protocol| text.starts_with(protocol));
            let (host, port) =
                text.strip_prefix(protocol.unwrap_or("PLAINTEXT://")).unwrap_or(text).rsplit_once(':')?;
            let bare = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
            let is_host = !host.is_empty()
                && !host.contains(['/', '\\', ' '])
                && (bare.is_some() || !host.contains(':'));
            is_host.then_some((
                protocol,
                bare.unwrap_or(host).to_owned(),
                port.parse().ok().filter(|port| *port > 0)?,
            ))
        };
        text.split(',').map(address).collect::<Option<_>>().map(Addresses).ok_or(())
    }
}

impl fmt::Display for Addresses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = self
            .0
            .iter()
            .map(|(protocol, host, port)| protocol.unwrap_or_default().to_owned() + &shown(host, *port));
        f.write_str(&all.collect::<Vec<String>>().join(","))
    }
}

fn shown(host: &str, port: u16) -> String {
    let host = super::shown(host);
    if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
}

/// Describes the cluster that one of the addresses belongs to. The error is a sentence with the address.
pub fn ask(addresses: &Addresses) -> Result<ExistingCluster, String> {
    ask_as(addresses, &ClientSecurity::default())
}

/// The same as a client with TLS or SASL.
pub fn ask_as(addresses: &Addresses, security: &ClientSecurity) -> Result<ExistingCluster, String> {
    let mut failed = Vec::new();
    for (protocol, host, port) in &addresses.0 {
        let described = match protocol.filter(|it| it.trim_end_matches("://") != security.protocol.name()) {
            Some(protocol) => Err(format!("{protocol}{} is not asked: {NEEDS_SETTINGS}", shown(host, *port))),
            None => Connection::open(host, *port, security).and_then(|mut it| describe(&mut it)),
        };
        match described {
            Ok(cluster) => return Ok(cluster),
            Err(why) => failed.push(why),
        }
    }
    Err(failed.join("; "))
}

const NEEDS_SETTINGS: &str =
    "a listener with TLS or SASL needs --command-config with its `security.protocol`";

/// A connection to a broker, and what the broker supports.
struct Connection {
    address: String,
    stream: Box<dyn Stream>,
    security: ClientSecurity,
    abilities: BrokerAbilities,
}

fn connect(host: &str, port: u16) -> io::Result<TcpStream> {
    let mut stream = Err(io::ErrorKind::NotFound.into());
    for address in (host, port).to_socket_addrs()? {
        stream = stream.or_else(|_: io::Error| TcpStream::connect_timeout(&address, PATIENCE));
    }
    let stream = stream?;
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.set_write_timeout(Some(PATIENCE))?;
    Ok(stream)
}

/// Sends a frame and reads one. `None` if the size of the answer is not that of a frame.
fn exchange(stream: &mut dyn Stream, frame: &[u8]) -> io::Result<Option<Vec<u8>>> {
    let (deadline, mut size) = (Instant::now() + PATIENCE, [0; 4]);
    stream.write_all(frame)?;
    stream.flush()?;
    stream.read_exact(&mut size)?;
    let (size, mut answer) = (u32::from_be_bytes(size) as usize, Vec::new());
    if size > MAX_RESPONSE {
        return Ok(None);
    }
    let mut part = vec![0; size.min(1 << 16)];
    while answer.len() < size {
        let wanted = part.len().min(size - answer.len());
        match stream.read(&mut part[..wanted])? {
            0 => return Err(io::ErrorKind::UnexpectedEof.into()),
            _ if Instant::now() > deadline => return Err(io::ErrorKind::TimedOut.into()),
            count => answer.extend_from_slice(&part[..count]),
        }
    }
    Ok(Some(answer))
}

impl Connection {
    fn open(host: &str, port: u16, security: &ClientSecurity) -> Result<Connection, String> {
        let address = shown(host, port);
        let stream = connect(host, port).map_err(|error| format!("{address} cannot be reached: {error}"))?;
        let stream = security.connect(stream, host, "trial").map_err(|why| format!("{address}: {why}"))?;
        let mut connection =
            Connection { address, stream, security: security.clone(), abilities: BrokerAbilities::default() };
        for latest in [true, false] {
            let read = connection.ask(inventory::ask_abilities(latest), inventory::read_abilities)?;
            if let Some(abilities) = read {
                connection.abilities = abilities;
                return Ok(connection);
            }
        }
        Err(format!("{} does not say which versions it supports", connection.address))
    }

    /// Sends a question and reads the answer.
    fn ask<T>(
        &mut self,
        question: Result<Question, FrameError>,
        read: fn(&Question, bytes::Bytes) -> Result<T, FrameError>,
    ) -> Result<T, String> {
        let address = &self.address;
        let question = question.map_err(|error| match error {
            FrameError::UnknownApi { .. } => format!("{address} is not the listener of a broker"),
            _ => format!("{address} speaks another version: {error}"),
        })?;
        let answer = exchange(&mut *self.stream, &question.frame).map_err(|error| match error.kind() {
            io::ErrorKind::TimedOut | io::ErrorKind::WouldBlock => {
                format!("{address} does not respond within {} s", PATIENCE.as_secs())
            }
            io::ErrorKind::InvalidData => format!("{address}: TLS fails: {error}"),
            _ => format!("{address} closes the connection: {NEEDS_SETTINGS}"),
        })?;
        let answer = answer
            .ok_or_else(|| format!("{address} does not respond as Kafka does: {NEEDS_SETTINGS}"))?
            .into();
        read(&question, answer)
            .map_err(|error| format!("{address} sends a response that cannot be read: {error}"))
    }

    fn settings(
        &mut self,
        owners: &[InventoryOwner],
    ) -> Result<Vec<(InventoryOwner, InventorySettings)>, String> {
        let mut all = Vec::new();
        for some in owners.chunks(AT_ONCE) {
            all.extend(self.ask(inventory::ask_settings(&self.abilities, some), inventory::read_settings)?);
        }
        Ok(all)
    }
}

fn describe(connection: &mut Connection) -> Result<ExistingCluster, String> {
    let (mut brokers, topics) =
        connection.ask(inventory::ask_topics(&connection.abilities), inventory::read_topics)?;
    if let Some(question) = inventory::ask_brokers(&connection.abilities) {
        let registered = connection.ask(Ok(question), inventory::read_brokers)?;
        let is_new = |it: &InventoryBroker| !brokers.iter().any(|known| known.id == it.id);
        let down: Vec<InventoryBroker> = registered.into_iter().filter(is_new).collect();
        brokers.extend(down.into_iter().map(|broker| InventoryBroker { host: String::new(), ..broker }));
    }
    // Older clusters do not list brokers that are down, but their replicas are known.
    for id in topics.iter().flat_map(|topic| topic.replicas.iter().flatten()) {
        if !brokers.iter().any(|broker| broker.id == *id) {
            brokers.push(InventoryBroker { id: *id, host: String::new(), port: 0, rack: None });
        }
    }
    brokers.sort_by_key(|broker| broker.id);
    let mut cluster = ExistingCluster { has_all_brokers: true, ..ExistingCluster::default() };
    let settings = broker_settings(connection, &brokers, &mut cluster.notes)?;
    let features = features_of(&connection.abilities);
    let version = version_of(&connection.abilities);
    for broker in &brokers {
        let mut all = settings.get(&broker.id).cloned().unwrap_or_default();
        let in_ms: Vec<String> =
            all.iter().filter_map(|(key, _)| Some(key.strip_suffix(".ms")?.to_owned())).collect();
        // Trial's own brokers report such a time in every unit.
        let is_double = |key: &str| {
            let stem = key.strip_suffix(".hours").or_else(|| key.strip_suffix(".minutes"));
            stem.is_some_and(|stem| in_ms.iter().any(|known| known == stem))
        };
        all.retain(|(key, _)| ![RACK, "node.id"].contains(&key.as_str()) && !is_double(key));
        all.push(("node.id".into(), broker.id.to_string()));
        all.extend(broker.rack.iter().map(|rack| (RACK.to_owned(), rack.clone())));
        all.extend(features.clone());
        all.sort();
        let settings = all.into_iter().map(written).collect();
        let node = ExistingNode {
            name: broker.id.to_string(),
            count: 1,
            version,
            settings,
            ..ExistingNode::default()
        };
        let node = node.with_roles().map_err(|error| format!("broker {}: {}", broker.id, error.reason))?;
        cluster.nodes.push(ExistingNode { is_broker: true, ..node });
    }
    coordination(connection, &mut cluster);
    quotas(connection, &mut cluster);
    security(connection, &mut cluster);
    let (internal, own): (Vec<InventoryTopic>, Vec<_>) =
        topics.into_iter().partition(|topic| topic.is_internal);
    let owners: Vec<InventoryOwner> = own.iter().map(|it| InventoryOwner::Topic(it.name.clone())).collect();
    let mut of_topics: BTreeMap<String, Vec<(String, String)>> = BTreeMap::new();
    let mut hidden = Vec::new();
    for (owner, settings) in connection.settings(&owners)? {
        match (owner, settings) {
            (InventoryOwner::Topic(name), Ok(settings)) => drop(of_topics.insert(name, settings)),
            (_, Err(error)) => hidden.push(error),
            _ => {}
        }
    }
    if let Some(error) = hidden.first() {
        let (some, all) = (hidden.len(), own.len());
        cluster.notes.push(format!("the settings of {some} of {all} topics are not shown ({error})"));
    }
    for topic in own.into_iter().chain(internal) {
        let settings = of_topics.remove(&topic.name).unwrap_or_default().into_iter().map(written).collect();
        let mut existing = ExistingTopic { name: topic.name, settings, ..ExistingTopic::default() };
        existing.assign(topic.replicas);
        cluster.topics.push(existing);
    }
    cluster.topics.sort_by(|one, other| one.name.cmp(&other.name));
    cluster.complete().map_err(|error| format!("{}: {error}", connection.address))?;
    Ok(cluster)
}

/// The version of the broker that is asked, by the highest `metadata.version` that it knows.
fn version_of(abilities: &BrokerAbilities) -> Option<KafkaVersion> {
    let highest = MetadataVersion(u16::try_from(abilities.highest_metadata_version?).ok()?);
    KafkaVersion::parse(
        &Release::knowing(highest).map_or_else(|| highest.to_string(), |release| release.name().into()),
    )
}

/// ZooKeeper, or KRaft with its voters and its `metadata.version`.
fn coordination(connection: &mut Connection, cluster: &mut ExistingCluster) {
    let level =
        |feature: &str| connection.abilities.features.iter().find(|it| it.0 == feature).map(|it| it.1);
    let metadata = level("metadata.version").and_then(|level| u16::try_from(level).ok());
    cluster.metadata_version = metadata.map(|level| MetadataVersion(level).to_string());
    cluster.voters_can_change = level("kraft.version").is_some_and(|level| level > 0);
    let asked = connection.ask(inventory::ask_voters(&connection.abilities), inventory::read_voters);
    cluster.voters = asked.ok().flatten();
    // ACLs can hide the voters and the settings, but not the features. Trial's own brokers always have features.
    let has =
        |key: &str| cluster.nodes.iter().any(|node| node.get(key).is_some_and(|value| !value.is_empty()));
    if cluster.voters.is_none() && !has("process.roles") && (metadata.is_none() || has("listeners")) {
        cluster.zookeeper = Some(ExistingZooKeeper::default());
        cluster.nodes.iter_mut().for_each(|node| node.version = None);
    }
}

fn quotas(connection: &mut Connection, cluster: &mut ExistingCluster) {
    let Ok(question) = inventory::ask_quotas(&connection.abilities) else {
        return cluster.note("the quotas are not read: Kafka shows them to clients since version 2.6");
    };
    let answer = connection.ask(Ok(question), inventory::read_quotas);
    match answer.and_then(|quotas| quotas.map_err(|error| error.to_string())) {
        Err(why) => cluster.note(format!("the quotas are not shown ({why})")),
        Ok(quotas) => {
            for quota in quotas {
                let (user, client_id) = (quota.user.as_deref(), quota.client_id.as_deref());
                for (key, limit) in &quota.limits {
                    match QuotaKind::of_key(key) {
                        Some(_) => cluster.set_quota(user, client_id, key, limit),
                        None => cluster.note(format!("quotas of `{key}` are not simulated")),
                    }
                }
            }
        }
    }
}

/// The listener that is asked, and the ACLs.
fn security(connection: &mut Connection, cluster: &mut ExistingCluster) {
    let own = &connection.security;
    let (protocol, mechanisms) = (own.protocol, own.mechanism().into_iter().collect());
    cluster.security.listeners[0] =
        Some(ListenerSettings { protocol, mechanisms, client_auth: own.client_auth });
    match connection.ask(inventory::ask_acls(&connection.abilities), inventory::read_acls) {
        Ok(Err(ErrorCode::SecurityDisabled)) => return,
        Err(why) => return cluster.note(format!("the ACLs are not read: {why}")),
        Ok(Err(error)) => cluster.note(format!("the ACLs are not shown ({error})")),
        Ok(Ok(acls)) => cluster.security.acls = acls,
    }
    cluster.security.has_authorizer = true;
    cluster.note("the cluster has ACLs: topics that this user may not describe are missing");
}

const RACK: &str = "broker.rack";

/// A running cluster has no lines.
fn written((key, value): (String, String)) -> WrittenSetting {
    WrittenSetting { place: Place::default(), name: key.clone(), key, value }
}

/// The settings of every broker. Only the broker itself knows them, so each is asked. A broker that does not answer counts
/// as equal to the first one that does.
fn broker_settings(
    connection: &mut Connection,
    brokers: &[InventoryBroker],
    notes: &mut Vec<String>,
) -> Result<BTreeMap<i32, Vec<(String, String)>>, String> {
    let mut found = BTreeMap::new();
    let mut refused = None;
    // The broker at the other end of this connection can have another address for its clients.
    let owners: Vec<InventoryOwner> = brokers.iter().map(|it| InventoryOwner::Broker(it.id)).collect();
    for (owner, settings) in connection.settings(&owners)? {
        match (owner, settings) {
            (InventoryOwner::Broker(id), Ok(settings)) => drop(found.insert(id, settings)),
            (_, Err(error)) => refused = Some(error),
            _ => {}
        }
    }
    let Some((first, known)) = found.first_key_value().map(|(id, settings)| (*id, settings.clone())) else {
        let why = refused.map_or(String::new(), |error| format!(" ({error})"));
        notes.push(format!("the brokers do not show their settings{why}: Kafka's defaults hold"));
        return Ok(found);
    };
    for broker in brokers {
        if found.contains_key(&broker.id) {
            continue;
        }
        let asked = match broker.host.as_str() {
            "" => Err("it is down".to_owned()),
            host => own_settings(host, broker, &connection.security),
        };
        let settings = asked.unwrap_or_else(|why| {
            notes.push(format!("broker {} gets the settings of broker {first}: {why}", broker.id));
            known.clone()
        });
        found.insert(broker.id, settings);
    }
    Ok(found)
}

fn own_settings(
    host: &str,
    broker: &InventoryBroker,
    security: &ClientSecurity,
) -> Result<Vec<(String, String)>, String> {
    let mut connection = Connection::open(host, broker.port, security)?;
    let answered = connection.settings(&[InventoryOwner::Broker(broker.id)])?.pop();
    let (_, settings) = answered.ok_or_else(|| format!("{} does not show them", connection.address))?;
    settings.map_err(|error| format!("{} refuses to show them ({error})", connection.address))
}

/// The levels of features, as settings. Only those that differ from a new cluster's.
fn features_of(abilities: &BrokerAbilities) -> Vec<(String, String)> {
    let level = |feature: &str| {
        abilities.features.iter().find(|(name, _)| name == feature).map_or(0, |(_, level)| *level)
    };
    let [(transactions, version), (eligible, enable)] = FEATURES;
    let version =
        Some(level(transactions)).filter(|level| *level < 2).map(|level| (version, level.to_string()));
    let enable = (level(eligible) == 0).then(|| (enable, "false".to_owned()));
    version.into_iter().chain(enable).map(|(key, value)| (key.to_owned(), value)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_have_a_host_and_a_port() {
        let shown = |text: &str| text.parse::<Addresses>().map(|addresses| addresses.to_string());
        for text in ["localhost:9092", "kafka-1.a:1,10.0.0.2:65535", "[::1]:9092", "SASL_SSL://a:1,b:2"] {
            assert_eq!(shown(text).as_deref(), Ok(text));
        }
        assert_eq!(shown("PLAINTEXT://a:1, b:2").as_deref(), Ok("a:1,b:2"));
        for text in ["", "localhost", "a:0", "a:65536", ":9092", "a/b:1", "::1:9092", "a:1,b", "C:\\x"] {
            assert_eq!(shown(text), Err(()), "{text}");
        }
    }

    #[test]
    fn features_of_older_clusters_become_settings() {
        let of = |features: &[(&str, i16)]| {
            let features = features.iter().map(|(name, level)| ((*name).to_owned(), *level)).collect();
            let mut abilities = BrokerAbilities::default();
            abilities.features = features;
            features_of(&abilities)
        };
        assert_eq!(of(&[("transaction.version", 2), ("eligible.leader.replicas.version", 1)]), []);
        let older = [("transaction.version", "0"), ("eligible.leader.replicas.enable", "false")];
        assert_eq!(of(&[]), older.map(|(key, value)| (key.to_owned(), value.to_owned())));
    }
}
