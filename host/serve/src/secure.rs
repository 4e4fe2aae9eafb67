//! The option `--secure`.

use std::path::Path;

use trial_model::{printable::printable, security::SecurityProtocol};
use trial_secure::{Secure, Settings};

use crate::existing;

/// What `--secure=VALUE` asks for: a protocol, or a file with Kafka's settings. `changes` win over both. Returns notes
/// about the keys that have no effect, too.
pub fn secure_option(value: &str, changes: Settings) -> Result<(Secure, Vec<String>), String> {
    let mut wanted = match SecurityProtocol::named(value) {
        Some(protocol) => Secure::made(protocol),
        None if Path::new(value).exists() => {
            Secure { settings: existing::security_settings(Path::new(value))?, ..Secure::default() }
        }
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
    let notes = wanted.settings.without_effect();
    Ok((wanted, notes))
}
