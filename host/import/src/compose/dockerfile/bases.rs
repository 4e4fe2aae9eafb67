//! What the base images of languages add to a Dockerfile: their entry points.

use super::{Dockerfile, patterns::fits};

/// Images with nothing but a system or a language, and their `ENTRYPOINT`. The first match counts.
const BASES: [(&str, &[&str]); 6] = [
    ("*distroless/java-base*", &[]),
    ("*distroless/java*", &["java", "-jar"]),
    ("*chainguard/jre*", &["java"]),
    ("*distroless/nodejs* *chainguard/node*", &["node"]),
    ("*distroless/python* *chainguard/python*", &["python3"]),
    (
        "scratch *distroless/* *chainguard/static* *chainguard/wolfi-base* *ubi[0-9]* *sapmachine* *ibm-semeru-runtimes* \
         *amazonlinux* *rockylinux* *almalinux* *fedora* *centos*",
        &[],
    ),
];

pub(super) fn entry_point(image: &str) -> Option<Vec<String>> {
    let (_, words) = BASES.iter().find(|(patterns, _)| patterns.split(' ').any(|it| fits(it, image)))?;
    Some(words.iter().map(|it| (*it).into()).collect())
}

impl Dockerfile {
    /// Whether the base is one of the plain images whose entry points are known.
    pub fn has_known_base(&self) -> bool {
        entry_point(&self.base).is_some()
    }

    /// Puts in the commands that the start scripts of base images come to.
    pub(super) fn resolve_start_scripts(&mut self) {
        let first = self.entrypoint.first().or(self.command.first()).map_or("", String::as_str);
        // Red Hat's images for Java, on which Quarkus builds.
        if let Some(jar) = self.environment.get("JAVA_APP_JAR")
            && (first.is_empty() || first.ends_with("/run-java.sh"))
        {
            let line = format!("exec java $JAVA_OPTS $JAVA_OPTIONS $JAVA_OPTS_APPEND -jar {jar} $JAVA_ARGS");
            (self.entrypoint, self.command) = (Vec::new(), vec!["sh".into(), "-c".into(), line]);
        } else if self.entrypoint.is_empty()
            && self.base.rsplit('/').next().is_some_and(|it| it == "node" || it.starts_with("node:"))
            && (first.starts_with('-') || [".js", ".mjs", ".cjs"].iter().any(|it| first.ends_with(it)))
        {
            self.command.insert(0, "node".into());
        }
    }
}
