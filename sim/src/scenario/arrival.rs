//! Where the inputs of a built-in client must arrive.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Scenario, values::Span};

/// Each accepted input must arrive in one destination: `topic`, `file`, `url`, `run` or `stub`. No input may arrive that was
/// refused or never sent.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Arrives {
    /// The name of an `http_client`, or of a producer with `input`. Default: the only one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub from: Option<String>,
    /// A topic that programs write, as a consumer with `read_committed` sees it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// A file with lines or JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// A URL that lists all. With `{id}` or `{uuid}`, it is requested for each id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// A command that prints lines or JSON, with the placeholders of a program. It may run several times.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<Vec<String>>,
    /// The name of an `http_stub`. The requests that took effect count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stub: Option<String>,
    /// The program on whose machine `run` runs or `file` is. Default: the machine of `verify`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on: Option<String>,
    /// The JSON pointer to the id in a row, such as `/order_id`. Default: anywhere in the row.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Only rows with this text count, such as `SHIPPED` or `POST /charges`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub containing: Option<String>,
    /// Whether a second row with an id fails the run. Default: false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub exactly_once: bool,
    /// Whether the inputs of each key must first arrive in the order of sending. Default: false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub in_order: bool,
    /// Whether refused inputs may arrive, as in an audit log. Default: false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub allow_refused: bool,
    /// How long to wait for a further arrival or a duplicate once the programs are idle. Default: `"60s"`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
}

/// Where inputs arrive.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Destination<'a> {
    Topic(&'a str),
    File(&'a str),
    /// A URL that lists all.
    List(&'a str),
    /// A URL for each id.
    Lookup(&'a str),
    Command(&'a [String]),
    Stub(&'a str),
}

impl Arrives {
    /// `None` unless it names exactly one.
    pub fn destination(&self) -> Option<Destination<'_>> {
        let has_id = |url: &str| url.contains("{id}") || url.contains("{uuid}");
        let all = [
            self.topic.as_deref().map(Destination::Topic),
            self.file.as_deref().map(Destination::File),
            self.url
                .as_deref()
                .map(|it| if has_id(it) { Destination::Lookup(it) } else { Destination::List(it) }),
            self.run.as_deref().map(Destination::Command),
            self.stub.as_deref().map(Destination::Stub),
        ];
        let mut named = all.into_iter().flatten();
        named.next().filter(|_| named.next().is_none())
    }

    /// The command that reads the destination, if it takes one.
    pub fn command(&self) -> Option<Vec<String>> {
        self.run.clone().or_else(|| Some(vec!["cat".into(), "--".into(), self.file.clone()?]))
    }
}

impl fmt::Display for Destination<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Destination::Topic(name) => write!(f, "topic {name}"),
            Destination::File(path) => write!(f, "file {path}"),
            Destination::List(url) | Destination::Lookup(url) => f.write_str(url),
            Destination::Command([_, flag, line]) if flag == "-c" => write!(f, "`{line}`"),
            Destination::Command(words) => write!(f, "`{}`", words.join(" ")),
            Destination::Stub(name) => write!(f, "stub {name}"),
        }
    }
}

impl Scenario {
    /// The entries of `verify.arrives`.
    pub fn arrives(&self) -> &[Arrives] {
        self.verify.as_ref().map_or(&[], |it| &it.arrives)
    }

    /// Whether a destination is also read before the load. With `id`, its seeded rows would count as never sent.
    pub fn reads_before_load(&self) -> bool {
        self.arrives().iter().any(|it| it.id.is_some())
    }

    /// The names of the clients whose inputs have ids.
    pub fn senders(&self) -> impl Iterator<Item = &str> {
        self.workload.iter().filter(|it| it.sender().is_some()).map(|it| it.name())
    }
}
