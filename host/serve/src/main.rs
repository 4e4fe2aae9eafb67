//! The program `trial-node`: runs a small cluster, or one node of it, on real sockets and files.
//!
//! It does not contain the simulator. `trial serve` and `trial node` do the same for the cluster of a scenario.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
    process::ExitCode,
};

use lexopt::{Arg, Parser, ValueExt};
use trial_model::{printable::printable, units::NodeId};
use trial_serve::{
    Ensemble, Layout, SecuritySettings, Watch,
    command::{self, CommandContext, OrderSender},
    console::{self, Order},
    existing::ExistingCluster,
    metrics_address, secure_option,
};

const HELP: &str = "\
Runs a small Kafka cluster on this machine, or one node of it.

Usage: trial-node --data DIR [OPTIONS]

Options:
  --data DIR          the parent of the nodes' data directories; required
  --brokers N         number of brokers [default: 3]
  --controllers N     number of controllers [default: 3]
  --zookeepers N      number of ZooKeeper servers, which then replace the controllers
  --listen HOST:PORT  address of the first broker; the other nodes use the ports after it [default: 127.0.0.1:9092]
  --node NAME         run only this node, such as broker-2, and the others in processes of their own
  --properties FILE   settings from a server.properties, a compose or .env file, or resources of Strimzi
  --set KEY=VALUE     a setting for all brokers and controllers that have it; can be repeated
  --secure[=HOW]      TLS, SASL and ACLs: SASL_SSL (the default), SSL or SASL_PLAINTEXT with users that are made in
                      DIR/security, or a file with Kafka's settings. --set takes their keys, too
  --do COMMAND        carry out a command, such as \"next 3 Produce close\", once the cluster is ready; can be repeated
  --metrics ADDRESS   serve Prometheus metrics at http://ADDRESS/metrics; PORT (on 127.0.0.1) or HOST:PORT
  -h, --help          print this help
  -V, --version       print the version

While it runs it reads commands such as `crash broker-1` from standard input. Type `help` for their list.";

const OPTIONS: [&str; 13] = [
    "--data",
    "--brokers",
    "--controllers",
    "--zookeepers",
    "--listen",
    "--node",
    "--properties",
    "--set",
    "--secure",
    "--do",
    "--metrics",
    "--help",
    "--version",
];

/// What the command line asks for.
#[derive(Debug)]
enum Request {
    Help,
    Version,
    Run(Box<Arguments>),
}

#[derive(Debug)]
struct Arguments {
    layout: Layout,
    data: PathBuf,
    /// The only node to run. `None` runs all of them.
    only: Option<NodeId>,
    /// Commands for the start.
    orders: Vec<Order>,
}

fn number(value: &str) -> Result<u32, String> {
    let number = value.parse().ok().filter(|number| (1..=1000).contains(number));
    number.ok_or_else(|| format!("`{value}` is not a number from 1 to 1000"))
}

fn address(value: &str) -> Result<(String, u16), String> {
    let address = value.rsplit_once(':').and_then(|(host, port)| Some((host.to_owned(), port.parse().ok()?)));
    address.ok_or_else(|| format!("`{value}` is not HOST:PORT"))
}

/// The long form of an option, such as `--help` for `-h`.
fn option_of(argument: Arg<'_>) -> Result<String, String> {
    match argument {
        Arg::Short('h') => Ok("--help".to_owned()),
        Arg::Short('V') => Ok("--version".to_owned()),
        Arg::Short(letter) => Err(unknown_option(&format!("-{letter}"))),
        Arg::Long(name) => Ok(format!("--{name}")),
        Arg::Value(value) => {
            Err(format!("unexpected argument `{}`: options begin with --", value.to_string_lossy()))
        }
    }
}

/// Reads the command line without the program's name. The error is a sentence for the user.
fn parse(words: impl IntoIterator<Item = OsString>) -> Result<Request, String> {
    let (mut brokers, mut controllers, mut data, mut only, mut metrics) = (3, 3, None, None, None);
    let (mut host, mut port, mut zookeeper) = ("127.0.0.1".to_owned(), 9092, None);
    let (mut settings, mut commands, mut properties) = (Vec::new(), Vec::new(), None);
    let mut parser = Parser::from_args(words);
    let mut secure = None;
    while let Some(argument) = parser.next().map_err(|error| error.to_string())? {
        let option = option_of(argument)?;
        match option.as_str() {
            "--help" => return Ok(Request::Help),
            "--version" => return Ok(Request::Version),
            "--secure" => {
                secure = Some(
                    parser.optional_value().map_or("SASL_SSL".into(), |it| it.to_string_lossy().into_owned()),
                );
                continue;
            }
            known if !OPTIONS.contains(&known) => return Err(unknown_option(known)),
            _ => {}
        }
        let value = parser.value().map_err(|_| format!("{option} needs a value"))?;
        if option == "--data" {
            data = Some(PathBuf::from(value));
            continue;
        }
        if option == "--properties" {
            properties = Some(PathBuf::from(value));
            continue;
        }
        let value = value.string().map_err(|_| format!("the value of {option} is not valid UTF-8"))?;
        let of_option = |why: String| format!("{option}: {why}");
        match option.as_str() {
            "--brokers" => brokers = number(&value).map_err(of_option)?,
            "--controllers" => controllers = number(&value).map_err(of_option)?,
            "--zookeepers" => zookeeper = Some(Ensemble::of(number(&value).map_err(of_option)?)),
            "--node" => only = Some(value),
            "--do" => commands.push(value),
            "--metrics" => metrics = Some(metrics_address(&value).map_err(of_option)?),
            "--listen" => (host, port) = address(&value).map_err(of_option)?,
            _ => {
                let setting =
                    value.split_once('=').ok_or_else(|| of_option(format!("`{value}` is not KEY=VALUE")))?;
                settings.push((setting.0.to_owned(), setting.1.to_owned()));
            }
        }
    }
    controllers *= u32::from(zookeeper.is_none());
    let mut layout = Layout { host, port, metrics, zookeeper, ..Layout::of(brokers, controllers) };
    if let Some(file) = properties {
        let wrong = |why: &dyn std::fmt::Display| {
            format!("--properties {}: {why}", printable(&file.to_string_lossy()))
        };
        let settings = ExistingCluster::settings_of(&file).map_err(|error| wrong(&error))?;
        layout.take_settings(&settings);
        for note in settings.left_out.notes() {
            eprintln!("note: {}", wrong(&note));
        }
    }
    let of_security = settings
        .extract_if(.., |(key, _)| secure.is_some() && SecuritySettings::is_about_security(key))
        .collect();
    // The last setting wins. Sorted by key, `log.retention.ms` comes after `log.retention.hours`, and wins as in Kafka.
    settings.sort_by(|(one, _), (other, _)| one.cmp(other));
    for (key, value) in settings {
        layout.set(&key, &value).map_err(|why| format!("--set: {why}"))?;
    }
    layout.check_settings()?;
    layout.missing_coordinators().iter().for_each(|note| eprintln!("note: {note}"));
    let only = only.map(|name| {
        let found = layout.nodes().find(|node| node.to_string() == name);
        found.ok_or_else(|| {
            let voters = layout.nodes().skip(layout.brokers.len()).map(|node| node.to_string()).collect::<Vec<_>>();
            let (first, last) = (&voters[0], &voters[voters.len() - 1]);
            format!("--node: there is no node `{name}`; there are broker-1 to broker-{brokers} and {first} to {last}")
        })
    });
    let only = only.transpose()?;
    let nodes: Vec<NodeId> = layout.nodes().collect();
    let orders = console::understand_all(&commands, &nodes).map_err(|why| format!("--do: {why}"))?;
    let data = data.ok_or("--data is required: the directory for the nodes' files")?;
    if let Some(how) = secure {
        secure_layout(&mut layout, &how, of_security, &data).map_err(|why| format!("--secure: {why}"))?;
    }
    Ok(Request::Run(Box::new(Arguments { layout, data, only, orders })))
}

fn secure_layout(
    layout: &mut Layout,
    how: &str,
    changes: SecuritySettings,
    data: &Path,
) -> Result<(), String> {
    let (wanted, notes) = secure_option(how, changes)?;
    notes.iter().for_each(|note| eprintln!("note: --secure: {note}"));
    layout.secure(&wanted, data)
}

fn unknown_option(option: &str) -> String {
    match console::nearest(option, OPTIONS) {
        Some(near) => format!("there is no option {option}: did you mean {near}?"),
        None => format!("there is no option {option}"),
    }
}

fn main() -> ExitCode {
    match parse(std::env::args_os().skip(1)) {
        Ok(Request::Help) => println!("{HELP}"),
        Ok(Request::Version) => println!("trial-node {}", env!("CARGO_PKG_VERSION")),
        Ok(Request::Run(arguments)) => return run(*arguments),
        Err(wrong) => {
            eprintln!("trial-node: {wrong}\nType `trial-node --help` for all options.");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

fn run(Arguments { layout, data, only, orders: first }: Arguments) -> ExitCode {
    let print_events = std::env::var_os("TRIAL_EVENTS").is_some();
    let watch =
        if print_events { Watch::new(|node, event| eprintln!("{node}: {event}")) } else { Watch::default() };
    let (sender, orders) = OrderSender::new();
    first.into_iter().for_each(|order| sender.order(order));
    let watch = sender.report(watch);
    let context = CommandContext { watch, orders, say: &|text| print!("{text}"), ending: &|| () };
    let nodes: Vec<NodeId> = layout.nodes().collect();
    let outcome = match only {
        Some(id) => command::node(&layout, id, &data, context, || {
            println!("{id} listens");
            console::listen(&sender, nodes);
        }),
        None => {
            console::listen(&sender, nodes);
            let security = layout.security.clone();
            command::cluster(layout, &data, context, std::future::pending(), |bootstrap| {
                println!("bootstrap.servers={bootstrap}");
                security.iter().for_each(|it| print!("{}", it.described(bootstrap)));
            })
        }
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("trial-node: {error}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn arguments(line: &str) -> Result<Arguments, String> {
        match parse(line.split_whitespace().map(OsString::from))? {
            Request::Run(arguments) => Ok(*arguments),
            other => Err(format!("{other:?}")),
        }
    }

    #[test]
    fn options_take_their_value_from_the_next_word_or_after_an_equals_sign() {
        let words = "--brokers 2 --controllers 1 --listen localhost:5000 --data d --node broker-2 --metrics 9404 --do status \
                     --set broker.heartbeat.interval.ms=100";
        for line in [words.to_owned(), words.replace(" --", "\n").replace(' ', "=").replace('\n', " --")] {
            let Arguments { layout, data, only, orders } = arguments(&line).expect("the options are valid");
            assert_eq!((layout.brokers.len(), layout.controllers.len()), (2, 1), "{line}");
            assert_eq!((layout.host.as_str(), layout.port), ("localhost", 5000));
            assert_eq!((data, only), (PathBuf::from("d"), Some(NodeId::broker(2))));
            assert_eq!(orders, [Order::Status]);
            assert_eq!(layout.metrics.map(|address| address.port()), Some(9404));
            assert!(
                layout.brokers.values().all(|config| config.broker_heartbeat_interval_ms.as_millis() == 100)
            );
        }
    }

    /// Scripts rely on them, so nothing is ever removed from this list.
    #[test]
    fn the_options_of_every_release_are_taken() {
        let released = "--brokers=2 --controllers=1 --zookeepers=1 --listen=localhost:5000 --node=broker-1 --metrics=9404 \
                        --set=num.partitions=2 --do=status";
        for option in released.split(' ') {
            assert_eq!(arguments(&format!("--data d {option}")).err(), None, "{option}");
        }
        assert!(arguments("--properties none").is_err_and(|why| why.starts_with("--properties none: ")));
    }

    #[test]
    fn help_and_version_need_no_other_option() {
        for line in ["--help", "-h", "--brokers 2 --help"] {
            assert!(
                matches!(parse(line.split(' ').map(OsString::from)), Ok(Request::Help)),
                "`--help` must be recognised in {line}"
            );
        }
        for line in ["--version", "-V"] {
            assert!(
                matches!(parse([OsString::from(line)]), Ok(Request::Version)),
                "`--version` must be recognised in {line}"
            );
        }
        assert!(OPTIONS.iter().all(|option| HELP.contains(option)));
    }

    #[test]
    fn errors_say_what_was_expected() {
        let cases = [
            ("--borkers 3", "there is no option --borkers: did you mean --brokers?"),
            ("--brokers", "--brokers needs a value"),
            ("--brokers none", "--brokers: `none` is not a number from 1 to 1000"),
            ("--listen 9092", "--listen: `9092` is not HOST:PORT"),
            ("--set a", "--set: `a` is not KEY=VALUE"),
            ("serve", "unexpected argument `serve`: options begin with --"),
            ("--brokers 3", "--data is required: the directory for the nodes' files"),
            (
                "--data d --set min.insync.replica=2",
                "--set: no broker or controller has the setting `min.insync.replica`: did you mean \
                 `min.insync.replicas`?",
            ),
            ("--data d --do=stat", "--do: there is no command `stat`: did you mean `status`?"),
            (
                "--data d --node broker-4",
                "--node: there is no node `broker-4`; there are broker-1 to broker-3 and controller-1 to controller-3",
            ),
        ];
        for (line, why) in cases {
            assert_eq!(arguments(line).err().as_deref(), Some(why), "{line}");
        }
    }
}
