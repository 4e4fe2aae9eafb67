//! Does each authorizer have the ACLs of its server's metadata? (`SEC-Converge`)
//!
//! `metadata_images_agree` and `metadata_converges` compare the metadata, with its ACLs and passwords, between the servers.

use trial_model::event::EventKind;

use super::{Cited, Finding, Found, Inside, Inspect, Rest, Violation, declare};

declare! {
    safety(servers_agree_on_acls, "SEC-Converge");
    about "The authorizer of an idle server has exactly the ACLs of the metadata that the server has applied. So all servers come to the same decisions.";
    judged_by Inspect: ServersAgreeOnAcls;
    leads_to [decisions_follow_acls];
    relies_on Nothing;
    finds AuthorizerDiffers "the authorizer of {node} has other ACLs than its metadata" as MissedAclChange;
}

struct ServersAgreeOnAcls;

impl Inspect for ServersAgreeOnAcls {
    fn at_rest(&mut self, inside: Inside<'_>, _: Rest<'_>, found: &mut Found) {
        let Some((access, image)) = inside.state.access() else { return };
        let Some(acl) = access.authorizer().acls().symmetric_difference(image.acls()).next() else { return };
        let (what, but) = match image.acls().contains(acl) {
            true => (format!("decides without the ACL \"{acl}\""), "its metadata has it"),
            false => (format!("decides with the ACL \"{acl}\""), "its metadata no longer has it"),
        };
        found.report(INFO.name, |n| {
            Violation::of(Finding::AuthorizerDiffers, n, inside.node, what, but.into())
                .decided(Cited::last(&[EventKind::MetadataApplied]).by(inside.node))
        });
    }
}
