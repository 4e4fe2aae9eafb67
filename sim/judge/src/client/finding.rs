//! What a program's Kafka client did wrong, with the evidence.

use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::NamedPartition,
    time::Instant,
    units::{NodeId, Offset},
};

use crate::{
    findings::Finding,
    found::{Label, Violation},
};

/// A wrong behaviour of a program that its requests show. Times are simulated nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientFinding {
    /// The requirement that makes it a failure, such as `no_stalls`.
    pub requirement: String,
    /// The program's node.
    pub node: NodeId,
    /// The name of that node.
    pub program: String,
    /// The decisive moment: that of the wrong request, or the last sign of life before a silence.
    pub at: u64,
    /// If the program hangs or loops: a moment at which it does. Its stacks then show where.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stuck_at: Option<u64>,
    /// The number of the decisive request, as `nth` in `program.request`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<u64>,
    /// The number of its event in the trace, for `replay --at`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<usize>,
    /// The partition, such as `orders-0`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partition: Option<String>,
    /// The first record that is affected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offset: Option<u64>,
    /// Whether a correct client can look the same. Then only `no_client_findings` makes it a failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uncertain: bool,
    /// What it did, in one line that begins with its name.
    pub headline: String,
    /// Times, requests and offsets, as pairs of a label and a text.
    pub evidence: Vec<(String, String)>,
}

impl ClientFinding {
    pub(super) fn line(mut self, label: Label, text: impl Into<Option<String>>) -> ClientFinding {
        self.evidence.extend(text.into().map(|text| (label.text().into(), text)));
        self
    }

    pub(super) fn about(self, partition: &NamedPartition, offset: Option<Offset>) -> ClientFinding {
        ClientFinding { partition: Some(partition.to_string()), offset: offset.map(|it| it.0), ..self }
    }

    pub(super) fn stuck(self, at: Instant) -> ClientFinding {
        ClientFinding { stuck_at: Some(at.0), ..self }
    }

    pub(super) fn uncertain(self) -> ClientFinding {
        ClientFinding { uncertain: true, ..self }
    }

    /// The same as the violation of a requirement.
    pub fn violation(&self, finding: Finding) -> Violation {
        let label = |text: &str| Label::ALL.iter().map(|it| it.text()).find(|it| *it == text);
        let lines = self.evidence.iter().filter_map(|it| Some((label(&it.0)?, it.1.clone()))).collect();
        Violation {
            lines,
            ..Violation::new(finding, &self.headline).by(self.node).detailed(&self.requirement)
        }
    }
}
