//! `trial serve` and `trial node`: run a scenario's cluster, or one node of it, on real sockets and files.

mod config;
mod data;
mod defaults;
mod printer;
mod registry;
mod security;

use std::{
    cell::OnceCell,
    path::{Path, PathBuf},
    sync::Arc,
};

use clap::Args;
use serde_json::json;
use trial_model::{printable::printable, protocol::quotas::AlterClientQuotasRequest, units::NodeId};
use trial_serve::{
    Ensemble, Layout, Security, Watch,
    command::{self, CommandContext, OrderSender},
    console::{self, Order},
    metrics_address,
};
use trial_sim::{
    scenario::operations::create_topic::new_topic, simulate, world::director::nemesis::written_out,
};

use self::{data::DataRoot, printer::Printer, registry::RegistryServer};
use super::{Common, Exit, Output, arguments::SeedArg, input, kafka_settings, nemesis};
use crate::{
    live::{
        faults::{Course, possible, told},
        recording::Recording,
    },
    report::words::counted,
    scenario::{
        self, Change, Scenario,
        file::Fault,
        values::{Seed, Span},
    },
};

/// Run a scenario's cluster on real sockets and files, for real Kafka clients.
///
/// Time and the network are real, so a run cannot be replayed. The scenario's faults are injected as far as real
/// processes and connections allow; the others are listed at the start. Commands on standard input inject faults by
/// hand: type help. SIGTERM, ctrl-c and the command quit start a controlled shutdown.
#[derive(Args)]
// The markers of a test add up, so an option can come twice.
#[command(args_override_self = true)]
pub struct Serve {
    /// The scenario that defines the brokers, controllers, settings and topics. Default: three brokers, three
    /// controllers and no topics.
    file: Option<PathBuf>,
    #[command(flatten)]
    place: ServerArgs,
    /// Shut down after this time.
    #[arg(long, value_name = "T")]
    duration: Option<Span>,
    /// Inject random faults chosen by the seed: none, light, default, heavy, or a JSON file.
    #[arg(long, value_name = "NAME|FILE", requires = "file")]
    nemesis: Option<String>,
    /// Seed for random faults and for the scenario's clients. Default: the seed in the file, or 1.
    #[arg(long, requires = "file")]
    seed: Option<SeedArg>,
    /// Also run the scenario's own clients. The cluster then shuts down at the end of the scenario's phases.
    #[arg(long, requires = "file")]
    workload: bool,
    /// Record all events in this directory. `trial check DIR` checks them.
    #[arg(long, value_name = "DIR")]
    record: Option<PathBuf>,
    /// Be the cluster of a test: --listen 127.0.0.1:0 --format jsonl --end-with-stdin. A dead broker is noticed after
    /// 1.5 s, a new group does not wait for more members, and internal topics have three partitions. Your own settings
    /// win.
    #[arg(long)]
    for_tests: bool,
    /// Also serve a schema registry with Confluent's REST API, over plain HTTP: PORT (on localhost only) or HOST:PORT.
    /// Default: port 8081 on the brokers' host, or a free port if the brokers pick theirs.
    #[arg(long, value_name = "ADDRESS")]
    schema_registry: Option<Option<String>>,
}

/// Run a single node of a scenario's cluster, so that every node can be a process of its own.
///
/// Start all nodes with the same file and the same --listen. The first broker listens at that port, the other
/// brokers and then the controllers at the ports after it. Topics are not created at the start.
#[derive(Args)]
pub struct OneNode {
    /// The node, such as broker-2.
    node: String,
    /// The scenario. Default: three brokers and three controllers.
    file: Option<PathBuf>,
    #[command(flatten)]
    place: ServerArgs,
}

#[derive(Args)]
struct ServerArgs {
    /// Address of the first broker. The other nodes use the ports after it. Port 0 picks free ports (not for `node`).
    /// Default: 127.0.0.1:9092.
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<String>,
    /// Directory for the nodes' data. Default: a temporary directory, which is removed at the end.
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
    /// Use the configs of your cluster or clients: a server.properties, a compose or .env file,
    /// Strimzi resources, Helm values, a producer.properties. They override those of the scenario.
    #[arg(long, value_name = "FILE")]
    properties: Option<PathBuf>,
    /// Override a value of the scenario: topology.brokers=1, topology.broker_config[min.insync.replicas]=2.
    #[arg(long, value_name = "PATH=VALUE", value_parser = |text: &str| input::change(text).map(|it| (it, text.to_owned())))]
    set: Vec<(Change, String)>,
    /// A line of server.properties, for brokers and controllers: delete.topic.enable=false. Tuning of threads, buffers
    /// and metrics that Trial lacks is accepted with a note. Can be repeated; --set wins.
    #[arg(long, value_name = "KEY=VALUE")]
    config: Vec<String>,
    /// Want TLS, SASL and ACLs of clients: SASL_SSL (the default), SSL or SASL_PLAINTEXT, with certificates and users that
    /// are made in DIR/security, or a file with Kafka's settings. --set then also takes their keys: ssl.client.auth=required.
    #[arg(long, value_name = "HOW", num_args = 0..=1, require_equals = true, default_missing_value = "SASL_SSL")]
    secure: Option<String>,
    /// Carry out a command, such as "next 3 Produce close", as soon as clients can connect. Can be repeated; the
    /// command help lists all.
    #[arg(long = "do", value_name = "COMMAND")]
    commands: Vec<String>,
    /// Serve Prometheus metrics at /metrics on this address: PORT (on localhost only) or HOST:PORT.
    #[arg(long, value_name = "ADDRESS")]
    metrics: Option<String>,
    /// Shut down at the end of standard input. If that is a pipe from a test, the cluster ends with the test's process,
    /// also after kill -9.
    #[arg(long)]
    end_with_stdin: bool,
}

impl Serve {
    /// What the end of standard input stands for.
    fn last_order(&self) -> Option<Order> {
        match self.for_tests {
            // An orderly shutdown takes up to 30 s if the test has left the controllers down.
            true if self.place.data.is_none() && self.record.is_none() => Some(Order::Discard),
            for_tests => (for_tests || self.place.end_with_stdin).then_some(Order::Quit),
        }
    }
}

impl Serve {
    /// Turns `NAME@SEED` into `NAME --seed SEED`.
    pub fn take_seed(&mut self) -> Result<(), String> {
        let mut options = super::run_options::RunOptions::default();
        options.take_suffixes(&mut self.file)?;
        self.seed = options.seed.or(self.seed);
        if options.plant.is_empty() { Ok(()) } else { Err("`trial serve` takes no +BUG".into()) }
    }
}

pub fn main(it: &Serve, common: &Common, output: &mut Output) -> Exit {
    match serve(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

pub fn one(it: &OneNode, common: &Common, output: &mut Output) -> Exit {
    match run_one(it, common, output) {
        Ok(exit) | Err(exit) => exit,
    }
}

fn serve(it: &Serve, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let scenario = scenario_of(it, output)?;
    if it.workload && scenario.has_input() {
        return Err(output.fail(Exit::Usage, "--workload cannot send `input`: use `trial run`"));
    }
    let possible = possible::of(&scenario, it.workload);
    let mut layout = layout(&scenario, &it.place, if it.for_tests { 0 } else { 9092 }, output)?;
    let (hand, orders) = OrderSender::new();
    order_quotas(&hand, &scenario);
    order(&hand, &layout, &it.place, output)?;
    let record = recording(it, &scenario, &possible.faults, output)?;
    let data = DataRoot::of(it.place.data.as_deref()).map_err(|why| output.fail(Exit::Usage, &why))?;
    let security = security::put(&mut layout, &scenario, &it.place, &data.path, output)?;
    let registry = schema_registry(it, &layout, &data, hand.clone())
        .map_err(|why| output.fail(Exit::Usage, &format!("--schema-registry: {why}")))?;
    let (course, teller) =
        Course::begin(&scenario, possible.faults, it.workload, hand.clone(), record.clone());
    layout.clients = course.clients.iter().map(|(id, _, role)| (*id, role.clone())).collect();
    let (verbose, printer) = (common.verbose > 0, Printer::of(common, it.for_tests));
    let lives = teller.clone();
    let watch = Watch::new(move |node, event| {
        teller.event(node, event);
        if verbose {
            anstream::eprintln!("{node}: {event}");
        }
    });
    let lived = record.clone();
    let mut watch = hand.report(watch).lives(move |node, what| {
        lived.iter().for_each(|record| record.world(told(node, what)));
        lives.happened(node, what);
    });
    if let Some(record) = &record {
        let (given, stepped) = (Arc::clone(record), Arc::clone(record));
        watch = watch.steps(
            move |node, input| given.given(node, input),
            move |node, events| stepped.stepped(node, events),
        );
    }
    let until = async {
        match it.duration {
            Some(duration) => command::sleep(duration.0).await,
            None => std::future::pending().await,
        }
    };
    let nodes: Vec<NodeId> = layout.nodes().collect();
    let head = head(&scenario, &data, security.as_deref(), &possible.not_done);
    let ended = OnceCell::new();
    let ending = || {
        if let Some(record) = &record {
            let _ = ended.set(record.end());
        }
    };
    let means = CommandContext {
        watch,
        orders: printer.hear(orders),
        say: &|text| printer.say(text),
        ending: &ending,
    };
    console::read_commands(&hand, nodes, it.last_order());
    let outcome = command::cluster(layout, &data.path, means, until, |bootstrap| {
        let mut facts = json!({ "bootstrap": bootstrap, "data": data.path.to_string_lossy(), "ignored": possible.not_done });
        let mut text = head(bootstrap);
        if let Some(registry) = registry {
            text += &format!("  schema.registry.url={}\n", registry.url);
            facts["schema_registry"] = registry.url.as_str().into();
            registry.start();
        }
        printer.ready(&text, security::facts(security.as_deref(), facts));
        course.ready();
    });
    course.end();
    outcome.map_err(|error| failed(&error, output))?;
    match (&it.record, ended.into_inner()) {
        (Some(dir), Some(Ok(lines))) => {
            let dir = crate::report::commands::path(dir);
            printer.say(&format!("recorded {lines} lines in {dir}   check them with: trial check {dir}\n"));
        }
        (_, Some(Err(why))) => return Err(output.fail(Exit::Failed, &why)),
        _ => {}
    }
    Ok(Exit::Ok)
}

fn schema_registry(
    it: &Serve,
    layout: &Layout,
    data: &DataRoot,
    hand: OrderSender,
) -> Result<Option<RegistryServer>, String> {
    let address = match &it.schema_registry {
        None => return Ok(None),
        Some(None) => format!("{}:{}", layout.host, if layout.port == 0 { 0 } else { 8081 }),
        Some(Some(address)) => address.clone(),
    };
    let hint = if it.file.is_none() { "; a scenario goes before this option" } else { "" };
    let address = metrics_address(&address).map_err(|why| why + hint)?;
    RegistryServer::bind(address, &data.path, move |line| hand.order(Order::Say(line))).map(Some)
}

/// Starts the recording if `--record` is given. It contains the scenario with only those faults and clients that take
/// part.
fn recording(
    it: &Serve,
    scenario: &Scenario,
    faults: &[Fault],
    output: &mut Output,
) -> Result<Option<Arc<Recording>>, Exit> {
    let Some(dir) = &it.record else { return Ok(None) };
    let mut scenario = Scenario { faults: faults.to_vec(), plant: Vec::new(), ..scenario.clone() };
    if !it.workload {
        scenario.workload.clear();
    }
    let record = Recording::begin(dir, &scenario);
    record.map(|record| Some(Arc::new(record))).map_err(|why| output.fail(Exit::Usage, &why))
}

fn run_one(it: &OneNode, common: &Common, output: &mut Output) -> Result<Exit, Exit> {
    let scenario = given(it.file.as_deref(), None, &it.place, output)?;
    let mut layout = layout(&scenario, &it.place, 9092, output)?;
    let id = layout.nodes().find(|id| id.to_string() == it.node);
    let id: NodeId = id.ok_or_else(|| {
        let all: Vec<String> = layout.nodes().map(|id| id.to_string()).collect();
        output.fail(
            Exit::Usage,
            &format!("there is no node `{}`; the nodes are {}", printable(&it.node), all.join(", ")),
        )
    })?;
    let book = layout.book().map_err(|error| output.fail(Exit::Usage, &error.to_string()))?;
    let (verbose, printer) = (common.verbose > 0, Printer::of(common, false));
    let watch = match verbose {
        true => Watch::new(|node, event| anstream::eprintln!("{node}: {event}")),
        false => Watch::default(),
    };
    let (hand, orders) = OrderSender::new();
    order(&hand, &layout, &it.place, output)?;
    let data = DataRoot::of(it.place.data.as_deref()).map_err(|why| output.fail(Exit::Usage, &why))?;
    let security = security::put(&mut layout, &scenario, &it.place, &data.path, output)?;
    let watch = hand.report(watch);
    let nodes: Vec<NodeId> = layout.nodes().collect();
    let means = CommandContext {
        watch,
        orders: printer.hear(orders),
        say: &|text| printer.say(text),
        ending: &|| (),
    };
    let outcome = command::node(&layout, id, &data.path, means, || {
        if let Some(endpoint) = book.endpoints.get(&id) {
            let (host, port) = (&endpoint.host, endpoint.port);
            let text = format!("{id} listens at {host}:{port}   data {}\n", data.described());
            let facts = json!({ "node": id.to_string(), "address": format!("{host}:{port}"), "data": data.path.to_string_lossy() });
            printer.ready(&text, security::facts(security.as_deref(), facts));
        }
        console::read_commands(&hand, nodes, it.place.end_with_stdin.then_some(Order::Quit));
    });
    outcome.map_err(|error| failed(&error, output))?;
    Ok(Exit::Ok)
}

/// The text that is printed once the cluster is ready: its nodes, its address, and the parts of the scenario that are
/// ignored.
fn head<'a>(
    scenario: &'a Scenario,
    data: &'a DataRoot,
    security: Option<&'a Security>,
    not_done: &'a [String],
) -> impl Fn(&str) -> String + 'a {
    move |bootstrap| {
        let first = bootstrap.split(',').next().unwrap_or(bootstrap);
        let brokers = counted(scenario.topology.brokers as usize, "broker");
        let controllers =
            counted(scenario.topology.voter_count() as usize, scenario.topology.coordination.voter_kind());
        let mut text = format!(
            "real time and real sockets: this run cannot be replayed\n{}   {controllers}, \
             {brokers}   bootstrap.servers={bootstrap}\n  data  {}\n",
            scenario.name,
            data.described()
        );
        text += &security
            .map_or_else(|| format!("  try   kcat -b {first} -L   or type help\n"), |it| it.described(first));
        for line in not_done {
            text.push_str(&format!("  ignored   {line}\n"));
        }
        text
    }
}

/// Says why the cluster has ended.
fn failed(error: &command::CommandError, output: &mut Output) -> Exit {
    let exit = match error {
        command::CommandError::Start(_) => Exit::Usage,
        _ => Exit::Failed,
    };
    output.fail(exit, &error.to_string())
}

/// Reads the scenario, and replaces its nemesis by the faults that the seed selects.
fn scenario_of(it: &Serve, output: &mut Output) -> Result<Scenario, Exit> {
    let mut scenario = given(it.file.as_deref(), it.nemesis.as_deref(), &it.place, output)?;
    if it.for_tests {
        defaults::of_tests(&mut scenario.topology);
    }
    if it.file.is_none() {
        return Ok(scenario);
    }
    if let Some(name) = &it.nemesis {
        nemesis::put(&mut scenario, name).map_err(|why| output.fail(Exit::Usage, &why))?;
    }
    if scenario.explores() {
        output.note("the nemesis is left out: `explore` aims at programs, and `serve` runs none\n");
        scenario.nemesis = None;
    }
    let seed = it.seed.map(|seed| seed.0).or(scenario.seed).unwrap_or(Seed(1));
    scenario.seed = Some(seed);
    Ok(written_out(&scenario, seed.0))
}

/// The scenario of the file, or three brokers and three controllers, with the changes of `--set`, the settings of
/// `--properties`, and the defaults of served clusters.
fn given(
    file: Option<&Path>,
    new_nemesis: Option<&str>,
    place: &ServerArgs,
    output: &mut Output,
) -> Result<Scenario, Exit> {
    let mut changes = config::changes(place, output)?;
    let set = place.set.iter().filter(|it| security::setting(place, &it.1).is_none());
    changes.extend(set.map(|it| it.0.clone()));
    let changes = nemesis::changes(new_nemesis, &changes);
    let loaded = file.map(|file| input::load_quietly(file, &changes, output)).transpose()?;
    let mut scenario = match &loaded {
        Some(loaded) => loaded.scenario.clone(),
        None => scenario::load(DEFAULT, &changes).map_err(|problems| {
            let titles: Vec<String> = problems.into_iter().map(|problem| problem.title).collect();
            output.fail(Exit::Usage, &titles.join("\n"))
        })?,
    };
    if let Some(file) = &place.properties {
        kafka_settings::put(&mut scenario, file, output)?;
    }
    if scenario.second_cluster.is_some() {
        return Err(
            output.fail(Exit::Usage, "a `second_cluster` can be simulated, but not served: leave it out")
        );
    }
    defaults::of_served(&mut scenario.topology);

    loaded.iter().for_each(|loaded| output.note(&input::notes(&loaded.source, &changes, &scenario)));
    Ok(scenario)
}

/// The default cluster, for use without a scenario file.
const DEFAULT: &str = r#"{ "version": 1, "name": "trial", "topology": { "controllers": 3, "brokers": 3 },
  "phases": { "chaos": "1s", "settle": "1s" }, "expect": "pass" }"#;

/// `port` is that of the first broker without `--listen`.
fn layout(scenario: &Scenario, place: &ServerArgs, port: u16, output: &mut Output) -> Result<Layout, Exit> {
    let listen = place.listen.clone().unwrap_or(format!("127.0.0.1:{port}"));
    let address = listen.rsplit_once(':');
    let address = address.and_then(|(host, port)| Some((host.to_owned(), port.parse::<u16>().ok()?)));
    let (host, port) = address.ok_or_else(|| {
        output.fail(Exit::Usage, &format!("--listen {}: expected HOST:PORT", printable(&listen)))
    })?;
    let metrics = place.metrics.as_deref().map(metrics_address).transpose();
    let metrics = metrics.map_err(|why| output.fail(Exit::Usage, &format!("--metrics {why}")))?;
    let topology = &scenario.topology;
    let brokers = (1..=topology.brokers).map(NodeId::broker);
    let controllers = topology.voters().filter(|id| !id.is_zookeeper());
    let zookeeper = topology.has_zookeeper().then(|| Ensemble {
        servers: topology.voters().map(|id| (id, topology.zookeeper_settings(id))).collect(),
        controller: simulate::controller_config(topology, NodeId::controller(1)),
    });
    let layout = Layout {
        cluster: scenario.name.clone(),
        host,
        port,
        brokers: brokers.map(|id| (id, simulate::broker_config(topology, id))).collect(),
        controllers: controllers.map(|id| (id, simulate::controller_config(topology, id))).collect(),
        zookeeper,
        topics: topology.topics.iter().map(new_topic).collect(),
        metrics,
        ..Layout::of(0, 0)
    };
    layout.missing_coordinators().iter().for_each(|note| output.note(&format!("note: {note}\n")));
    Ok(layout)
}

/// Sets the quotas of the topology before clients connect.
fn order_quotas(hand: &OrderSender, scenario: &Scenario) {
    let entries: Vec<_> =
        scenario.topology.quotas.iter().map(|quota| (quota.entity(), quota.changes())).collect();
    if !entries.is_empty() {
        let request = AlterClientQuotasRequest { entries, validate_only: false };
        hand.order(Order::Quietly(vec![trial_serve::Act::AlterQuotas(request)]));
    }
}

/// Sends the commands of `--do`.
fn order(hand: &OrderSender, layout: &Layout, place: &ServerArgs, output: &mut Output) -> Result<(), Exit> {
    let nodes: Vec<NodeId> = layout.nodes().collect();
    let orders = console::understand_all(&place.commands, &nodes)
        .map_err(|why| output.fail(Exit::Usage, &format!("--do: {why}")))?;
    orders.into_iter().for_each(|order| hand.order(order));
    Ok(())
}
