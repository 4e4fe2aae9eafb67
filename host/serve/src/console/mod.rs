//! The commands that an operator types to a running cluster, such as `crash broker-1`.

pub mod act;
pub mod next;
pub mod roles;
pub mod said;
pub(crate) mod settle;
pub mod status;
pub(crate) mod topics;

mod zookeeper;

use std::{io::BufRead, net::IpAddr};

use trial_model::{
    protocol::topics::NewTopic,
    time::parse_duration,
    units::{NodeId, NodeRole},
};

pub use crate::spelling::nearest;
use crate::{
    command::OrderSender,
    console::act::Act,
    faults::{
        links::{Ends, LinkFault, LinkFaultKind},
        slow_disks::SlowDisk,
    },
    system,
};

/// The list of commands that `help` prints.
pub const HELP: &str = "\
  crash NODE...          kills nodes, like kill -9: data already written to files survives
  restart NODE...        starts nodes that are down
  shutdown NODE...       starts a controlled shutdown of nodes
  pause NODE...          freezes nodes; resume NODE... lets them continue
  cut A [B]              a network partition between A and B, or between A and everything else
  cut A > B              a one-way network partition from A to B
  delay A B 200ms        delays all messages between A and B; with A > B only those from A to B
  reset A B              closes the connections between A and B
  slow_disk NODE 200ms   lets every disk operation of a node take this much longer
  next [N] API WHAT      gives clients an error, a late response or none for their next N requests; see below
  pending                lists what `next` has asked for, and how many requests it has hit
  clear [NUMBER]         ends everything that `next` has asked for, or one entry of the list
  heal                   ends network partitions, delays, slow disks and pauses, and does what clear does
  settle                 heals, starts all servers that are down, and waits until all replicas are in sync
  topic NAME [KEY=VALUE] creates a topic; keys are partitions, replication, and topic configs
  topics                 lists the topics
  who ROLE               names the nodes that have a role now, such as leader:orders-0
  status                 shows nodes, link faults, and the leader and ISR of partitions
  1, 2, 3, ...           crashes broker-1, broker-2, ..., or restarts it if it is down
  quit                   shuts the cluster down cleanly

  A and B are lists such as broker-1,broker-2. A list can also contain brokers, controllers, nodes (all brokers and
  controllers), clients, and IP addresses of clients.

  next 3 Produce topic=orders NOT_LEADER_OR_FOLLOWER   an error, by Kafka's names of APIs and errors
  next Fetch 2s                                        a response that comes two seconds later
  next Produce close                                   a closed connection; the broker has not appended the records
  next Produce close after                             a closed connection after the broker has appended them
  N is 1 unless given; all goes on until clear. Also partition=0, group=G, client=ID and broker=broker-1.
";

/// A command for a running cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Order {
    /// Carry out these actions in order, and print each result.
    Do(Vec<Act>),
    /// Carry out these actions in order, and print only failures.
    Quietly(Vec<Act>),
    /// Carry out a command with roles, such as `crash leader:orders-0`, and the number of its line. The roles are
    /// resolved at that moment.
    Resolve(String, u64),
    /// Crash a node if it is running; otherwise start it.
    Toggle(NodeId),
    /// End all faults, start the servers that are down, and wait until all replicas are in sync.
    Settle,
    /// Create a topic, and wait until the brokers know it.
    CreateTopic(Box<NewTopic>),
    /// Print the names of the topics.
    Topics,
    /// Print the names of these nodes.
    Name(Vec<NodeId>),
    /// Print the state of the cluster.
    Status,
    /// Print the request faults and their hits.
    RequestFaults,
    /// Print [`HELP`].
    Help,
    /// Say that a typed line is no command, and why.
    Reject(String),
    /// Print this text.
    Say(String),
    /// Shut the cluster down cleanly.
    Quit,
    /// Kill all nodes and end. This is for a cluster whose data are not needed any more.
    Discard,
}

/// Reads commands from standard input until the process ends.
///
/// Does nothing if this process runs in the background of a terminal: the system would stop it for trying to read.
pub fn listen(hand: &OrderSender, nodes: Vec<NodeId>) {
    read_commands(hand, nodes, None);
}

/// Does the same as [`listen`], and takes the end of standard input for the command `quit`. The system closes a pipe when
/// the process at its other end ends in any way.
pub fn listen_and_quit(hand: &OrderSender, nodes: Vec<NodeId>) {
    read_commands(hand, nodes, Some(Order::Quit));
}

/// Does the same as [`listen`], and sends `last` at the end of standard input.
pub fn read_commands(hand: &OrderSender, nodes: Vec<NodeId>, last: Option<Order>) {
    if !system::may_read_stdin() {
        return;
    }
    let stdin = std::io::stdin();
    let hand = hand.clone();
    // A thread that still waits for input does not keep the process from ending.
    std::thread::spawn(move || {
        for (line, number) in stdin.lock().split(b'\n').map_while(Result::ok).zip(0u64..) {
            match understand(String::from_utf8_lossy(&line).trim_end_matches('\r'), &nodes, number) {
                Ok(Some(order)) => hand.order(order),
                Ok(None) => {}
                Err(why) => hand.order(Order::Reject(why)),
            }
        }
        if let Some(order) = last {
            hand.order(order);
        }
    });
}

/// Parses the commands of `--do`. Fails with the first error.
pub fn understand_all(lines: &[String], nodes: &[NodeId]) -> Result<Vec<Order>, String> {
    // Typed lines are numbered from 0. These numbers must be different.
    let numbered = lines.iter().zip(1 << 32..);
    let orders = numbered.filter_map(|(line, number)| understand(line, nodes, number).transpose());
    orders.collect()
}

const COMMANDS: &[&str] = &[
    "crash",
    "restart",
    "shutdown",
    "pause",
    "resume",
    "cut",
    "delay",
    "reset",
    "slow_disk",
    "next",
    "pending",
    "clear",
    "heal",
    "settle",
    "topic",
    "topics",
    "who",
    "status",
    "help",
    "quit",
];

/// Parses a line. `None` if it is empty.
///
/// `number` must differ for every line: it identifies the link faults that the line starts. The error says what was
/// expected, with the nearest valid word.
pub fn understand(line: &str, nodes: &[NodeId], number: u64) -> Result<Option<Order>, String> {
    // The value of a setting may look like a role.
    if let ["topic", rest @ ..] = &line.split_whitespace().collect::<Vec<_>>()[..] {
        return Ok(Some(Order::CreateTopic(Box::new(topics::parse(rest, nodes)?))));
    }
    // A node in place of each role shows whether the rest of the line is valid.
    if let Some(line_with_nodes) = roles::replace(line, |_| Ok(nodes.iter().take(1).copied().collect()))? {
        understand(&line_with_nodes, nodes, number)?;
        return Ok(Some(Order::Resolve(line.to_owned(), number)));
    }
    if let Some(fault) = line.trim_start().strip_prefix("next")
        && !fault.starts_with(|letter: char| !letter.is_whitespace())
    {
        return Ok(Some(Order::Do(vec![Act::Inject(Box::new(next::parse(fault, nodes)?))])));
    }
    let spaced = line.replace("->", " > ").replace('>', " > ");
    let words: Vec<&str> = spaced.split_whitespace().collect();
    let Some((word, rest)) = words.split_first() else { return Ok(None) };
    let named = || -> Result<Vec<NodeId>, String> {
        let named = rest.iter().flat_map(|word| word.split(',')).filter(|word| !word.is_empty());
        let named = named.map(|name| node(name, nodes)).collect::<Result<Vec<_>, _>>()?;
        match named.is_empty() {
            true => {
                let example = nodes.first().map_or(String::new(), NodeId::to_string);
                Err(format!("`{word}` needs the name of a node, such as `{word} {example}`"))
            }
            false => Ok(named),
        }
    };
    let each = |act: fn(NodeId) -> Act| Ok(Some(Order::Do(named()?.into_iter().map(act).collect())));
    let without_arguments = |order: Order| match rest {
        [] => Ok(Some(order)),
        [more, ..] => Err(format!("`{word}` takes no arguments, but was given `{more}`")),
    };
    match *word {
        "crash" => each(Act::Crash),
        "restart" => each(Act::Restart),
        "shutdown" => each(Act::ShutDown),
        "pause" => each(Act::Pause),
        "resume" => each(Act::Resume),
        "cut" => between(rest, nodes, number, LinkFaultKind::Cut),
        "delay" => {
            let (delay, sides) = rest
                .split_last()
                .ok_or("`delay` needs two sides and a duration, such as `delay broker-1 broker-2 200ms`")?;
            between(sides, nodes, number, LinkFaultKind::Slow(parse_duration(delay)?))
        }
        "reset" => {
            let (one, other, _) = sides(rest, nodes, "reset")?;
            Ok(Some(Order::Do(vec![Act::Reset(one, other)])))
        }
        "slow_disk" => slow_disk(rest, nodes, number).map(Some),
        "pending" => without_arguments(Order::RequestFaults),
        "clear" => match rest {
            [] => Ok(Some(Order::Do(vec![Act::Clear(None)]))),
            [number] => {
                let number = number.parse().map_err(|_| {
                    format!("`clear` takes a number from the list of `pending`, but was given `{number}`")
                })?;
                Ok(Some(Order::Do(vec![Act::Clear(Some(number))])))
            }
            [_, more, ..] => Err(format!("`clear` takes one number, but was also given `{more}`")),
        },
        "heal" => without_arguments(Order::Do(vec![Act::Heal])),
        "settle" => without_arguments(Order::Settle),
        "topics" => without_arguments(Order::Topics),
        "who" => Ok(Some(Order::Name(named()?))),
        "status" => without_arguments(Order::Status),
        "help" | "?" => without_arguments(Order::Help),
        "quit" | "q" | "exit" => without_arguments(Order::Quit),
        digits if digits.bytes().all(|byte| byte.is_ascii_digit()) => {
            without_arguments(Order::Toggle(node(&format!("broker-{digits}"), nodes)?))
        }
        other => Err(unknown("command", other, COMMANDS.iter().map(|word| (*word).to_owned()))),
    }
}

fn unknown(what: &str, word: &str, known: impl Iterator<Item = String>) -> String {
    let known: Vec<String> = known.collect();
    match nearest(word, known.iter().map(String::as_str)) {
        Some(right) => format!("there is no {what} `{word}`: did you mean `{right}`?"),
        None => format!("there is no {what} `{word}`: type `help` for the list of commands"),
    }
}

fn node(name: &str, nodes: &[NodeId]) -> Result<NodeId, String> {
    let found = nodes.iter().copied().find(|node| node.to_string() == name);
    found.ok_or_else(|| unknown("node", name, nodes.iter().map(NodeId::to_string)))
}

fn add(ends: &mut Ends, nodes: Vec<NodeId>) {
    for node in nodes {
        ends.nodes.insert(node);
    }
}

fn ends(text: &str, nodes: &[NodeId]) -> Result<Ends, String> {
    let mut ends = Ends::default();
    for word in text.split(',').filter(|word| !word.is_empty()) {
        let of = |role| nodes.iter().copied().filter(move |node| node.role() == role).collect();
        match word {
            "clients" => ends.clients = true,
            "brokers" => add(&mut ends, of(NodeRole::Broker)),
            "controllers" | "zookeepers" => add(&mut ends, of(NodeRole::Controller)),
            "nodes" => add(&mut ends, nodes.to_vec()),
            _ => match word.parse::<IpAddr>() {
                Ok(address) => ends.addresses.push(address),
                Err(_) => {
                    let kinds = ["clients", "brokers", "controllers", "nodes"].map(str::to_owned);
                    let known = nodes.iter().map(NodeId::to_string).chain(kinds);
                    let found = nodes.iter().copied().find(|node| node.to_string() == word);
                    ends.nodes.insert(found.ok_or_else(|| unknown("node", word, known))?);
                }
            },
        }
    }
    Ok(ends)
}

/// Parses `A`, `A B` or `A > B`. Returns both sides, and whether only the direction from the first to the second is
/// meant. For `A` alone, the second side is everything that `A` does not name.
fn sides(words: &[&str], nodes: &[NodeId], what: &str) -> Result<(Ends, Ends, bool), String> {
    let (one, other, one_way) = match words {
        [one] => (*one, None, false),
        [one, other] if *other != ">" && *one != ">" => (*one, Some(*other), false),
        [one, ">", other] if *one != ">" && *other != ">" => (*one, Some(*other), true),
        _ => {
            return Err(format!(
                "`{what}` needs two sides, such as `{what} broker-1 broker-2` or `{what} broker-1 > broker-2`"
            ));
        }
    };
    let one = ends(one, nodes)?;
    let other = match other {
        Some(other) => ends(other, nodes)?,
        None => Ends {
            nodes: nodes.iter().copied().filter(|node| !one.nodes.contains(*node)).collect(),
            addresses: Vec::new(),
            clients: !one.clients,
        },
    };
    Ok((one, other, one_way))
}

fn between(
    words: &[&str],
    nodes: &[NodeId],
    number: u64,
    kind: LinkFaultKind,
) -> Result<Option<Order>, String> {
    let what = if kind == LinkFaultKind::Cut { "cut" } else { "delay" };
    let (one, other, one_way) = sides(words, nodes, what)?;
    let number = fault_number(number);
    let mut acts = vec![Act::Begin(number, LinkFault { from: one.clone(), to: other.clone(), kind })];
    if !one_way {
        acts.push(Act::Begin(number + 1, LinkFault { from: other, to: one, kind }));
    }
    Ok(Some(Order::Do(acts)))
}

/// The first of two numbers for the faults of a typed line. Scenarios number their faults from 0.
fn fault_number(line: u64) -> u64 {
    (1 << 48) + 2 * line
}

/// Parses `NODE... 200ms`.
fn slow_disk(words: &[&str], nodes: &[NodeId], line: u64) -> Result<Order, String> {
    let Some((by, names @ [_, ..])) = words.split_last() else {
        return Err("`slow_disk` needs a node and a duration, such as `slow_disk broker-1 200ms`".into());
    };
    let by = parse_duration(by)?;
    let names = names.iter().flat_map(|word| word.split(',')).filter(|name| !name.is_empty());
    let act =
        |name| Ok(Act::SlowDisk(fault_number(line), SlowDisk { node: node(name, nodes)?, log: None, by }));
    names.map(act).collect::<Result<_, _>>().map(Order::Do)
}

#[cfg(test)]
mod tests {
    use trial_model::protocol::ApiKey;

    use super::*;
    use crate::RequestFault;

    const NODES: [NodeId; 3] = [NodeId::broker(1), NodeId::broker(2), NodeId::controller(1)];

    fn parse(line: &str) -> Result<Option<Order>, String> {
        understand(line, &NODES, 0)
    }

    fn links(line: &str) -> Vec<String> {
        let Ok(Some(Order::Do(acts))) = parse(line) else { return Vec::new() };
        let said = acts.into_iter().map(|act| match act {
            Act::Begin(_, fault) => fault.to_string(),
            act => format!("{act:?}"),
        });
        said.collect()
    }

    #[test]
    fn commands_are_parsed() {
        let both = vec![Act::Crash(NodeId::broker(1)), Act::Crash(NodeId::controller(1))];
        assert_eq!(parse("crash broker-1, controller-1"), Ok(Some(Order::Do(both))));
        assert_eq!(parse("2"), Ok(Some(Order::Toggle(NodeId::broker(2)))));
        let fault = RequestFault::new(ApiKey::Fetch).close();
        assert_eq!(parse(" next Fetch close"), Ok(Some(Order::Do(vec![Act::Inject(Box::new(fault))]))));
        assert_eq!(parse("clear 2"), Ok(Some(Order::Do(vec![Act::Clear(Some(2))]))));
        let slow = SlowDisk { node: NodeId::broker(2), log: None, by: std::time::Duration::from_millis(5) };
        assert_eq!(parse("slow_disk broker-2 5ms"), Ok(Some(Order::Do(vec![Act::SlowDisk(1 << 48, slow)]))));
        assert_eq!(parse(" heal "), Ok(Some(Order::Do(vec![Act::Heal]))));
        assert_eq!([parse(""), parse("  ")], [Ok(None), Ok(None)]);
        assert_eq!(links("cut broker-1 broker-2"), ["cut broker-1 > broker-2", "cut broker-2 > broker-1"]);
        assert_eq!(links("cut broker-1->brokers,10.0.0.7"), ["cut broker-1 > broker-1,broker-2,10.0.0.7"]);
        assert_eq!(
            links("cut controller-1"),
            ["cut controller-1 > broker-1,broker-2,clients", "cut broker-1,broker-2,clients > controller-1"]
        );
        assert_eq!(links("delay clients > broker-1 200ms"), ["delay clients > broker-1 200ms"]);
        assert_eq!(links("delay clients > broker-1 0.5h"), ["delay clients > broker-1 1800s"]);
    }

    #[test]
    fn errors_say_what_was_expected() {
        let cases = [
            ("crahs broker-1", "there is no command `crahs`: did you mean `crash`?"),
            ("crash borker-2", "there is no node `borker-2`: did you mean `broker-2`?"),
            ("crash broker-9", "there is no node `broker-9`: did you mean `broker-1`?"),
            ("cut broker-1 cleints", "there is no node `cleints`: did you mean `clients`?"),
            ("frobnicate", "there is no command `frobnicate`: type `help` for the list of commands"),
            ("crash", "`crash` needs the name of a node, such as `crash broker-1`"),
            ("next Produze close", "Kafka has no API `Produze`: did you mean `Produce`?"),
            ("nex Produce close", "there is no command `nex`: did you mean `next`?"),
            ("clear it", "`clear` takes a number from the list of `pending`, but was given `it`"),
            ("slow_disk 5ms", "`slow_disk` needs a node and a duration, such as `slow_disk broker-1 200ms`"),
            ("heal all", "`heal` takes no arguments, but was given `all`"),
            ("7", "there is no node `broker-7`: did you mean `broker-1`?"),
            (
                "delay broker-1 broker-2 soon",
                "`soon` is not a duration: write a number and its unit, such as \"20ms\"",
            ),
            ("delay", "`delay` needs two sides and a duration, such as `delay broker-1 broker-2 200ms`"),
            ("cut", "`cut` needs two sides, such as `cut broker-1 broker-2` or `cut broker-1 > broker-2`"),
            (
                "cut > > >",
                "`cut` needs two sides, such as `cut broker-1 broker-2` or `cut broker-1 > broker-2`",
            ),
        ];
        for (line, why) in cases {
            assert_eq!(parse(line), Err(why.to_owned()), "{line}");
        }
    }
}
