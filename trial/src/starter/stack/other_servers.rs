//! Well-known servers without a recipe, and what to type so that they run.

use trial_serve::existing::stack::ComposeService;

use super::{catalog::ImageName, image_advice::ImageAdvice, services::base_of};

/// Their names, and the patterns of their images.
const SERVERS: [(&str, &str); 30] = [
    ("Elasticsearch", "elasticsearch elasticsearch-oss"),
    ("OpenSearch", "opensearch"),
    ("Solr", "solr"),
    ("RabbitMQ", "rabbitmq"),
    ("ActiveMQ", "activemq* artemis"),
    ("Pulsar", "pulsar pulsar-all"),
    ("NATS", "nats"),
    ("Mosquitto", "eclipse-mosquitto"),
    ("Cassandra", "cassandra"),
    ("ScyllaDB", "scylla"),
    ("ClickHouse", "clickhouse clickhouse-server"),
    ("SQL Server", "mssql/server azure-sql-edge"),
    ("Oracle Database", "oracle-xe oracle-free"),
    ("CockroachDB", "cockroach"),
    ("Neo4j", "neo4j"),
    ("Couchbase", "couchbase couchbase/server"),
    ("CouchDB", "couchdb"),
    ("InfluxDB", "influxdb"),
    ("DynamoDB", "dynamodb-local"),
    ("Azurite", "azurite"),
    ("memcached", "memcached"),
    ("etcd", "etcd"),
    ("Consul", "consul"),
    ("Vault", "vault"),
    ("Temporal", "temporalio/auto-setup temporalio/server temporalio/temporal"),
    ("ksqlDB", "*ksqldb-server *ksql-server"),
    ("Flink", "flink"),
    ("Debezium Server", "debezium/server"),
    ("a database with Debezium's sample tables", "debezium/example-*"),
    ("a mail server", "mailhog mailpit maildev"),
];
/// Servers that need no settings: the name, Debian's package, and the command.
const FROM_DEBIAN: [(&str, &str, &str); 2] =
    [("NATS", "nats-server", "/usr/sbin/nats-server"), ("memcached", "memcached", "memcached")];

/// What is missing, if a service that cannot run is such a server.
pub fn other_server(service: &ComposeService, advice: &ImageAdvice) -> Option<String> {
    let image = ImageName::of(base_of(service));
    let (title, _) = SERVERS.into_iter().find(|(_, images)| image.is_among(images))?;
    let name = &service.name;
    let local = FROM_DEBIAN.into_iter().find(|it| it.0 == title).map(|(_, package, command)| {
        let arguments = service.command.iter().flatten().skip_while(|it| !it.starts_with('-'));
        // The arguments may have a password.
        let more = if arguments.count() > 0 { ", with its arguments" } else { "" };
        format!(
            " Without Docker, type `sudo apt-get install {package}`, and add `--run {name}={command}`{more}."
        )
    });
    Some(format!(
        "{title}, which has no recipe. Type {}.{} If your test does not need it, add `--without {name}`",
        advice.getting(service),
        local.unwrap_or_default()
    ))
}
