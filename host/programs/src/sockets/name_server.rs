//! The name server of the simulation. `/etc/hosts` has every name that there is, so the server denies all others.

/// The name that a DNS query asks for, and the answer that there is no such name. `None` if this is no query.
pub fn deny(query: &[u8]) -> Option<(String, Vec<u8>)> {
    const HEADER: usize = 12;
    let (mut labels, mut at) = (Vec::new(), HEADER);
    while let length @ 1.. = usize::from(*query.get(at)?) {
        labels.push(String::from_utf8_lossy(query.get(at + 1..=at + length)?));
        at += 1 + length;
    }
    // The question ends with its type and its class.
    let mut answer = query.get(..at + 5)?.to_vec();
    answer[2..HEADER].copy_from_slice(&[0x85, 0x83, 0, 1, 0, 0, 0, 0, 0, 0]);
    Some((labels.join("."), answer))
}
