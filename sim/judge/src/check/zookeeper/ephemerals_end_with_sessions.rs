//! Does every ephemeral znode belong to a session that lives? (`WB-Zk-Ephemeral`)

use trial_model::{event::EventKind, node::Node, printable::printable};

use super::{Coordination, Finding, Found, Inside, Inspect, Label, Name, Violation, declare};

declare! {
    safety(ephemerals_end_with_sessions, "WB-Zk-Ephemeral").only_under(Coordination::ZooKeeper);
    about "The ephemeral znodes of a session go in the transaction that closes it, and none is created afterwards.";
    judged_by Inspect: EphemeralsEndWithSessions;
    leads_to [controller_is_active];
    finds EphemeralOutlivesSession "{node} keeps an ephemeral znode of a closed session";
}

struct EphemeralsEndWithSessions;

impl Inspect for EphemeralsEndWithSessions {
    fn inspects(&self) -> &'static [EventKind] {
        &[EventKind::ZooKeeperApplied]
    }

    fn inspect(&mut self, inside: Inside<'_>, found: &mut Found) {
        let Node::ZooKeeper(server) = inside.state else { return };
        let tree = server.tree();
        let orphan = tree.ephemerals().find(|(owner, _)| !tree.sessions().contains_key(owner));
        let Some((owner, path)) = orphan else { return };
        found.report(INFO.name, |n| {
            let what = format!(
                "{} keeps the ephemeral znode {} of a closed session",
                Name(n, inside.node),
                printable(path)
            );
            let created = tree.stat(path).map(|it| it.czxid).unwrap_or_default();
            Violation::new(Finding::EphemeralOutlivesSession, what)
                .by(inside.node)
                .line(Label::Client, format!("session {owner}"))
                .line(Label::Since, format!("transaction {created}"))
        });
    }
}
