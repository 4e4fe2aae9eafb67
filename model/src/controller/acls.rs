//! CreateAcls, DeleteAcls and AlterUserScramCredentials. Kafka: `AclControlManager` and `ScramControlManager`.

use alloc::{boxed::Box, collections::BTreeSet, vec::Vec};

use super::{image::Image, record::Record};
use crate::{
    flat::FlatMap,
    protocol::{
        ErrorCode,
        security::{
            AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, CreateAclsRequest,
            CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse, ScramChange,
        },
    },
    security::{AccessSetup, Acl, ScramCredential},
    units::UserName,
};

fn records<'a>(acls: impl IntoIterator<Item = &'a Acl>, is_added: bool) -> Vec<Record> {
    let distinct: BTreeSet<&Acl> = acls.into_iter().collect();
    distinct.into_iter().map(|acl| Record::Acl(Box::new(acl.clone()), is_added)).collect()
}

/// Each ACL is added or refused by itself, with `InvalidRequest` for an [`Acl::mistake`].
pub(super) fn create(image: &Image, request: &CreateAclsRequest) -> (Vec<Record>, CreateAclsResponse) {
    let new = request.acls.iter().filter(|acl| acl.mistake().is_none() && !image.acls().contains(acl));
    let result = |acl: &Acl| acl.mistake().map_or(Ok(()), |_| Err(ErrorCode::InvalidRequest));
    (records(new, true), CreateAclsResponse { results: request.acls.iter().map(result).collect() })
}

/// An ACL that several filters find is in the result of each.
pub(super) fn delete(image: &Image, request: &DeleteAclsRequest) -> (Vec<Record>, DeleteAclsResponse) {
    let found = request
        .filters
        .iter()
        .map(|it| Ok(image.acls().iter().filter(|acl| it.finds(acl)).cloned().collect()));
    let results: Vec<Result<Vec<Acl>, ErrorCode>> = found.collect();
    (records(results.iter().flatten().flatten(), false), DeleteAclsResponse { results })
}

/// A user is changed or refused as a whole. The first error of its changes counts.
pub(super) fn alter_passwords(
    image: &Image,
    request: &AlterUserScramCredentialsRequest,
) -> (Vec<Record>, AlterUserScramCredentialsResponse) {
    let mut decided: FlatMap<&UserName, Result<Record, ErrorCode>> = FlatMap::new();
    for change in &request.changes {
        match decided.get(&change.user) {
            Some(Err(_)) => None,
            Some(Ok(_)) => decided.insert(&change.user, Err(ErrorCode::DuplicateResource)),
            None => decided.insert(&change.user, password_record(image, change)),
        };
    }
    let results =
        decided.iter().map(|(user, it)| ((*user).clone(), it.as_ref().map(|_| ()).map_err(|error| *error)));
    let response = AlterUserScramCredentialsResponse { results: results.collect() };
    (decided.into_values().flatten().collect(), response)
}

fn password_record(image: &Image, change: &ScramChange) -> Result<Record, ErrorCode> {
    let ScramChange { user, mechanism, credential } = change;
    if user.is_empty() {
        return Err(ErrorCode::UnacceptableCredential);
    }
    let mechanism = mechanism.ok_or(ErrorCode::UnsupportedSaslMechanism)?;
    match credential {
        Some(it) if !ScramCredential::ITERATIONS.contains(&it.iterations) => {
            Err(ErrorCode::UnacceptableCredential)
        }
        // Kafka's controller fails on a key without bytes.
        Some(it) if it.salted_password.is_empty() => Err(ErrorCode::UnknownServerError),
        None if image.scram_credential(user, mechanism).is_none() => Err(ErrorCode::ResourceNotFound),
        _ => Ok(Record::ScramCredential(user.clone(), mechanism, credential.clone().map(Box::new))),
    }
}

/// The records of what a cluster has from its start. They are written once: an operator may change them later.
pub(super) fn first(image: &Image, setup: &AccessSetup) -> Vec<Record> {
    if image.has_first_access() || (setup.acls.is_empty() && setup.credentials.is_empty()) {
        return Vec::new();
    }
    let credentials = setup.credentials.iter().map(|(user, mechanism, credential)| {
        Record::ScramCredential(user.clone(), *mechanism, Some(Box::new(credential.clone())))
    });
    records(&setup.acls, true).into_iter().chain(credentials).chain([Record::FirstAccess]).collect()
}
