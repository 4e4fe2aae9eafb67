//! The option `--secure`.

use std::path::Path;

use trial_model::{printable::printable, security::SecurityProtocol};
use trial_secure::{Listeners, Secure, Settings};

use crate::existing;

/// The keys that decide which listener is served.
const TOPOLOGY: [&str; 6] = [
    Settings::LISTENER,
    "listeners",
    "listener.security.protocol.map",
    "controller.listener.names",
    "inter.broker.listener.name",
    "security.inter.broker.protocol",
];

/// What `--secure=VALUE` asks for: a protocol, or a file with Kafka's settings. `changes` win over both. Returns notes
/// about the keys that have no effect, too.
pub fn secure_option(value: &str, changes: Settings) -> Result<(Secure, Vec<String>), String> {
    let mut wanted = match SecurityProtocol::named(value) {
        Some(protocol) => Secure::made(protocol),
        None if Path::new(value).exists() => return of_file(value, changes),
        None => {
            let near = crate::spelling::nearest(
                &value.to_uppercase(),
                SecurityProtocol::ALL.map(SecurityProtocol::name),
            );
            let near = near.map_or(String::new(), |it| format!(": did you mean {it}?"));
            return Err(format!(
                "`{}` is neither SASL_SSL, SSL, SASL_PLAINTEXT, PLAINTEXT nor a file{near}",
                printable(value)
            ));
        }
    };
    wanted.settings.0.extend(changes.0);
    let notes = wanted.notes();
    Ok((wanted, notes))
}

/// The listener for clients in a `server.properties`. A file that yields no security is an error.
fn of_file(file: &str, changes: Settings) -> Result<(Secure, Vec<String>), String> {
    let in_file = |why: String| format!("{}: {why}", printable(file));
    let mut settings = existing::security_settings(Path::new(file))?;
    let is_of_topology = |key: &str| TOPOLOGY.contains(&key);
    let (topology, changes): (Vec<_>, Vec<_>) = changes.0.into_iter().partition(|it| is_of_topology(&it.0));
    settings.0.extend(topology);
    let mut notes = settings.resolve(is_of_topology, existing::security_settings).map_err(in_file)?;
    let Listeners { all, clients: name, .. } = settings.listeners();
    if let Some(name) = name.as_ref().filter(|it| !all.is_empty() && !all.contains(it)) {
        return Err(in_file(format!(
            "there is no listener {}: expected one of {}",
            printable(name),
            settings.with_protocols(&all)
        )));
    }
    if let Some(name) = &name {
        settings.0.insert(Settings::LISTENER.into(), name.clone());
    }
    for (key, value) in changes {
        // With the listener's prefix a change wins over the file, and counts for SASL_SSL.
        let own = name.as_ref().filter(|_| Settings::split_key(&key).is_none());
        settings.0.remove(&key);
        settings.0.insert(own.map_or(key.clone(), |name| Settings::listener_key(name, &key)), value);
    }
    // The secrets of other listeners need not be on this machine.
    let is_used = |key: &str| match (Settings::split_key(key), &name) {
        (Some((listener, _)), Some(name)) => listener == name.to_lowercase(),
        _ => Settings::is_about_security(key) && !is_of_topology(key),
    };
    notes.extend(settings.resolve(is_used, existing::security_settings).map_err(in_file)?);
    let others = settings.with_protocols(all.iter().filter(|it| Some(*it) != name.as_ref()));
    let choice = (!others.is_empty()).then(|| {
        format!(
            "the listener {} is taken, not {others}: `--set listener.name=NAME` takes another",
            settings.with_protocols(&name)
        )
    });
    let with_choice =
        |why: String| in_file(why + &choice.as_ref().map_or(String::new(), |it| format!("; {it}")));
    let own = settings.of_listener(name.as_deref());
    if own.listener().map_err(with_choice)?.protocol == SecurityProtocol::Plaintext
        && !own.config().map_err(in_file)?.has_authorizer()
    {
        return Err(with_choice(
            "it yields no security: expected a server.properties with SSL or SASL in `listeners`, or with `authorizer.class.name`".into(),
        ));
    }
    let wanted = Secure { settings, ..Secure::default() };
    let notes = choice.into_iter().chain(notes).chain(wanted.notes()).collect();
    Ok((wanted, notes))
}
