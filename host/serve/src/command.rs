//! Runs a node or a cluster as the main task of a process, until a signal or a command stops it.

use std::{
    collections::BTreeMap,
    fmt,
    future::Future,
    io::{self, IsTerminal},
    path::Path,
    pin::pin,
    time::Duration,
};

use tokio::{
    runtime::Runtime,
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
};
use trial_model::units::NodeId;

use crate::{
    Cluster, Ended, Layout, StartError, Watch,
    console::{self, HELP, Order},
    console::{
        act::Act,
        roles,
        said::{Listener, Said},
        settle::settle,
        status, topics,
    },
    memory,
    net::admission::Admission,
    signals::Signals,
    system,
};

/// Why a node or cluster could not start, stopped by itself, or did not shut down cleanly.
#[derive(Debug)]
pub enum CommandError {
    /// It could not start.
    Start(StartError),
    /// The system refused threads or signal handlers.
    System(io::Error),
    /// A node ended without a command to shut down.
    Ended(NodeId, Ended),
    /// These nodes ended because their disks failed, or did not shut down cleanly. The text after each node says what
    /// happened, such as `has stopped: no space left on the disk for ...`.
    Nodes(Vec<(NodeId, String)>),
    /// A second signal ended the process before its node had shut down.
    Disorderly,
}

impl fmt::Display for CommandError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CommandError::Start(error) => error.fmt(f),
            CommandError::System(error) => {
                write!(f, "the system refused threads or signal handlers: {error}")
            }
            CommandError::Ended(node, how) => write!(f, "{node} {}", how.in_words(None)),
            CommandError::Nodes(nodes) => {
                let each: Vec<String> = nodes.iter().map(|(node, what)| format!("{node} {what}")).collect();
                f.write_str(&each.join("\n"))
            }
            CommandError::Disorderly => {
                f.write_str("ended by a second signal, before the node had shut down")
            }
        }
    }
}

impl std::error::Error for CommandError {}

impl From<StartError> for CommandError {
    fn from(error: StartError) -> CommandError {
        CommandError::Start(error)
    }
}

/// Sends commands to a running cluster, from any thread.
#[derive(Clone, Debug)]
pub struct OrderSender(UnboundedSender<Order>);

impl OrderSender {
    /// Creates a sender, and the receiver for [`CommandContext::orders`].
    pub fn new() -> (OrderSender, OrderReceiver) {
        let (sender, receiver) = unbounded_channel();
        (OrderSender(sender), OrderReceiver { orders: receiver, listener: None })
    }

    /// Sends a command without waiting for its result. A cluster that has ended ignores it.
    ///
    /// Commands that are sent before [`cluster`] or [`node`] is called are carried out before `ready` is called, those
    /// that are sent while the cluster starts right after it.
    pub fn order(&self, order: Order) {
        let _ = self.0.send(order);
    }

    /// Adds callbacks to `watch` that print a message for each client that is [disconnected](Watch::refusals) because of
    /// what it sent, and for each place where a log is [damaged](Watch::damage).
    pub fn report(&self, watch: Watch) -> Watch {
        let sender = self.clone();
        let watch = watch.damage(move |node, what| sender.order(Order::Say(format!("{node} {what}"))));
        self.report_refusals(watch)
    }

    /// Adds only the callback for disconnected clients.
    pub fn report_refusals(&self, watch: Watch) -> Watch {
        let sender = self.clone();
        watch.refusals(move |node, client| sender.order(Order::Say(format!("{node} {client}"))))
    }
}

/// Receives the commands for a running cluster.
#[derive(Debug)]
pub struct OrderReceiver {
    orders: UnboundedReceiver<Order>,
    listener: Option<Listener>,
}

impl OrderReceiver {
    /// Gives every message of the cluster to `hear`, and no text to [`CommandContext::say`].
    #[must_use]
    pub fn told(self, hear: impl Fn(Said<'_>) + Send + 'static) -> OrderReceiver {
        OrderReceiver { listener: Some(Listener(Box::new(hear))), ..self }
    }

    /// The commands that were sent so far.
    fn sent(&mut self) -> Vec<Order> {
        std::iter::from_fn(|| self.orders.try_recv().ok()).collect()
    }

    /// Waits for the next command. If all senders are dropped, it waits forever.
    async fn next(&mut self) -> Order {
        match self.orders.recv().await {
            Some(order) => order,
            None => std::future::pending().await,
        }
    }
}

/// The commands for [`cluster`] or [`node`], and the callbacks for events and output.
pub struct CommandContext<'a> {
    /// Callbacks for events.
    pub watch: Watch,
    /// The commands to carry out.
    pub orders: OrderReceiver,
    /// Prints results: whole lines, each with its line break.
    pub say: &'a dyn Fn(&str),
    /// Called once before the shutdown begins, while the nodes still run.
    pub ending: &'a dyn Fn(),
}

/// Runs a whole cluster until SIGTERM, ctrl-C, `until` or the command `quit`. Then shuts it down.
///
/// `ready` is called with the `bootstrap.servers` once all brokers serve requests and the layout's topics exist. If a node
/// ends before that, the cluster is shut down.
///
/// A node whose disk fails later leaves the others running. The cluster is shut down when the disks of all brokers or of
/// all controllers have failed.
pub fn cluster(
    layout: Layout,
    data: &Path,
    context: CommandContext<'_>,
    until: impl Future<Output = ()>,
    ready: impl FnOnce(&str),
) -> Result<(), CommandError> {
    memory::give_back();
    let runtime = Runtime::new().map_err(CommandError::System)?;
    runtime.spawn(memory::trim_heaps());
    runtime.block_on(async {
        let mut signals = Signals::new().map_err(CommandError::System)?;
        let CommandContext { watch, mut orders, say, ending } = context;
        let first = orders.sent();
        let listener = orders.listener.take();
        let say = &|said: Said<'_>| match &listener {
            Some(Listener(hear)) => hear(said),
            None => say(&said.to_string()),
        };
        // A client that connects at once must find the layout's topics, and meet the faults that are ordered first.
        let mut cluster = Cluster::start_all(layout, data, watch, Admission::new(true))?;
        let stop = match wait_until_ready(&mut cluster, &mut orders, say, &mut signals).await? {
            Err(stop) => stop,
            Ok(typed) => match carry_out_all(&mut cluster, first, say).await {
                Next::Stop => Stop::Asked,
                Next::GoOn => {
                    cluster.admit_clients();
                    ready(&cluster.bootstrap());
                    if let Some(servers) = Some(cluster.zookeeper_connect()).filter(|it| !it.is_empty()) {
                        say(Said::Note(&format!("zookeeper.connect={servers}")));
                    }
                    match carry_out_all(&mut cluster, typed, say).await {
                        Next::Stop => Stop::Asked,
                        Next::GoOn => carry_out_orders(&mut cluster, orders, say, &mut signals, until).await,
                    }
                }
            },
        };
        cluster.clear_request_faults();
        report_unused_faults(&cluster, say);
        ending();
        let failed = cluster.failed_disks().clone();
        let unclean = cluster.shut_down_each(true).await;
        stop.result(failed, unclean)
    })
}

/// Runs one node until SIGTERM, ctrl-C or the command `quit`. Then shuts it down.
///
/// `ready` is called once the node listens. The command `crash` kills the whole process.
pub fn node(
    layout: &Layout,
    id: NodeId,
    data: &Path,
    context: CommandContext<'_>,
    ready: impl FnOnce(),
) -> Result<(), CommandError> {
    memory::give_back();
    let runtime = Runtime::new().map_err(CommandError::System)?;
    runtime.spawn(memory::trim_heaps());
    runtime.block_on(async {
        let mut signals = Signals::new().map_err(CommandError::System)?;
        let CommandContext { watch, mut orders, say, ending } = context;
        let first = orders.sent();
        let listener = orders.listener.take();
        let say = &|said: Said<'_>| match &listener {
            Some(Listener(hear)) => hear(said),
            None => say(&said.to_string()),
        };
        let mut cluster = Cluster::start_alone(layout.clone(), id, data, watch, Admission::new(true))?;
        let stop = match carry_out_all(&mut cluster, first, say).await {
            Next::Stop => Stop::Asked,
            Next::GoOn => {
                cluster.admit_clients();
                ready();
                carry_out_orders(&mut cluster, orders, say, &mut signals, std::future::pending()).await
            }
        };
        cluster.clear_request_faults();
        report_unused_faults(&cluster, say);
        ending();
        let failed = cluster.failed_disks().clone();
        tokio::select! {
            unclean = cluster.shut_down_each(false) => stop.result(failed, unclean),
            // A second signal ends the process at once.
            () = signals.received() => Err(CommandError::Disorderly),
        }
    })
}

/// Passes on a message.
type Say<'a> = &'a dyn Fn(Said<'_>);

/// Why a cluster stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stop {
    /// A signal, a command or the time limit asks for it, or its only node has shut down as asked.
    Asked,
    /// A node has ended.
    Ended(NodeId, Ended),
}

impl Stop {
    /// The result of the whole run. `failed` are the nodes whose disks have failed, `unclean` those that did not shut down
    /// cleanly at the end.
    fn result(
        self,
        failed: BTreeMap<NodeId, String>,
        unclean: Vec<(NodeId, String)>,
    ) -> Result<(), CommandError> {
        if let Stop::Ended(node, how) = self
            && !failed.contains_key(&node)
        {
            return Err(CommandError::Ended(node, how));
        }
        let failed = failed.into_iter().map(|(id, why)| (id, Ended::DiskFailed.in_words(Some(&why))));
        let nodes: Vec<(NodeId, String)> = failed.chain(unclean).collect();
        if nodes.is_empty() { Ok(()) } else { Err(CommandError::Nodes(nodes)) }
    }
}

/// How long a `quit` that does not come from a terminal lets the cluster start. A script may send all its commands at
/// once, and expects the cluster to start before it ends.
const QUIT_TIMEOUT: Duration = Duration::from_secs(30);

/// Waits until all brokers serve requests and the layout's topics exist. Returns the commands that were sent meanwhile,
/// or why the cluster must stop.
async fn wait_until_ready(
    cluster: &mut Cluster,
    orders: &mut OrderReceiver,
    say: Say<'_>,
    signals: &mut Signals,
) -> Result<Result<Vec<Order>, Stop>, StartError> {
    let mut ready = pin!(cluster.until_ready());
    let mut typed = Vec::new();
    let mut quit_at = None;
    loop {
        let quit = async {
            match quit_at {
                Some(at) => tokio::time::sleep_until(at).await,
                None => std::future::pending().await,
            }
        };
        let order = tokio::select! {
            started = &mut ready => return started.map(|()| Ok(typed)),
            () = signals.received() => return Ok(Err(Stop::Asked)),
            () = quit => return Ok(Err(Stop::Asked)),
            (id, how) = cluster.somebody_ends() => return Ok(Err(Stop::Ended(id, how))),
            order = orders.next() => order,
        };
        match order {
            Order::Say(_) => drop(carry_out_order(cluster, order, say).await),
            Order::Quit if io::stdin().is_terminal() => return Ok(Err(Stop::Asked)),
            order => {
                if matches!(order, Order::Quit | Order::Discard) {
                    quit_at.get_or_insert(tokio::time::Instant::now() + QUIT_TIMEOUT);
                }
                typed.push(order);
            }
        }
    }
}

/// Waits for this long. Use it as the `until` of [`cluster`]: it works only inside the runtime that `cluster` creates.
pub async fn sleep(duration: std::time::Duration) {
    tokio::time::sleep(duration).await;
}

/// Carries out commands until the cluster must stop.
async fn carry_out_orders(
    cluster: &mut Cluster,
    mut orders: OrderReceiver,
    say: Say<'_>,
    signals: &mut Signals,
    until: impl Future<Output = ()>,
) -> Stop {
    let mut until = pin!(until);
    loop {
        let order = tokio::select! {
            () = signals.received() => return Stop::Asked,
            () = &mut until => return Stop::Asked,
            (id, how) = cluster.somebody_ends() => {
                let as_asked = cluster.shut_down_as_asked(id, how);
                match cluster.failed_disks().get(&id) {
                    _ if as_asked && cluster.here().count() == 1 => return Stop::Asked,
                    _ if as_asked => Order::Say(format!("{id} has shut down")),
                    Some(why) if !cluster.is_lost() => {
                        let what = how.in_words(Some(why));
                        Order::Say(format!("{id} {what}\n          the others go on; to start it again: restart {id}"))
                    }
                    _ => return Stop::Ended(id, how),
                }
            }
            order = orders.next() => order,
        };
        if carry_out_order(cluster, order, say).await == Next::Stop {
            return Stop::Asked;
        }
    }
}

/// Whether the cluster continues after a command.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    GoOn,
    Stop,
}

async fn carry_out_all(cluster: &mut Cluster, orders: Vec<Order>, say: Say<'_>) -> Next {
    for order in orders {
        if carry_out_order(cluster, order, say).await == Next::Stop {
            return Next::Stop;
        }
    }
    Next::GoOn
}

async fn carry_out_order(cluster: &mut Cluster, order: Order, say: Say<'_>) -> Next {
    let order = match order {
        Order::Resolve(line, number) => match resolved(cluster, &line, number).await {
            Ok(order) => order,
            Err(why) => {
                say(Said::NotDone(&why));
                return Next::GoOn;
            }
        },
        order => order,
    };
    match order {
        Order::Do(acts) => carry_out(cluster, acts, say).await,
        Order::Quietly(acts) => {
            for act in acts {
                if let Err(why) = carry_out_act(cluster, act).await {
                    say(Said::Note(&format!("not done: {why}")));
                }
            }
        }
        Order::Toggle(id) => {
            let act = if cluster.running().any(|it| it == id) { Act::Crash(id) } else { Act::Restart(id) };
            carry_out(cluster, vec![act], say).await;
        }
        Order::Reject(why) => say(Said::NotDone(&why)),
        Order::Settle => {
            let result = settle(cluster).await;
            report_unused_faults(cluster, say);
            say(Said::of(&result));
        }
        Order::CreateTopic(topic) => say(Said::of(&topics::create(cluster, *topic).await)),
        Order::Topics => say(Said::Answer(&lines(&topics::names(cluster).await))),
        Order::Name(nodes) => say(Said::Answer(&lines(&nodes))),
        Order::Status => say(Said::Answer(&status::of(cluster).await)),
        Order::RequestFaults => say(Said::Answer(&status::request_faults(cluster))),
        Order::Help => {
            say(Said::Answer(&format!("{HELP}\n  A node can also be named by its role:\n{}", roles::help())))
        }
        // `resolved` has replaced it.
        Order::Resolve(..) => {}
        Order::Say(text) => say(Said::Note(&text)),
        Order::Quit => return Next::Stop,
        Order::Discard => {
            for id in cluster.running().collect::<Vec<_>>() {
                cluster.kill(id).await;
            }
            return Next::Stop;
        }
    }
    Next::GoOn
}

/// Reports the request faults that have ended without a hit. The pytest and JUnit packages know this note by its prefix.
fn report_unused_faults(cluster: &Cluster, say: Say<'_>) {
    for fault in cluster.shared.request_faults.take_unused() {
        say(Said::Note(&format!("injected fault never hit a request: {fault}")));
    }
}

fn lines(names: &[impl fmt::Display]) -> String {
    names.iter().map(|name| format!("{name}\n")).collect()
}

/// The command that a line with roles means now. The error says why there is none.
async fn resolved(cluster: &Cluster, line: &str, number: u64) -> Result<Order, String> {
    let nodes: Vec<NodeId> = cluster.shared.book.endpoints.keys().copied().collect();
    let line = roles::resolve(line, cluster).await?;
    Ok(console::understand(&line, &nodes, number)?.unwrap_or(Order::Quietly(Vec::new())))
}

/// Carries out a typed command, and says its result in one message.
async fn carry_out(cluster: &mut Cluster, acts: Vec<Act>, say: Say<'_>) {
    let (mut done, mut failed) = (Vec::new(), Vec::new());
    for act in acts {
        match carry_out_act(cluster, act).await {
            Ok(what) => done.push(what),
            Err(why) => failed.push(why),
        }
    }
    report_unused_faults(cluster, say);
    done.retain(|what| !what.is_empty());
    match failed.is_empty() {
        true => say(Said::Done(&done.join("\n"))),
        false => {
            done.iter().for_each(|what| say(Said::Note(what)));
            say(Said::NotDone(&failed.join("\n")));
        }
    }
}

async fn carry_out_act(cluster: &mut Cluster, act: Act) -> Result<String, String> {
    if let (Act::Crash(id), true) = (&act, cluster.is_single_node())
        && cluster.here().any(|here| here == *id)
    {
        // The process runs only this node, so the crash kills the whole process.
        system::kill_this_process();
    }
    cluster.act(act).await
}
