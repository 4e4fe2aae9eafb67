//! The decisions of a server with an authorizer: the principal of each connection, and what of its requests is carried out.

use alloc::{
    boxed::Box,
    collections::{BTreeSet, VecDeque},
    vec::Vec,
};

use serde::{Deserialize, Serialize};

use super::{Acl, Authorizer, Operation, Resource, ResourceType, ScramCredential, ScramMechanism};
use crate::{
    config::SecurityConfig,
    controller::image::Image,
    event::Event,
    flat::FlatMap,
    machine::{Caller, ConnectionId},
    museum::{Bug, Museum},
    protocol::{ApiKey, ErrorCode, Request, Response, rights::Verdict},
    units::{HostName, NodeId, Offset, Principal, UserName},
};

/// How many closed connections keep their principal. A request that was read is carried out after its connection has ended.
const CLOSED_KEPT: usize = 4_096;
/// How many allowed operations are remembered.
const MOST_REMEMBERED: usize = 10_000;

/// The principal of a connection, and its host.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Peer {
    /// What it has proved to be.
    pub principal: Principal,
    /// Its address. Empty in a simulation.
    pub host: HostName,
}

impl Peer {
    /// A peer without an address.
    pub fn of(principal: impl Into<Principal>) -> Peer {
        Peer { principal: principal.into(), host: HostName::default() }
    }
}

/// What the servers of a cluster with security are given.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AccessSetup {
    /// The settings.
    pub config: SecurityConfig,
    /// The ACLs that the cluster has from its start.
    pub acls: Vec<Acl>,
    /// The users of SCRAM that it has from its start. Kafka: `kafka-storage format --add-scram`.
    pub credentials: Vec<(UserName, ScramMechanism, ScramCredential)>,
}

/// A decision of an authorizer.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AccessDecision {
    /// The node that has sent the request. `None` if a broker has forwarded it.
    pub client: Option<NodeId>,
    /// The sender of the request.
    pub peer: Peer,
    /// The request.
    pub api: ApiKey,
    /// The operation.
    pub operation: Operation,
    /// The resource.
    pub resource: Resource,
    /// One past the last metadata record that the server has applied. `None` while a controller has not loaded its ACLs.
    pub applied: Option<Offset>,
}

/// What a server keeps to decide about requests.
#[derive(Clone, Debug)]
pub struct Access {
    authorizer: Authorizer,
    museum: Museum,
    /// See [`AccessDecision::applied`].
    applied: Option<Offset>,
    peers: FlatMap<ConnectionId, Peer>,
    closed: VecDeque<ConnectionId>,
    /// The operations that were allowed since the last change of an ACL.
    allowed: BTreeSet<(Peer, Operation, Resource)>,
    /// The requests in progress whose responses have yet to be completed.
    pending: FlatMap<ConnectionId, PendingResponse>,
}

#[derive(Clone, Debug)]
struct PendingResponse {
    peer: Peer,
    /// The answers to the refused parts, with their places in the request.
    refused: Vec<(usize, Response)>,
}

/// A request that is decided about.
pub(crate) struct Asking<'a> {
    pub(crate) caller: Caller,
    /// The client for which a broker forwards it.
    pub(crate) on_behalf_of: Option<Peer>,
    pub(crate) image: &'a Image,
    /// `auto.create.topics.enable`
    pub(crate) creates_topics: bool,
}

impl Access {
    /// The decisions of a server that has no ACLs yet. `None` if the settings name no authorizer.
    pub fn new(config: &SecurityConfig, museum: Museum) -> Option<Box<Access>> {
        config.has_authorizer().then(|| {
            Box::new(Access {
                authorizer: Authorizer::new(config, museum),
                museum,
                applied: None,
                peers: FlatMap::new(),
                closed: VecDeque::new(),
                allowed: BTreeSet::new(),
                pending: FlatMap::new(),
            })
        })
    }

    /// The ACLs by which the server decides.
    pub fn authorizer(&self) -> &Authorizer {
        &self.authorizer
    }

    /// The principal and the host of a connection.
    pub(crate) fn peer(&self, connection: ConnectionId) -> Peer {
        self.peers.get(&connection).cloned().unwrap_or_else(|| Peer::of(Principal::ANONYMOUS))
    }

    pub(crate) fn authenticated(&mut self, connection: ConnectionId, peer: Peer) {
        self.peers.insert(connection, peer);
    }

    pub(crate) fn closed(&mut self, connection: ConnectionId) {
        self.pending.remove(&connection);
        self.closed.push_back(connection);
        if self.closed.len() > CLOSED_KEPT
            && let Some(oldest) = self.closed.pop_front()
        {
            self.peers.remove(&oldest);
        }
    }

    /// Whether the ACLs are loaded. Until then only super users are served.
    pub(crate) fn is_loaded(&self) -> bool {
        self.applied.is_some()
    }

    /// Takes all ACLs of an image that ends at `end`.
    pub(crate) fn load(&mut self, image: &Image, end: Offset) {
        self.authorizer.acls_mut().clone_from(image.acls());
        self.allowed.clear();
        self.applied = Some(end);
    }

    /// Takes the ACLs that records up to `end` have added (`true`) and removed.
    pub(crate) fn apply(&mut self, changes: Vec<(Acl, bool)>, end: Offset) {
        self.applied = Some(end);
        if changes.is_empty() {
            return;
        }
        self.allowed.clear();
        // BUG(acl-created-and-removed-in-one-delta, KAFKA-13889): keeps only the last change of each ACL, and gives up at
        // the removal of one that the authorizer never had.
        if self.museum.has(Bug::AclCreatedAndRemovedInOneDelta) {
            let last: FlatMap<&Acl, bool> = changes.iter().map(|(acl, is_added)| (acl, *is_added)).collect();
            if last.iter().any(|(acl, is_added)| !is_added && !self.authorizer.acls().contains(acl)) {
                return;
            }
        }
        let acls = self.authorizer.acls_mut();
        for (acl, is_added) in changes {
            let _ = if is_added { acls.insert(acl) } else { acls.remove(&acl) };
        }
    }

    /// The rights of the sender of a request. `None` for a super user.
    pub(crate) fn rights<'a>(
        &'a mut self,
        asking: Asking<'a>,
        api: ApiKey,
        events: &'a mut Vec<Event>,
    ) -> Option<Rights<'a>> {
        let client = asking.on_behalf_of.is_none().then_some(asking.caller.node);
        let peer = asking.on_behalf_of.unwrap_or_else(|| self.peer(asking.caller.connection));
        let (image, creates_topics) = (asking.image, asking.creates_topics);
        let is_limited = !self.authorizer.is_super_user(&peer.principal);
        is_limited.then_some(Rights { access: self, peer, client, api, image, creates_topics, events })
    }

    /// Takes out of a request what its sender may not do. Returns the response if nothing is left to carry out. Otherwise
    /// the server's response must go through [`complete`](Access::complete).
    pub(crate) fn admit(
        &mut self,
        asking: Asking<'_>,
        request: &mut Request,
        events: &mut Vec<Event>,
    ) -> Option<Response> {
        let connection = asking.caller.connection;
        self.pending.remove(&connection);
        let mut rights = self.rights(asking, request.api(), events)?;
        let refused = match request.authorize(&mut rights) {
            Verdict::Refused(response) => return Some(response),
            Verdict::Allowed(refused) => refused,
        };
        let peer = rights.peer;
        self.pending.insert(connection, PendingResponse { peer, refused });
        None
    }

    /// Whether a part of the present request of a connection was refused.
    pub(crate) fn has_refused(&self, connection: ConnectionId) -> bool {
        self.pending.get(&connection).is_some_and(|it| !it.refused.is_empty())
    }

    /// Removes from a response what its receiver may not see, and adds the answers to the refused parts of its request.
    pub(crate) fn complete(&mut self, connection: ConnectionId, response: &mut Response) {
        let Some(PendingResponse { peer, refused }) = self.pending.remove(&connection) else { return };
        response.conceal(&|operation, resource| self.authorizer.allows(&peer, operation, resource));
        for (at, part) in refused {
            response.insert(at, part);
        }
    }
}

/// The rights of a sender that is no super user.
pub struct Rights<'a> {
    pub(crate) access: &'a mut Access,
    pub(crate) peer: Peer,
    pub(crate) client: Option<NodeId>,
    pub(crate) api: ApiKey,
    pub(crate) image: &'a Image,
    pub(crate) creates_topics: bool,
    pub(crate) events: &'a mut Vec<Event>,
}

impl Rights<'_> {
    /// Whether the sender has a right. No event tells of the decision, because the request does not depend on it alone.
    pub fn has(&self, operation: Operation, resource: &Resource) -> bool {
        self.access.is_loaded() && self.access.authorizer.allows(&self.peer, operation, resource)
    }

    /// Whether the sender may write at least one topic.
    pub fn may_write_some_topic(&self) -> bool {
        self.access.authorizer.allows_some(&self.peer, Operation::Write, ResourceType::Topic)
    }

    /// Decides about a right that the request needs. Each denial is reported, and the first permission.
    pub fn needs(&mut self, operation: Operation, resource: Resource) -> Result<(), ErrorCode> {
        let asked = (self.peer.clone(), operation, resource);
        if self.access.allowed.contains(&asked) {
            return Ok(());
        }
        let is_allowed = self.has(operation, &asked.2);
        let (peer, _, resource) = asked.clone();
        let (error, applied) = (resource.refusal(), self.access.applied);
        let decision = Box::new(AccessDecision {
            client: self.client,
            peer,
            api: self.api,
            operation,
            resource,
            applied,
        });
        if !is_allowed {
            self.events.push(Event::AccessDenied { decision });
            // Kafka has no code for `AuthorizerNotReadyException`.
            return Err(if applied.is_some() { error } else { ErrorCode::UnknownServerError });
        }
        if self.access.allowed.len() >= MOST_REMEMBERED {
            self.access.allowed.clear();
        }
        self.access.allowed.insert(asked);
        self.events.push(Event::AccessAllowed { decision });
        Ok(())
    }
}
