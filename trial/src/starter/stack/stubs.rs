//! `--stub` and `--arrives-stub`: an `http_stub` in place of an outside API or of a service.

use serde_json::json;

use super::{
    Stack,
    member::{Destination, Member, MemberKind, given},
    traffic::{is_local, json_or_text, url_of},
};

pub(super) const STUB: MemberKind = MemberKind::BuiltIn("http_stub");

impl Stack<'_> {
    pub(super) fn add_stubs(&mut self) -> Result<(), String> {
        let options = self.options;
        options.stub.iter().try_for_each(|it| self.stub(it).map(drop))?;
        for address in &options.arrives_stub {
            let fields = given(json!({ "stub": self.stub(address)? }));
            let destination = Destination { fields, ..Destination::default() };
            self.built_in_destinations.push((format!("the requests to {address}"), destination));
        }
        self.add_issuer()
    }

    /// Adds the stub for `HOST[:PORT][=BODY]`, unless it exists. Returns its name.
    pub(super) fn stub(&mut self, text: &str) -> Result<String, String> {
        let (address, body) = text.split_once('=').map_or((text, None), |it| (it.0, Some(it.1)));
        let (scheme, address) = address.split_once("://").unwrap_or(("http", address));
        let mut url = url_of("--stub", &format!("{}://{address}", scheme.trim_end_matches('s')))?;
        if scheme == "https" && !address.contains(':') {
            url.port = 443;
        }
        let nth = self.server_at(&url).unwrap_or(self.members.len());
        if nth == self.members.len() {
            let is_name = !is_local(&url) && !url.host.contains('.');
            let mut new =
                Member::absent(&self.free_name(if is_name { &url.host } else { "stub" }), String::new());
            new.ports.extend(is_local(&url).then_some((url.port, url.port)));
            new.hosts.extend((!is_name && !is_local(&url)).then(|| url.host.clone()));
            self.members.push(new);
        }
        let member = &mut self.members[nth];
        if member.kind != STUB {
            let is_meant =
                |it: &&(u16, u16)| if is_local(&url) { it.0 == url.port } else { !address.contains(':') };
            let port = member.ports.iter().find(is_meant).map_or(url.port, |it| it.1);
            let shown = if is_local(&url) { url.port } else { port };
            let became =
                format!("a stub for {scheme}://{}:{shown}, which is sometimes slow or fails", url.host);
            let Member { name, hosts, ports, .. } = std::mem::take(member);
            let faults = json!({ "port": port, "https": scheme == "https", "slow": { "chance": 0.01, "by": "5s" }, "fails": { "chance": 0.02 } });
            *member = Member { hosts, ports, fields: given(faults), ..Member::new(&name, STUB, became) };
        }
        body.into_iter().for_each(|it| member.set("body", json_or_text(it)));
        Ok(member.name.clone())
    }
}
