//! The names of nodes and partitions. A trace has millions of them, so they are made without a formatter or a heap.

use super::{NodeId, NodeRole, TopicPartition};

/// Room for `topic#`, a dash and two numbers.
const LONGEST: usize = 48;

/// A name.
pub(super) struct Name {
    bytes: [u8; LONGEST],
    start: usize,
}

impl Name {
    /// It is written from its end, so no digits need counting.
    const EMPTY: Name = Name { bytes: [0; LONGEST], start: LONGEST };

    #[inline]
    fn prepend<const N: usize>(&mut self, text: &[u8; N]) {
        self.start -= N;
        self.bytes[self.start..self.start + N].copy_from_slice(text);
    }

    #[inline]
    fn prepend_number(&mut self, mut number: u64) {
        loop {
            self.prepend(&[b'0' + (number % 10) as u8]);
            number /= 10;
            if number == 0 {
                return;
            }
        }
    }

    pub(super) fn as_str(&self) -> &str {
        str::from_utf8(&self.bytes[self.start..]).expect("a name is made of text and digits")
    }
}

impl NodeId {
    pub(super) fn name(self) -> Name {
        let mut name = Name::EMPTY;
        name.prepend_number(self.nth().into());
        match self.role() {
            NodeRole::Broker => name.prepend(b"broker-"),
            NodeRole::Controller if self.is_zookeeper() => name.prepend(b"zookeeper-"),
            NodeRole::Controller => name.prepend(b"controller-"),
            NodeRole::Client => name.prepend(b"client-"),
        }
        name
    }
}

impl TopicPartition {
    pub(super) fn name(self) -> Name {
        let mut name = Name::EMPTY;
        if self.is_metadata() {
            name.prepend(b"__cluster_metadata-0");
        } else {
            name.prepend_number(self.partition.into());
            name.prepend(b"-");
            name.prepend_number(self.topic.0);
            name.prepend(b"topic#");
        }
        name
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
