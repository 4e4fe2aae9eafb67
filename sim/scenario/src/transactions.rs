//! The transactions of a producer.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{
    values::{Chance, Span},
    workload::producer::Producer,
};

/// How an application divides its records into transactions. The first limit that is reached ends a transaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Transactions {
    /// Records in each transaction, such as `10`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub records: Option<u64>,
    /// Time after which a transaction ends, such as `"500ms"`, counted from its first record.
    #[serde(default, rename = "for", skip_serializing_if = "Option::is_none")]
    pub lasts: Option<Span>,
    /// Share of transactions that the application aborts, such as `0.1`. Default: none.
    #[serde(default = "never", skip_serializing_if = "is_never")]
    pub abort: Chance,
}

/// The configuration key for the name under which a producer writes transactions.
pub const TRANSACTIONAL_ID: &str = "transactional.id";

impl Producer {
    /// The `transactional.id` of one of the producer's processes. `None` if the producer sends without transactions.
    ///
    /// It is the value in `config`, which all processes share, or else the name of the process.
    pub fn transactional_id(&self, process: &str) -> Option<String> {
        self.transactions.as_ref()?;
        let set = self.config.get(TRANSACTIONAL_ID);
        Some(set.map_or_else(|| process.into(), |id| id.0.clone()))
    }
}

fn never() -> Chance {
    Chance::NEVER
}

fn is_never(chance: &Chance) -> bool {
    *chance == Chance::NEVER
}

#[cfg(test)]
mod tests {
    use super::*;

    fn producer(more: &str) -> Producer {
        let text = format!(r#"{{ "name": "p", "topic": "orders", "rate": "9/s"{more} }}"#);
        serde_json::from_str(&text).expect("it is a producer")
    }

    #[test]
    fn each_process_has_a_transactional_id_of_its_own_unless_one_is_set() {
        let transactions = r#", "transactions": { "records": 3 }"#;
        let named = format!(r#"{transactions}, "config": {{ "transactional.id": "tx" }}"#);
        let id = |more: &str, process| producer(more).transactional_id(process);
        assert_eq!(id("", "p"), None);
        assert_eq!(id(transactions, "p").as_deref(), Some("p"));
        assert_eq!(id(transactions, "p-2").as_deref(), Some("p-2"));
        assert_eq!(id(&named, "p").as_deref(), Some("tx"));
        assert_eq!(id(&named, "p-2").as_deref(), Some("tx"));
    }
}
