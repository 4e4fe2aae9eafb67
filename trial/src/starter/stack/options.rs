//! The options of `trial new` for a stack: its services, its load, and where the load must arrive.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use trial_sim::scenario::values::Span;

const SERVICES: &str = "To test your stack: the services of its compose file";
const LOAD: &str = "To test your stack: the load";
const DESTINATIONS: &str = "To test your stack: where the load must arrive";

// With any of these, the services of a compose file run as programs.
#[derive(Args, Default, PartialEq)]
#[command(group(ArgGroup::new("sender").multiple(true)))]
#[command(group(ArgGroup::new("destination").multiple(true).requires("sender")))]
pub struct StackOptions {
    /// Run the services of the compose file, not only its cluster. `--program` and each option below do so, too.
    #[arg(long, requires = "from", help_heading = SERVICES)]
    stack: bool,
    /// A local command for a service. A name that the compose file lacks is an application on the host: it finds the
    /// published ports on localhost. Can be repeated.
    #[arg(long, value_name = "SERVICE=COMMAND", value_parser = pair, help_heading = SERVICES)]
    pub run: Vec<(String, String)>,
    /// When a service is ready: a port, an http:// URL, a text that it prints, `start`, or `exit` for a job. Can be repeated.
    #[arg(long, value_name = "SERVICE=WHEN", value_parser = pair, help_heading = SERVICES)]
    pub ready: Vec<(String, String)>,
    /// Leave services out.
    #[arg(long, value_name = "SERVICE", value_delimiter = ',', requires = "from", help_heading = SERVICES)]
    pub without: Vec<String>,
    /// Use local commands, even where Docker or Podman has the image.
    #[arg(long, requires = "from", help_heading = SERVICES)]
    pub no_images: bool,
    /// An HTTP server in place of an outside API or of a service. It responds with 200 and BODY, and is sometimes slow
    /// or fails. `https://HOST` has TLS. Can be repeated.
    #[arg(long, value_name = "HOST[:PORT][=BODY]", help_heading = SERVICES)]
    pub stub: Vec<String>,
    /// Topics that exist before the services start.
    #[arg(long, value_name = "NAME[:PARTITIONS]", value_delimiter = ',', help_heading = SERVICES)]
    pub topic: Vec<String>,

    /// Send HTTP requests, each with an id. SAMPLES is a file, or the JSON or text itself. `{id}` or `{uuid}` places the id.
    #[arg(long, num_args = 1..=2, value_names = ["URL", "SAMPLES"], action = clap::ArgAction::Set)]
    #[arg(group = "sender", help_heading = LOAD)]
    pub post: Vec<String>,
    /// Another method than POST.
    #[arg(long, requires = "post", help_heading = LOAD)]
    pub method: Option<String>,
    /// The service assigns the id: its place in the response, such as /id, or `body` or `location`.
    #[arg(long, value_name = "POINTER", requires = "post", help_heading = LOAD)]
    pub id_from: Option<String>,
    /// The user whose access token the requests carry, if the stack has a login server such as Keycloak. Default: the user
    /// of the realm file with the most roles.
    #[arg(long, value_name = "USER", requires = "post", help_heading = LOAD)]
    pub login: Option<String>,
    /// The issuer of that token. A provider outside the compose file gets a stub. Default: the issuer that the service names.
    #[arg(long, value_name = "URL", requires = "post", help_heading = LOAD)]
    pub issuer: Option<String>,
    /// Produce records, each with an id. SAMPLES is as for `--post`.
    #[arg(long, num_args = 1..=2, value_names = ["TOPIC", "SAMPLES"], action = clap::ArgAction::Set)]
    #[arg(group = "sender", help_heading = LOAD)]
    pub feed: Vec<String>,
    /// Encode the records with this Avro schema.
    #[arg(long, value_name = "FILE", requires = "feed", help_heading = LOAD)]
    pub avro: Option<PathBuf>,
    /// Encode the records with this Protobuf schema.
    #[arg(long, value_name = "FILE", requires = "feed", conflicts_with = "avro", help_heading = LOAD)]
    pub protobuf: Option<PathBuf>,
    /// The message in the Protobuf schema. Default: the first.
    #[arg(long, value_name = "NAME", requires = "protobuf", help_heading = LOAD)]
    pub message: Option<String>,
    /// The field of a sample that gets the id, such as /order_id. Default: the one that is named like an id.
    #[arg(long, value_name = "POINTER", value_parser = pointer, requires = "sender", help_heading = LOAD)]
    pub id: Option<String>,
    /// The key of a record or request, such as "customer-{key}" or "{/customer}".
    #[arg(long, value_name = "TEMPLATE", requires = "sender", help_heading = LOAD)]
    pub key: Option<String>,
    /// A header of each request or record. `{env:NAME}` stands for a variable. Other text goes to the stack's secrets,
    /// and not into the scenario. Can be repeated.
    #[arg(long, value_name = "NAME:VALUE", value_parser = header, requires = "sender", help_heading = LOAD)]
    pub header: Vec<(String, String)>,
    /// How many requests or records are sent. Default: 5/s.
    #[arg(long, requires = "sender", help_heading = LOAD)]
    pub rate: Option<String>,

    /// In the output of a command. The client of a database gets its login. Each destination can be repeated.
    #[arg(long, value_name = "COMMAND", group = "destination", help_heading = DESTINATIONS)]
    pub arrives: Vec<String>,
    /// In the output of a command on a service's machine, as with `docker compose exec`.
    #[arg(long, value_name = "SERVICE=COMMAND", value_parser = pair, group = "destination", help_heading = DESTINATIONS)]
    pub arrives_on: Vec<(String, String)>,
    /// In a file on a service's disk.
    #[arg(long, value_name = "SERVICE=PATH", value_parser = pair, group = "destination", help_heading = DESTINATIONS)]
    pub arrives_file: Vec<(String, String)>,
    /// In a topic.
    #[arg(long, value_name = "TOPIC", group = "destination", help_heading = DESTINATIONS)]
    pub arrives_topic: Vec<String>,
    /// In the response to a GET request.
    #[arg(long, value_name = "URL", group = "destination", help_heading = DESTINATIONS)]
    pub arrives_url: Vec<String>,
    /// In the requests to a stub. Implies `--stub`.
    #[arg(long, value_name = "HOST[:PORT]", group = "destination", help_heading = DESTINATIONS)]
    pub arrives_stub: Vec<String>,
    /// The place of the id in the JSON that arrives. Default: the field that holds the ids.
    #[arg(long, value_name = "POINTER", value_parser = pointer, requires = "destination", help_heading = DESTINATIONS)]
    pub arrives_id: Option<String>,
    /// Only rows with this text count, such as SHIPPED.
    #[arg(long, value_name = "TEXT", requires = "destination", help_heading = DESTINATIONS)]
    pub containing: Option<String>,
    /// An id may end in this topic instead, such as a dead-letter topic. Can be repeated.
    #[arg(long, value_name = "TOPIC", requires = "destination", help_heading = DESTINATIONS)]
    pub or_topic: Vec<String>,
    /// Its row may have this text instead, such as CANCELLED. Can be repeated.
    #[arg(long, value_name = "TEXT", requires = "containing", help_heading = DESTINATIONS)]
    pub or_containing: Vec<String>,
    /// How long to wait for an arrival or a duplicate once the services are idle. A missing id then gets up to 10 minutes
    /// more. Default: 60s, and 6m for a duplicate.
    #[arg(long, value_name = "TIME", requires = "destination", help_heading = DESTINATIONS)]
    pub within: Option<Span>,
    /// No id may arrive twice.
    #[arg(long, requires = "destination", help_heading = DESTINATIONS)]
    pub exactly_once: bool,
    /// The ids of a key must arrive in the order in which they were sent.
    #[arg(long, requires = "destination", help_heading = DESTINATIONS)]
    pub in_order: bool,
}

fn pair(text: &str) -> Result<(String, String), String> {
    let is_whole = |it: &(&str, &str)| !it.0.is_empty() && !it.0.contains(' ') && !it.1.trim().is_empty();
    let (name, value) =
        text.split_once('=').filter(is_whole).ok_or("expected a service's name, `=` and a value")?;
    Ok((name.into(), value.into()))
}

fn header(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once([':', '=']).ok_or("expected a name, `:` and a value")?;
    Ok((name.trim().into(), value.trim().into()))
}

/// A field's name stands for its JSON pointer.
fn pointer(text: &str) -> Result<String, String> {
    Ok(if text.starts_with('/') || text.is_empty() { text.into() } else { format!("/{text}") })
}
