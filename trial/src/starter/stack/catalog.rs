//! Images that are known by their names: those that a test does not need, schema registries, and jobs.

/// The parts of `docker.io/library/postgres:15.4-alpine`.
pub struct ImageName<'a> {
    pub owner: &'a str,
    pub name: &'a str,
    /// The number with which its tag begins. May be empty.
    pub major: &'a str,
}

/// A server of OpenID Connect.
pub struct LoginServer {
    images: &'static str,
    pub title: &'static str,
    /// Its usual port.
    pub port: u16,
    pub is_keycloak: bool,
}

/// Why images are left out, and their names. `*` stands for any text. A name with `/` begins with the owner.
const NEEDLESS: [(&str, &str); 3] = [
    (
        "a user interface",
        "*-ui akhq kafdrop kowl kouncil kpow* cmak kafka-manager kafka-magic *control-center* redpandadata/console \
         vectorized/console conduktor/conduktor-console conduktor/conduktor-platform zoonavigator* adminer pgadmin* pgweb \
         phpmyadmin cloudbeaver mongo-express redis-commander redisinsight kibana opensearch-dashboards metabase superset \
         portainer* dozzle",
    ),
    (
        "monitoring",
        "*-exporter *_exporter *prometheus *alertmanager pushgateway grafana/* grafana jaegertracing/* zipkin* \
         opentelemetry-collector* cadvisor kminion burrow datadog/agent datalust/seq aspire-dashboard metricbeat \
         victoriametrics/*",
    ),
    ("a tool for the command line", "*ksqldb-cli *ksql-cli"),
];
const REGISTRIES: &str = "*schema-registry karapace*";
/// The login servers for which a stub stands in.
const LOGINS: [LoginServer; 6] = [
    LoginServer {
        images: "keycloak keycloak-rhel* *-keycloak",
        title: "Keycloak",
        port: 8080,
        is_keycloak: true,
    },
    LoginServer { images: "dex", title: "Dex", port: 5556, is_keycloak: false },
    LoginServer { images: "oryd/hydra", title: "Hydra", port: 4444, is_keycloak: false },
    LoginServer { images: "zitadel", title: "ZITADEL", port: 8080, is_keycloak: false },
    LoginServer { images: "mock-oauth2-server", title: "mock-oauth2-server", port: 8080, is_keycloak: false },
    LoginServer { images: "oidc-server-mock", title: "oidc-server-mock", port: 8080, is_keycloak: false },
];
/// Images that add only a language or common tools to a command.
const RUNTIMES: &str = "alpine busybox debian ubuntu bash kcat kafkacat python pypy uv node bun deno golang ruby php perl rust \
                        elixir java *jdk* *jre* eclipse-temurin amazoncorretto maven gradle dotnet/*";
/// Words in the name of a service or an image that runs once.
const JOBS: &str = "init setup seed seeder migrat* flyway liquibase dbmate goose alembic";

fn fits(pattern: &str, text: &str) -> bool {
    let core = pattern.trim_matches('*');
    match (pattern.starts_with('*'), pattern.ends_with('*')) {
        (true, true) => text.contains(core),
        (true, false) => text.ends_with(core),
        (false, true) => text.starts_with(core),
        (false, false) => text == core,
    }
}

/// Whether a name suggests a job: `db-migrate`.
pub fn names_job(name: &str) -> bool {
    name.split(['-', '_', '.']).any(|word| JOBS.split(' ').any(|it| fits(it, word)))
}

impl<'a> ImageName<'a> {
    pub fn of(reference: &'a str) -> ImageName<'a> {
        let mut parts = reference.split('@').next().unwrap_or_default().rsplit('/');
        let last = parts.next().unwrap_or_default();
        let (name, tag) = last.split_once(':').unwrap_or((last, ""));
        let major = tag.split(|it: char| !it.is_ascii_digit()).next().unwrap_or_default();
        ImageName { owner: parts.next().unwrap_or_default(), name, major }
    }

    pub fn is_among(&self, patterns: &str) -> bool {
        let whole = format!("{}/{}", self.owner, self.name);
        patterns.split(' ').any(|it| fits(it, if it.contains('/') { &whole } else { self.name }))
    }

    /// What it is, if a test does not need it.
    pub fn needless(&self) -> Option<&'static str> {
        NEEDLESS.into_iter().find(|it| self.is_among(it.1)).map(|it| it.0)
    }

    /// Whether a command for it means the same on the user's machine.
    pub fn is_runtime(&self) -> bool {
        self.is_among(RUNTIMES)
    }

    pub fn login_server(&self) -> Option<LoginServer> {
        LOGINS.into_iter().find(|it| self.is_among(it.images))
    }

    /// Whether it loads realm files into Keycloak.
    pub fn configures_keycloak(&self) -> bool {
        self.is_among("keycloak-config-cli")
    }

    /// Whether it serves the REST API of Confluent's schema registry.
    pub fn is_registry(&self) -> bool {
        self.is_among(REGISTRIES)
    }
}
