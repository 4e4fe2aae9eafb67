//! A table with a value for each node and partition.

use trial_model::units::{NodeId, TopicId, TopicPartition};

use super::Lookup;

/// A value for each partition that a node knows.
///
/// The values of one topic lie side by side, because a client learns of thousands of partitions at a time.
#[derive(Clone, Debug)]
pub struct PerNodePartition<V> {
    /// For each node and topic, the values by partition number.
    topics: Vec<Vec<Option<V>>>,
    /// The index in `topics` for each node and topic.
    places: Lookup<(NodeId, TopicId), u32>,
    /// The entry that was used last. The next one is often the same.
    last: ((NodeId, TopicId), u32),
}

impl<V> Default for PerNodePartition<V> {
    fn default() -> PerNodePartition<V> {
        PerNodePartition { topics: Vec::new(), places: Lookup::default(), last: Default::default() }
    }
}

impl<V> PerNodePartition<V> {
    /// The value for a node and a partition.
    pub fn get(&self, node: NodeId, of: TopicPartition) -> Option<&V> {
        let place = *self.places.get(&(node, of.topic))?;
        self.topics[place as usize].get(of.partition as usize)?.as_ref()
    }

    /// The place of the value for a node and a partition, to read or change it.
    pub fn entry(&mut self, node: NodeId, of: TopicPartition) -> &mut Option<V> {
        let key = (node, of.topic);
        if self.last.0 != key || self.topics.is_empty() {
            self.last = (key, self.place(key));
        }
        let topic = &mut self.topics[self.last.1 as usize];
        let at = of.partition as usize;
        if topic.len() <= at {
            topic.resize_with((at + 1).next_power_of_two(), || None);
        }
        &mut topic[at]
    }

    fn place(&mut self, key: (NodeId, TopicId)) -> u32 {
        *self.places.entry(key).or_insert_with(|| {
            self.topics.push(Vec::new());
            self.topics.len() as u32 - 1
        })
    }
}
