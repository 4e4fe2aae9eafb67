//! `trial serve` as the cluster of a test: few brokers, its temporary directory, and its end.

use std::{
    fs,
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
    time::{Duration, Instant},
};

use serde_json::Value;

/// Starts a cluster of one controller whose temporary files are in a new directory. Returns the process, that directory
/// and the address of the first broker.
fn serve(name: &str, more: &[&str]) -> (Child, PathBuf, String) {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("serve").join(name);
    let _ = fs::remove_dir_all(&dir);
    fs::create_dir_all(&dir).expect("the test's directory can be created");
    let mut child = Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
        .args(
            "serve --listen 127.0.0.1:0 --format jsonl --end-with-stdin --set topology.controllers=1"
                .split(' '),
        )
        .args(["--set", "topology.broker_config[offsets.topic.num.partitions]=1"])
        .args(["--set", "topology.broker_config[transaction.state.log.num.partitions]=1"])
        .args(more)
        .current_dir(&dir)
        .env("TMPDIR", &dir)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("the program can be started");
    let mut line = String::new();
    // The pipe is closed afterwards, like that of a test which was killed.
    BufReader::new(child.stdout.take().expect("it is piped")).read_line(&mut line).expect("it can be read");
    let ready: Value = serde_json::from_str(&line).expect("the first line says that the cluster is ready");
    let address = ready["bootstrap"].as_str().and_then(|it| it.split(',').next()).expect("it has brokers");
    (child, dir, address.into())
}

/// Closes standard input, and returns what the program has written to standard error.
fn end(child: Child) -> String {
    let output = child.wait_with_output().expect("the program ends");
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    assert!(output.status.success(), "{said}");
    said
}

/// Whether FindCoordinator (version 1) names a broker within 20 s. The type of the key is 0 for a group and 1 for a
/// transactional id.
fn has_coordinator(address: &str, key_type: u8) -> bool {
    let (mut stream, began) = (TcpStream::connect(address).expect("the broker listens"), Instant::now());
    while began.elapsed() < Duration::from_secs(20) {
        let request = [0, 0, 0, 14, 0, 10, 0, 1, 0, 0, 0, 1, 0xff, 0xff, 0, 1, b'k', key_type];
        let mut size = [0; 4];
        stream.write_all(&request).and_then(|()| stream.read_exact(&mut size)).expect("the broker answers");
        let mut response = vec![0; u32::from_be_bytes(size) as usize];
        stream.read_exact(&mut response).expect("the response is whole");
        // The error follows the correlation id and the throttle time.
        if response[8..10] == [0, 0] {
            return true;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    false
}

fn entries(dir: &Path) -> usize {
    fs::read_dir(dir).expect("the directory can be read").count()
}

#[test]
fn few_brokers_have_coordinators_and_leave_nothing_behind() {
    for brokers in ["1", "2"] {
        let (child, dir, address) = serve(brokers, &["--set", &format!("topology.brokers={brokers}")]);
        assert_eq!(
            [0, 1].map(|key_type| has_coordinator(&address, key_type)),
            [true; 2],
            "{brokers} brokers"
        );
        assert_eq!(entries(&dir), 1);
        assert_eq!(end(child), "");
        assert_eq!(entries(&dir), 0);
    }
}

#[test]
fn the_users_replicas_and_directory_stay() {
    let replicas = "topology.broker_config[offsets.topic.replication.factor]=3";
    let (child, dir, _) = serve("own", &["--set", "topology.brokers=1", "--set", replicas, "--data", "mine"]);
    let said = end(child);
    assert!(said.contains("consumer groups and committed offsets will not work"), "{said}");
    assert!(!said.contains("transactions"), "{said}");
    assert!(dir.join("mine/broker-1/trial.properties").is_file());
}
