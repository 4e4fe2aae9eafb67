//! The example of `docs/guides/library.md`.

#![cfg(madsim)]

use trial_serve::{Layout, Watch, simulated::Cluster};

#[madsim::test]
async fn my_service_survives_a_dead_leader() {
    let cluster = Cluster::start(Layout::of(3, 3), [10, 92, 0, 1].into(), Watch::default());
    cluster.ready().await.unwrap();
    // ... start your service on a node of its own, with `cluster.bootstrap()` ...
    let leader = cluster.leader("orders", 0).await.unwrap();
    cluster.kill(leader);
    cluster.restart(leader);
}
