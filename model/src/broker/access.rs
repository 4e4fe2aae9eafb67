//! The rights of a broker's requests, and the lists of ACLs and users. Each API's file says which rights it needs.
//!
//! A broker serves only when it has applied its own registration. So its ACLs are never older than its process (KIP-801).

use alloc::vec::Vec;

use super::{Broker, peers::LOOPBACK};
use crate::{
    config::SecurityConfig,
    flat::FlatMap,
    machine::{Caller, Effects, Outgoing},
    museum::Bug,
    protocol::{
        ApiKey, ErrorCode, Request, Response,
        api::{Fetch, Party},
        produce::Acks,
        security::{DescribeAclsResponse, DescribeUserScramCredentialsResponse, ScramMechanisms},
    },
    security::{Access, Asking},
    time::Now,
    units::{Offset, UserName},
};

impl Broker {
    pub(crate) fn use_access(&mut self, config: &SecurityConfig) {
        self.access = Access::new(config, self.setup.museum);
    }

    /// Its authorizer, if the cluster has one.
    pub(crate) fn access(&self) -> Option<&Access> {
        self.access.as_deref()
    }

    /// One past the last metadata record that it has applied.
    pub fn metadata_end(&self) -> Offset {
        self.metadata.end
    }

    /// Whether it answers handshakes.
    pub fn reads_connections(&self) -> bool {
        self.is_serving() || self.decides_early()
    }

    // BUG(authorizer-decides-before-loading, KAFKA-13649): opens its port at once, and decides by the ACLs that it has
    // read so far.
    pub(super) fn decides_early(&self) -> bool {
        self.museum().has(Bug::AuthorizerDecidesBeforeLoading)
            && self.access.is_some()
            && self.shutdown.is_none()
    }

    /// Only for that planted bug: answers a request that the broker does not serve yet, if it lacks a right.
    pub(super) fn refuses_early(&mut self, caller: Caller, request: &Request, effects: &mut Effects) -> bool {
        if !self.decides_early() || self.is_serving() {
            return false;
        }
        let Some(access) = &mut self.access else { return false };
        access.apply([].into(), self.metadata.end);
        let asking =
            Asking { caller, on_behalf_of: None, image: &self.metadata.image, creates_topics: false };
        let refusal = access.admit(asking, &mut request.clone(), &mut effects.events);
        refusal.map(|response| effects.reply(caller, response)).is_some()
    }

    /// Takes out of a request what its sender may not do. Returns false if that ends the request. The controller decides
    /// about the requests that are forwarded to it.
    pub(super) fn admit(&mut self, caller: Caller, request: &mut Request, effects: &mut Effects) -> bool {
        let api = request.api();
        let is_forwarded =
            api != ApiKey::Fetch && api.routes().contains(&(Party::Brokers, Party::Controllers));
        let Some(access) = self.access.as_mut().filter(|_| !is_forwarded && caller.connection != LOOPBACK)
        else {
            return true;
        };
        let (image, creates_topics) = (&self.metadata.image, self.config.auto_create_topics_enable);
        let asking = Asking { caller, on_behalf_of: None, image, creates_topics };
        let Some(response) = access.admit(asking, request, &mut effects.events) else { return true };
        if matches!(request, Request::Produce(it) if it.acks == Acks::None) {
            effects.mail.push(Outgoing::Close { connection: caller.connection });
            self.on_closed(caller.connection, effects);
        } else {
            self.answer(caller, response, effects);
        }
        false
    }

    /// Marks the partitions of a fetch session that its reader may not read. Kafka decides with every fetch.
    pub(super) fn authorize_session(&mut self, caller: Caller, effects: &mut Effects) {
        let (Some(access), Some(session)) = (&mut self.access, self.sessions.get_mut(caller.connection))
        else {
            return;
        };
        let asking =
            Asking { caller, on_behalf_of: None, image: &self.metadata.image, creates_topics: false };
        let Some(mut rights) = access.rights(asking, ApiKey::Fetch, &mut effects.events) else { return };
        let (is_follower, mut decided) = (session.replica.is_some(), FlatMap::new());
        for at in session.all_partitions() {
            let Some(entry) = session.entry_mut(at) else { continue };
            let partition = &entry.asked.partition;
            let key = (!is_follower).then(|| partition.topic.clone());
            let is_denied =
                *decided.get_or_insert_with(key, || !Fetch::may_read(&mut rights, is_follower, partition));
            if core::mem::replace(&mut entry.is_denied, is_denied) || is_denied {
                session.mark_changed(at);
            }
        }
    }

    /// The requests about ACLs and passwords. The broker answers those that change nothing.
    pub(super) fn serve_access(&mut self, now: Now, caller: Caller, request: Request, effects: &mut Effects) {
        let response = match (&request, &self.access) {
            (Request::DescribeUserScramCredentials(asked), _) => {
                Response::DescribeUserScramCredentials(self.describe_users(&asked.users))
            }
            (Request::AlterUserScramCredentials(_), _) if self.zookeeper.is_some() => {
                request.refused(ErrorCode::UnsupportedVersion)
            }
            (Request::DescribeAcls(asked), Some(access)) => {
                let found = access.authorizer().acls().iter().filter(|acl| asked.filter.finds(acl));
                Response::DescribeAcls(DescribeAclsResponse { acls: Ok(found.cloned().collect()) })
            }
            (Request::AlterUserScramCredentials(_), _) | (_, Some(_)) => {
                return self.forward(now, caller, request);
            }
            (_, None) => request.refused(ErrorCode::SecurityDisabled),
        };
        self.answer(caller, response, effects);
    }

    fn describe_users(&self, asked: &[UserName]) -> DescribeUserScramCredentialsResponse {
        let mut known: FlatMap<&UserName, ScramMechanisms> = FlatMap::new();
        for (user, mechanism, credential) in self.metadata.image.scram_credentials() {
            known.entry(user).or_default().push((mechanism, credential.iterations));
        }
        let mut users = FlatMap::new();
        for user in if asked.is_empty() { known.keys().copied().collect() } else { Vec::from_iter(asked) } {
            let found = known.get(&user).cloned().ok_or(ErrorCode::ResourceNotFound);
            let result = if users.contains_key(user) { Err(ErrorCode::DuplicateResource) } else { found };
            users.insert(user.clone(), result);
        }
        DescribeUserScramCredentialsResponse { error: None, users: users.into_iter().collect() }
    }
}
