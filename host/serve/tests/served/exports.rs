//! Every name that the crates exported at their root in the first release is still there.

#![allow(unused_imports, reason = "the test is that they are found")]

use trial::{
    Digest, Engine, Options, Run, Scenario, Signature, bucket, check, cli, clock, diff, digest, director,
    disk, engine, explain, fuzz, gate, history, latency, mirror, museum, names, network, nth_seed, panics,
    real, recording, report, run, scenario, shrink, simulate, trace, world, world_event,
};
use trial_host::World;
use trial_model::{
    admin, broker, client, config, consumer, controller, disk as model_disk, event, flat, group, log,
    machine, museum as model_museum, node, partition, producer, protocol, quorum, replicated, rng, time,
    units,
};
use trial_serve::{
    Act, Cluster, Ended, Ends, Half, Happened, Layout, Limits, LinkFault, LinkFaultKind, RunningNode, SERVED,
    StartError, Watch, command, console, metrics_address,
};
use trial_wire::{
    Asked, Book, Call, Endpoint, FetchSession, Listener, Names, Refused, SIZE_BYTES, between_nodes,
    read_request, read_response, supported, write_request, write_response,
};

/// The types that the functions above take or return are in these modules, also under their first names.
#[test]
fn first_names_stand_for_the_same_types() {
    let shutdown: client::Command = trial_model::command::NodeCommand::Shutdown;
    assert_eq!(shutdown, client::Command::Shutdown);
    let halt: machine::Halt = event::HaltReason::Shutdown;
    assert_eq!(halt, machine::Halt::Shutdown);
    let _: fn(node::Setup, node::Role) -> node::Node = node::Node::new;
    let (_hand, _orders): (command::Hand, command::Orders) = command::Hand::new();
}
