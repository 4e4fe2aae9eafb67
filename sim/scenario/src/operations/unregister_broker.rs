//! `unregister_broker`: makes the controllers forget a broker.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::{admin::AdminRequest, api::unregister_broker::UnregisterBrokerRequest},
    units::NodeId,
};

use super::{ClusterChange, Operation, Part, Parts, kind};

/// Removes the registration of a broker, as `kafka-cluster unregister` does.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnregisterBroker {
    /// The number of the broker.
    pub broker: u32,
}

impl Operation for kind::UnregisterBroker {
    type Fields = UnregisterBroker;

    fn request(it: &UnregisterBroker) -> AdminRequest {
        AdminRequest::UnregisterBroker(UnregisterBrokerRequest { broker: NodeId::broker(it.broker) })
    }

    fn parts(it: &mut UnregisterBroker) -> Parts<'_> {
        vec![("broker", Part::Broker(&mut it.broker))]
    }

    fn change(_: &UnregisterBroker) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Brokers)
    }
}
