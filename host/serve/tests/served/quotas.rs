//! Quotas on real sockets: a client above one is told to wait, its connection is muted, and quotas survive a restart.

use crate::client::{Client, Tested, batch, brisk};
use tokio::time::Instant;
use trial_model::protocol::{
    PartitionRef, Request, Response,
    produce::{Acks, PartitionProduce, ProduceRequest},
    quotas::{AlterClientQuotasRequest, DescribeClientQuotasRequest, EntityName, QuotaEntity, QuotaKind},
};
use trial_serve::{Act, Cluster, Watch};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_quota_mutes_a_connection_and_survives_a_restart() -> Tested {
    let data = tempfile::tempdir()?;
    let mut cluster = Cluster::start(brisk(1, 1), data.path(), Watch::default())?;
    cluster.ready().await?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 1).await?;
    client.produce("orders", Acks::All, batch(&["first"])).await?;
    let entity = QuotaEntity { user: Some(EntityName::Named("ANONYMOUS".into())), client_id: None };
    let entries = vec![(entity.clone(), vec![(QuotaKind::ProducerByteRate, Some(1_000))])];
    cluster.act(Act::AlterQuotas(AlterClientQuotasRequest { entries, validate_only: false })).await?;

    let (partition, batch) = (PartitionRef::named("orders".into(), 0), batch(&[&"x".repeat(11_000)]));
    let partitions = vec![PartitionProduce { partition, batch }];
    let large = ProduceRequest {
        acks: Acks::Leader,
        timeout: std::time::Duration::from_secs(30),
        partitions,
        transaction: None,
    };
    let (large, began) = (Request::Produce(large), Instant::now());
    let (wait, _) = client.ask(&cluster.bootstrap(), &large).await?.without_throttle();
    assert!((1_000..1_300).contains(&wait.as_millis()), "11 s of the quota are one too many: {wait:?}");
    let list = Request::DescribeClientQuotas(DescribeClientQuotasRequest {
        user: None,
        client_id: None,
        strict: false,
    });
    let before = client.ask(&cluster.bootstrap(), &list).await?;
    assert!(began.elapsed() >= wait, "the next request of the connection is not served earlier");
    assert!(
        matches!(&before, Response::DescribeClientQuotas(it) if it.entries == Ok(vec![(entity, vec![(QuotaKind::ProducerByteRate, 1_000)])]))
    );
    assert!(cluster.shut_down().await);

    let cluster = Cluster::start(brisk(1, 1), data.path(), Watch::default())?;
    cluster.ready().await?;
    assert_eq!(Client::new(&cluster.bootstrap()).ask(&cluster.bootstrap(), &list).await?, before);
    assert!(cluster.shut_down().await);
    Ok(())
}
