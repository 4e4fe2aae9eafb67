//! TCP between programs under faults: backpressure, keepalive and `TCP_USER_TIMEOUT`.

use serde_json::{Value, json};

use super::{assert_has, fault, folder};

const READS: &str = "1 while sysread $s, $_, 1e6; print qq(server: $!\\n)";
const SENDS: &str =
    "sleep 5; $n = syswrite $s, 'x' x 8e6; print qq(sent $n, blocked: ), 0 + (time - $^T > 15)";
const KEEPS_ALIVE: &str = "setsockopt $s, SOL_SOCKET, SO_KEEPALIVE, 1;
    setsockopt $s, IPPROTO_TCP, $_, 3 for TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT;
    print 'client: ', sysread($s, $_, 9) // $!";

/// Runs two Perl scripts that share the connection `$s`.
fn run(name: &str, server: &str, client: &str, faults: &[Value]) -> String {
    let perl = |name: &str, socket: &str, text: &str| {
        let text = format!("use IO::Socket::INET; use Socket ':all'; $| = 1; {socket}; {text}");
        json!({ "name": name, "run": ["perl", "-e", text] })
    };
    let programs = json!([
        perl("server", "$s = IO::Socket::INET->new(LocalPort => 7000, Listen => 1)->accept", server),
        perl("app", "sleep 1; $s = IO::Socket::INET->new('server:7000')", client),
    ]);
    folder(name, programs, json!({ "faults": faults, "phases": { "chaos": "60s", "settle": "10s" } }))
        .run(0, "")
}

fn partition() -> Value {
    fault("4s", json!({ "network_partition": { "sides": [["app"], ["server"]] } }), "20s")
}

fn pause() -> Value {
    fault("4s", json!({ "pause": { "node": "server" } }), "20s")
}

#[test]
fn a_sender_blocks_while_its_peer_takes_nothing() {
    assert_has(&run("tcp-flows", READS, SENDS, &[]), &["sent 8000000, blocked: 0"]);
    let blocked = ["sent 8000000, blocked: 1"];
    assert_has(&run("tcp-unread", &format!("sleep 20; {READS}"), SENDS, &[]), &blocked);
    assert_has(&run("tcp-paused", READS, SENDS, &[pause()]), &blocked);
    assert_has(&run("tcp-partition", READS, SENDS, &[partition()]), &blocked);
}

#[test]
fn keepalive_notices_a_network_partition_and_a_power_loss_but_no_pause() {
    let server = "sleep 30; syswrite $s, 'abc'";
    let power_loss = fault("4s", json!({ "crash": { "node": "server", "lose_unsynced": true } }), "1s");
    assert_has(&run("alive-paused", server, KEEPS_ALIVE, &[pause()]), &["client: 3"]);
    assert_has(
        &run("alive-partition", server, KEEPS_ALIVE, &[partition()]),
        &["client: Connection timed out"],
    );
    assert_has(
        &run("alive-power", server, KEEPS_ALIVE, &[power_loss]),
        &["client: Connection reset by peer"],
    );
}

#[test]
fn the_user_timeout_ends_a_connection_behind_a_network_partition() {
    let client = "setsockopt $s, IPPROTO_TCP, TCP_USER_TIMEOUT, 3000; sleep 5; syswrite $s, 'x';
        print 'client: ', sysread($s, $_, 9) // $!";
    assert_has(&run("user-timeout", READS, client, &[partition()]), &["client: Connection timed out"]);
}

#[test]
fn closing_with_unread_bytes_resets_the_peer() {
    let text = run("tcp-reset", &format!("syswrite $s, 'x'; {READS}"), "sleep 1; close $s", &[]);
    assert_has(&text, &["server: Connection reset by peer"]);
}
