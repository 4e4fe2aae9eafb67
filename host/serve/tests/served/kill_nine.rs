//! Nodes are killed while a client writes. Every acknowledged record must be read back exactly once and in order.
//!
//! Six processes run a cluster. An idempotent client writes with acks=all, and in each round one or two random
//! processes are killed with `kill -9`. `TRIAL_ROUNDS` sets the number of rounds (10). `TRIAL_SEED` repeats the choice
//! of processes.

use std::{
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};

use crate::client::{Client, Tested, free_ports, number, stamped};
use trial_model::{
    protocol::{Request, Response, produce::Acks, producer_ids::InitProducerIdRequest},
    record::batch::ProducerStamp,
    rng::Rng,
    units::{RecordCount, Sequence},
};

const NODES: [&str; 6] = ["broker-1", "broker-2", "broker-3", "controller-1", "controller-2", "controller-3"];

struct Processes<'a> {
    port: u16,
    data: &'a Path,
    running: Vec<Option<Child>>,
}

impl Processes<'_> {
    fn start(&mut self, nth: usize) -> Tested {
        let child = Command::new(env!("CARGO_BIN_EXE_trial-node"))
            .args(["--node", NODES[nth], "--listen", &format!("127.0.0.1:{}", self.port), "--data"])
            .arg(self.data)
            .args(["--set", "broker.session.timeout.ms=1000", "--set", "broker.heartbeat.interval.ms=100"])
            .args(["--set", "min.insync.replicas=2", "--set", "log.segment.bytes=4096"])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .spawn()?;
        self.running[nth] = Some(child);
        Ok(())
    }

    /// Kills the process with `kill -9`, and waits until it is gone.
    fn kill(&mut self, nth: usize) -> Tested {
        if let Some(mut child) = self.running[nth].take() {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }
}

impl Drop for Processes<'_> {
    fn drop(&mut self) {
        for child in self.running.iter_mut().flatten() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn everything_acknowledged_is_read_back_exactly_once() -> Tested {
    let rounds = number("TRIAL_ROUNDS", 10)?;
    let seed = number("TRIAL_SEED", u64::from(std::process::id()))?;
    println!("TRIAL_SEED={seed} TRIAL_ROUNDS={rounds}");
    let mut rng = Rng::named(seed, "kill-nine");
    let data = tempfile::tempdir()?;
    let port = free_ports(&mut rng, NODES.len())?;
    let running = NODES.iter().map(|_| None).collect();
    let mut processes = Processes { port, data: data.path(), running };
    for nth in 0..NODES.len() {
        processes.start(nth)?;
    }
    let bootstrap = format!("127.0.0.1:{port},127.0.0.1:{},127.0.0.1:{}", port + 1, port + 2);
    let mut client = Client::new(&bootstrap);
    client.create_topic("orders", 1, 3).await?;
    client.leader_of("orders", 3).await?;
    let init = Request::InitProducerId(InitProducerIdRequest { current: None, transactional: None });
    let Response::InitProducerId(identity) = client.ask_any_broker(&init).await? else {
        return Err("the response does not belong to InitProducerId".into());
    };
    let (id, epoch) = identity.result.map_err(|error| error.name())?;

    let mut base_sequence = Sequence(0);
    let mut sent: Vec<String> = Vec::new();
    for round in 0..rounds {
        let first = usize::try_from(rng.next_u64() % 6)?;
        let second = usize::try_from(rng.next_u64() % 6)?;
        for batch in 0..20u64 {
            match batch {
                4 => processes.kill(first)?,
                8 if rng.next_u64().is_multiple_of(2) => processes.kill(second)?,
                12 => {
                    tokio::time::sleep(Duration::from_millis(rng.next_u64() % 1_500)).await;
                    for nth in 0..NODES.len() {
                        if processes.running[nth].is_none() {
                            processes.start(nth)?;
                        }
                    }
                }
                _ => {}
            }
            // With two brokers down acks=all fails, and with two controllers down no leader is elected. The client
            // would wait for nodes that only this test can restart.
            if (8..12).contains(&batch) && processes.running.iter().filter(|it| it.is_none()).count() > 1 {
                continue;
            }
            let values: Vec<String> = (0..3).map(|n| format!("{round}/{batch}/{n}")).collect();
            let texts: Vec<&str> = values.iter().map(String::as_str).collect();
            let stamp = ProducerStamp { id, epoch, base_sequence };
            let at = client.produce("orders", Acks::All, stamped(&texts, Some(stamp))).await?;
            assert_eq!(at.0, sent.len() as u64, "round {round}: wrong offset in the acknowledgement");
            base_sequence = base_sequence.plus(RecordCount(3));
            sent.extend(values);
        }
    }
    let read = client.read_all("orders").await?;
    println!("{} records acknowledged, {} read back", sent.len(), read.len());
    assert!(read == sent, "the records differ: {} sent, {} read", sent.len(), read.len());
    Ok(())
}
