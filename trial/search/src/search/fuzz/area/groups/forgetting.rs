//! Lets an operator delete consumer groups and committed offsets in some clusters with groups.

use std::collections::BTreeSet;

use trial_sim::scenario::operations::{DeleteGroup, DeleteOffsets};

use super::{SUBSCRIBE, UNSUBSCRIBE, step};
use crate::{
    scenario::{Scenario, file::AdminAction},
    search::fuzz::{
        dice::Dice,
        draw::Shape,
        typed::{members, random_admin},
    },
};

/// One in this many clusters with groups has such an operator.
const FORGOTTEN_ONE_IN: u64 = 8;

/// Adds the operator, if the seed says so. Kafka refuses to delete a group that has members, so all members leave
/// meanwhile, and return.
pub fn add(scenario: &mut Scenario, shape: &Shape, dice: &mut Dice) {
    if !dice.one_in(FORGOTTEN_ONE_IN) {
        return;
    }
    let leaves = dice.between(shape.begins + 500, shape.begins + 4_000);
    let returns = leaves + dice.one(&[200, 1_000, 3_000]);
    let mut groups = BTreeSet::new();
    for member in members(scenario) {
        groups.extend(member.group.clone());
        member.steps.extend([step(leaves, UNSUBSCRIBE), step(returns, SUBSCRIBE)]);
    }
    let mut ops = Vec::new();
    for group in groups {
        let partitions = vec![shape.partition(dice)];
        ops.push(AdminAction::DeleteOffsets(DeleteOffsets { group: group.clone(), partitions }));
        ops.push(AdminAction::DeleteGroup(DeleteGroup { group }));
    }
    scenario.workload.push(random_admin("janitor", dice.one(&[100, 300, 1_000]), ops));
}

#[cfg(test)]
mod tests {
    use trial_sim::nth_seed;

    use crate::{
        scenario::file::AdminAction,
        search::fuzz::draw::{DrawOptions, draw, is_sound},
    };

    #[test]
    fn only_clusters_with_groups_have_groups_deleted() {
        let deletes =
            |it: &AdminAction| matches!(it, AdminAction::DeleteGroup(_) | AdminAction::DeleteOffsets(_));
        let options = DrawOptions::default().with_area("groups");
        let drawn = (0..200).map(|index| draw(nth_seed(1, index), options));
        let deleted = drawn.filter(|it| it.admin_actions().any(deletes));
        let deleted = deleted.inspect(|it| assert!(is_sound(it), "{it:?}")).count();
        assert!((10..50).contains(&deleted), "{deleted} of 200");
    }
}
