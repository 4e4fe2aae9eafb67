//! What a fault that names a request of KRaft means in a cluster on ZooKeeper: it hits the messages with the same job.

use trial_model::protocol::ApiKey;

use super::{Action, DelayMessages, DropMessages};
use crate::names::{Api, NodeKind, Selector};

const BROKERS: Selector = Selector::All(NodeKind::Brokers);

impl Action {
    /// Replaces a request that a cluster on ZooKeeper does not send, and the controllers at its ends.
    pub fn adapt_to_zookeeper(&mut self) {
        let (Action::Drop(DropMessages { from, to, api: Some(Api(api)), response, .. })
        | Action::Delay(DelayMessages { from, to, api: Some(Api(api)), response, .. })) = self
        else {
            return;
        };
        let (asker, asked) = if *response { (to, from) } else { (from, to) };
        if !is_controller(asked) {
            return;
        }
        match *api {
            ApiKey::BrokerHeartbeat | ApiKey::BrokerRegistration => {
                (*api, *asked) = (ApiKey::ZooKeeper, Selector::All(NodeKind::ZooKeepers));
            }
            ApiKey::AlterPartition | ApiKey::AllocateProducerIds if *asked != Selector::ActiveController => {
                *asked = BROKERS;
            }
            ApiKey::Vote
            | ApiKey::BeginQuorumEpoch
            | ApiKey::EndQuorumEpoch
            | ApiKey::Fetch
            | ApiKey::FetchSnapshot => {
                if is_controller(asker) {
                    *api = ApiKey::Zab;
                    [asker, asked].into_iter().filter(|it| **it == Selector::ActiveController).for_each(
                        |it| {
                            *it = Selector::ZooKeeperLeader;
                        },
                    );
                } else {
                    // A broker does not fetch its roles. The controller sends them.
                    (*api, *asked, *response) = (ApiKey::LeaderAndIsr, BROKERS, !*response);
                }
            }
            _ => {}
        }
    }
}

fn is_controller(selector: &Selector) -> bool {
    matches!(
        selector,
        Selector::Controller(_)
            | Selector::ActiveController
            | Selector::StandbyController
            | Selector::Any(NodeKind::Controllers)
            | Selector::All(NodeKind::Controllers)
    )
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// A message is written as `FROM TO API`, with ` back` for a response.
    fn adapted(message: &str) -> String {
        let words: Vec<&str> = message.split(' ').collect();
        let fault = json!({ "drop": { "from": words[0], "to": words[1], "api": words[2], "response": words.len() > 3 } });
        let mut act: Action = serde_json::from_value(fault).expect("the fault is valid");
        act.adapt_to_zookeeper();
        let Action::Drop(DropMessages { from, to, api: Some(api), response, .. }) = act else {
            unreachable!()
        };
        format!("{from} {to} {api}{}", if response { " back" } else { "" })
    }

    #[test]
    fn a_request_of_kraft_becomes_the_one_with_the_same_job() {
        for (kraft, zookeeper) in [
            ("broker-1 controller-2 BROKER_HEARTBEAT", "broker-1 all:zookeepers ZOOKEEPER"),
            ("all:controllers broker-1 ALTER_PARTITION back", "all:brokers broker-1 ALTER_PARTITION back"),
            ("all:controllers broker-1 FETCH back", "all:brokers broker-1 LEADER_AND_ISR"),
            ("controller:active controller-2 FETCH back", "zookeeper:leader controller-2 ZAB back"),
            ("broker-1 broker-2 FETCH", "broker-1 broker-2 FETCH"),
        ] {
            assert_eq!(adapted(kraft), zookeeper);
        }
    }
}
