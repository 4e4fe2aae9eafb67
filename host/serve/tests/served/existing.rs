//! A running cluster tells what it consists of, and other servers are told apart from it.

use std::{
    io::{Read, Write},
    net::TcpListener,
    thread,
    time::Duration,
};

use trial_model::{protocol::topics::NewTopic, units::NodeId};
use trial_serve::{
    Cluster, Ensemble, Layout, Watch,
    existing::{Addresses, ExistingCluster, ask},
};

type Tested = Result<(), Box<dyn std::error::Error>>;

fn addresses(text: &str) -> Addresses {
    text.parse().expect("these are addresses")
}

#[test]
fn a_running_cluster_is_described_and_stays_as_it_is() -> Tested {
    let data = tempfile::tempdir()?;
    let mut layout = Layout::of(3, 1);
    layout.set("min.insync.replicas", "2")?;
    layout
        .brokers
        .get_mut(&NodeId::broker(2))
        .ok_or("there are three")?
        .set("log.roll.ms", "5000")
        .map_err(|it| it.to_string())?;
    layout.topics = vec![NewTopic {
        name: "orders".into(),
        partitions: 0,
        replication_factor: 0,
        assignment: vec![
            vec![NodeId::broker(3), NodeId::broker(1)],
            vec![NodeId::broker(1), NodeId::broker(2)],
        ],
        config: vec![("retention.ms".into(), "1000".into())],
    }];
    let runtime = tokio::runtime::Runtime::new()?;
    let cluster = runtime.block_on(async {
        let cluster = Cluster::start(layout, data.path(), Watch::default())?;
        cluster.ready().await?;
        Ok::<_, trial_serve::StartError>(cluster)
    })?;
    let first: ExistingCluster = ask(&addresses(&cluster.bootstrap()))?;
    let nodes: Vec<(&str, bool, Option<&str>)> =
        first.nodes.iter().map(|it| (it.name.as_str(), it.is_broker, it.get("log.roll.ms"))).collect();
    assert_eq!(nodes, [("1", true, None), ("2", true, Some("5000")), ("3", true, None)]);
    let topic = &first.topics[0];
    assert_eq!((topic.name.as_str(), &topic.assignment), ("orders", &vec![vec![2, 0], vec![0, 1]]));
    let settings = first.settings()?;
    assert_eq!(settings.brokers.get("min.insync.replicas").map(String::as_str), Some("2"));
    assert_eq!(settings.topics[0].get("retention.ms").map(String::as_str), Some("1000"));
    assert_eq!((settings.topics[0].len(), first.notes.len()), (1, 0), "{first:?}");
    assert_eq!((first.voters, &first.zookeeper), (Some(1), &None));
    assert_eq!(settings.brokers.get("kafka.version").map(String::as_str), Some("4.3"));
    let behind_others = format!("SASL_SSL://127.0.0.1:1,{},{}", answering(&[])?, cluster.bootstrap());
    assert_eq!(ask(&addresses(&behind_others))?, first, "asking changes nothing");
    assert!(runtime.block_on(cluster.shut_down()));
    Ok(())
}

#[test]
fn a_running_cluster_on_zookeeper_is_not_taken_for_kraft() -> Tested {
    let data = tempfile::tempdir()?;
    let layout = Layout { zookeeper: Some(Ensemble::of(1)), ..Layout::of(1, 0) };
    let runtime = tokio::runtime::Runtime::new()?;
    let cluster = runtime.block_on(async {
        let cluster = Cluster::start(layout, data.path(), Watch::default())?;
        cluster.ready().await?;
        Ok::<_, trial_serve::StartError>(cluster)
    })?;
    let described = ask(&addresses(&cluster.bootstrap()))?;
    assert!(described.zookeeper.is_some(), "{described:?}");
    assert_eq!(described.settings()?.brokers.get("kafka.version"), None);
    assert!(runtime.block_on(cluster.shut_down()));
    Ok(())
}

/// Starts a server that answers each connection with these bytes, and closes it.
fn answering(bytes: &'static [u8]) -> std::io::Result<Addresses> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?.to_string();
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            let _ = stream.set_read_timeout(Some(Duration::from_secs(5)));
            let _ = stream.read(&mut [0; 1024]);
            let _ = stream.write_all(bytes);
        }
    });
    Ok(addresses(&address))
}

#[test]
fn what_is_no_broker_is_named() -> Tested {
    let cases: [(&[u8], &str); 4] = [
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "does not respond as Kafka does"),
        // The alert of a server that expects TLS.
        (&[0x15, 3, 3, 0, 2, 2, 80], "TLS or SASL needs --command-config"),
        (&[], "closes the connection"),
        (&[0, 0, 0, 5, 0, 0, 0, 0, 0], "cannot be read"),
    ];
    for (bytes, expected) in cases {
        let error = ask(&answering(bytes)?).expect_err("this is no broker");
        assert!(error.contains(expected) && error.starts_with("127.0.0.1:"), "{error}");
    }
    let closed = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
    let error = ask(&addresses(&closed.to_string())).expect_err("nobody listens there");
    assert!(error.contains("cannot be reached"), "{error}");
    Ok(())
}
