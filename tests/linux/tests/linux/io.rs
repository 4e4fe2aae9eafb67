//! Pipes, sockets and epoll: random sequences, what the seed chooses, and connections with other machines.

use std::{collections::BTreeSet, os::unix::net::UnixListener};

use trial_linux::{Bench, SECOND};
use trial_programs::{Ending, Report, SocketId};

use crate::harness::{Scratch, bench, differences, inside, lines, natively};

#[test]
fn random_sequences_agree_with_linux() {
    let seeds = if std::env::var_os("TRIAL_LONG").is_some() { 300 } else { 20 };
    for seed in 1..=seeds {
        let arguments = ["run", &seed.to_string()];
        let linux = natively("io_sequences", &arguments);
        let text = differences(&linux, &inside("io_sequences", &arguments, seed));
        assert!(linux.len() > 400 && text.is_empty(), "seed {seed}\n{text}");
    }
}

fn outcomes(name: &str) -> Vec<String> {
    let all: BTreeSet<_> = (1..=20).map(|seed| inside("io_choices", &[name], seed).remove(0)).collect();
    all.into_iter().collect()
}

#[test]
fn the_seed_orders_events_and_picks_a_listener() {
    assert_eq!(outcomes("event_order").len(), 3);
    assert_eq!(outcomes("shared_port"), ["0 1", "1 0"]);
}

#[test]
fn an_edge_follows_each_short_read_and_write() {
    assert_eq!(inside("io_choices", &["short_transfers"], 1), ["1 1", "Code(0)"]);
}

fn results(lines: &[String]) -> Vec<&str> {
    lines.iter().filter_map(|line| Some(line.rsplit_once(" = ")?.1)).collect()
}

#[test]
fn a_blocked_read_keeps_its_socket_open() {
    assert_eq!(results(&inside("io_choices", &["close_during_read"], 1)), ["3", "0"]);
}

#[test]
fn a_real_unix_socket_is_out_of_reach() {
    let folder = Scratch::new();
    let listener = UnixListener::bind(folder.0.join("real")).unwrap();
    let mut bench =
        Bench::new(&folder.0, &[&crate::harness::program("io_choices")[..], "connect_to_path", "real"]);
    bench.start(1);
    let lines = lines(&bench.run_until(SECOND));
    assert!(matches!(results(&lines)[..], ["ECONNREFUSED" | "ENOENT" | "EACCES"]), "{lines:?}");
    listener.set_nonblocking(true).unwrap();
    assert!(listener.accept().is_err());
}

/// A program whose first connection is open. The test is its peer.
fn connected(arguments: &[&str]) -> (Bench, SocketId) {
    let mut bench = bench("io_choices", arguments);
    bench.start(1);
    loop {
        assert!(bench.step(SECOND));
        if let Some(Report::Connects(socket, to)) = bench.machine.take_reports().pop() {
            assert_eq!(to.to_string(), "127.0.0.1:9092");
            bench.machine.sockets.opened(socket);
            bench.machine.sockets.expect_acks(socket);
            return (bench, socket);
        }
    }
}

#[test]
fn an_ipv6_socket_reaches_the_broker_at_localhost() {
    for address in ["::1", "::ffff:127.0.0.1"] {
        assert_eq!(lines(&connected(&["dual_stack", address]).0.run_until(SECOND)), ["Code(0)"]);
    }
}

#[test]
fn a_sender_blocks_until_its_bytes_are_acknowledged() {
    let (mut bench, socket) = connected(&["sender", "0"]);
    let mut reports = bench.run_until(60 * SECOND);
    assert!(matches!(reports[..], [Report::Sent(..), Report::WantsAck(_, 80_000..100_000)]));
    while lines(&reports).is_empty() {
        let wanted = |it: &Report| if let Report::WantsAck(_, sent) = it { Some(*sent) } else { None };
        bench.machine.sockets.acknowledged(socket, reports.iter().find_map(wanted).unwrap());
        reports = bench.run_until(60 * SECOND);
    }
    assert_eq!(results(&lines(&reports)), ["1", "0"]);
}

#[test]
fn the_user_timeout_ends_a_connection_without_acknowledgements() {
    let (mut bench, socket) = connected(&["sender", "7000"]);
    let reports = bench.run_until(60 * SECOND);
    assert_eq!((results(&lines(&reports)), bench.now / SECOND), (vec!["0", "ETIMEDOUT"], 7));
    assert!(reports.contains(&Report::Resets(socket)));
}

#[test]
fn keepalive_counts_from_the_last_answer() {
    let (mut bench, socket) = connected(&["keepalive"]);
    assert_eq!(bench.run_until(8 * SECOND), [Report::KeepsAlive(socket), Report::KeepsAlive(socket)]);
    bench.machine.sockets.restart_keepalive(socket);
    let lines = lines(&bench.run_until(60 * SECOND));
    assert_eq!((results(&lines), bench.now / SECOND), (vec!["ETIMEDOUT"], 7 + 5 + 3 * 2));
}

#[test]
fn a_receiver_acknowledges_only_what_its_buffer_takes() {
    let (mut bench, socket) = connected(&["late_reader"]);
    bench.machine.sockets.receive(socket, &vec![0; 500_000]);
    assert_eq!(bench.machine.sockets.acknowledge(socket, 500_000), 131_072);
    bench.machine.sockets.end(socket, Ending::HalfClosed);
    assert_eq!(bench.run_until(9 * SECOND), []);
    let reports = bench.run_until(60 * SECOND);
    assert!(reports.contains(&Report::Acknowledges(socket, 500_000)));
    assert_eq!(results(&lines(&reports)), ["500000"]);
}
