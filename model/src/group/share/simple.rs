//! The assignor of share groups. Each member gets a partition, each partition equally many members, and members keep what
//! they have where that is possible.
//!
//! Kafka: `SimpleAssignor`. Its order of members is that of a hash map, so only the counts are the same.

use alloc::{vec, vec::Vec};

use super::{record::ShareMember, topics_of};
use crate::{
    controller::image::Image,
    flat::{FlatMap, FlatSet},
    units::{MemberId, TopicPartition},
};

type Targets = FlatMap<MemberId, FlatSet<TopicPartition>>;

/// The partitions of each member. Members with different subscriptions share each topic by itself.
pub(super) fn assign(
    members: &FlatMap<MemberId, ShareMember>,
    partitions: &[TopicPartition],
    before: &Targets,
    metadata: &Image,
) -> Targets {
    let mut targets: Targets = members.keys().map(|id| (id.clone(), FlatSet::new())).collect();
    let reads = |member: &ShareMember, partition: &TopicPartition| {
        metadata.topic(partition.topic).is_some_and(|it| member.topics.contains(&it.name))
    };
    let all = topics_of(members.values());
    let are_alike = members.values().all(|it| it.topics == all);
    let read: Vec<TopicPartition> =
        partitions.iter().filter(|it| members.values().any(|member| reads(member, it))).copied().collect();
    for partitions in read.chunk_by(|one, next| are_alike || one.topic == next.topic) {
        let readers: Vec<&MemberId> =
            members.iter().filter(|(_, it)| reads(it, &partitions[0])).map(|(id, _)| id).collect();
        let had = |member: usize, at: usize| {
            before.get(readers[member]).is_some_and(|it| it.contains(&partitions[at]))
        };
        for (id, own) in readers.iter().zip(share_out(readers.len(), partitions.len(), had)) {
            targets.entry((*id).clone()).or_default().extend(own.into_iter().map(|at| partitions[at]));
        }
    }
    targets
}

/// The numbers of the partitions that each member gets.
fn share_out(members: usize, partitions: usize, had: impl Fn(usize, usize) -> bool) -> Vec<Vec<usize>> {
    let sharing = members.div_ceil(partitions);
    let before = |member: usize| (sharing * partitions * member).div_ceil(members);
    let due = |member: usize| before(member + 1) - before(member);
    let (mut own, mut readers) = (vec![Vec::new(); members], vec![0; partitions]);
    for (member, own) in own.iter_mut().enumerate() {
        own.extend((0..partitions).filter(|at| readers[*at] < sharing && had(member, *at)).take(due(member)));
        own.iter().for_each(|at| readers[*at] += 1);
    }
    for level in 0..sharing {
        for at in (0..partitions).filter(|at| readers[*at] <= level) {
            let fit = (0..members)
                .filter(|member| own[*member].len() < due(*member) && !own[*member].contains(&at));
            if let Some(member) = fit.min_by_key(|member| own[*member].len()) {
                own[member].push(at);
            }
        }
    }
    own
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_member_and_every_partition_is_used_whatever_came_before() {
        for (members, partitions, former) in
            (0..12 * 12 * 12).map(|it| (it % 12 + 1, it / 12 % 12 + 1, it / 144 + 1))
        {
            let before = share_out(former, partitions, |_, _| false);
            let own = share_out(members, partitions, |member, at| {
                before.get(member).is_some_and(|it| it.contains(&at))
            });
            assert!(own.iter().all(|it| !it.is_empty()), "{own:?} after {before:?}");
            for at in 0..partitions {
                let readers = own.iter().filter(|it| it.contains(&at)).count();
                assert!((1..=members.div_ceil(partitions)).contains(&readers), "{own:?} after {before:?}");
            }
            let sorted = |mut all: Vec<Vec<usize>>| {
                all.iter_mut().for_each(|it| it.sort_unstable());
                all
            };
            assert!(
                members != former || sorted(own) == sorted(before),
                "nothing moves if nothing has changed"
            );
        }
    }
}
