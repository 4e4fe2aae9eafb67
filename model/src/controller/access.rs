//! The rights of a controller's requests. A forwarded request needs those of its broker and those of its client (KIP-590).

use alloc::{boxed::Box, sync::Arc};

use super::Controller;
use crate::{
    machine::{Caller, Effects},
    protocol::{ErrorCode, Request, Response, quotas::Forwarded, security::DescribeAclsResponse},
    security::{Access, AccessSetup, Asking, Peer},
};

impl Controller {
    pub(crate) fn use_access(&mut self, setup: Arc<AccessSetup>) {
        self.access = Access::new(&setup.config, self.setup.museum);
        self.access_setup = Some(setup);
    }

    /// Its authorizer, once that has loaded the ACLs.
    pub(crate) fn access(&self) -> Option<&Access> {
        self.access.as_deref().filter(|it| it.is_loaded())
    }

    /// Gives the authorizer the committed ACLs, once the controller has reached the high watermark of a leader. Until then
    /// it serves only super users. So a quorum whose members are no super users never gets a leader.
    pub(super) fn publish_acls(&mut self) {
        let Some(access) = &mut self.access else { return };
        let (image, end) = (self.shard.committed(), self.shard.applied());
        if access.is_loaded() && access.authorizer().acls() == image.acls() {
            access.apply([].into(), end);
        } else if access.is_loaded()
            || (self.quorum.leader().is_some() && end >= self.quorum.high_watermark())
        {
            access.load(image, end);
        }
    }

    /// What is left of a request after authorization, or the response if nothing is.
    #[inline]
    pub(super) fn admit(
        &mut self,
        caller: Caller,
        request: Request,
        effects: &mut Effects,
    ) -> Result<Request, Box<Response>> {
        match (&self.access, request) {
            (None, it @ (Request::CreateAcls(_) | Request::DeleteAcls(_) | Request::DescribeAcls(_))) => {
                Err(it.refused(ErrorCode::SecurityDisabled).into())
            }
            (None, request @ Request::Forwarded(_)) | (Some(_), request) => {
                self.admit_by_acls(caller, request, effects)
            }
            (None, request) => Ok(request),
        }
    }

    fn admit_by_acls(
        &mut self,
        caller: Caller,
        mut request: Request,
        effects: &mut Effects,
    ) -> Result<Request, Box<Response>> {
        if matches!(request, Request::Forwarded(_)) && self.access.as_ref().is_some_and(|it| !it.is_loaded())
        {
            return Err(request.refused(ErrorCode::NotController).into());
        }
        self.authorize(caller, None, &mut request, effects)?;
        if let Request::Forwarded(forwarded) = request {
            let Forwarded { client, request: mut inner, peer } = *forwarded;
            self.authorize(caller, peer, &mut inner, effects)?;
            request = match client {
                Some(_) => Request::Forwarded(Box::new(Forwarded { client, request: inner, peer: None })),
                None => inner,
            };
        }
        match (&request, &self.access) {
            (Request::DescribeAcls(asked), Some(access)) => {
                let found = access.authorizer().acls().iter().filter(|acl| asked.filter.finds(acl));
                Err(Response::DescribeAcls(DescribeAclsResponse { acls: Ok(found.cloned().collect()) })
                    .into())
            }
            _ => Ok(request),
        }
    }

    fn authorize(
        &mut self,
        caller: Caller,
        on_behalf_of: Option<Peer>,
        request: &mut Request,
        effects: &mut Effects,
    ) -> Result<(), Box<Response>> {
        let Some(access) = &mut self.access else { return Ok(()) };
        let asking = Asking { caller, on_behalf_of, image: self.shard.committed(), creates_topics: false };
        access.admit(asking, request, &mut effects.events).map_or(Ok(()), |response| Err(response.into()))
    }
}
