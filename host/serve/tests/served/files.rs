//! What users of a served cluster read when files are damaged or a disk is full, and what they lose.

#![cfg(unix)]

use std::{
    fs,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    thread::JoinHandle,
    time::{Duration, Instant},
};

use crate::client::{Client, Tested, batch, brisk, free_ports};
use trial_model::{protocol::produce::Acks, rng::Rng, units::NodeId};
use trial_serve::{
    Act, Layout, Watch,
    command::{self, CommandContext, CommandError, OrderSender},
    console::Order,
};

/// A cluster that takes commands, as `trial serve` runs it.
struct Served {
    orders: OrderSender,
    said: Arc<Mutex<String>>,
    running: JoinHandle<Result<(), CommandError>>,
}

impl Served {
    fn start(layout: Layout, data: &Path) -> Served {
        let (orders, receiver) = OrderSender::new();
        let watch = orders.report(Watch::default());
        let (said, data) = (Arc::<Mutex<String>>::default(), data.to_owned());
        let heard = Arc::clone(&said);
        let running = std::thread::spawn(move || {
            let say = |text: &str| heard.lock().unwrap_or_else(PoisonError::into_inner).push_str(text);
            let context = CommandContext { watch, orders: receiver, say: &say, ending: &|| () };
            command::cluster(layout, &data, context, std::future::pending(), |_| say("ready\n"))
        });
        Served { orders, said, running }
    }

    fn said(&self) -> String {
        self.said.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Waits until the cluster has printed `text`.
    async fn until_said(&self, text: &str) -> Tested<String> {
        let start = Instant::now();
        while start.elapsed() < Duration::from_secs(60) && !self.running.is_finished() {
            if self.said().contains(text) {
                return Ok(self.said());
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        Err(format!("`{text}` must be printed, but the cluster printed:\n{}", self.said()).into())
    }

    fn quit(self) -> Result<(), CommandError> {
        self.orders.order(Order::Quit);
        self.running.join().expect("the cluster does not panic")
    }
}

/// A layout with fixed ports and small segments.
fn layout(seed: u64, brokers: u32, controllers: u32) -> Tested<Layout> {
    let port = free_ports(&mut Rng::named(seed, "ports"), (brokers + controllers) as usize)?;
    let mut layout = Layout { port, ..brisk(brokers, controllers) };
    layout.set("log.segment.bytes", "300")?;
    Ok(layout)
}

fn bootstrap(layout: &Layout) -> Tested<String> {
    let book = layout.book()?;
    let brokers = layout.brokers.keys().map(|id| format!("127.0.0.1:{}", book.endpoints[id].port));
    Ok(brokers.collect::<Vec<_>>().join(","))
}

/// The segment files of `orders-0` on a broker, oldest first.
fn segments(data: &Path, broker: &str) -> Tested<Vec<PathBuf>> {
    let files = fs::read_dir(data.join(broker).join("orders-0"))?.map(|entry| Ok(entry?.path()));
    let mut files: Vec<PathBuf> = files.collect::<std::io::Result<_>>()?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "log"));
    files.sort();
    Ok(files)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_damaged_segment_costs_its_damaged_records_and_the_user_reads_which() -> Tested {
    let (data, layout) = (tempfile::tempdir()?, layout(0xf11e, 1, 1)?);
    let values: Vec<String> = (0..30).map(|nth| format!("value {nth}")).collect();
    let served = Served::start(layout.clone(), data.path());
    served.until_said("ready").await?;
    let mut client = Client::new(&bootstrap(&layout)?);
    client.create_topic("orders", 1, 1).await?;
    for value in &values {
        client.produce("orders", Acks::All, batch(&[value])).await?;
    }
    served.quit()?;

    let files = segments(data.path(), "broker-1")?;
    assert!(files.len() > 3);
    let second = files[1].file_stem().and_then(|name| name.to_str()).ok_or("a segment has a name")?;
    let lost: usize = second.parse::<usize>()? - 1;
    let first = fs::OpenOptions::new().write(true).open(&files[0])?;
    first.set_len(first.metadata()?.len() - 1)?;
    let served = Served::start(layout.clone(), data.path());
    let said = served.until_said("ready").await?;
    let line = format!("broker-1 has lost offset {lost} of orders-0: ");
    assert!(said.contains(&line) && said.contains("bytes were damaged (incomplete batch)"), "{said}");
    let mut left = values.clone();
    left.remove(lost);
    assert_eq!(Client::new(&bootstrap(&layout)?).read_all("orders").await?, left);
    served.quit()?;

    // Damage at the very end is cut off.
    let last = segments(data.path(), "broker-1")?.pop().ok_or("there are segments")?;
    let last = fs::OpenOptions::new().write(true).open(last)?;
    last.set_len(last.metadata()?.len() - 1)?;
    let served = Served::start(layout.clone(), data.path());
    let said = served.until_said("ready").await?;
    assert!(said.contains("broker-1 truncated orders-0 at offset 29: "), "{said}");
    assert!(!said.contains("has lost"), "known damage is not reported again: {said}");
    served.quit()?;

    fs::remove_dir_all(data.path().join("broker-1"))?;
    let served = Served::start(layout.clone(), data.path());
    let said = served.until_said("ready").await?;
    assert!(said.contains("broker-1 starts without data in "), "{said}");
    assert!(!said.contains("controller-1"), "{said}");
    served.quit()?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_ends_its_own_broker_alone() -> Tested {
    let (data, layout) = (tempfile::tempdir()?, layout(0xf011, 3, 1)?);
    let served = Served::start(layout.clone(), data.path());
    served.until_said("ready").await?;
    let mut client = Client::new(&bootstrap(&layout)?);
    client.create_topic("orders", 1, 3).await?;
    client.produce("orders", Acks::All, batch(&["0"])).await?;
    // Every further segment of broker-3 lies on a full disk.
    let directory = data.path().join("broker-3/orders-0");
    let full: Vec<PathBuf> = (1..30).map(|base| directory.join(format!("{base:020}.log"))).collect();
    for file in &full {
        std::os::unix::fs::symlink("/dev/full", file)?;
    }
    for value in 1..20 {
        client.produce("orders", Acks::All, batch(&[&value.to_string()])).await?;
    }
    let said = served.until_said("restart broker-3").await?;
    let why = format!("broker-3 has stopped: no space left on the disk for {}", directory.display());
    assert!(said.contains(&why), "{said}");
    served.orders.order(Order::Status);
    served.until_said("down: no space left on the disk").await?;

    full.iter().try_for_each(fs::remove_file)?;
    served.orders.order(Order::Do(vec![Act::Restart(NodeId::broker(3))]));
    served.until_said("broker-3 started").await?;
    client.leader_of("orders", 3).await?;
    let values: Vec<String> = (0..20).map(|value| value.to_string()).collect();
    assert_eq!(client.read_all("orders").await?, values);
    served.quit()?;
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_cannot_read_its_files_ends_the_start_with_the_reason() -> Tested {
    let (data, layout) = (tempfile::tempdir()?, layout(0xbad, 1, 1)?);
    let served = Served::start(layout.clone(), data.path());
    served.until_said("ready").await?;
    served.quit()?;
    let state = data.path().join("controller-1/__cluster_metadata-0/quorum-state");
    fs::write(&state, "garbage")?;
    let served = Served::start(layout, data.path());
    let ended = served.running.join().expect("the cluster does not panic");
    let why = ended.expect_err("a node has ended").to_string();
    assert!(why.starts_with(&format!("controller-1 has stopped: {} is damaged", state.display())), "{why}");
    Ok(())
}
