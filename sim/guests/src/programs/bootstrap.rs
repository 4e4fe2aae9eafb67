//! Could a program work outside the simulation, with the address from which its Kafka client starts?
//!
//! Trial's metadata always names addresses that work. The user's brokers may advertise others, which `unusable` says.

use std::net::SocketAddrV4;

use trial_model::{event::Event, protocol::ApiKey};
use trial_scenario::{file::Program, placeholders, services::BrokerListener};

use super::addresses::{Addresses, BROKER_PORT};

/// A client may send these to the address from which it starts. So may a script that waits for the brokers.
const BEFORE_METADATA: [ApiKey; 4] =
    [ApiKey::ApiVersions, ApiKey::Authenticate, ApiKey::Metadata, ApiKey::FindCoordinator];

#[derive(Default)]
pub struct BootstrapWatch {
    /// Whether it may still turn out that the program has no usable address.
    is_open: bool,
    /// Whether the program stands outside the containers' network.
    is_on_host: bool,
    /// Its command and its variables. They tell by which of a broker's names it dials.
    settings: String,
    /// The first unusable listener that it has dialled.
    dialled: Option<BrokerListener>,
    /// Whether it has sent a request since. A script that waits for a port sends none.
    has_asked: bool,
}

impl BootstrapWatch {
    pub fn of(program: &Program, listeners: &[BrokerListener]) -> BootstrapWatch {
        let settings = Vec::from_iter(program.words().chain(program.env.values()).cloned()).join(" ");
        BootstrapWatch {
            is_open: placeholders::named_in(&settings).all(|name| name != "bootstrap")
                && listeners.iter().any(|it| it.unusable.is_some()),
            is_on_host: program.localhost.is_some(),
            settings,
            ..BootstrapWatch::default()
        }
    }

    /// The program dials a broker.
    pub fn dials(&mut self, to: SocketAddrV4, is_own_machine: bool, addresses: &Addresses) {
        // The metadata names this port, so the address may be from there.
        if !self.is_open || self.has_asked && !is_own_machine && to.port() == BROKER_PORT {
            return;
        }
        let all = addresses.listeners_at(to, is_own_machine);
        let is_unusable =
            |it: &&BrokerListener| it.unusable.is_some() && (is_own_machine || !self.is_on_host);
        let named = all.iter().find(|it| self.settings.contains(&format!("{}:{}", it.host, it.port)));
        match named.or(all.first()).filter(|_| all.iter().all(is_unusable)) {
            Some(listener) => _ = self.dialled.get_or_insert_with(|| BrokerListener::clone(listener)),
            None => self.is_open = false,
        }
    }

    /// The listener, if the events of a step show work that the program could not do with it.
    pub fn misleads(&mut self, events: &[Event]) -> Option<&BrokerListener> {
        let listener = self.dialled.as_ref().filter(|_| self.is_open)?;
        let api =
            |it: &Event| if let Event::ProgramRequest { request } = it { Some(request.api) } else { None };
        self.has_asked |= events.iter().any(|it| api(it).is_some());
        events.iter().filter_map(api).any(|it| !BEFORE_METADATA.contains(&it)).then_some(listener)
    }
}

/// Why the run ends.
pub fn trouble(program: &str, BrokerListener { host, port, unusable, .. }: &BrokerListener) -> String {
    format!(
        "{program} cannot use Kafka through {host}:{port}: {}. Correct the program's address or `advertised.listeners`, \
         and then `topology.listeners`",
        trial_model::printable::printable(unusable.as_deref().unwrap_or_default())
    )
}
