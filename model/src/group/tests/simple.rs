//! Groups that only have offsets: they exist from the first offset on, also if a transaction is still undecided.

use super::*;
use crate::{
    protocol::{
        group_admin::DeleteGroupsResponse,
        offsets::OffsetCommitResponse,
        transactions::{TransactionResult, TransactionVersion, TxnOffsetCommitRequest},
    },
    units::{ProducerEpoch, ProducerId},
};

const ID: ProducerId = ProducerId(70);

impl Bench {
    /// A transaction commits an offset of the group in `orders-0`.
    fn pends(&mut self, offset: u64) {
        let committed = CommittedOffset { offset: Offset(offset), epoch: None, metadata: "".into() };
        let request = TxnOffsetCommitRequest {
            transactional_id: "billing".into(),
            group: GROUP.into(),
            producer: ID,
            epoch: ProducerEpoch(0),
            generation: -1,
            member: MemberId::default(),
            instance: None,
            offsets: vec![(orders(0), committed)],
            version: TransactionVersion::V2,
        };
        let caller = self.operator();
        self.act(|it, cx| {
            let accepted = it.accept_pending(&request, cx).expect("the group accepts the offset");
            let base = cx.journal.append(&accepted.records).expect("the log accepts the record");
            it.pending_appended(caller, &request, accepted, base, cx);
        });
    }

    /// The marker of the transaction is written.
    fn ends(&mut self, result: TransactionResult) {
        // The marker takes the place of a record of its own.
        let at = Offset(self.log.records.len() as u64);
        self.log.records.push(GroupRecord::Classic { group: "marker".into(), value: None });
        self.act(|it, cx| it.transaction_ended(at, ID, result, cx));
    }

    fn operator(&mut self) -> Caller {
        self.asked += 1;
        let (node, connection) = (NodeId::client(9), ConnectionId(9));
        Caller { node, connection, correlation: CorrelationId(self.asked) }
    }

    fn deletes_offset(&mut self) -> Option<ErrorCode> {
        let request = OffsetDeleteRequest { group: GROUP.into(), partitions: vec![orders(0)] };
        let caller = self.ask(9, Request::OffsetDelete(request));
        match self.answered(caller) {
            Response::OffsetDelete(answer) => answer.error.or_else(|| answer.partitions[0].1),
            other => panic!("expected an OffsetDelete response: {other:?}"),
        }
    }

    fn state(&self) -> (&'static str, usize) {
        let listed = self.coordinator.list().expect("the coordinator is active").len();
        (self.coordinator.describe(&GROUP.into()).state, listed)
    }

    fn is_stable(&self) -> bool {
        let partitions = Some(vec![orders(0)]);
        let wanted = GroupOffsetFetch { group: GROUP.into(), member: None, epoch: -1, partitions };
        let mut told = self.coordinator.fetch(&wanted, &self.image);
        self.coordinator.hide_unstable(&mut told);
        told.partitions[0].1.is_ok()
    }
}

#[test]
fn a_pending_offset_creates_its_group_and_can_be_deleted() {
    let mut bench = Bench::new();
    assert_eq!(bench.deletes_offset(), Some(ErrorCode::GroupIdNotFound));
    bench.pends(10);
    assert_eq!((bench.state(), bench.is_stable()), (("Empty", 1), false));
    assert_eq!(bench.deletes_offset(), None);
    assert!(bench.is_stable());
    bench.ends(TransactionResult::Commit);
    assert_eq!((bench.fetched(), bench.state()), (None, ("Empty", 1)), "the offset was deleted before");
}

#[test]
fn a_group_is_seen_once_its_first_offset_is_committed() {
    let mut bench = Bench::new();
    bench.commit_at_once = false;
    bench.pends(10);
    assert_eq!(bench.state(), ("Dead", 0));
    bench.commit_all();
    assert_eq!(bench.state(), ("Empty", 1));
}

#[test]
fn a_group_outlasts_an_aborted_offset_until_the_next_search_for_expired_ones() {
    let mut bench = Bench::new();
    bench.pends(10);
    bench.act(|it, cx| it.expire_offsets(cx));
    assert_eq!(bench.state(), ("Empty", 1), "its transaction is open");
    bench.ends(TransactionResult::Abort);
    assert_eq!((bench.fetched(), bench.state()), (None, ("Empty", 1)));
    bench.act(|it, cx| it.expire_offsets(cx));
    assert_eq!(bench.state(), ("Dead", 0));
}

#[test]
fn a_deleted_topic_takes_pending_offsets_with_it_and_leaves_the_group() {
    let mut bench = Bench::new();
    bench.pends(10);
    bench.act(|it, cx| it.topic_deleted(TopicId(7), &"orders".into(), cx));
    assert!(bench.is_stable());
    assert_eq!(bench.state(), ("Empty", 1));
}

/// Kafka's pending offsets do not tell the id of their topic (`OffsetMetadataManager.onTopicsDeleted`).
#[test]
fn a_former_topic_takes_offsets_of_the_new_one_with_it_if_a_transaction_changes_them() {
    for (is_pending, left) in [(false, Some(7)), (true, None)] {
        let mut bench = Bench::new();
        let caller = bench.commits(1, -1, &MemberId::default(), 7);
        assert_eq!(bench.committed(caller), None);
        if is_pending {
            bench.pends(10);
        }
        bench.act(|it, cx| it.topic_deleted(TopicId(99), &"orders".into(), cx));
        assert_eq!(bench.fetched(), left);
    }
}

#[test]
fn the_next_coordinator_knows_a_group_whose_offsets_were_deleted() {
    let mut bench = Bench::new();
    let caller = bench.commits(1, -1, &MemberId::default(), 7);
    assert_eq!((bench.committed(caller), bench.deletes_offset()), (None, None));
    bench.moves();
    assert_eq!((bench.fetched(), bench.state()), (None, ("Empty", 1)));
    let caller = bench.operator();
    bench.act(|it, cx| it.delete_group(caller, &GROUP.into(), cx));
    let groups = vec![(GROUP.into(), None)];
    assert_eq!(bench.answered(caller), Response::DeleteGroups(DeleteGroupsResponse { groups }));
    bench.moves();
    assert_eq!(bench.state(), ("Dead", 0));
}

#[test]
fn a_negative_offset_stands_for_none_in_a_transaction_too() {
    let mut bench = Bench::new();
    let caller = bench.commits(1, -1, &MemberId::default(), 7);
    assert_eq!(bench.committed(caller), None);
    bench.events.clear();
    bench.pends(-1i64 as u64);
    assert!(bench.events.iter().all(|event| event.kind() != EventKind::OffsetPending));
    bench.ends(TransactionResult::Commit);
    assert_eq!(bench.fetched(), Some(-1i64 as u64), "clients read -1");
    assert!(bench.events.iter().any(|event| event.kind() == EventKind::OffsetForgotten));
}

#[test]
fn an_unknown_partition_keeps_its_error_if_the_member_is_refused() {
    let mut bench = Bench::new();
    let at = |offset| CommittedOffset { offset: Offset(offset), epoch: None, metadata: "".into() };
    let request = |offsets| {
        Request::OffsetCommit(OffsetCommitRequest {
            group: GROUP.into(),
            generation: 3,
            member: "stranger".into(),
            instance: None,
            offsets,
            retention: None,
            knows_member_epochs: true,
        })
    };
    let caller = bench.ask(1, request(vec![(orders(9), at(3)), (orders(0), at(7))]));
    let partitions = vec![
        (orders(9), Some(ErrorCode::UnknownTopicOrPartition)),
        (orders(0), Some(ErrorCode::GroupIdNotFound)),
    ];
    assert_eq!(bench.answered(caller), Response::OffsetCommit(OffsetCommitResponse { partitions }));
    // A commit without offsets does not reach the group.
    let caller = bench.ask(1, request(vec![]));
    let partitions = vec![];
    assert_eq!(bench.answered(caller), Response::OffsetCommit(OffsetCommitResponse { partitions }));
}

#[test]
fn a_stable_fetch_waits_for_a_commit_that_is_not_replicated() {
    for (is_replicated, expected) in
        [(true, (None, Some(7))), (false, (Some(ErrorCode::NotCoordinator), None))]
    {
        let mut bench = Bench::new();
        bench.commit_at_once = false;
        bench.commits(1, -1, &MemberId::default(), 7);
        let partitions = Some(vec![orders(0)]);
        let wanted = GroupOffsetFetch { group: GROUP.into(), member: None, epoch: -1, partitions };
        let caller = bench.operator();
        bench.act(|it, cx| it.fetch_stable(caller, &wanted, cx));
        assert_eq!((bench.answers.len(), bench.fetched()), (0, None));
        if is_replicated {
            bench.commit_all();
        }
        bench.pass(6_000);
        let Response::OffsetFetch(response) = bench.answered(caller) else {
            panic!("expected an OffsetFetch response")
        };
        let group = &response.groups[0];
        let offset = group.partitions.first().and_then(|(_, it)| it.clone().ok().flatten());
        assert_eq!((group.error, offset.map(|it| it.offset.0)), expected);
    }
}
