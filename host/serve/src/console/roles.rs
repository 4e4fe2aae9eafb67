//! Roles in typed commands: `crash leader:orders-0` crashes the broker that leads the partition at that moment. They are
//! written as in scenarios.

use std::hash::{BuildHasher, Hasher, RandomState};

use trial_model::{
    protocol::{
        Request, Response,
        group_admin::{CoordinatorKind, FindCoordinatorRequest},
        metadata::PartitionMetadata,
        quorum::DescribeQuorumRequest,
    },
    units::{NodeId, NodeRole},
};

use crate::{
    Cluster,
    console::{nearest, zookeeper},
    setup,
};

/// How each role is written, and what it means.
const FORMS: [(&str, &str); 13] = [
    ("leader:orders-0", "the leader of a partition"),
    ("follower:orders-0", "a random one of its followers"),
    ("followers:orders-0", "all its followers"),
    ("isr:orders-0", "its in-sync replicas"),
    ("controller:active", "the active controller"),
    ("controller:standby", "a random other controller"),
    ("zookeeper:leader", "the leader of ZooKeeper"),
    ("zookeeper:follower", "a random follower of ZooKeeper"),
    ("coordinator:billing", "the coordinator of a consumer group"),
    ("any:broker", "a random broker; also any:controller"),
    ("all:brokers", "all brokers"),
    ("all:controllers", "all controllers"),
    ("all:zookeepers", "all servers of ZooKeeper"),
];

/// A role that a node has at some moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Leader(String),
    Follower(String),
    Followers(String),
    Isr(String),
    ActiveController,
    StandbyController,
    LeadingVoter,
    Coordinator(String),
    Any(NodeRole),
    All(NodeRole),
}

impl Role {
    /// Parses a word. `None` if it names no role, such as `broker-1` or an IPv6 address.
    pub(crate) fn parse(word: &str) -> Result<Option<Role>, String> {
        let Some((kind, what)) = word.split_once(':') else { return Ok(None) };
        if what.is_empty() || word.parse::<std::net::IpAddr>().is_ok() {
            return Ok(None);
        }
        let role = match (kind, what) {
            ("leader", _) => Role::Leader(partition(what)?),
            ("follower", _) => Role::Follower(partition(what)?),
            ("followers", _) => Role::Followers(partition(what)?),
            ("isr", _) => Role::Isr(partition(what)?),
            ("controller", "active") => Role::ActiveController,
            ("controller", "standby") | ("zookeeper", "follower") => Role::StandbyController,
            ("zookeeper", "leader") => Role::LeadingVoter,
            ("coordinator", _) => Role::Coordinator(what.to_owned()),
            ("any", "broker") => Role::Any(NodeRole::Broker),
            ("any", "controller" | "zookeeper") => Role::Any(NodeRole::Controller),
            ("all", "brokers") => Role::All(NodeRole::Broker),
            ("all", "controllers" | "zookeepers") => Role::All(NodeRole::Controller),
            _ => {
                let near = nearest(word, FORMS.map(|(form, _)| form)).or_else(|| {
                    let kinds = FORMS.map(|(form, _)| form.split(':').next().unwrap_or(form));
                    let kind = nearest(kind, kinds)?;
                    FORMS.iter().map(|(form, _)| *form).find(|form| form.split(':').next() == Some(kind))
                });
                let known = FORMS.map(|(form, _)| form).join(", ");
                let hint = near.map_or_else(
                    || format!("; roles are {known}"),
                    |near| format!(": did you mean `{near}`?"),
                );
                return Err(format!("there is no role `{word}`{hint}"));
            }
        };
        Ok(Some(role))
    }

    /// The nodes that have this role now. The error says why there is none.
    async fn nodes(&self, cluster: &Cluster) -> Result<Vec<NodeId>, String> {
        let running: Vec<NodeId> = cluster.running().collect();
        let of = |role| running.iter().copied().filter(|id| id.role() == role).collect::<Vec<_>>();
        let nodes = match self {
            Role::Any(role) => drawn(&of(*role)),
            Role::All(role) => of(*role),
            Role::ActiveController => active_controller(cluster).await.into_iter().collect(),
            Role::LeadingVoter => leading_voter(cluster).await.into_iter().collect(),
            Role::StandbyController => {
                let active = leading_voter(cluster).await;
                let mut others = of(NodeRole::Controller);
                others.retain(|id| Some(*id) != active);
                drawn(&others)
            }
            Role::Coordinator(group) => coordinator(cluster, group).await?,
            Role::Leader(name) => find(cluster, name).await?.leader.into_iter().collect(),
            Role::Isr(name) => find(cluster, name).await?.isr.iter().collect(),
            Role::Followers(name) => followers(&find(cluster, name).await?),
            Role::Follower(name) => drawn(&followers(&find(cluster, name).await?)),
        };
        if nodes.is_empty() { Err(self.missing().to_owned()) } else { Ok(nodes) }
    }

    /// Why no node has this role.
    fn missing(&self) -> &'static str {
        match self {
            Role::Leader(_) => "the partition has no leader now",
            Role::Follower(_) | Role::Followers(_) => "the partition has no followers",
            Role::Isr(_) => "the partition has no in-sync replica",
            Role::ActiveController => "there is no active controller now",
            Role::LeadingVoter => "ZooKeeper has no leader now",
            Role::StandbyController => "there is no other controller that runs",
            Role::Coordinator(_) => "the group has no coordinator now",
            Role::Any(_) | Role::All(_) => "no such node runs",
        }
    }
}

/// The lines of `help` about roles.
pub(crate) fn help() -> String {
    FORMS.iter().map(|(form, meaning)| format!("  {form:<22} {meaning}\n")).collect()
}

/// Replaces each role in a command by names of nodes. `None` if the line has no roles.
///
/// In `next ...`, only `broker=` takes a role: names of groups and topics may look like one.
pub(crate) fn replace(
    line: &str,
    mut nodes: impl FnMut(Role) -> Result<Vec<NodeId>, String>,
) -> Result<Option<String>, String> {
    let is_next = line.split_whitespace().next() == Some("next");
    let (mut out, mut found, mut rest) = (String::new(), false, line);
    while !rest.is_empty() {
        let end = rest.find(is_separator).unwrap_or(rest.len()).max(1);
        let end = (end..).find(|end| rest.is_char_boundary(*end)).unwrap_or(rest.len());
        let (word, after) = rest.split_at(end);
        rest = after;
        let may_be_role = !is_next || out.ends_with("broker=");
        match if may_be_role { Role::parse(word)? } else { None } {
            Some(role) => {
                found = true;
                let names: Vec<String> = nodes(role)?.iter().map(NodeId::to_string).collect();
                out.push_str(&names.join(","));
            }
            None => out.push_str(word),
        }
    }
    Ok(found.then_some(out))
}

/// Resolves the roles in a command by the present state of the cluster.
pub(crate) async fn resolve(line: &str, cluster: &Cluster) -> Result<String, String> {
    let mut roles = Vec::new();
    replace(line, |role| {
        roles.push(role);
        Ok(Vec::new())
    })?;
    let mut found = Vec::new();
    for role in roles {
        found.push(role.nodes(cluster).await?);
    }
    let mut found = found.into_iter();
    let replaced = replace(line, |_| Ok(found.next().unwrap_or_default()))?;
    Ok(replaced.unwrap_or_else(|| line.to_owned()))
}

fn is_separator(letter: char) -> bool {
    letter.is_whitespace() || matches!(letter, ',' | '>' | '=')
}

/// Checks the form of a partition's name, such as `orders-0`.
fn partition(name: &str) -> Result<String, String> {
    match name.rsplit_once('-') {
        Some((topic, number)) if !topic.is_empty() && number.parse::<u32>().is_ok() => Ok(name.to_owned()),
        _ => Err(format!("`{name}` is not a partition: write its topic and its number, such as `orders-0`")),
    }
}

fn drawn(nodes: &[NodeId]) -> Vec<NodeId> {
    let Some(many) = u64::try_from(nodes.len()).ok().filter(|many| *many > 0) else { return Vec::new() };
    let nth = RandomState::new().build_hasher().finish() % many;
    usize::try_from(nth).ok().and_then(|nth| nodes.get(nth)).copied().into_iter().collect()
}

fn followers(partition: &PartitionMetadata) -> Vec<NodeId> {
    partition.replicas.iter().copied().filter(|id| Some(*id) != partition.leader).collect()
}

async fn find(cluster: &Cluster, name: &str) -> Result<PartitionMetadata, String> {
    let brokers = cluster.awake_brokers();
    let topics = setup::topics(&cluster.shared.book, &brokers).await;
    if topics.is_empty() {
        let why = if brokers.is_empty() { "no broker runs" } else { "there are no topics yet" };
        return Err(why.to_owned());
    }
    let mut names = Vec::new();
    for topic in &topics {
        let Some(of) = &topic.name else { continue };
        for partition in topic.partitions.iter() {
            let known = format!("{of}-{}", partition.partition);
            if known == name {
                return Ok(partition.clone());
            }
            names.push(known);
        }
    }
    Err(match nearest(name, names.iter().map(String::as_str)) {
        Some(near) => format!("there is no partition `{name}`: did you mean `{near}`?"),
        None => format!("there is no partition `{name}`"),
    })
}

/// The leader of ZooKeeper, or else the active controller.
async fn leading_voter(cluster: &Cluster) -> Option<NodeId> {
    let book = &cluster.shared.book;
    if book.has_zookeeper() { zookeeper::leader(book).await } else { active_controller(cluster).await }
}

async fn active_controller(cluster: &Cluster) -> Option<NodeId> {
    if cluster.shared.book.has_zookeeper() {
        return zookeeper::controller(&cluster.shared.book).await;
    }
    let request = Request::DescribeQuorum(DescribeQuorumRequest {});
    match setup::ask_any(&cluster.shared.book, &cluster.awake_brokers(), &request).await? {
        Response::DescribeQuorum(response) => response.leader,
        _ => None,
    }
}

async fn coordinator(cluster: &Cluster, group: &str) -> Result<Vec<NodeId>, String> {
    let request = FindCoordinatorRequest { kind: CoordinatorKind::Group, keys: vec![group.into()] };
    let request = Request::FindCoordinator(request);
    // The first question makes the brokers create `__consumer_offsets`.
    let until = tokio::time::Instant::now() + std::time::Duration::from_secs(2);
    loop {
        let Some(Response::FindCoordinator(response)) =
            setup::ask_any(&cluster.shared.book, &cluster.awake_brokers(), &request).await
        else {
            return Err("no broker responds".to_owned());
        };
        let found: Vec<NodeId> = response.coordinators.into_iter().filter_map(|(_, it)| it.ok()).collect();
        if !found.is_empty() || tokio::time::Instant::now() > until {
            return Ok(found);
        }
        tokio::time::sleep(setup::RETRY_BACKOFF).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn replaced(line: &str) -> Result<Option<String>, String> {
        replace(line, |role| {
            Ok(match role {
                Role::Followers(_) => vec![NodeId::broker(2), NodeId::broker(3)],
                _ => vec![NodeId::broker(1)],
            })
        })
    }

    #[test]
    fn roles_become_names_of_nodes() {
        for (line, names) in [
            ("crash leader:orders-0", "crash broker-1"),
            ("cut leader:orders-0>followers:my-topic-11", "cut broker-1>broker-2,broker-3"),
            ("crash coordinator:billing,broker-3", "crash broker-1,broker-3"),
            ("next Produce broker=leader:orders-0 close", "next Produce broker=broker-1 close"),
        ] {
            assert_eq!(replaced(line), Ok(Some(names.to_owned())), "{line}");
        }
        let without_roles =
            ["crash broker-1", "cut broker-1 fe80::1", "next Heartbeat group=leader:x close", "", "é ->"];
        for line in without_roles {
            assert_eq!(replaced(line), Ok(None), "{line}");
        }
    }

    #[test]
    fn errors_name_the_nearest_role() {
        for (line, why) in [
            ("crash leeder:orders-0", "there is no role `leeder:orders-0`: did you mean `leader:orders-0`?"),
            (
                "crash controller:activ",
                "there is no role `controller:activ`: did you mean `controller:active`?",
            ),
            (
                "crash leader:orders",
                "`orders` is not a partition: write its topic and its number, such as `orders-0`",
            ),
        ] {
            assert_eq!(replaced(line), Err(why.to_owned()), "{line}");
        }
    }
}
