//! The tree and the election by themselves. `tests/tests/suite/zookeeper.rs` tests whole ensembles.

use alloc::{string::String, vec, vec::Vec};
use core::time::Duration;

use super::{
    election::{Election, Move},
    storage::{decode_snapshot, encode_snapshot},
    tree::Tree,
    *,
};
use crate::{
    event::ZooKeeperRole,
    museum::Museum,
    protocol::api::zab::{Action, Notification, Submission, Transaction, Vote},
    time::Instant,
    units::NodeId,
};

const SESSION: SessionId = SessionId(1);

fn apply(tree: &mut Tree, action: Action) -> (Result<Returned, Refusal>, Vec<(ZnodeEvent, String)>) {
    let submission = Submission { ticket: 0, client: NodeId::broker(1), session: SESSION, xid: 0, action };
    tree.apply(&Transaction { zxid: tree.applied().next_in(1), time: 0, submission }, Museum::CLOSED)
}

fn write(tree: &mut Tree, write: ZnodeWrite) -> Option<KeeperError> {
    apply(tree, Action::Call(Operation::Write(write))).0.err().map(|it| it.error)
}

/// A tree with a session and `/a`.
fn tree() -> Tree {
    let mut tree = Tree::default();
    assert!(apply(&mut tree, Action::OpenSession(Duration::from_secs(1))).0.is_ok());
    assert_eq!(write(&mut tree, ZnodeWrite::create("/a", "")), None);
    tree
}

#[test]
fn a_write_needs_its_znode_its_version_and_a_valid_path() {
    use KeeperError::*;
    let mut tree = tree();
    for (change, error) in [
        (ZnodeWrite::create("/a", ""), Some(NodeExists)),
        (ZnodeWrite::create("/b/c", ""), Some(NoNode)),
        (ZnodeWrite::create("/a/..", ""), Some(BadArguments)),
        (ZnodeWrite::create("/a//b", ""), Some(NoNode)),
        (ZnodeWrite::set("/a", "x", Some(0)), None),
        (ZnodeWrite::set("/a", "y", Some(0)), Some(BadVersion)),
        (ZnodeWrite::create_ephemeral("/a/e", ""), None),
        (ZnodeWrite::create("/a/e/f", ""), Some(NoChildrenForEphemerals)),
        (ZnodeWrite::delete("/a"), Some(NotEmpty)),
    ] {
        assert_eq!(write(&mut tree, change.clone()), error, "{change:?}");
    }
}

#[test]
fn a_failed_multi_changes_nothing_and_fires_nothing() {
    let mut tree = tree();
    let before = (tree.fingerprint(), tree.stat("/a"));
    let writes = vec![ZnodeWrite::create_ephemeral("/a/b", ""), ZnodeWrite::check("/a", 7)];
    let refusal = Refusal { error: KeeperError::BadVersion, nth: 1 };
    assert_eq!(apply(&mut tree, Action::Call(Operation::Multi(writes))), (Err(refusal), vec![]));
    assert_eq!((tree.fingerprint(), tree.stat("/a")), before);
    assert_eq!(tree.ephemerals().count(), 0);
}

#[test]
fn the_end_of_a_session_deletes_its_znodes_also_after_a_snapshot() {
    let mut tree = tree();
    write(&mut tree, ZnodeWrite::create_ephemeral("/a/e", ""));
    let mut tree = decode_snapshot(&encode_snapshot(&tree)).expect("the snapshot is whole");
    let (_, events) = apply(&mut tree, Action::Call(Operation::Close));
    assert_eq!(
        events,
        [(ZnodeEvent::NodeDeleted, "/a/e".into()), (ZnodeEvent::NodeChildrenChanged, "/a".into())]
    );
    assert_eq!(tree.stat("/a").map(|it| it.pzxid), Some(tree.applied()));
    assert_eq!(write(&mut tree, ZnodeWrite::create("/b", "")), Some(KeeperError::SessionExpired));
}

#[test]
fn a_container_is_deleted_only_when_its_last_child_is_gone() {
    let mut tree = tree();
    let change = ZnodeChange::CreateContainer(None, Acl::open());
    assert_eq!(write(&mut tree, ZnodeWrite { path: "/c".into(), version: None, change }), None);
    assert_eq!((tree.emptied_containers().count(), tree.ephemerals().count()), (0, 0));
    assert_eq!(write(&mut tree, ZnodeWrite::create_ephemeral("/c/lock", "")), None);
    let delete = |tree: &mut Tree, path: &str| apply(tree, Action::DeleteContainer(path.into())).0.is_ok();
    assert!(!delete(&mut tree, "/c") && !delete(&mut tree, "/a"));
    assert!(apply(&mut tree, Action::Call(Operation::Close)).0.is_ok());
    let mut tree = decode_snapshot(&encode_snapshot(&tree)).expect("the snapshot is whole");
    assert_eq!(tree.emptied_containers().collect::<Vec<_>>(), ["/c"]);
    assert!(delete(&mut tree, "/c") && tree.stat("/c").is_none());
}

#[test]
fn children_are_found_between_the_descendants_of_others() {
    let mut tree = tree();
    for path in ["/a/b", "/a/b-", "/a/b-/x", "/a/b/x", "/a/b/x/y", "/a/b0", "/a0"] {
        assert_eq!(write(&mut tree, ZnodeWrite::create(path, "")), None);
    }
    let children = |path| match tree.read(ZnodeRead::Children, path, SESSION) {
        Ok(Returned::Children(names, _)) => names.join(" "),
        other => panic!("{other:?}"),
    };
    assert_eq!(["/", "/a", "/a/b0"].map(children), ["a a0 zookeeper", "b b- b0", ""]);
}

fn vote(epoch: u32, last: u64, nth: u32) -> Vote {
    Vote { epoch, last: Zxid(last), leader: NodeId::zookeeper(nth) }
}

#[test]
fn a_newer_epoch_beats_a_longer_log_and_that_a_greater_id() {
    for (heard, is_adopted) in
        [(vote(2, 1, 1), true), (vote(1, 6, 1), true), (vote(1, 5, 3), true), (vote(1, 4, 3), false)]
    {
        let mut election = Election::new(Instant::ZERO, 1, vote(1, 5, 2), 2);
        election.hear(
            Instant::ZERO,
            heard.leader,
            Notification { role: ZooKeeperRole::Looking, round: 1, vote: heard },
        );
        let next = election.on_time(Instant::ZERO + Duration::from_secs(1), Duration::from_secs(60));
        assert_eq!((election.vote == heard, next == Move::Decide), (is_adopted, is_adopted), "{heard:?}");
    }
}

#[test]
fn a_late_server_follows_only_a_leader_that_it_hears_itself() {
    let (mut election, settled) = (Election::new(Instant::ZERO, 1, vote(1, 5, 1), 3), vote(1, 5, 5));
    let mut hear = |nth, role| {
        election.hear(Instant::ZERO, NodeId::zookeeper(nth), Notification { role, round: 7, vote: settled })
    };
    assert_eq!([2, 3, 4].map(|nth| hear(nth, ZooKeeperRole::Following)), [Move::Wait; 3]);
    assert_eq!(hear(5, ZooKeeperRole::Leading), Move::Decide);
}
