//! Where the inputs of a built-in client must arrive.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{Scenario, values::Span};

/// Each accepted input must arrive in one destination: `topic`, `file`, `url`, `run` or `stub`, or else in one of `or`. No
/// input may arrive that was refused or never sent.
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
    /// The JSON pointer to the id in a row, such as `/order_id`. Default: the field that holds the ids.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Only rows with this text count, such as `SHIPPED` or `POST /charges`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub containing: Option<String>,
    /// Other valid endings of an input, such as a dead-letter topic.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub or: Vec<OtherEnding>,
    /// Whether a second arrival of an id, in any ending, fails the run. Default: false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub exactly_once: bool,
    /// Whether the inputs of each key must first arrive in the order of sending, in one partition, and end with the newest.
    /// Default: false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub in_order: bool,
    /// Whether refused inputs may arrive, as in an audit log. Default: false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub allow_refused: bool,
    /// How long to wait for a further arrival or a duplicate once the programs are idle. A missing input then gets ten times
    /// as long, at most 10 minutes, to arrive late. Default: `"60s"`, and `"6m"` for a duplicate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub within: Option<Span>,
}

/// Another valid ending of an input. Without a destination it has that of its entry, and differs by `containing` or `id`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct OtherEnding {
    /// A topic that programs write. It need not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    /// A file with lines or JSON. It need not exist.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// A URL that lists all. With `{id}` or `{uuid}`, it is requested for each id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// A command that prints lines or JSON.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub run: Option<Vec<String>>,
    /// The name of an `http_stub`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stub: Option<String>,
    /// The program on whose machine `run` runs or `file` is. Default: the machine of `verify`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub on: Option<String>,
    /// The JSON pointer to the id in a row. Default: the field that holds the ids.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
    /// Only rows with this text count, such as `CANCELLED`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub containing: Option<String>,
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

impl OtherEnding {
    /// Whether it names a destination of its own.
    pub fn has_destination(&self) -> bool {
        self.run.is_some() || [&self.topic, &self.file, &self.url, &self.stub].iter().any(|it| it.is_some())
    }
}

impl Arrives {
    /// The entry itself, and each of `or` as an entry of its own.
    pub fn endings(&self) -> Vec<Arrives> {
        let own = Arrives { or: Vec::new(), ..self.clone() };
        let other = |it: &OtherEnding| {
            let OtherEnding { topic, file, url, run, stub, on, id, containing } = it.clone();
            let (from, entry) = (self.from.clone(), own.clone());
            match it.has_destination() {
                true => {
                    Arrives { from, topic, file, url, run, stub, on, id, containing, ..Arrives::default() }
                }
                false => Arrives {
                    on: on.or(entry.on),
                    id: id.or(entry.id),
                    containing: containing.or(entry.containing),
                    in_order: false,
                    ..entry
                },
            }
        };
        [own.clone()].into_iter().chain(self.or.iter().map(other)).collect()
    }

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
        self.arrives().iter().flat_map(Arrives::endings).any(|it| it.id.is_some())
    }

    /// The names of the clients whose inputs have ids.
    pub fn senders(&self) -> impl Iterator<Item = &str> {
        self.workload.iter().filter(|it| it.sender().is_some()).map(|it| it.name())
    }
}
