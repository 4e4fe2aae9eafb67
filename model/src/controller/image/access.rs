//! The ACLs and the credentials of SCRAM in an image.

use alloc::{boxed::Box, collections::BTreeSet};

use super::{Change, Image};
use crate::{
    controller::{fingerprint::stable_hash, record::Record},
    flat::FlatMap,
    security::{Acl, ScramCredential, ScramMechanism},
    units::UserName,
};

/// These parts. In a cluster without security all are empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct AccessImage {
    acls: BTreeSet<Acl>,
    credentials: FlatMap<(UserName, ScramMechanism), ScramCredential>,
    has_first: bool,
}

impl Image {
    /// All ACLs.
    pub fn acls(&self) -> &BTreeSet<Acl> {
        &self.access.acls
    }

    /// All credentials of SCRAM, in the order of their users.
    pub fn scram_credentials(&self) -> impl Iterator<Item = (&UserName, ScramMechanism, &ScramCredential)> {
        self.access.credentials.iter().map(|((user, mechanism), credential)| (user, *mechanism, credential))
    }

    /// The credential of a user.
    pub fn scram_credential(&self, user: &UserName, mechanism: ScramMechanism) -> Option<&ScramCredential> {
        self.access.credentials.get(&(user.clone(), mechanism))
    }

    /// Whether the cluster has got its first ACLs and users.
    pub(in crate::controller) fn has_first_access(&self) -> bool {
        self.access.has_first
    }

    /// The records that build these parts.
    pub(in crate::controller) fn access_records(&self) -> impl Iterator<Item = Record> {
        let acls = self.acls().iter().map(|acl| Record::Acl(Box::new(acl.clone()), true));
        let credentials = self.scram_credentials().map(|(user, mechanism, credential)| {
            Record::ScramCredential(user.clone(), mechanism, Some(Box::new(credential.clone())))
        });
        acls.chain(credentials).chain(self.access.has_first.then_some(Record::FirstAccess))
    }

    pub(super) fn set_acl(&mut self, acl: &Acl, is_added: bool) -> Change {
        let hash = stable_hash(&(20u8, acl));
        match is_added {
            true if self.access.acls.insert(acl.clone()) => self.mix_in(hash),
            false if self.access.acls.remove(acl) => self.mix_out(hash),
            _ => return Change::Nothing,
        }
        Change::Acl(Box::new(acl.clone()), is_added)
    }

    /// Traces show fingerprints, so the hash leaves out the salted password. Each new password has a salt of its own.
    pub(super) fn set_scram_credential(
        &mut self,
        user: &UserName,
        mechanism: ScramMechanism,
        credential: Option<&ScramCredential>,
    ) -> Change {
        let key = (user.clone(), mechanism);
        let hash = |it: &ScramCredential| stable_hash(&(21u8, &key, &it.salt, it.iterations, it.version()));
        if let Some(before) = self.access.credentials.remove(&key) {
            self.mix_out(hash(&before));
        }
        if let Some(after) = credential {
            self.mix_in(hash(after));
            self.access.credentials.insert(key, after.clone());
        }
        Change::Password(user.clone(), mechanism)
    }

    pub(super) fn mark_first_access(&mut self) -> Change {
        if !core::mem::replace(&mut self.access.has_first, true) {
            self.mix_in(stable_hash(&22u8));
        }
        Change::Nothing
    }
}
