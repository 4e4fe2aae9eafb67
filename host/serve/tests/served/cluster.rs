//! A cluster on real sockets and files: it serves clients, keeps acknowledged records, and survives malformed input.

use std::time::Duration;

use crate::client::{Client, Tested, batch, brisk};
use trial_model::{
    protocol::produce::Acks,
    rng::Rng,
    units::{NodeId, Offset},
};
use trial_serve::{Cluster, Layout, Watch};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_records_survive_a_dead_leader_and_a_restart() -> Tested {
    let data = tempfile::tempdir()?;
    let layout = brisk(3, 3);
    let mut cluster = Cluster::start(layout.clone(), data.path(), Watch::default())?;
    cluster.ready().await?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 3).await?;
    assert_eq!(client.produce("orders", Acks::All, batch(&["a", "b"])).await?, Offset(0));
    assert_eq!(client.produce("orders", Acks::Leader, batch(&["c"])).await?, Offset(2));
    assert_eq!(client.produce("orders", Acks::All, batch(&["d"])).await?, Offset(3));
    assert_eq!(client.read_all("orders").await?, ["a", "b", "c", "d"]);

    let leader = client.leader_of("orders", 3).await?;
    assert!(cluster.kill(leader).await);
    assert_eq!(client.produce("orders", Acks::All, batch(&["e"])).await?, Offset(4));
    let second = client.leader("orders").await?;
    assert_ne!(second, leader);
    cluster.restart(leader)?;
    assert_eq!(client.read_all("orders").await?, ["a", "b", "c", "d", "e"]);
    assert!(cluster.shut_down().await, "every node shuts down cleanly");

    let cluster = Cluster::start(layout, data.path(), Watch::default())?;
    let mut client = Client::new(&cluster.bootstrap());
    assert_eq!(client.read_all("orders").await?, ["a", "b", "c", "d", "e"]);
    assert!(cluster.shut_down().await);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_malformed_frame_closes_only_its_own_connection() -> Tested {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let data = tempfile::tempdir()?;
    let cluster = Cluster::start(Layout::of(1, 1), data.path(), Watch::default())?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 1).await?;
    let malformed: [&[u8]; 6] = [
        // A size that is too large, and a negative one.
        &[0x7f, 0xff, 0xff, 0xff],
        &[0xff, 0xff, 0xff, 0xff],
        // A frame that is too short for a header.
        &[0, 0, 0, 2, 0, 3],
        // An API that only controllers support.
        &[0, 0, 0, 10, 0, 52, 0, 2, 0, 0, 0, 1, 0xff, 0xff],
        // A Metadata request whose list claims two billion topics.
        &[0, 0, 0, 14, 0, 3, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0x7f, 0xff, 0xff, 0xff],
        // HTTP.
        b"GET / HTTP/1.1\r\n\r\n",
    ];
    for bytes in malformed {
        let mut stream = tokio::net::TcpStream::connect(cluster.bootstrap()).await?;
        stream.write_all(bytes).await?;
        let mut answer = Vec::new();
        let read = tokio::time::timeout(Duration::from_secs(5), stream.read_to_end(&mut answer)).await?;
        // If the server closes the connection with unread bytes, the client may see a reset.
        assert!(read.is_err() || answer.is_empty(), "{bytes:?} is answered {answer:?}");
    }
    assert_eq!(client.produce("orders", Acks::All, batch(&["a"])).await?, Offset(0));
    assert!(cluster.shut_down().await);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn random_requests_do_no_harm() -> Tested {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let data = tempfile::tempdir()?;
    let cluster = Cluster::start(Layout::of(1, 1), data.path(), Watch::default())?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 1).await?;
    let mut rng = Rng::named(1, "hostile");
    for _ in 0..300 {
        // A valid header with random bytes after it.
        let key = u16::try_from(rng.next_u64() % 80)?;
        let version = u16::try_from(rng.next_u64() % 14)?;
        let mut frame = [key.to_be_bytes(), version.to_be_bytes()].concat();
        frame.extend([0, 0, 0, 1, 0xff, 0xff]);
        frame.extend(
            (0..rng.next_u64() % 100).map(|_| (rng.next_u64() % 256) as u8 & (rng.next_u64() % 256) as u8),
        );
        let mut stream = tokio::net::TcpStream::connect(cluster.bootstrap()).await?;
        stream.write_all(&u32::try_from(frame.len())?.to_be_bytes()).await?;
        stream.write_all(&frame).await?;
        // After this the server answers or closes the connection, except for a Fetch that waits for data.
        stream.shutdown().await?;
        let mut answer = Vec::new();
        let _ = tokio::time::timeout(Duration::from_millis(50), stream.read_to_end(&mut answer)).await;
    }
    assert_eq!(client.produce("orders", Acks::All, batch(&["a"])).await?, Offset(0));
    assert!(cluster.shut_down().await);
    Ok(())
}

/// As in Kafka (`ConnectionQuotas.waitForConnectionSlot`).
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_connection_beyond_max_connections_waits() -> Tested {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let data = tempfile::tempdir()?;
    let mut layout = Layout::of(1, 1);
    // The broker and the controller open four connections to the controller.
    layout.set("max.connections", "8")?;
    let cluster = Cluster::start(layout, data.path(), Watch::default())?;
    let connect = || tokio::net::TcpStream::connect(cluster.bootstrap());
    let mut connected = Vec::new();
    for _ in 0..8 {
        connected.push(connect().await?);
    }
    let mut ninth = connect().await?;
    // ApiVersions 0.
    ninth.write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff]).await?;
    let early = tokio::time::timeout(Duration::from_millis(300), ninth.read_u32()).await;
    assert!(early.is_err(), "the connection is open, and nothing reads its request: {early:?}");
    connected.pop();
    let size = tokio::time::timeout(Duration::from_secs(5), ninth.read_u32()).await??;
    assert!(size > 10, "the request is answered once another connection is closed");
    assert!(cluster.shut_down().await);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_cluster_has_ids_of_its_own_that_stay() -> Tested {
    let data = tempfile::tempdir()?;
    let id = || -> Tested<String> {
        let marks = std::fs::read_to_string(data.path().join("broker-1/trial.properties"))?;
        let id = marks.lines().find_map(|line| line.strip_prefix("cluster.id="));
        Ok(id.ok_or("the directory has the cluster's id")?.to_owned())
    };
    let cluster = Cluster::start(Layout::of(1, 1), data.path(), Watch::default())?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 1).await?;
    assert_eq!(client.produce("orders", Acks::All, batch(&["a"])).await?, Offset(0));
    let first = id()?;
    assert_eq!(first.len(), 22, "{first}");
    // People find the topic's files under Kafka's name.
    #[cfg(unix)]
    assert!(data.path().join("broker-1/orders-0/00000000000000000000.log").exists());
    assert!(cluster.shut_down().await);
    let cluster = Cluster::start(Layout::of(1, 1), data.path(), Watch::default())?;
    let mut client = Client::new(&cluster.bootstrap());
    assert_eq!(client.read_all("orders").await?, ["a"]);
    assert_eq!(id()?, first);
    assert!(cluster.shut_down().await);
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_clusters_do_not_share_ports_or_directories() -> Tested {
    let data = tempfile::tempdir()?;
    let cluster = Cluster::start(Layout::of(1, 1), data.path(), Watch::default())?;
    let port = cluster.bootstrap().rsplit(':').next().ok_or("a port")?.parse()?;
    let taken = Cluster::start(Layout { port, ..Layout::of(1, 1) }, data.path(), Watch::default());
    let taken = taken.err().ok_or("the port is taken")?.to_string();
    assert!(
        taken.ends_with("the port is in use by another process"),
        "the error must say that the port is in use: {taken}"
    );
    let used = Cluster::start(Layout::of(1, 1), data.path(), Watch::default());
    let used = used.err().ok_or("the directory is in use")?.to_string();
    assert!(
        used.ends_with("is in use by another process"),
        "the error must say that the port is in use: {used}"
    );
    assert_eq!(cluster.running().collect::<Vec<_>>(), [NodeId::broker(1), NodeId::controller(1)]);
    assert!(cluster.shut_down().await);
    Ok(())
}
