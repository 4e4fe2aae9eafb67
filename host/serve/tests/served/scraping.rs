//! Reads the metrics of a running cluster.

#![allow(dead_code, reason = "each test file uses a part of it")]

use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::client::Tested;

pub async fn get(address: SocketAddr, path: &str) -> Tested<(String, String)> {
    let mut stream = TcpStream::connect(address).await?;
    stream.write_all(format!("GET {path} HTTP/1.1\r\nHost: x\r\n\r\n").as_bytes()).await?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).await?;
    let (head, body) = answer.split_once("\r\n\r\n").ok_or("a head and a body")?;
    Ok((head.to_owned(), body.to_owned()))
}

/// All samples, by name and labels.
pub async fn scrape(address: SocketAddr) -> Tested<BTreeMap<String, f64>> {
    let (head, body) = get(address, "/metrics").await?;
    assert!(head.starts_with("HTTP/1.1 200 OK") && head.contains("text/plain; version=0.0.4"), "{head}");
    let mut samples = BTreeMap::new();
    for line in body.lines().filter(|line| !line.starts_with('#')) {
        let (name, value) = line.rsplit_once(' ').ok_or("a name and a value")?;
        assert!(samples.insert(name.to_owned(), value.parse()?).is_none(), "{name} occurs twice");
    }
    Ok(samples)
}

/// The sum of a metric over all nodes and labels.
pub fn sum(samples: &BTreeMap<String, f64>, name: &str) -> f64 {
    let named = |key: &&String| key.split('{').next() == Some(name);
    samples.keys().filter(named).filter_map(|key| samples.get(key)).sum()
}

pub async fn until(
    address: SocketAddr,
    what: &str,
    holds: impl Fn(&BTreeMap<String, f64>) -> bool,
) -> Tested {
    for _ in 0..600 {
        if holds(&scrape(address).await?) {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Err(format!("{what}: {:#?}", scrape(address).await?).into())
}
