//! AlterPartition: whether a partition's leader gets the ISR that it proposes (KIP-497).
//!
//! The controller refuses an ISR with a broker that is fenced or in controlled shutdown (KIP-841), or with a
//! broker epoch from an earlier registration (KIP-903).

use alloc::vec::Vec;

use super::{
    decide::View,
    image::PartitionImage,
    leaders::PartitionChangeBuilder,
    record::{LeaderRecovery, Record},
};
use crate::{
    flat::FlatSet,
    museum::Bug,
    protocol::{
        ErrorCode,
        alter_partition::{AlterPartitionRequest, AlterPartitionResponse, AlteredPartition, IsrProposal},
    },
    units::{BrokerEpoch, NodeId, NodeSet},
};

/// Accepts or refuses each proposal on its own.
///
/// Fails with `StaleBrokerEpoch` unless the request names the current broker epoch of the leader.
pub(super) fn alter(
    view: View<'_>,
    request: &AlterPartitionRequest,
) -> Result<(Vec<Record>, AlterPartitionResponse), ErrorCode> {
    view.registered(request.broker, request.broker_epoch)?;
    let mut records: Vec<Record> = Vec::new();
    let mut partitions = Vec::with_capacity(request.partitions.len());
    let mut seen = FlatSet::new();
    for proposal in &request.partitions {
        // A second proposal for the same partition would start from the state before the first one.
        let again = !seen.insert(proposal.partition);
        let result =
            if again { Err(ErrorCode::InvalidRequest) } else { alter_one(view, request.broker, proposal) };
        let result = result.and_then(|(record, altered)| {
            // The new ISR may end a reassignment that removes the leader.
            let is_replaced =
                matches!(record, Some(Record::PartitionMove(..))) && altered.leader != Some(request.broker);
            records.extend(record);
            if is_replaced { Err(ErrorCode::NewLeaderElected) } else { Ok(altered) }
        });
        partitions.push((proposal.partition, result));
    }
    Ok((records, AlterPartitionResponse { error: None, partitions }))
}

fn alter_one(
    view: View<'_>,
    broker: NodeId,
    proposal: &IsrProposal,
) -> Result<(Option<Record>, AlteredPartition), ErrorCode> {
    let topic = view.image.topic(proposal.partition.topic).ok_or(ErrorCode::UnknownTopicId)?;
    let state = topic
        .partitions
        .get(proposal.partition.partition as usize)
        .ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let isr: NodeSet = proposal.isr.iter().map(|(replica, _)| *replica).collect();
    // BUG(alterpartition-idempotent-check, KAFKA-14154): confirms a proposal that matches the image whatever
    // its partition epoch. A controller with an old image confirms an ISR that is not the current one.
    if view.museum.has(Bug::AlterPartitionIdempotentCheck)
        && state.leader == Some(broker)
        && state.leader_epoch == proposal.leader_epoch
        && state.isr == isr
    {
        return Ok((None, altered(state)));
    }
    check(view, broker, state, proposal, &isr)?;
    let may_lead = |replica| view.is_active(replica);
    let builder = PartitionChangeBuilder::of(view, proposal.partition, state, &may_lead);
    // A new ISR also ends the recovery after an unclean election: the leader is ready (KIP-704).
    let record = PartitionChangeBuilder { isr, recovery: LeaderRecovery::Recovered, ..builder }.record();
    let answer = match &record {
        Some(Record::PartitionChange(change) | Record::PartitionMove(change, _)) => {
            altered(&state.changed(change))
        }
        _ => altered(state),
    };
    Ok((record, answer))
}

fn altered(state: &PartitionImage) -> AlteredPartition {
    AlteredPartition {
        leader: state.leader,
        leader_epoch: state.leader_epoch,
        isr: state.isr.clone(),
        partition_epoch: state.partition_epoch,
    }
}

/// Checks a proposal. If its leader epoch or partition epoch is higher than in the image, a newer controller
/// is active.
fn check(
    view: View<'_>,
    broker: NodeId,
    state: &PartitionImage,
    proposal: &IsrProposal,
    isr: &NodeSet,
) -> Result<(), ErrorCode> {
    if proposal.leader_epoch > state.leader_epoch || proposal.partition_epoch > state.partition_epoch {
        return Err(ErrorCode::NotController);
    }
    if proposal.leader_epoch < state.leader_epoch {
        return Err(ErrorCode::FencedLeaderEpoch);
    }
    if state.leader != Some(broker) {
        return Err(ErrorCode::InvalidRequest);
    }
    if proposal.partition_epoch < state.partition_epoch {
        return Err(ErrorCode::InvalidUpdateVersion);
    }
    let repeated = isr.len() != proposal.isr.len();
    let strange = isr.iter().any(|replica| !state.replicas.contains(&replica));
    if repeated || strange || !isr.contains(broker) {
        return Err(ErrorCode::InvalidRequest);
    }
    if proposal.isr.iter().any(|(replica, epoch)| !is_eligible(view, *replica, *epoch)) {
        return Err(ErrorCode::IneligibleReplica);
    }
    Ok(())
}

/// True if a replica may join the ISR. Its broker must be active, and `epoch` must be its current broker
/// epoch. Old leaders send no broker epochs. They are trusted.
fn is_eligible(view: View<'_>, replica: NodeId, epoch: Option<BrokerEpoch>) -> bool {
    let Some(registration) = view.image.broker(replica) else { return false };
    // BUG(fenced-broker-joins-isr, KAFKA-13916): accepts brokers that are fenced or in controlled shutdown.
    if !registration.is_active() && !view.museum.has(Bug::FencedBrokerJoinsIsr) {
        return false;
    }
    // BUG(stale-broker-epoch-joins-isr, KIP-903): compares broker ids only. A broker that restarted without
    // its log is accepted because of the fetches of its former process.
    view.museum.has(Bug::StaleBrokerEpochJoinsIsr) || epoch.is_none_or(|epoch| epoch == registration.epoch)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        controller::fixture::{Cluster, broker, set},
        units::{LeaderEpoch, PartitionEpoch},
    };

    #[test]
    fn a_leader_gets_the_isr_it_proposes() {
        let mut cluster = Cluster::of(3);
        let partition = cluster.topic("orders", &[1, 2, 3], &[]);
        let proposal = cluster.proposal(partition, &[1, 2]);
        let altered = cluster.propose(1, proposal);
        let expected = AlteredPartition {
            leader: Some(broker(1)),
            leader_epoch: LeaderEpoch(0),
            isr: set(&[1, 2]),
            partition_epoch: PartitionEpoch(1),
        };
        assert_eq!(altered, Ok(expected));
        assert_eq!(cluster.state(partition).isr, set(&[1, 2]));
    }

    /// The refusals of Kafka's `validateAlterPartitionData`, one by one.
    #[test]
    fn each_invalid_proposal_gets_its_own_error() {
        type Change = fn(&mut IsrProposal);
        let table: [(Change, ErrorCode); 9] = [
            (|p| p.partition.topic.0 += 1_000, ErrorCode::UnknownTopicId),
            (|p| p.partition.partition = 1, ErrorCode::UnknownTopicOrPartition),
            (|p| p.leader_epoch.0 += 1, ErrorCode::NotController),
            (|p| p.partition_epoch.0 += 1, ErrorCode::NotController),
            (|p| p.leader_epoch.0 -= 1, ErrorCode::FencedLeaderEpoch),
            (|p| p.partition_epoch.0 -= 1, ErrorCode::InvalidUpdateVersion),
            (|p| p.isr.push(p.isr[0]), ErrorCode::InvalidRequest),
            (|p| p.isr.push((broker(4), None)), ErrorCode::InvalidRequest),
            (|p| p.isr.retain(|(replica, _)| *replica != broker(2)), ErrorCode::InvalidRequest),
        ];
        for (spoil, error) in table {
            let mut cluster = Cluster::of(4);
            let partition = cluster.topic("orders", &[1, 2, 3], &[]);
            // Broker 1 is fenced and unfenced, so that no epoch is zero.
            cluster.expire(1);
            cluster.beat(1).expect("the controller accepts the broker's heartbeat");
            let mut proposal = cluster.proposal(partition, &[1, 2, 3]);
            spoil(&mut proposal);
            assert_eq!(cluster.propose(2, proposal), Err(error));
            assert!(cluster.records.is_empty());
        }
    }

    #[test]
    fn only_the_leader_may_propose_an_isr() {
        let mut cluster = Cluster::of(3);
        let partition = cluster.topic("orders", &[1, 2, 3], &[]);
        let proposal = cluster.proposal(partition, &[1, 2]);
        assert_eq!(cluster.propose(2, proposal.clone()), Err(ErrorCode::InvalidRequest));
        assert_eq!(cluster.propose(9, proposal), Err(ErrorCode::StaleBrokerEpoch));
    }

    /// KIP-841: "fenced or in-controlled-shutdown replicas are not eligible to be in the ISR".
    #[test]
    fn a_broker_that_is_fenced_or_shutting_down_may_not_join_the_isr() {
        let mut cluster = Cluster::of(3);
        let partition = cluster.topic("orders", &[1, 2, 3], &[]);
        let _led_by_3 = cluster.topic("audit", &[3, 1], &[]);
        cluster.expire(2);
        let proposal = cluster.proposal(partition, &[1, 2, 3]);
        assert_eq!(cluster.propose(1, proposal), Err(ErrorCode::IneligibleReplica));
        let standing = cluster.heartbeat(3, cluster.next, false, true);
        assert!(standing.is_ok_and(|standing| !standing.may_shut_down));
        assert_eq!(cluster.state(partition).isr, set(&[1]));
        let proposal = cluster.proposal(partition, &[1, 3]);
        assert_eq!(cluster.propose(1, proposal), Err(ErrorCode::IneligibleReplica));
    }

    /// KIP-903: a restarted broker joins the ISR only with its current broker epoch.
    #[test]
    fn a_broker_may_not_join_the_isr_with_an_old_broker_epoch() {
        let mut cluster = Cluster::of(2);
        let partition = cluster.topic("orders", &[1, 2], &[]);
        let before = cluster.proposal(partition, &[1, 2]);
        cluster.lose_power(2);
        cluster.beat(2).expect("the controller accepts the broker's heartbeat");
        let mut proposal = cluster.proposal(partition, &[1, 2]);
        proposal.isr = before.isr;
        assert_eq!(cluster.propose(1, proposal.clone()), Err(ErrorCode::IneligibleReplica));
        // Old leaders send no broker epochs, and are trusted.
        proposal.isr[1].1 = None;
        assert!(cluster.propose(1, proposal).is_ok());
    }

    #[test]
    fn a_proposal_ends_the_recovery_after_an_unclean_election() {
        let mut cluster = Cluster::of(2);
        let partition = cluster.topic("orders", &[1, 2], &[("unclean.leader.election.enable", "true")]);
        cluster.set_isr(partition, &[1]);
        cluster.lose_power(1);
        assert_eq!(cluster.state(partition).recovery, LeaderRecovery::Recovering);
        cluster.set_isr(partition, &[2]);
        assert_eq!(cluster.state(partition).recovery, LeaderRecovery::Recovered);
    }

    #[cfg(feature = "museum")]
    #[test]
    fn planted_bugs_of_alter_partition() {
        let mut cluster = Cluster::of(2).planted(Bug::FencedBrokerJoinsIsr);
        let partition = cluster.topic("orders", &[1, 2], &[]);
        cluster.expire(2);
        let proposal = cluster.proposal(partition, &[1, 2]);
        assert!(cluster.propose(1, proposal).is_ok());

        let mut cluster = Cluster::of(2).planted(Bug::StaleBrokerEpochJoinsIsr);
        let partition = cluster.topic("orders", &[1, 2], &[]);
        let before = cluster.proposal(partition, &[1, 2]).isr;
        cluster.lose_power(2);
        cluster.beat(2).expect("the controller accepts the broker's heartbeat");
        let proposal = IsrProposal { isr: before, ..cluster.proposal(partition, &[1, 2]) };
        assert!(cluster.propose(1, proposal).is_ok());

        let mut cluster = Cluster::of(2).planted(Bug::AlterPartitionIdempotentCheck);
        let partition = cluster.topic("orders", &[1, 2], &[]);
        let newer =
            IsrProposal { partition_epoch: PartitionEpoch(9), ..cluster.proposal(partition, &[1, 2]) };
        assert!(cluster.propose(1, newer).is_ok());
    }
}
