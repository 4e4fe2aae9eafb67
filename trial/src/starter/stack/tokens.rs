//! The `login` of the load: which issuer its service expects, and whose token it sends.

use std::{fs, path::Path};

use serde_json::{Value, json};
use trial_secure::oidc::{Realm, with_variables};
use trial_serve::existing::text_of;
use trial_services::http::Url;

use super::{
    Stack,
    member::{Member, given},
    traffic::is_local,
};

/// Folders without the settings of a running service.
const SKIPPED: [&str; 7] = ["node_modules", "target", "build", "bin", "obj", "test", "venv"];
/// As deep as `src/main/resources/config` in a module.
const DEEPEST: usize = 5;

/// A variable of a program, or a line of its configuration.
struct Setting {
    /// In lower case.
    name: String,
    value: String,
}

impl Setting {
    /// Its URL up to the realm, and the same as plain HTTP.
    fn url(&self) -> Option<(&str, Url)> {
        let start = self.value.find("http://").or(self.value.find("https://"))?;
        let mut text = self.value[start..].split(['"', '\'', ' ', ',', '?', '#']).next()?;
        if let Some((before, after)) = text.split_once("/realms/") {
            text = &text[..before.len() + "/realms/".len() + after.find('/').unwrap_or(after.len())];
        }
        text = text.trim_end_matches("/.well-known/openid-configuration");
        Some((text, plain_url(text).filter(|_| !text.contains(['$', '@', '{']))?))
    }

    fn names_issuer(&self) -> bool {
        self.name.contains("issuer") || self.name.contains("authority")
    }
}

fn plain_url(text: &str) -> Option<Url> {
    Url::parse(&text.replacen("https://", "http://", 1)).ok()
}

fn is_provider(member: &Member) -> bool {
    member.fields.contains_key("oidc")
}

/// The lines of the configuration files of Spring, Quarkus, Micronaut and .NET.
fn configuration_lines(folder: &Path, depth: usize) -> Vec<String> {
    let mut paths = Vec::from_iter(fs::read_dir(folder).into_iter().flatten().flatten().map(|it| it.path()));
    paths.sort();
    let lines_of = |path: &Path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        let is_text = [".yml", ".yaml", ".properties", ".json"].iter().any(|it| name.ends_with(it));
        if is_text && (name.starts_with("application") || name.starts_with("appsettings")) && path.is_file() {
            text_of(path).unwrap_or_default().lines().map(String::from).collect()
        } else if depth < DEEPEST
            && !name.starts_with('.')
            && !SKIPPED.contains(&&*name)
            && !path.is_symlink()
        {
            configuration_lines(path, depth + 1)
        } else {
            Vec::new()
        }
    };
    paths.iter().flat_map(|path| lines_of(path)).collect()
}

impl Stack<'_> {
    /// Takes `--issuer`. A provider outside the stack gets a stub.
    pub(super) fn add_issuer(&mut self) -> Result<(), String> {
        let Some(issuer) = &self.options.issuer else { return Ok(()) };
        let url =
            plain_url(issuer).ok_or("--issuer: expected a URL such as https://login.example/realms/shop")?;
        let is_known = match self.server_at(&url) {
            Some(nth) => is_provider(&self.members[nth]),
            None => issuer.contains("/realms/") && self.members.iter().any(is_provider),
        };
        if !is_known {
            let origin = Vec::from_iter(issuer.split('/').take(3)).join("/");
            let name = self.stub(&origin)?;
            let nth = self.position("--issuer", &name)?;
            let member = &mut self.members[nth];
            member.fields.retain(|key, _| key != "slow" && key != "fails");
            // Only so the issuer ends with a slash.
            member.set(
                "oidc",
                given(json!({ "hostname": (*issuer == origin.clone() + "/").then_some(issuer) })),
            );
            member.became = format!("a stub for {origin} that signs tokens for every client and user");
        }
        Ok(())
    }

    /// The `login` of a client that sends to this URL, and the words for it. `None` if the stack has no login server.
    pub(super) fn login_for(&self, url: &str) -> Result<Option<(Value, String)>, String> {
        let options = self.options;
        let has_header = options.header.iter().any(|(name, _)| name.eq_ignore_ascii_case("authorization"));
        let Some(first) = self.members.iter().find(|it| is_provider(it)).filter(|_| !has_header) else {
            return match options.login {
                Some(_) if has_header => Err("--login: the header Authorization is given, too".into()),
                Some(_) => Err("--login: the stack has no login server. Name yours by `--issuer URL`".into()),
                None => Ok(None),
            };
        };
        let target = &self.members[self.position("--post", &Url::parse(url)?.host)?];
        let settings = self.settings_of(target);
        let issuer = options.issuer.clone().unwrap_or_else(|| self.expected_issuer(target, &settings, first));
        let stub = plain_url(&issuer).and_then(|it| self.provider_at(&it)).unwrap_or(first);
        let realm = self.realms.iter().find(|it| issuer.ends_with(&format!("/realms/{}", it.name())));
        let issuer = if options.issuer.is_some() { issuer } else { as_issued(issuer, stub, realm) };
        let user = options.login.as_deref().or(realm.and_then(Realm::usual_user));
        // A realm says itself which audiences its tokens have.
        let audience = settings.iter().find(|it| it.name.contains("audience") && !it.value.is_empty());
        let claims = given(json!({ "aud": audience.filter(|_| realm.is_none()).map(|it| &it.value) }));
        let words = format!("a token of {issuer}{}", user.map_or(String::new(), |it| format!(" for {it}")));
        let client = realm.map(Realm::usual_client);
        let login =
            json!({ "stub": stub.name, "issuer": issuer, "user": user, "client": client, "claims": claims });
        Ok(Some((given(login).into(), words)))
    }

    fn provider_at(&self, url: &Url) -> Option<&Member> {
        self.server_at(url).map(|nth| &self.members[nth]).filter(|it| is_provider(it))
    }

    /// Its variables, and then its configuration files.
    fn settings_of(&self, member: &Member) -> Vec<Setting> {
        let service = self.services.iter().find(|it| it.name == member.name);
        let folder = service.map_or(Some(&self.folder.here), |it| it.context.as_ref());
        let lines = folder.map(|it| configuration_lines(it, 0)).unwrap_or_default();
        let of_files =
            lines.iter().filter(|it| !it.trim_start().starts_with(['#', '/', '%'])).filter_map(|line| {
                let line = with_variables(line, &member.env, &mut |_| ());
                let (name, value) = line.split_once([':', '='])?;
                Some((name.to_owned(), value.trim_matches([' ', '"', '\'', ',']).to_owned()))
            });
        let all = member.env.clone().into_iter().chain(of_files);
        all.map(|(name, value)| Setting { name: name.to_lowercase(), value }).collect()
    }

    /// The issuer that a program names. Otherwise that of the URL at which it reaches the provider.
    fn expected_issuer(&self, target: &Member, settings: &[Setting], provider: &Member) -> String {
        let in_compose = self.services.iter().any(|it| it.name == target.name && !it.has_host_network);
        let urls = settings.iter().enumerate().filter_map(|(nth, setting)| {
            let (text, url) = setting.url()?;
            let is_whole = text.contains("/realms/") || setting.names_issuer();
            let is_meant = text.contains("/realms/") || self.provider_at(&url).is_some();
            // A file may have one URL for the host, and another one for the container.
            let is_elsewhere = nth >= target.env.len() && is_local(&url) == in_compose;
            is_meant.then_some(((!setting.names_issuer(), !is_whole, is_elsewhere), text, is_whole))
        });
        let (fields, found) = (&provider.fields, urls.min_by_key(|it| it.0));
        let origin = match (found, provider.ports.iter().find(|it| fields["port"] == it.1 && !in_compose)) {
            (Some((_, text, true)), _) => return text.into(),
            (Some((_, text, false)), _) => Vec::from_iter(text.split('/').take(3)).join("/"),
            (None, published) => {
                let scheme = if fields.contains_key("https") { "https" } else { "http" };
                let own = format!("{}:{}", provider.name, fields["port"]);
                format!("{scheme}://{}", published.map_or(own, |it| format!("localhost:{}", it.0)))
            }
        };
        let named = settings
            .iter()
            .find(|it| it.name.trim_matches([' ', '"']).ends_with("realm") && !it.value.is_empty());
        let realm = named.map(|it| it.value.as_str()).or(self.realms.first().map(Realm::name));
        let path = fields["oidc"]["path"].as_str().unwrap_or_default();
        realm.map_or(origin.clone(), |realm| format!("{origin}{path}/realms/{realm}"))
    }
}

/// A server with a fixed host name puts that into its tokens, whatever a service expects.
fn as_issued(expected: String, stub: &Member, realm: Option<&Realm>) -> String {
    let fixed = realm.and_then(Realm::frontend_url).or(stub.fields["oidc"]["hostname"].as_str());
    match (fixed, expected.split_once("/realms/"), plain_url(&expected)) {
        (Some(url), Some((_, realm)), _) if url.contains('/') => {
            format!("{}/realms/{realm}", url.trim_end_matches('/'))
        }
        (Some(host), Some(_), Some(url)) => {
            expected.replacen(&format!("//{}", url.host), &format!("//{host}"), 1)
        }
        _ => expected,
    }
}
