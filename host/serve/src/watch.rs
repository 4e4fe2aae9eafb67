//! Callbacks for observers: every event that a node emits, and the start, crash, pause and end of its process.

use std::{fmt, sync::Arc};

use trial_model::{
    event::{Event, HaltReason},
    machine::Input,
    units::NodeId,
};

use crate::net::refused_clients::RefusedClient;

/// How a node ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ended {
    /// It shut down cleanly.
    Shutdown,
    /// Its disk failed.
    DiskFailed,
    /// Its `kafka.version` does not know the cluster's `metadata.version`.
    TooOld,
    /// The controllers have forgotten metadata that it knows as committed.
    MetadataForgotten,
    /// It panicked because of a bug, and the log has the details. Also returned for a node that was killed with
    /// [`RunningNode::kill`](crate::RunningNode::kill).
    Broken,
}

impl Ended {
    /// The end of a node that has stopped for this reason, or without one.
    pub(crate) fn by(halt: Option<&HaltReason>) -> Ended {
        match halt {
            Some(HaltReason::Shutdown) => Ended::Shutdown,
            Some(HaltReason::DiskFailed) => Ended::DiskFailed,
            Some(HaltReason::UnknownMetadataVersion) => Ended::TooOld,
            Some(HaltReason::MetadataForgotten) => Ended::MetadataForgotten,
            _ => Ended::Broken,
        }
    }

    /// The end in words, without the node: `has stopped: no space left on the disk for ...`. `disk_failure` is the reason
    /// why the node's disk has failed.
    pub(crate) fn in_words(self, disk_failure: Option<&str>) -> String {
        match (self, disk_failure) {
            (Ended::Shutdown, _) => "has stopped".to_owned(),
            (Ended::DiskFailed, Some(why)) => format!("has stopped: {why}"),
            (Ended::DiskFailed, None) => "has stopped because its disk failed".to_owned(),
            (Ended::TooOld, _) => {
                "has stopped: its kafka.version does not know the metadata.version of the cluster".to_owned()
            }
            (Ended::MetadataForgotten, _) => {
                "has stopped: the controllers have forgotten committed metadata".to_owned()
            }
            (Ended::Broken, _) => "has crashed because of a bug in Trial; the log has the details".to_owned(),
        }
    }
}

/// A change of the state of a node's process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Happened {
    /// It started.
    Started,
    /// It was killed.
    Crashed,
    /// It ended without being killed.
    Ended(Ended),
    /// It was paused.
    Paused,
    /// It was resumed.
    Resumed,
}

type OnValue<T> = Option<Arc<dyn Fn(NodeId, T) + Send + Sync>>;
type OnRef<T> = Option<Arc<dyn Fn(NodeId, &T) + Send + Sync>>;
type OnEvents = Option<Arc<dyn Fn(NodeId, &[Event]) + Send + Sync>>;

/// Callbacks for what happens in a cluster. They are called on the threads that run the nodes, so they must not block.
#[derive(Clone, Default)]
pub struct Watch {
    events: OnRef<Event>,
    lives: OnValue<Happened>,
    given: OnRef<Input>,
    stepped: OnEvents,
    refused: OnRef<RefusedClient>,
    damaged: Option<Arc<dyn Fn(NodeId, &str) + Send + Sync>>,
}

impl Watch {
    /// Calls `tell` with every event of every node.
    pub fn new(tell: impl Fn(NodeId, &Event) + Send + Sync + 'static) -> Watch {
        Watch { events: Some(Arc::new(tell)), ..Watch::default() }
    }

    /// Also calls `tell` when a node starts, crashes, ends, is paused or resumed. The start is reported before the
    /// node's first step, and the end after its last. [`Cluster::shut_down`](crate::Cluster::shut_down) does not report
    /// the ends of its nodes.
    #[must_use]
    pub fn lives(self, tell: impl Fn(NodeId, Happened) + Send + Sync + 'static) -> Watch {
        Watch { lives: Some(Arc::new(tell)), ..self }
    }

    /// Also calls `given` with the input of every step, and `stepped` with the step's events if there are any.
    /// `stepped` is called before the step's effects are carried out, so no other node can have seen them yet.
    #[must_use]
    pub fn steps(
        self,
        given: impl Fn(NodeId, &Input) + Send + Sync + 'static,
        stepped: impl Fn(NodeId, &[Event]) + Send + Sync + 'static,
    ) -> Watch {
        Watch { given: Some(Arc::new(given)), stepped: Some(Arc::new(stepped)), ..self }
    }

    /// Also calls `tell` when a node disconnects a client because of what the client sent: once for each client id, or
    /// for each address if the client sent no id.
    #[must_use]
    pub fn refusals(self, tell: impl Fn(NodeId, &RefusedClient) + Send + Sync + 'static) -> Watch {
        Watch { refused: Some(Arc::new(tell)), ..self }
    }

    /// Also calls `tell` for each place where a node finds a log damaged when it starts. The text says what is lost, such
    /// as `cut orders-0 at offset 2,692: 112 bytes were damaged (incomplete batch)`.
    #[must_use]
    pub fn damage(self, tell: impl Fn(NodeId, &str) + Send + Sync + 'static) -> Watch {
        Watch { damaged: Some(Arc::new(tell)), ..self }
    }

    /// Calls `hear` with every event, before the other callbacks.
    #[must_use]
    pub(crate) fn first(self, hear: impl Fn(NodeId, &Event) + Send + Sync + 'static) -> Watch {
        let then = self.events.clone();
        let both = move |node: NodeId, event: &Event| {
            hear(node, event);
            if let Some(tell) = &then {
                tell(node, event);
            }
        };
        Watch { events: Some(Arc::new(both)), ..self }
    }

    pub(crate) fn damaged(&self, node: NodeId, what: &str) {
        if let Some(tell) = &self.damaged {
            tell(node, what);
        }
    }

    pub(crate) fn refused(&self, node: NodeId, client: &RefusedClient) {
        if let Some(tell) = &self.refused {
            tell(node, client);
        }
    }

    pub(crate) fn given(&self, node: NodeId, input: &Input) {
        if let Some(tell) = &self.given {
            tell(node, input);
        }
    }

    pub(crate) fn stepped(&self, node: NodeId, events: &[Event]) {
        if let Some(tell) = &self.stepped
            && !events.is_empty()
        {
            tell(node, events);
        }
    }

    pub(crate) fn event(&self, node: NodeId, event: &Event) {
        if let Some(tell) = &self.events {
            tell(node, event);
        }
    }

    pub(crate) fn happened(&self, node: NodeId, what: Happened) {
        if let Some(tell) = &self.lives {
            tell(node, what);
        }
    }
}

impl fmt::Debug for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch")
            .field("events", &self.events.is_some())
            .field("lives", &self.lives.is_some())
            .field("steps", &self.stepped.is_some())
            .field("refusals", &self.refused.is_some())
            .field("damage", &self.damaged.is_some())
            .finish()
    }
}
