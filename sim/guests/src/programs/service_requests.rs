//! The requests of a program to a service, and `break_connection`.
//!
//! The protocol is not known. A request is all that the client sends until the server sends something.

use trial_model::{
    machine::{Channel, ConnectionId},
    units::NodeId,
};
use trial_scenario::faults::break_connection::Breakage;
use trial_world::{director::stack_faults::PeerFault, network::FaultId};

use super::{
    Surroundings,
    peer_faults::{ActiveFault, Peers},
};
use crate::contacts::find_text;

/// Whose turn it is on a connection, and what faults have done to it.
#[derive(Default)]
pub struct Turn {
    /// Whether the client was the last to send.
    pub is_asking: bool,
    /// Whether a fault keeps the next response waiting.
    pub is_held: bool,
    /// Whether the server no longer has the connection.
    pub is_lost: bool,
    /// The faults that have counted the present request.
    counted: Vec<FaultId>,
    /// The fault that waits for the response.
    doomed: Option<(FaultId, ConnectionId, Breakage)>,
}

impl Peers {
    /// Called before bytes go to a service.
    pub(super) fn sends(
        &mut self,
        bytes: &[u8],
        turn: &mut Turn,
        (from, to, channel): (NodeId, NodeId, Channel),
        around: &mut Surroundings<'_>,
    ) {
        let now = around.now;
        if !std::mem::replace(&mut turn.is_asking, true) {
            self.contacts.note_request(around.names.node_name(to), bytes, now.0);
        }
        for active in self.faults.iter_mut().filter(|it| !it.is_over) {
            let PeerFault::Request(services, it) = &active.fault else { continue };
            let is_meant = services.contains(to)
                && it.request.as_ref().is_none_or(|text| find_text(bytes, text).is_some());
            if !is_meant || turn.is_lost || turn.doomed.is_some() || turn.counted.contains(&active.id) {
                continue;
            }
            let Some(id) = around.network.connection(now, from, to, channel) else { return };
            turn.counted.push(active.id);
            active.requests += 1;
            match it.how {
                _ if active.requests != it.nth.unwrap_or(1) => {}
                Breakage::Delay(by) => {
                    around.network.hold(now, id, it.response, now + by.0);
                    (active.hit, turn.is_held) = (Some(now), true);
                }
                how if it.response => turn.doomed = Some((active.id, id, how)),
                how => active.lose(id, how, turn, around),
            }
        }
    }

    /// Called before the program gets bytes.
    pub(super) fn receives(&mut self, turn: &mut Turn, around: &mut Surroundings<'_>) {
        if let Some((fault, id, how)) = turn.doomed.take()
            && let Some(active) = self.active(fault)
        {
            active.lose(id, how, turn, around);
        }
        if !turn.is_lost {
            *turn = Turn::default();
        }
    }
}

impl ActiveFault {
    fn lose(&mut self, id: ConnectionId, how: Breakage, turn: &mut Turn, around: &mut Surroundings<'_>) {
        (self.hit, turn.is_lost) = (Some(around.now), true);
        if how == Breakage::Drop {
            around.network.sever(around.now, id, Some(self.id));
            self.resets = Some(id);
        } else {
            around.network.reset(around.now, id);
        }
    }
}
