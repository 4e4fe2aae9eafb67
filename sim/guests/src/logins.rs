//! Reads the realm files of stubs with `oidc`, and keeps the tokens that clients send.

use std::{fs, path::Path, sync::Arc};

use trial_model::{printable::printable, rng::Rng, time::Timestamp};
use trial_scenario::{
    Scenario,
    file::Actor,
    workload::{http_client::HttpClient, http_stub::HttpStub},
};
use trial_secure::oidc::{ClientLogin, ClientToken, Provider, ProviderSettings, RealmFiles};
use trial_services::input::InputError;
use trial_world::clock::EPOCH;

const LARGEST_FILE: u64 = 16 << 20;

/// The provider of a stub that has `oidc`. `owner` is the node that signs with it.
pub(crate) fn provider(
    scenario: &Scenario,
    stub: &HttpStub,
    seed: u64,
    owner: &str,
) -> Result<Option<Provider>, String> {
    let Some(config) = &stub.oidc else { return Ok(None) };
    // A run reports a file that it cannot read. `trial check` needs no secrets.
    let variables =
        config.env_file.as_ref().and_then(|it| scenario.read_env_file(it).ok()).unwrap_or_default();
    let mut files = RealmFiles::default();
    for name in &config.realms {
        let text = read(&scenario.real_folder().join(name));
        files.add(
            name,
            &text.map_err(|why| format!("{} cannot be read: {why}", printable(name)))?,
            &variables,
        )?;
    }
    let settings = ProviderSettings {
        realms: files.realms().into_iter().map(Arc::new).collect(),
        is_https: stub.https,
        path: config.path.clone(),
        hostname: config.hostname.clone(),
        backchannel_dynamic: config.backchannel_dynamic,
        introspects_any_audience: config.introspects_any_audience,
        lifetime: config.lifetime.map(|it| it.0),
        claims: config.claims.clone(),
    };
    Ok(Some(Provider::new(settings, Rng::named(seed, &format!("oidc/{owner}")))))
}

fn read(path: &Path) -> Result<String, String> {
    match path.metadata() {
        Ok(it) if !it.is_file() || it.len() > LARGEST_FILE => {
            Err("expected a regular file of at most 16 MiB".into())
        }
        _ => fs::read_to_string(path).map_err(|error| error.to_string()),
    }
}

/// The token of an `http_client`. The client signs it itself, so no fault of the stub stops the load.
pub(crate) struct TokenSource {
    provider: Provider,
    login: ClientLogin,
    token: Option<ClientToken>,
}

impl TokenSource {
    pub fn of(scenario: &Scenario, client: &HttpClient, seed: u64) -> Result<Option<TokenSource>, String> {
        let Some(login) = client.login.as_deref().cloned() else { return Ok(None) };
        let name = scenario.provider_of(&login);
        let signer = scenario.workload.iter().find_map(|actor| match actor {
            Actor::HttpStub(stub) if Some(stub.name.as_str()) == name => {
                provider(scenario, stub, seed, &client.name).transpose()
            }
            _ => None,
        });
        let login = ClientLogin {
            issuer: login.issuer,
            user: login.user,
            client: login.client,
            scope: login.scope.unwrap_or("openid".into()),
            claims: login.claims,
        };
        Ok(Some(TokenSource { provider: signer.ok_or("no stub signs tokens")??, login, token: None }))
    }

    /// The header `Authorization`.
    pub fn header(&mut self, now: Timestamp) -> Result<(String, String), String> {
        let token = match self.token.take().filter(|it| it.in_use.contains(&now)) {
            Some(token) => token,
            None => self.provider.log_in(&self.login, now)?,
        };
        Ok(("Authorization".into(), format!("Bearer {}", self.token.insert(token).text)))
    }
}

/// Reads the realm files, and tries each login. An error has the index of its actor.
pub fn check_logins(scenario: &Scenario) -> Result<(), (usize, InputError)> {
    let actors = || scenario.workload.iter().enumerate();
    for (nth, actor) in actors() {
        let Actor::HttpStub(stub) = actor else { continue };
        provider(scenario, stub, 0, "").map_err(|message| (nth, InputError { key: "oidc", message }))?;
    }
    // Without their variables, the files may have other names than in a run.
    let mut files = scenario.oidc_providers().filter_map(|(_, it)| it.env_file.as_ref());
    if files.any(|it| scenario.read_env_file(it).is_err()) {
        return Ok(());
    }
    for (nth, actor) in actors() {
        let Actor::HttpClient(client) = actor else { continue };
        let header =
            TokenSource::of(scenario, client, 0).and_then(|it| it.map(|mut it| it.header(EPOCH)).transpose());
        header.map_err(|message| (nth, InputError { key: "login", message }))?;
    }
    Ok(())
}
