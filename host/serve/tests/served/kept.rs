//! Data directories can be opened again: those of earlier releases, and those that an operator has changed.
//!
//! `kept/format-1.tar.gz` was written by commit f28eb1f, `kept/format-2.tar.gz` by commit b553d87, and
//! `kept/format-6.tar.gz` by commit 6ea203b. They hold a controller, three brokers, the topic `orders` with two
//! small partitions, and the committed offsets of the group `readers`.
//!
//! `kept/format-8.tar.gz` was written by commit 730cd48. It holds a broker and a server of ZooKeeper, with a znode whose
//! path and access control list are refused in a new request.

use std::{path::Path, process::Command, time::Duration};

use crate::client::{Client, Tested, batch, brisk};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};
use trial_model::{
    protocol::{
        ErrorCode, NamedPartition, Request, Response,
        api::alter_replica_log_dirs::AlterReplicaLogDirsRequest,
        log_dirs::DescribeLogDirsRequest,
        offsets::{GroupOffsetFetch, OffsetFetchRequest},
        produce::Acks,
        quorum::{AddRaftVoterRequest, DescribeQuorumRequest, RemoveRaftVoterRequest},
    },
    units::{DirectoryId, NodeId, Offset, TopicId},
};
use trial_serve::{Cluster, Ensemble, Layout, Watch};

/// The number of records in the first partition.
const RECORDS: u64 = 202;

/// The committed offsets of the group, by partition.
async fn committed(client: &mut Client, brokers: &str) -> Tested<Vec<(u32, Offset)>> {
    let group = GroupOffsetFetch { group: "readers".into(), member: None, epoch: -1, partitions: None };
    let request = Request::OffsetFetch(OffsetFetchRequest { groups: vec![group], require_stable: false });
    let started = tokio::time::Instant::now();
    loop {
        for broker in brokers.split(',') {
            if let Response::OffsetFetch(response) = client.ask(broker, &request).await?
                && let [group] = response.groups.as_slice()
                && group.error.is_none()
            {
                let committed = group.partitions.iter().filter_map(|(partition, told)| {
                    Some((partition.partition, told.as_ref().ok()?.as_ref()?.offset))
                });
                return Ok(committed.collect());
            }
        }
        if started.elapsed() > Duration::from_secs(30) {
            return Err("no broker knows the group".into());
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn unpacked(format: u32) -> Tested<tempfile::TempDir> {
    let data = tempfile::tempdir()?;
    let archive = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/kept/format-{format}.tar.gz"));
    let unpacked = Command::new("tar").arg("-xzf").arg(archive).arg("-C").arg(data.path()).status()?;
    assert!(unpacked.success());
    Ok(data)
}

/// Opens an archive. Its cluster has this name and this id.
async fn open(format: u32, name: &str, id: &str, orders: TopicId) -> Tested {
    let data = unpacked(format)?;
    let mut layout = brisk(3, 1);
    layout.cluster = name.into();
    // The number of partitions of __consumer_offsets is in the metadata log, so it needs no setting here.
    let cluster = Cluster::start(layout, data.path(), Watch::default())?;
    cluster.ready().await?;
    let mut client = Client::new(&cluster.bootstrap());
    let values = client.read_all("orders").await?;
    assert_eq!(values.len() as u64, RECORDS, "{values:?}");
    assert_eq!(committed(&mut client, &cluster.bootstrap()).await?, [(0, Offset(RECORDS)), (1, Offset(1))]);
    // New records continue the old log.
    assert_eq!(client.produce("orders", Acks::All, batch(&["next"])).await?, Offset(RECORDS));
    // Clients know the cluster and its topics by their ids. New clusters have random ones.
    assert_eq!(client.metadata("orders").await?.topics[0].id, Some(orders));
    let marks = std::fs::read_to_string(data.path().join("broker-1/trial.properties"))?;
    assert!(marks.contains(&format!("\ncluster.id={id}\n")), "{marks}");
    assert!(cluster.shut_down().await, "every node shuts down cleanly");
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_format_1_can_be_opened() -> Tested {
    open(1, "kept-data", "kept-data", TopicId(7)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_format_2_can_be_opened() -> Tested {
    open(2, "kept-data", "kept-data", TopicId(7)).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_directory_of_format_6_can_be_opened() -> Tested {
    open(6, "trial", "2xpUcXSJRSyV4emqJY0cDw", TopicId(19)).await
}

/// Sends a frame to ZooKeeper, and returns the answer.
async fn exchange(stream: &mut TcpStream, parts: &[&[u8]]) -> Tested<Vec<u8>> {
    let frame = parts.concat();
    stream.write_u32(u32::try_from(frame.len())?).await?;
    stream.write_all(&frame).await?;
    let mut answer = vec![0; stream.read_u32().await? as usize];
    stream.read_exact(&mut answer).await?;
    Ok(answer)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn zookeeper_of_format_8_keeps_what_it_has_accepted() -> Tested {
    let data = unpacked(8)?;
    let layout = Layout { zookeeper: Some(Ensemble::of(1)), ..Layout::of(1, 0) };
    let cluster = Cluster::start(layout, data.path(), Watch::default())?;
    cluster.ready().await?;
    let mut stream = TcpStream::connect(cluster.zookeeper_connect()).await?;
    exchange(&mut stream, &[&[0; 12], &9_000_u32.to_be_bytes(), &[0; 12]]).await?;
    let (get_data, path) = ([0, 0, 0, 1, 0, 0, 0, 4, 0, 0, 0, 5], "/😀".as_bytes());
    let answer = exchange(&mut stream, &[&get_data, path, &[0]]).await?;
    // After the xid and the zxid come the error and the data.
    assert_eq!(answer.get(12..24), Some(&b"\0\0\0\0\0\0\0\x04kept"[..]), "{answer:?}");
    assert!(cluster.shut_down().await, "every node shuts down cleanly");
    Ok(())
}

/// Repeats a request until `is_done` accepts the response.
async fn ask_until(client: &mut Client, request: Request, is_done: impl Fn(&Response) -> bool) -> Tested {
    let started = tokio::time::Instant::now();
    loop {
        let response = client.ask_any_broker(&request).await?;
        if is_done(&response) {
            return Ok(());
        }
        if started.elapsed() > Duration::from_secs(30) {
            return Err(format!("{request:?} still gets {response:?}").into());
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Waits until these controllers are the voters.
async fn has_voters(client: &mut Client, controllers: &[u32]) -> Tested {
    ask_until(client, Request::DescribeQuorum(DescribeQuorumRequest {}), |response| {
        matches!(response, Response::DescribeQuorum(it)
            if it.voters.iter().map(|(voter, _)| voter.nth()).eq(controllers.iter().copied()))
    })
    .await
}

/// Waits until the broker has one log, in this directory.
async fn has_log_in(client: &mut Client, directory: &str) -> Tested {
    ask_until(client, Request::DescribeLogDirs(DescribeLogDirsRequest { partitions: None }), |response| {
        let Response::DescribeLogDirs(response) = response else { return false };
        let logs = response
            .dirs
            .iter()
            .flat_map(|dir| dir.logs.iter().flatten().map(|log| (dir.name.as_deref(), log.is_future)));
        logs.eq([(Some(directory), false)])
    })
    .await
}

/// Moves the log of `orders` to `/b`, and replaces the first controller by the second and the third.
async fn maintain(client: &mut Client) -> Tested {
    for directory in ["/a", "/b"] {
        let partitions =
            vec![(NamedPartition { topic: "orders".into(), partition: 0 }, Some(directory.into()))];
        let request = Request::AlterReplicaLogDirs(AlterReplicaLogDirsRequest { partitions });
        ask_until(
            client,
            request,
            |it| matches!(it, Response::AlterReplicaLogDirs(it) if it.partitions[0].1.is_ok()),
        )
        .await?;
        has_log_in(client, directory).await?;
    }
    has_voters(client, &[1]).await?;
    for voter in [2, 3].map(NodeId::controller) {
        let (directory, timeout) = (DirectoryId::of(voter, 0), Duration::from_secs(2));
        let request = AddRaftVoterRequest { voter, directory, timeout, ack_when_committed: true };
        // A request that times out may still count, so it is repeated until there is nothing left to do.
        ask_until(
            client,
            Request::AddRaftVoter(request),
            |it| matches!(it, Response::AddRaftVoter(it) if it.error == Some(ErrorCode::DuplicateVoter)),
        )
        .await?;
    }
    let voter = NodeId::controller(1);
    let request = RemoveRaftVoterRequest { voter, directory: DirectoryId::of(voter, 0) };
    ask_until(
        client,
        Request::RemoveRaftVoter(request),
        |it| matches!(it, Response::RemoveRaftVoter(it) if it.error == Some(ErrorCode::VoterNotFound)),
    )
    .await?;
    has_voters(client, &[2, 3]).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_moved_log_and_changed_voters_stay_after_a_restart() -> Tested {
    let data = tempfile::tempdir()?;
    let mut layout = brisk(1, 3);
    layout.set("log.dirs", "/a,/b")?;
    layout.set("controller.quorum.initial.controllers", "1")?;
    let cluster = Cluster::start(layout.clone(), data.path(), Watch::default())?;
    cluster.ready().await?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 1).await?;
    client.produce("orders", Acks::All, batch(&["before"])).await?;
    maintain(&mut client).await?;
    client.produce("orders", Acks::All, batch(&["after"])).await?;
    assert!(cluster.shut_down().await, "every node shuts down cleanly");

    let mut cluster = Cluster::start(layout, data.path(), Watch::default())?;
    // The settings still name it as the only voter.
    assert!(cluster.kill(NodeId::controller(1)).await);
    let mut client = Client::new(&cluster.bootstrap());
    has_voters(&mut client, &[2, 3]).await?;
    assert_eq!(client.produce("orders", Acks::All, batch(&["next"])).await?, Offset(2));
    assert_eq!(client.read_all("orders").await?, ["before", "after", "next"]);
    has_log_in(&mut client, "/b").await?;
    let has_files = |path: &str| data.path().join(path).join("00000000000000000000.log").exists();
    assert_eq!([has_files("broker-1/orders-0"), has_files("broker-1/disk-2/orders-0")], [false, true]);
    assert!(cluster.shut_down().await, "every node shuts down cleanly");
    Ok(())
}
