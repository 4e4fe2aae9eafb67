//! Gives an internal topic a planned replica assignment, in the request by which a broker creates it. The controller would
//! draw one.

use std::collections::BTreeMap;

use trial_model::protocol::ApiKey;
use trial_wire::SIZE_BYTES;

/// The first version of CreateTopics with compact arrays.
const FLEXIBLE: i16 = 5;

fn put_length(out: &mut Vec<u8>, length: usize) {
    let mut rest = length + 1;
    while rest >= 0x80 {
        out.push(rest as u8 | 0x80);
        rest >>= 7;
    }
    out.push(rest as u8);
}

fn compact_string(text: &str) -> Vec<u8> {
    let mut out = Vec::new();
    put_length(&mut out, text.len());
    out.extend(text.bytes());
    out
}

/// Whether a request of a flexible version has the name of a topic. It may be in an envelope.
pub fn names_topic(frame: &[u8], topic: &str) -> bool {
    let name = compact_string(topic);
    frame.windows(name.len()).any(|it| it == name.as_slice())
}

/// The frame with the assignment. `None` unless it asks for one of these topics, in the size of its assignment.
pub fn with_assignment(frame: &[u8], assignments: &BTreeMap<String, Vec<Vec<u32>>>) -> Option<Vec<u8>> {
    let short = |at: usize| Some(i16::from_be_bytes(*frame.get(at..)?.first_chunk()?));
    if short(SIZE_BYTES)? != ApiKey::CreateTopics.code() || short(SIZE_BYTES + 2)? < FLEXIBLE {
        return None;
    }
    assignments.iter().find_map(|(topic, partitions)| {
        let mut asked = compact_string(topic);
        let name_bytes = asked.len();
        asked.extend((partitions.len() as u32).to_be_bytes());
        asked.extend((partitions.first()?.len() as u16).to_be_bytes());
        put_length(&mut asked, 0);
        let at = frame.windows(asked.len()).position(|it| it == asked.as_slice())?;
        // With an assignment, the number of partitions and the replication factor are -1.
        let mut out = frame[..at + name_bytes].to_vec();
        out.extend([0xff_u8; 6]);
        put_length(&mut out, partitions.len());
        for (index, replicas) in (0_u32..).zip(partitions) {
            out.extend(index.to_be_bytes());
            put_length(&mut out, replicas.len());
            out.extend(replicas.iter().flat_map(|it| it.to_be_bytes()));
            // No tagged fields.
            out.push(0);
        }
        out.extend_from_slice(&frame[at + asked.len()..]);
        let size = (out.len() - SIZE_BYTES) as u32;
        out[..SIZE_BYTES].copy_from_slice(&size.to_be_bytes());
        Some(out)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(topic: &[u8]) -> Vec<u8> {
        let head: &[u8] = &[0, 19, 0, 7, 0, 0, 0, 1, 0, 0, 0, 2, 2, b't'];
        let content = [head, topic, &[1, 0, 0, 0, 0, 9, 0, 0][..]].concat();
        [&(content.len() as u32).to_be_bytes()[..], &content[..]].concat()
    }

    #[test]
    fn only_a_topic_of_the_planned_size_gets_the_assignment() {
        let planned = BTreeMap::from([("t".to_string(), vec![vec![2, 1]])]);
        let placed = request(&[255, 255, 255, 255, 255, 255, 2, 0, 0, 0, 0, 3, 0, 0, 0, 2, 0, 0, 0, 1, 0]);
        assert_eq!(with_assignment(&request(&[0, 0, 0, 1, 0, 2, 1]), &planned), Some(placed));
        assert_eq!(with_assignment(&request(&[0, 0, 0, 1, 0, 3, 1]), &planned), None);
    }
}
