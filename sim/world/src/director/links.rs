//! Describes the links that a fault of the network hits.

use trial_model::units::{NodeId, NodeRole, NodeSet};
use trial_scenario::values::Selector;
use trial_trace::names::RunNames;

use super::view::ClusterView;

/// Names links by the nodes at their ends. Each text is appended to the name of a fault, such as `slow link`.
pub struct LinkWords<'a> {
    /// The current state of the cluster.
    pub view: &'a ClusterView,
    /// The names of nodes.
    pub names: &'a RunNames,
}

impl LinkWords<'_> {
    /// The sides of a cut: ` between broker-1 and broker-2 broker-3`. If the cut includes all nodes, the largest side is
    /// called `all others`. `selectors` are the sides as the scenario writes them, and `sides` the nodes that they select.
    pub fn of_cut(&self, selectors: &[Vec<Selector>], sides: &[NodeSet], one_way: bool) -> String {
        if let Some(why) = self.why_none(selectors, sides) {
            return why;
        }
        let sides = without_own_links(sides);
        let everybody = self.view.all().len();
        let largest = sides.iter().map(NodeSet::len).max().unwrap_or_default();
        let all = largest > 2 && sides.iter().map(NodeSet::len).sum::<usize>() == everybody;
        let others = sides.iter().rposition(|side| all && side.len() == largest);
        let named = sides
            .iter()
            .enumerate()
            .map(|(nth, side)| if others == Some(nth) { "all others".into() } else { self.side(side) });
        let (before, between) = if one_way { ("from", " to ") } else { ("between", " and ") };
        format!(" {before} {}", named.collect::<Vec<String>>().join(between))
    }

    /// The links from one set of nodes to another: ` broker-1 → broker-2 broker-3`.
    pub fn between(&self, selectors: &[Vec<Selector>; 2], ends: [&NodeSet; 2]) -> String {
        let ends = ends.map(NodeSet::clone);
        if let Some(why) = self.why_none(selectors, &ends) {
            return why;
        }
        let ends = without_own_links(&ends);
        let everybody = self.view.all().len() - self.view.absent.len();
        let is_rest = |side: &NodeSet| {
            side.len() > 2
                && side.len() + 1 == everybody
                && ends.iter().any(|it| it.len() == 1 && it.minus(side) == *it)
        };
        let named: Vec<String> = ends
            .iter()
            .map(|side| if is_rest(side) { "all others".into() } else { self.side(side) })
            .collect();
        format!(" {}", named.join(" → "))
    }

    /// Why a fault hits no link: a side has no node, or all sides are the same node. `None` if it hits a link.
    fn why_none(&self, selectors: &[Vec<Selector>], sides: &[NodeSet]) -> Option<String> {
        let joined = |one: &NodeSet, other: &NodeSet| {
            one.iter().any(|a| other.iter().any(|b| !self.view.combined.same_process(a, b)))
        };
        if sides.iter().enumerate().any(|(nth, one)| sides[..nth].iter().any(|other| joined(one, other))) {
            return None;
        }
        let written =
            |side: &Vec<Selector>| side.iter().map(ToString::to_string).collect::<Vec<_>>().join(" or ");
        Some(match sides.iter().position(NodeSet::is_empty) {
            Some(empty) => format!(": no effect, there is no {}", written(&selectors[empty])),
            None if sides.iter().any(|side| side.len() > 1 || *side != sides[0]) => {
                let all: Vec<String> = selectors.iter().map(written).collect();
                format!(": no effect, {} are one process", all.join(" and "))
            }
            None => {
                let all: Vec<String> = selectors.iter().map(written).collect();
                let many = if all.len() == 2 { "both" } else { "all" };
                format!(": no effect, {} are {many} {}", all.join(" and "), self.side(&sides[0]))
            }
        })
    }

    fn side(&self, nodes: &NodeSet) -> String {
        if nodes.is_empty() {
            return "no node".into();
        }
        let roles = [
            (NodeRole::Broker, "all brokers"),
            (NodeRole::Controller, "all controllers"),
            (NodeRole::Client, "all clients"),
        ];
        let mut names: Vec<String> = Vec::new();
        for (role, all) in roles {
            let members: Vec<NodeId> = nodes.iter().filter(|node| node.role() == role).collect();
            if members.len() > 2
                && members.len()
                    == self
                        .view
                        .of_role(role)
                        .filter(|it| nodes.contains(*it) || !self.view.absent.contains(*it))
                        .count()
            {
                names.push(all.into());
            } else {
                names.extend(members.into_iter().map(|node| self.names.node_name(node)));
            }
        }
        let more = if names.len() > 6 { format!(" and {} more", names.len() - 6) } else { String::new() };
        names.truncate(6);
        format!("{}{more}", names.join(" "))
    }
}

/// If one of two sides is a single node, removes this node from the other side: no link leads from a node to itself.
fn without_own_links(sides: &[NodeSet]) -> Vec<NodeSet> {
    match sides {
        [one, other] if one.len() == 1 => vec![one.clone(), other.minus(one)],
        [one, other] if other.len() == 1 => vec![one.minus(other), other.clone()],
        _ => sides.to_vec(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The description of a cut between the nodes that the selectors found.
    fn cut(sides: &[(&str, &[u32])]) -> String {
        let selectors: Vec<Vec<Selector>> =
            sides.iter().map(|(side, _)| vec![side.parse().expect("is a selector")]).collect();
        let found: Vec<NodeSet> =
            sides.iter().map(|(_, found)| found.iter().copied().map(NodeId::broker).collect()).collect();
        let view = ClusterView::of((1..=9).map(NodeId::broker));
        LinkWords { view: &view, names: &RunNames::default() }.of_cut(&selectors, &found, false)
    }

    #[test]
    fn a_link_joins_two_nodes() {
        assert_eq!(cut(&[("leader:a-0", &[1]), ("follower:a-0", &[2])]), " between broker-1 and broker-2");
        assert_eq!(cut(&[("leader:a-0", &[1]), ("isr:a-0", &[1, 2])]), " between broker-1 and broker-2");
        assert_eq!(
            cut(&[("isr:a-0", &[1, 2]), ("isr:b-0", &[2, 3])]),
            " between broker-1 broker-2 and broker-2 broker-3"
        );
    }

    #[test]
    fn a_fault_that_hits_no_link_says_why() {
        let same = cut(&[("leader:a-0", &[1]), ("coordinator:g", &[1])]);
        assert_eq!(same, ": no effect, leader:a-0 and coordinator:g are both broker-1");
        assert_eq!(cut(&[("leader:a-0", &[]), ("broker-1", &[1])]), ": no effect, there is no leader:a-0");
        assert_eq!(
            cut(&[("leader:a-0", &[]), ("broker-1", &[1]), ("broker-2", &[2])]),
            " between no node and broker-1 and broker-2"
        );
    }
}
