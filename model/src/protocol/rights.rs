//! Which rights a request needs. Each API's file declares them, with [`needs!`] or with `impl NeedsRights`.
//!
//! Kafka: the calls of `AuthHelper` in `KafkaApis` and `ControllerApis`.

use alloc::vec::Vec;

use super::{ErrorCode, Exchange, PartitionRef, TopicName, TopicRef, configs::ConfigOwner};
pub use crate::security::Rights;
use crate::{
    security::{Operation, Resource, ResourceType},
    units::{GroupId, ResourceName, TopicId, TransactionalId},
};

/// What becomes of a request.
#[derive(Debug)]
pub enum Verdict<R> {
    /// The server carries out what is left of it. These are the answers to the parts that were taken out, each with its
    /// place in the request, in order.
    Allowed(Vec<(usize, R)>),
    /// Nothing of it is carried out. This is the response.
    Refused(R),
}

impl<R> Verdict<R> {
    /// The whole request is carried out.
    pub const WHOLE: Verdict<R> = Verdict::Allowed(Vec::new());

    pub(super) fn map<T>(self, convert: impl Fn(R) -> T) -> Verdict<T> {
        match self {
            Verdict::Allowed(parts) => {
                Verdict::Allowed(parts.into_iter().map(|(at, it)| (at, convert(it))).collect())
            }
            Verdict::Refused(response) => Verdict::Refused(convert(response)),
        }
    }
}

/// Whether the receiver of a response has a right.
pub type Sees<'a> = &'a dyn Fn(Operation, &Resource) -> bool;

/// An API with the rights that it needs.
pub trait NeedsRights: Exchange {
    /// Takes out of a request what its sender may not do.
    fn authorize(request: &mut Self::Request, rights: &mut Rights<'_>) -> Verdict<Self::Response>;

    /// Puts the answer to a refused part into the response, at the place that the part had in the request.
    fn insert(_: &mut Self::Response, _at: usize, _refused: Self::Response) {}

    /// Removes from a response what its receiver may not see.
    fn conceal(_: &mut Self::Response, _: Sees<'_>) {}
}

impl Resource {
    /// A topic.
    pub fn topic(name: &TopicName) -> Resource {
        Resource { kind: ResourceType::Topic, name: ResourceName(name.0.clone()) }
    }

    /// A group.
    pub fn group(id: &GroupId) -> Resource {
        Resource { kind: ResourceType::Group, name: ResourceName(id.0.clone()) }
    }

    /// A transactional id.
    pub fn transactional_id(id: &TransactionalId) -> Resource {
        Resource { kind: ResourceType::TransactionalId, name: ResourceName(id.0.clone()) }
    }
}

/// Each method fails with the error that Kafka has for its kind of resource.
impl Rights<'_> {
    /// Needs a right on the cluster.
    pub fn cluster(&mut self, operation: Operation) -> Result<(), ErrorCode> {
        self.needs(operation, Resource::cluster())
    }

    /// Whether the sender has a right on the cluster, which saves it other rights.
    pub fn has_on_cluster(&self, operation: Operation) -> bool {
        self.has(operation, &Resource::cluster())
    }

    /// Needs a right on a topic, whether that exists or not.
    pub fn topic(&mut self, operation: Operation, name: &TopicName) -> Result<(), ErrorCode> {
        self.needs(operation, Resource::topic(name))
    }

    /// The same for a topic that may be given by its id. An unknown id fails with `UnknownTopicId`.
    pub fn topic_ref(&mut self, operation: Operation, topic: &TopicRef) -> Result<(), ErrorCode> {
        let image = self.image;
        match topic {
            TopicRef::Name(name) => self.topic(operation, name),
            TopicRef::Id(id) => {
                self.topic(operation, &image.topic(*id).ok_or(ErrorCode::UnknownTopicId)?.name)
            }
        }
    }

    /// Needs a right on the topic of a partition.
    pub fn partition(&mut self, operation: Operation, partition: &PartitionRef) -> Result<(), ErrorCode> {
        self.topic_ref(operation, &partition.topic)
    }

    /// Needs a right on a group.
    pub fn group(&mut self, operation: Operation, id: &GroupId) -> Result<(), ErrorCode> {
        self.needs(operation, Resource::group(id))
    }

    /// Needs a right on a transactional id.
    pub fn transactional_id(&mut self, operation: Operation, id: &TransactionalId) -> Result<(), ErrorCode> {
        self.needs(operation, Resource::transactional_id(id))
    }

    /// Needs a right on what has settings. Those of brokers belong to the cluster.
    pub fn owner(&mut self, operation: Operation, owner: &ConfigOwner) -> Result<(), ErrorCode> {
        match owner {
            ConfigOwner::Topic(name) => self.topic(operation, name),
            ConfigOwner::Group(id) => self.group(operation, id),
            ConfigOwner::Broker(_) | ConfigOwner::AllBrokers => self.cluster(operation),
        }
    }

    /// Whether the server knows a topic.
    pub fn knows(&self, name: &TopicName) -> bool {
        self.id_of(name).is_some()
    }

    /// The id of a topic, if the server knows it.
    pub fn id_of(&self, name: &TopicName) -> Option<TopicId> {
        self.image.topic_id(name)
    }

    /// Whether the broker creates a topic that a client asks about.
    pub fn creates_topics(&self) -> bool {
        self.creates_topics
    }
}

/// Takes the items that `check` refuses out of a request. Returns the answer to each of them, with its place.
pub fn take_refused<A: Exchange, T>(
    request: &mut A::Request,
    items: impl Fn(&mut A::Request) -> &mut Vec<T>,
    mut check: impl FnMut(&T) -> Result<(), ErrorCode>,
) -> Vec<(usize, A::Response)> {
    let errors: Vec<(usize, ErrorCode)> =
        items(request).iter().enumerate().filter_map(|(at, item)| Some((at, check(item).err()?))).collect();
    if errors.is_empty() {
        return Vec::new();
    }
    let (all, mut errors) = (core::mem::take(items(request)), errors.into_iter().peekable());
    let (mut alone, mut refused) = (request.clone(), Vec::new());
    for (at, item) in all.into_iter().enumerate() {
        let Some((_, error)) = errors.next_if(|(place, _)| *place == at) else {
            items(request).push(item);
            continue;
        };
        *items(&mut alone) = [item].into();
        refused.push((at, A::refused(&alone, error)));
    }
    refused
}

/// The verdict about a request from which these parts were taken. If nothing is left, the server is not asked.
pub fn verdict<A: NeedsRights>(refused: Vec<(usize, A::Response)>, is_empty: bool) -> Verdict<A::Response> {
    if !is_empty {
        return Verdict::Allowed(refused);
    }
    let mut parts = refused.into_iter();
    let Some((_, mut response)) = parts.next() else { return Verdict::WHOLE };
    parts.for_each(|(at, part)| A::insert(&mut response, at, part));
    Verdict::Refused(response)
}

/// Puts `refused` into `answers` at a place, or at the end if there are fewer.
pub fn insert_at<T>(answers: &mut Vec<T>, at: usize, refused: Vec<T>) {
    let at = at.min(answers.len());
    answers.splice(at..at, refused);
}

/// Declares the rights of an API. The names of all [`Operation`]s can be used in it.
///
/// - `whole`: an error refuses the whole request.
/// - `each ITEM in FIELD => FIELD`: an error refuses this item of a list. The second field has the answers.
/// - `conceal`: changes the response.
macro_rules! needs {
    ($api:ident: nothing) => {
        needs! { $api(_request, _rights) }
    };
    ($api:ident: $operation:ident on the cluster) => {
        needs! { $api(_request, rights) whole rights.cluster($operation); }
    };
    (
        $api:ident($request:ident, $rights:ident)
        $(whole $whole:expr;)*
        $(each $item:pat in $asked:ident => $answered:ident: $each:expr;)?
        $(conceal($response:ident, $sees:ident) $conceal:expr;)?
    ) => {
        #[allow(unused_imports, unreachable_code, reason = "few APIs have all parts")]
        impl $crate::protocol::rights::NeedsRights for super::$api {
            fn authorize(
                $request: &mut Self::Request,
                $rights: &mut $crate::protocol::rights::Rights<'_>,
            ) -> $crate::protocol::rights::Verdict<Self::Response> {
                use $crate::{protocol::rights::*, security::{Operation::*, Resource}};
                $(if let Err(error) = $whole {
                    return Verdict::Refused(<Self as super::Exchange>::refused($request, error));
                })*
                $(
                    let refused = take_refused::<Self, _>($request, |it| &mut it.$asked, |$item| $each);
                    return verdict::<Self>(refused, $request.$asked.is_empty());
                )?
                Verdict::WHOLE
            }

            $(fn insert(response: &mut Self::Response, at: usize, refused: Self::Response) {
                $crate::protocol::rights::insert_at(&mut response.$answered, at, refused.$answered);
            })?

            $(fn conceal($response: &mut Self::Response, $sees: $crate::protocol::rights::Sees<'_>) {
                use $crate::security::{Operation::*, Resource};
                $conceal
            })?
        }
    };
}

pub(crate) use needs;
