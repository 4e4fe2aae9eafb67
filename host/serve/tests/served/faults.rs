//! Faults on a cluster with real sockets: crashes, pauses, cuts and delays, by API and by typed command.

use std::{
    io::{BufRead, BufReader, Write},
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use crate::client::{Client, Tested, batch, brisk};
use trial_model::{
    protocol::produce::Acks,
    units::{NodeId, Offset},
};
use trial_serve::{Act, Cluster, Ends, Layout, LinkFault, LinkFaultKind, Watch};

/// Waits until a client reads exactly these records. A former leader answers with its old state until it learns of the
/// new one, so a client that asks it may read fewer records for a while.
async fn reads_exactly(client: &mut Client, all: &[&str]) -> Tested {
    let end = Instant::now() + Duration::from_secs(30);
    loop {
        let read = client.read_all("orders").await?;
        if read == all {
            return Ok(());
        }
        assert!(
            all.starts_with(&read.iter().map(String::as_str).collect::<Vec<_>>()),
            "the consumer reads other records than were sent: {read:?}"
        );
        assert!(Instant::now() < end, "still {read:?} after 30 s");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

fn clients() -> Ends {
    Ends { clients: true, ..Ends::default() }
}

async fn link(cluster: &mut Cluster, number: u64, from: Ends, to: Ends, kind: LinkFaultKind) -> Tested {
    cluster.act(Act::Begin(number, LinkFault { from, to, kind })).await?;
    Ok(())
}

/// Starts three brokers and a client, and writes "a" to the one partition of `orders`. Returns the partition's leader,
/// too.
async fn start_with_leader(data: &Path) -> Tested<(Cluster, Client, NodeId)> {
    let cluster = Cluster::start(brisk(3, 3), data, Watch::default())?;
    cluster.ready().await?;
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 3).await?;
    let first = client.leader_of("orders", 3).await?;
    client.produce("orders", Acks::All, batch(&["a"])).await?;
    Ok((cluster, client, first))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_is_cut_off_is_replaced_and_returns() -> Tested {
    let data = tempfile::tempdir()?;
    let (mut cluster, mut client, first) = start_with_leader(data.path()).await?;

    // The old leader is cut off from all nodes, but not from clients. It cannot know that another leader was elected.
    let others = || Ends::nodes(brisk(3, 3).nodes().filter(|node| *node != first));
    link(&mut cluster, 1, Ends::nodes([first]), others(), LinkFaultKind::Cut).await?;
    link(&mut cluster, 2, others(), Ends::nodes([first]), LinkFaultKind::Cut).await?;
    let led_by_another = async {
        loop {
            let mut others = Client::new(&without(&cluster, first));
            if others.leader("orders").await? != first {
                return Tested::Ok(());
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), led_by_another).await??;
    let mut others = Client::with_some_brokers(&cluster.bootstrap(), &without(&cluster, first));
    assert_eq!(others.produce("orders", Acks::All, batch(&["b"])).await?, Offset(1));

    assert_eq!(cluster.act(Act::Heal).await?, "all links work again");
    client.leader_of("orders", 3).await?;
    reads_exactly(&mut client, &["a", "b"]).await?;
    assert!(cluster.shut_down().await);
    Ok(())
}

/// The addresses of all brokers except one.
fn without(cluster: &Cluster, node: NodeId) -> String {
    let all = cluster.bootstrap();
    let others = all.split(',').zip(1..).filter(|(_, nth)| NodeId::broker(*nth) != node);
    others.map(|(address, _)| address).collect::<Vec<_>>().join(",")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_paused_leader_is_replaced_and_resumes() -> Tested {
    let data = tempfile::tempdir()?;
    let (mut cluster, mut client, first) = start_with_leader(data.path()).await?;
    cluster.act(Act::Pause(first)).await?;
    assert!(cluster.act(Act::Pause(first)).await.is_err(), "a paused broker cannot be paused again");
    let nth = usize::try_from(first.nth())? - 1;
    let address = cluster.bootstrap().split(',').nth(nth).ok_or("the leader has an address")?.to_owned();
    assert!(!answers_versions(&address).await?, "a paused broker answers nothing");
    assert_eq!(client.produce("orders", Acks::All, batch(&["b"])).await?, Offset(1));
    assert_ne!(client.leader("orders").await?, first);
    cluster.act(Act::Resume(first)).await?;
    assert!(answers_versions(&address).await?);
    client.leader_of("orders", 3).await?;
    reads_exactly(&mut client, &["a", "b"]).await?;
    assert!(cluster.shut_down().await);
    Ok(())
}

/// Whether the broker answers ApiVersions within half a second. The connection answers it; the
/// node takes no step.
async fn answers_versions(address: &str) -> Tested<bool> {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    let mut stream = tokio::net::TcpStream::connect(address).await?;
    stream.write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0xff, 0xff]).await?;
    let answer = tokio::time::timeout(Duration::from_millis(500), stream.read_u32()).await;
    Ok(matches!(answer, Ok(Ok(_))))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn links_to_clients_are_delayed_cut_and_closed() -> Tested {
    let data = tempfile::tempdir()?;
    let mut cluster = Cluster::start(Layout::of(1, 1), data.path(), Watch::default())?;
    cluster.ready().await?;
    let broker = || Ends::nodes([NodeId::broker(1)]);
    let mut client = Client::new(&cluster.bootstrap());
    client.create_topic("orders", 1, 1).await?;
    client.produce("orders", Acks::All, batch(&["a"])).await?;

    let late = Duration::from_millis(300);
    link(&mut cluster, 1, clients(), broker(), LinkFaultKind::Slow(late)).await?;
    let began = Instant::now();
    client.metadata("orders").await?;
    assert!(began.elapsed() >= late, "the response must be delayed: {:?}", began.elapsed());
    cluster.act(Act::End(1)).await?;

    // Requests and responses that are sent during a cut arrive after it.
    let here = Ends { addresses: vec![[127, 0, 0, 1].into()], ..Ends::default() };
    for (number, (from, to)) in [(clients(), broker()), (broker(), here)].into_iter().enumerate() {
        link(&mut cluster, 2, from, to, LinkFaultKind::Cut).await?;
        let value = number.to_string();
        let mut asking = Box::pin(client.produce("orders", Acks::All, batch(&[&value])));
        let early = tokio::time::timeout(Duration::from_millis(500), &mut asking).await;
        assert!(early.is_err(), "no message passes the cut");
        cluster.act(Act::Heal).await?;
        asking.await?;
    }
    assert_eq!(client.read_all("orders").await?, ["a", "0", "1"]);

    use tokio::io::AsyncReadExt;
    let mut stream = tokio::net::TcpStream::connect(cluster.bootstrap()).await?;
    // After a response to another client, the broker has surely accepted this connection, too.
    client.metadata("orders").await?;
    tokio::time::sleep(Duration::from_millis(100)).await;
    cluster.act(Act::Reset(broker(), clients())).await?;
    let closed = tokio::time::timeout(Duration::from_secs(5), stream.read(&mut [0])).await?;
    assert!(matches!(closed, Ok(0) | Err(_)), "the broker closes the connection: {closed:?}");
    assert!(cluster.shut_down().await);
    Ok(())
}

/// Starts `trial-node`, types `lines` into it, and returns its exit status and output.
fn run_typed(arguments: &[&str], lines: &str) -> Tested<(std::process::ExitStatus, String)> {
    let data = tempfile::tempdir()?;
    let mut child = Command::new(env!("CARGO_BIN_EXE_trial-node"))
        .args(arguments)
        .arg("--data")
        .arg(data.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()?;
    let mut output = BufReader::new(child.stdout.take().ok_or("standard output is piped")?);
    let mut all = String::new();
    // It reads commands after it has printed its first line.
    output.read_line(&mut all)?;
    let mut input = child.stdin.take().ok_or("standard input is piped")?;
    input.write_all(lines.as_bytes())?;
    input.flush()?;
    while output.read_line(&mut all)? > 0 {}
    drop(input);
    Ok((child.wait()?, all))
}

#[test]
fn a_cluster_takes_typed_commands() -> Tested {
    let lines =
        "crsh broker-1\ncrash broker-2\ncrash broker-2\npause controller-1\nstatus\nheal\n2\nstatus\nquit\n";
    let (status, said) =
        run_typed(&["--brokers", "2", "--controllers", "1", "--listen", "127.0.0.1:0"], lines)?;
    let wanted = [
        "there is no command `crsh`: did you mean `crash`?",
        "broker-2 crashed",
        "not done: broker-2 is not running",
        "controller-1 is paused",
        "down",
        "there were no link faults",
        "broker-2 started",
    ];
    let mut rest = said.as_str();
    for line in wanted {
        let at = rest.find(line).ok_or_else(|| format!("no `{line}` in {said}"))?;
        rest = &rest[at + line.len()..];
    }
    assert!(!rest.contains("down") && !rest.contains("paused"), "no node may be down or paused: {rest}");
    assert!(status.success(), "the cluster must exit successfully: {status}: {said}");
    Ok(())
}

#[test]
fn crash_kills_the_whole_process_of_a_single_node() -> Tested {
    use std::os::unix::process::ExitStatusExt;
    let port = std::net::TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
    let address = format!("127.0.0.1:{port}");
    let arguments = ["--brokers", "1", "--controllers", "1", "--listen", &address, "--node", "broker-1"];
    let (status, said) = run_typed(&arguments, "crash controller-1\ncrash broker-1\n")?;
    assert!(
        said.contains("not done: controller-1 runs in another process: give the command there"),
        "{said}"
    );
    assert_eq!(status.signal(), Some(9), "{status}");
    Ok(())
}
