//! The examples of `docs/guides/library.md` that serve a cluster.

#![expect(unused_variables, reason = "the page leaves the client to its reader")]

use trial_serve::{Cluster, Layout, Watch};

#[tokio::test(flavor = "multi_thread")]
async fn my_client_survives_a_dead_broker() -> Result<(), Box<dyn std::error::Error>> {
    let data = tempfile::tempdir()?;
    let mut cluster = Cluster::start(Layout::of(3, 3), data.path(), Watch::default())?;
    cluster.ready().await?;
    let bootstrap = cluster.bootstrap(); // bootstrap.servers for your client
    // ... send records to `bootstrap` ...
    let broker = trial_model::units::NodeId::broker(1);
    cluster.kill(broker).await;
    cluster.restart(broker)?;
    cluster.shut_down().await;
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_can_be_made_to_fail() -> Result<(), Box<dyn std::error::Error>> {
    let data = tempfile::tempdir()?;
    let cluster = Cluster::start(Layout::of(1, 1), data.path(), Watch::default())?;
    cluster.ready().await?;
    use trial_model::protocol::{ApiKey, ErrorCode};
    use trial_serve::RequestFault;

    let rejected = RequestFault::new(ApiKey::Produce).error(ErrorCode::NotLeaderOrFollower);
    cluster.inject(rejected.times(3).topic("orders"))?;
    cluster.inject(RequestFault::new(ApiKey::Produce).close().after())?;
    let hits: Vec<u32> = cluster.request_faults().iter().map(|status| status.hits).collect();
    assert_eq!(hits, [0, 0]);
    assert!("TOPIC_AUTHORIZATION_FAILED".parse::<trial_serve::KafkaError>().is_ok());
    cluster.shut_down().await;
    Ok(())
}
