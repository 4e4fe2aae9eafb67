//! The topics that have ever existed, with their names. Topics that replace each other share a name.

use trial_model::units::TopicId;

use super::Lookup;

/// Finds topics by id and by name.
#[derive(Clone, Debug, Default)]
pub struct TopicNames {
    topics: Lookup<TopicId, Topic>,
    /// The topics of each name, in the order in which they were created.
    by_name: Lookup<String, Vec<TopicId>>,
}

#[derive(Clone, Debug)]
struct Topic {
    name: String,
    deleted: bool,
}

impl TopicNames {
    /// A topic was created. False if it is known already.
    pub fn created(&mut self, topic: TopicId, name: &str) -> bool {
        if self.topics.contains_key(&topic) {
            return false;
        }
        self.topics.insert(topic, Topic { name: name.into(), deleted: false });
        self.by_name.entry(name.into()).or_default().push(topic);
        true
    }

    /// A topic was deleted.
    pub fn deleted(&mut self, topic: TopicId) {
        if let Some(topic) = self.topics.get_mut(&topic) {
            topic.deleted = true;
        }
    }

    /// The name of a topic.
    pub fn name(&self, topic: TopicId) -> Option<&str> {
        self.topics.get(&topic).map(|topic| topic.name.as_str())
    }

    /// The topic with this name, if there has only ever been one.
    pub fn only(&self, name: &str) -> Option<TopicId> {
        self.by_name.get(name).filter(|all| all.len() == 1).map(|all| all[0])
    }

    /// Whether a topic was deleted.
    pub fn is_deleted(&self, topic: TopicId) -> bool {
        self.topics.get(&topic).is_some_and(|topic| topic.deleted)
    }

    /// All topics that have or had the name of this one, also itself. Empty if its name is not known.
    pub fn namesakes(&self, topic: TopicId) -> &[TopicId] {
        self.name(topic).and_then(|name| self.by_name.get(name)).map_or(&[], Vec::as_slice)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_that_is_created_again_is_a_namesake_of_the_deleted_one() {
        let mut names = TopicNames::default();
        assert!(names.created(TopicId(3), "orders"));
        assert!(names.created(TopicId(5), "audit"));
        names.deleted(TopicId(3));
        assert!(names.created(TopicId(9), "orders"));
        assert!(!names.created(TopicId(9), "orders"));
        assert_eq!(names.namesakes(TopicId(9)), [TopicId(3), TopicId(9)]);
        assert_eq!(names.namesakes(TopicId(5)), [TopicId(5)]);
        assert_eq!(names.namesakes(TopicId(7)), []);
        assert_eq!([3, 5, 9, 7].map(|id| names.is_deleted(TopicId(id))), [true, false, false, false]);
        assert_eq!((names.name(TopicId(3)), names.name(TopicId(7))), (Some("orders"), None));
    }
}
