//! The id of a cluster: random as Kafka's, and the same as long as its data stay.

use std::path::Path;

use trial_model::units::NodeId;
use trial_wire::{cluster_id_of, random_cluster_id};

use crate::{files::home, layout::Layout};

/// The id of a cluster whose nodes have their directories below `data`.
///
/// The nodes' directories keep the id, so a single one of them is enough to find it. A new cluster draws one. Nodes in
/// processes of their own cannot agree on a random id, so theirs follows from the cluster's name and address. `only` is
/// such a node.
pub(crate) fn find(layout: &Layout, data: &Path, only: Option<NodeId>) -> String {
    let own_first = only.into_iter().chain(layout.nodes());
    let known =
        own_first.filter_map(|node| home::cluster_id(&data.join(node.to_string()), &layout.owner_of_data()));
    known.into_iter().next().unwrap_or_else(|| match only {
        None => random_cluster_id(),
        Some(_) => cluster_id_of(&format!("{} {}:{}", layout.cluster, layout.host, layout.port)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::home::DataDirectory;

    #[test]
    fn a_cluster_keeps_its_id() -> Result<(), Box<dyn std::error::Error>> {
        let data = tempfile::tempdir()?;
        let layout = Layout::of(2, 1);
        let first = find(&layout, data.path(), None);
        assert_eq!(first.len(), 22, "{first}");
        assert_ne!(first, find(&layout, data.path(), None), "every new cluster has an id of its own");
        let node = NodeId::broker(2);
        DataDirectory::open(data.path().join(node.to_string()), &layout.cluster, &first, node)?;
        assert_eq!(find(&layout, data.path(), None), first);
        assert_eq!(find(&layout, data.path(), Some(NodeId::broker(1))), first);
        let other = Layout { cluster: "other".into(), ..layout.clone() };
        assert_ne!(find(&other, data.path(), None), first);
        // Processes of single nodes find the same id without any directory.
        let elsewhere = tempfile::tempdir()?;
        let [one, two] = [1, 2].map(|nth| find(&layout, elsewhere.path(), Some(NodeId::broker(nth))));
        assert_eq!(one, two);
        assert_ne!(one, find(&Layout { port: 7, ..layout }, elsewhere.path(), Some(NodeId::broker(1))));
        Ok(())
    }
}
