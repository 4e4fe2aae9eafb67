//! `set_password`: changes the password that the brokers have for a user of SCRAM. `use_password` changes that of a client.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use trial_model::{
    protocol::{
        admin::AdminRequest,
        security::{AlterUserScramCredentialsRequest, ScramChange},
    },
    security::{Mechanism, ScramCredential},
};

use super::{ClusterChange, Operation, Parts, kind};
use crate::{names::MechanismName, security::Security};

/// A new password.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SetPassword {
    /// The user.
    pub user: String,
    /// Which of its passwords: 2, 3 …
    pub password: u32,
    /// The mechanism. Default: SCRAM-SHA-512.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mechanism: Option<MechanismName>,
}

impl SetPassword {
    /// The mechanism, with its default.
    pub fn mechanism(&self) -> Mechanism {
        self.mechanism.map_or(Security::MECHANISM, |it| it.0)
    }
}

impl Operation for kind::SetPassword {
    type Fields = SetPassword;

    fn request(it: &SetPassword) -> AdminRequest {
        let mechanism = if let Mechanism::Scram(hash) = it.mechanism() { Some(hash) } else { None };
        let change = ScramChange {
            user: it.user.as_str().into(),
            mechanism,
            credential: Some(ScramCredential::of(it.password)),
        };
        AdminRequest::AlterUserScramCredentials(AlterUserScramCredentialsRequest { changes: vec![change] })
    }

    fn parts(_: &mut SetPassword) -> Parts<'_> {
        Vec::new()
    }

    fn change(it: &SetPassword) -> Option<ClusterChange<'_>> {
        Some(ClusterChange::Password(it))
    }
}
