//! The name server that a machine asks (RFC 1035). It has A and PTR records, and responds at once.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use crate::Host;

const HEADER: usize = 12;
/// Without EDNS. Further addresses are left out.
const LARGEST_RESPONSE: usize = 512;
const A: u8 = 1;
const PTR: u8 = 12;
const NOERROR: u8 = 0;
/// In seconds, as in Kubernetes.
const TTL: u8 = 5;

/// A machine's view of DNS. `/etc/hosts` comes first.
#[derive(Default)]
pub struct NameServer {
    /// The names that it knows.
    pub hosts: Vec<Host>,
    /// The faults that last, by the caller's numbers. They spare the machine's own names, which a container has in a file.
    pub faults: BTreeMap<u32, LookupFault>,
    /// The names of other machines that were asked for.
    pub asked: BTreeSet<String>,
    /// The faults that have met a lookup. The caller empties it.
    pub hits: BTreeSet<u32>,
}

/// Lets lookups fail.
pub struct LookupFault {
    /// Only those of this name.
    pub name: Option<String>,
    /// The response code. `None` is no response.
    pub rcode: Option<u8>,
}

pub struct Lookup {
    pub response: Option<Vec<u8>>,
    /// The name, if it is outside the simulation.
    pub unknown: Option<String>,
}

impl NameServer {
    /// The response code for a failure of the server.
    pub const SERVFAIL: u8 = 2;
    /// The response code for a name that does not exist.
    pub const NXDOMAIN: u8 = 3;

    /// Answers the machine with the address `own`. `None` if this is no query.
    pub(super) fn look_up(&mut self, query: &[u8], own: Ipv4Addr) -> Option<Lookup> {
        let (mut labels, mut at) = (Vec::new(), HEADER);
        while let length @ 1.. = usize::from(*query.get(at)?) {
            labels.push(String::from_utf8_lossy(query.get(at + 1..=at + length)?));
            at += 1 + length;
        }
        // The question ends with its type and its class.
        let (question, name) = (query.get(..at + 5)?, labels.join(".").to_ascii_lowercase());
        let is_asked = |it: &String| it.eq_ignore_ascii_case(&name);
        let reversed = name.strip_suffix(".in-addr.arpa").and_then(|it| it.parse::<Ipv4Addr>().ok());
        let address = reversed.map(|it| Ipv4Addr::from_bits(it.to_bits().swap_bytes()));
        let hosts = Vec::from_iter(
            self.hosts.iter().filter(|it| Some(it.address) == address || it.names.iter().any(is_asked)),
        );
        let is_own = hosts.iter().any(|it| it.address == own);
        self.asked.extend((!hosts.is_empty() && !is_own && address.is_none()).then(|| name.clone()));

        let fault = self.faults.iter().find(|it| !is_own && it.1.name.as_ref().is_none_or(is_asked));
        self.hits.extend(fault.map(|it| *it.0));
        let records: Vec<Vec<u8>> = match (&question[at + 1..at + 3], address, fault) {
            ([0, A], None, None) => hosts.iter().map(|it| record(A, &it.address.octets())).collect(),
            ([0, PTR], Some(_), None) => {
                hosts.iter().filter_map(|it| Some(record(PTR, &encoded(it.names.first()?)))).collect()
            }
            _ => Vec::new(),
        };
        let rcode =
            fault.map_or(Some(if hosts.is_empty() { Self::NXDOMAIN } else { NOERROR }), |it| it.1.rcode);
        // The C library asks for the names of addresses by itself.
        let unknown = (hosts.is_empty() && !name.ends_with(".arpa")).then(|| labels.join("."));
        Some(Lookup { response: rcode.map(|it| response(question, it, records)), unknown })
    }
}

fn response(question: &[u8], rcode: u8, records: Vec<Vec<u8>>) -> Vec<u8> {
    let (mut response, mut count) = (question.to_vec(), 0);
    for record in records {
        if response.len() + record.len() <= LARGEST_RESPONSE {
            response.extend(record);
            count += 1;
        }
    }
    response[2..HEADER].copy_from_slice(&[0x85, 0x80 | rcode, 0, 1, 0, count, 0, 0, 0, 0]);
    response
}

/// Its name points to that of the question.
fn record(kind: u8, data: &[u8]) -> Vec<u8> {
    [&[0xc0, HEADER as u8, 0, kind, 0, 1, 0, 0, 0, TTL, 0, data.len() as u8][..], data].concat()
}

fn encoded(name: &str) -> Vec<u8> {
    name.split('.').flat_map(|it| [it.len() as u8].into_iter().chain(it.bytes())).chain([0]).collect()
}
