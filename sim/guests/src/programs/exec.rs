//! A command beside a program, such as a probe. What it says to brokers is not the program's conversation.

use std::collections::BTreeMap;

use trial_judge::wire::WireFact;
use trial_model::{event::Event, machine::Effects, printable::printable};
use trial_programs::{ExecId, SocketId, Sockets, Stage, Trouble};
use trial_scenario::placeholders;

use super::{connections::Connections, guest::Guest, keys::Keys};

impl Guest {
    /// A text with the values of its placeholders.
    pub fn filled(&self, text: &str) -> String {
        let password = self.connections.keys.as_ref().map(Keys::password);
        let values = self.placeholders.iter().map(|(name, value)| (name.as_str(), self.with_password(value)));
        let values: BTreeMap<&str, String> = values.chain(password.map(|it| ("password", it))).collect();
        placeholders::filled(text, |name| values.get(name).map(String::as_str))
    }

    /// The value of a variable from outside the scenario, such as a JAAS line in `env_file`. It has only this placeholder.
    pub fn with_password(&self, value: &str) -> String {
        match &self.connections.keys {
            Some(keys) => value.replace("{password}", &keys.password()),
            None => value.into(),
        }
    }

    /// Starts a command on the program's machine. It runs from the guest's next step on. Fails with a sentence.
    pub fn exec(&mut self, stage: &mut Stage, run: &[String]) -> Result<ExecId, String> {
        let command = printable(run.first().map_or("", String::as_str));
        let filled = run.iter().map(|it| self.filled(it)).collect();
        self.machine.exec(stage, filled).map_err(|trouble| match trouble {
            Trouble::Failed(why) | Trouble::CannotExecute(why) => format!("`{command}` cannot start: {why}"),
            Trouble::BadContainer(why) => printable(&why).into(),
            _ => format!("there is no command `{command}`"),
        })
    }

    /// Does `work` for a socket. If it is that of a command, only the records that it produces are reported, because
    /// the checks find them in the logs.
    pub(super) fn with_socket(
        &mut self,
        socket: Option<SocketId>,
        effects: &mut Effects,
        work: impl FnOnce(&mut Connections, &mut Sockets, &mut Effects),
    ) {
        let it = &mut self.connections;
        if !socket.is_some_and(|socket| self.machine.is_of_exec(socket)) {
            return work(it, &mut self.machine.sockets, effects);
        }
        let (events, heard, facts) = (effects.events.len(), it.heard.events.len(), it.observer.facts.len());
        let before = (it.refused.clone(), it.unheard.clone(), it.has_reached_a_broker);
        work(it, &mut self.machine.sockets, effects);
        (it.refused, it.unheard, it.has_reached_a_broker) = before;
        let is_noise = |it: &mut Event| !matches!(it, Event::RecordSent { .. } | Event::RecordAcked { .. });
        effects.events.extract_if(events.., is_noise).for_each(drop);
        it.heard.events.extract_if(heard.., is_noise).for_each(drop);
        let is_noise = |it: &mut WireFact| {
            !matches!(it, WireFact::Sends { .. } | WireFact::Batch(_) | WireFact::Produced { .. })
        };
        it.observer.facts.extract_if(facts.., is_noise).for_each(drop);
    }
}
