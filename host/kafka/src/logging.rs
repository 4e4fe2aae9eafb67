//! What the servers print, whichever library prints it: `INFO QuorumState - text`. Trial adds the time.

/// The loggers that tell more than usual. The witness reads their lines.
const LEVELS: [(&str, &str); 7] = [
    ("org.apache.kafka.storage.internals.log.UnifiedLog", "trace"),
    // Its names before Kafka 4.1, and before 3.1.
    ("kafka.log.UnifiedLog", "trace"),
    ("kafka.log.Log", "trace"),
    ("kafka.server.metadata.BrokerMetadataPublisher", "debug"),
    ("kafka.server.ReplicationQuotaManager", "trace"),
    ("kafka.server.share.SharePartition", "debug"),
    // Before Kafka 4.0, only this level names each member that joins.
    ("kafka.coordinator.group.GroupCoordinator", "debug"),
];
const PATTERN: &str = "%p %c{1} - %m%n";

/// The library behind SLF4J.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Logging {
    Simple,
    Log4j1,
    Log4j2,
}

impl Logging {
    /// The one that SLF4J takes: the first among the jars.
    pub fn of<'a>(mut jars: impl Iterator<Item = &'a str>) -> Option<Logging> {
        let bindings = [
            ("slf4j-simple", Logging::Simple),
            ("slf4j-reload4j", Logging::Log4j1),
            ("slf4j-log4j12", Logging::Log4j1),
            ("log4j-slf4j", Logging::Log4j2),
        ];
        jars.find_map(|jar| Some(bindings.iter().find(|(name, _)| jar.starts_with(name))?.1))
    }

    pub fn flags(self) -> Vec<String> {
        match self {
            Logging::Simple => {
                let levels = LEVELS.map(|(logger, level)| format!("log.{logger}={level}"));
                let all =
                    ["showThreadName=false".into(), "showShortLogName=true".into()].into_iter().chain(levels);
                all.map(|it| format!("-Dorg.slf4j.simpleLogger.{it}")).collect()
            }
            Logging::Log4j1 => vec!["-Dlog4j.configuration=file:log4j.properties".into()],
            Logging::Log4j2 => vec!["-Dlog4j2.configurationFile=log4j2.properties".into()],
        }
    }

    pub fn file(self) -> Option<(&'static str, String)> {
        let levels = |row: fn(usize, &str, &str) -> String| -> String {
            LEVELS.iter().enumerate().map(|(nth, (logger, level))| row(nth, logger, level)).collect()
        };
        match self {
            Logging::Simple => None,
            Logging::Log4j1 => Some((
                "log4j.properties",
                format!(
                    "log4j.rootLogger=INFO, out\nlog4j.appender.out=org.apache.log4j.ConsoleAppender\n\
                     log4j.appender.out.layout=org.apache.log4j.PatternLayout\n\
                     log4j.appender.out.layout.ConversionPattern={PATTERN}\n{}",
                    levels(|_, logger, level| format!("log4j.logger.{logger}={level}\n"))
                ),
            )),
            Logging::Log4j2 => Some((
                "log4j2.properties",
                format!(
                    "shutdownHook=disable\nrootLogger.level=info\nrootLogger.appenderRef.out.ref=out\n\
                     appender.out.type=Console\nappender.out.name=out\nappender.out.layout.type=PatternLayout\n\
                     appender.out.layout.pattern={PATTERN}\n{}",
                    levels(|nth, logger, level| format!(
                        "logger.l{nth}.name={logger}\nlogger.l{nth}.level={level}\n"
                    ))
                ),
            )),
        }
    }
}
