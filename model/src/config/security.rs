//! The settings of authorization and of sessions. All servers of a cluster have the same.

use super::*;

config! {
    /// The settings of a cluster with security.
    SecurityConfig {
        authorizer_class_name: TextSetting, "authorizer.class.name", TextSetting::default(), 0, 0, "any text turns the authorizer on, which decides like Kafka's StandardAuthorizer";
        super_users: TextSetting, "super.users", TextSetting::default(), 0, 0, "the principals that may do everything, with semicolons between them";
        allow_everyone_if_no_acl_found: bool, "allow.everyone.if.no.acl.found", false, 0, 0, "whether everyone may use a resource that no ACL covers";
        connections_max_reauth_ms: Duration, "connections.max.reauth.ms", ms(0), 0, LONG, "after how long a client of SASL must authenticate again (KIP-368); 0 for never",
            drawn [0, 0, 2_000, 6_000];
        connection_failed_authentication_delay_ms: Duration, "connection.failed.authentication.delay.ms", ms(100), 0, INT, "how long a server waits before it tells a client that authentication has failed";
        sasl_server_max_receive_size: u32, "sasl.server.max.receive.size", 512 << 10, 0, INT, "how large a request may be before authentication";
        sasl_oauthbearer_clock_skew_seconds: u32, "sasl.oauthbearer.clock.skew.seconds", 30, 0, INT, "how long after its end a token is still accepted",
            drawn [2, 30];
    }
}

impl SecurityConfig {
    /// The name of Kafka's own authorizer.
    pub const STANDARD_AUTHORIZER: &str = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    /// Whether requests need rights.
    pub fn has_authorizer(&self) -> bool {
        !self.authorizer_class_name.0.trim().is_empty()
    }

    /// The principals in `super.users`.
    pub fn super_users(&self) -> impl Iterator<Item = &str> {
        self.super_users.0.split(';').map(str::trim).filter(|it| !it.is_empty())
    }

    /// How long a session of SASL lasts whose token has so many milliseconds left. `None` if it does not end.
    pub fn session_lifetime(&self, token_left: Option<i64>) -> Option<Duration> {
        let by_token = token_left.map(|left| ms(left.max(0).unsigned_abs()));
        let by_setting = Some(self.connections_max_reauth_ms).filter(|it| !it.is_zero());
        by_token.into_iter().chain(by_setting).min()
    }

    /// Whether a token with so many milliseconds left is accepted.
    pub fn accepts_token(&self, left: i64) -> bool {
        left > -i64::from(self.sasl_oauthbearer_clock_skew_seconds) * 1_000
    }
}
