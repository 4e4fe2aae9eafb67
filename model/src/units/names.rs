//! The names of nodes and partitions. A trace has millions of them, so they are made without a formatter or a heap.

use super::{NodeId, NodeRole, TopicPartition};

/// Room for `topic#`, a dash and two numbers.
const LONGEST: usize = 48;

/// A name.
pub(super) struct Name {
    bytes: [u8; LONGEST],
    len: usize,
}

impl Name {
    #[inline]
    fn new(begin: &str) -> Name {
        Name { bytes: [0; LONGEST], len: 0 }.text(begin)
    }

    #[inline]
    fn text(mut self, text: &str) -> Name {
        self.bytes[self.len..self.len + text.len()].copy_from_slice(text.as_bytes());
        self.len += text.len();
        self
    }

    #[inline]
    fn number(mut self, mut number: u64) -> Name {
        let digits = number.checked_ilog10().map_or(1, |log| log as usize + 1);
        for digit in self.bytes[self.len..self.len + digits].iter_mut().rev() {
            *digit = b'0' + (number % 10) as u8;
            number /= 10;
        }
        self.len += digits;
        self
    }

    pub(super) fn as_str(&self) -> &str {
        str::from_utf8(&self.bytes[..self.len]).expect("a name is made of text and digits")
    }
}

impl NodeId {
    pub(super) fn name(self) -> Name {
        let role = match self.role() {
            NodeRole::Broker => Name::new("broker-"),
            NodeRole::Controller if self.is_zookeeper() => Name::new("zookeeper-"),
            NodeRole::Controller => Name::new("controller-"),
            NodeRole::Client => Name::new("client-"),
        };
        role.number(self.nth().into())
    }
}

impl TopicPartition {
    pub(super) fn name(self) -> Name {
        if self.is_metadata() {
            return Name::new("__cluster_metadata-0");
        }
        Name::new("topic#").number(self.topic.0).text("-").number(self.partition.into())
    }
}

#[cfg(test)]
mod tests {
    use alloc::{format, string::ToString};

    use crate::units::{TopicId, TopicPartition};

    #[test]
    fn numbers_of_any_length_fit() {
        for (topic, partition) in [(0, 0), (9, 10), (100, 99), (u64::MAX, u32::MAX)] {
            let name = TopicPartition::new(TopicId(topic), partition).to_string();
            assert_eq!(name, format!("topic#{topic}-{partition}"));
        }
    }
}
