//! Runs the Spring Boot jar that a Dockerfile extracts into layers. A run extracts it in its own way.

use std::path::Path;

use trial_serve::existing::stack::{ComposeService, EntrySource, normal};

use super::{Stack, local::Layout};

const LAUNCHERS: &str = "org.springframework.boot.loader.";
/// Options that name a cache of classes, which the image's build has made.
const OF_CACHES: [&str; 2] = ["-XX:SharedArchiveFile=", "-XX:AOTCache="];

impl Stack<'_> {
    /// The container's command with the jar in place of its parts.
    pub(super) fn with_whole_jar(
        &mut self,
        service: &ComposeService,
        words: &[String],
        layout: &Layout<'_>,
    ) -> Vec<String> {
        let entries = service.dockerfile.iter().flat_map(|it| &it.entries);
        let parts = Vec::from_iter(entries.filter(|it| matches!(it.source, EntrySource::Extracted(_))));
        let Some(jar) = parts.last().and_then(|it| layout.seen(it.local()?)) else { return words.into() };
        let is_part = |word: &str| {
            let path = normal(&layout.workdir.join(word));
            let is_near = |target: &Path| path.starts_with(target) || target.starts_with(&path);
            layout.find(word).is_none_or(|it| it.is_dir()) && parts.iter().any(|it| is_near(&it.target))
        };
        let mut replace = |words: Vec<&str>| {
            let (mut out, mut rest, mut has_classes) = (Vec::new(), words.into_iter(), false);
            while let Some(word) = rest.next() {
                let value = rest.clone().next().unwrap_or_default().trim_matches(['"', '\'']);
                match word {
                    "-jar" if is_part(value) => {
                        out.extend(["-jar".into(), jar.clone()]);
                        rest.next();
                        break;
                    }
                    "-cp" | "-classpath" | "--class-path" if value.split(':').all(is_part) => {
                        has_classes = true;
                        rest.next();
                    }
                    _ if OF_CACHES.iter().any(|it| word.starts_with(it)) => {}
                    _ if word.starts_with(LAUNCHERS) && word.ends_with("PropertiesLauncher") => {
                        out.extend(["-cp".into(), jar.clone(), word.into()]);
                        break;
                    }
                    _ if word.starts_with(LAUNCHERS)
                        || has_classes && word.starts_with(char::is_alphabetic) =>
                    {
                        if !word.starts_with(LAUNCHERS) {
                            self.notes.push(format!(
                                "{}: the `Start-Class` of its jar runs in place of {word}",
                                service.name
                            ));
                        }
                        out.extend(["-jar".into(), jar.clone()]);
                        break;
                    }
                    _ => out.push(word.to_owned()),
                }
            }
            out.extend(rest.map(String::from));
            out
        };
        match words {
            [shell, flag, line, rest @ ..] if shell.ends_with("sh") && flag == "-c" => {
                let line = replace(line.split(' ').filter(|it| !it.is_empty()).collect()).join(" ");
                [&[shell.clone(), flag.clone(), line], rest].concat()
            }
            _ => replace(words.iter().map(String::as_str).collect()),
        }
    }
}
