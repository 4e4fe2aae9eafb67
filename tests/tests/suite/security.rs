//! TLS, SASL and ACLs: refusals in a simulation, mistakes in scenarios, and a served cluster that is asked.

use std::{
    fs,
    io::{BufRead, BufReader},
    process::{Command, Stdio},
};

use serde_json::{Value, json};
use trial::{Options, Run, simulate};
use trial_library::scenario;

use super::new::{scratch, trial};

/// `shop` writes to broker-1, which restarts at 6 s. So every connection is made anew.
fn text(security: Value, faults: &[Value], steps: &[Value]) -> String {
    let restart = json!({ "id": "restart", "when": { "at": "6s" }, "do": { "shutdown": { "node": "broker-1" } }, "for": "200ms" });
    let faults = faults.iter().zip(0..).map(|(act, nth)| json!({ "id": format!("f{nth}"), "when": { "at": format!("{}ms", 3_000 + 100 * nth) }, "do": act }));
    let steps: Vec<Value> = steps.iter().map(|act| json!({ "at": "3s", "do": act })).collect();
    let mut workload = vec![json!({ "producer": { "name": "shop", "topic": "orders", "rate": "10/s" } })];
    workload.extend((!steps.is_empty()).then(|| json!({ "admin": { "name": "op", "steps": steps } })));
    let topology = json!({ "controllers": 1, "brokers": 1, "security": security, "broker_config": { "broker.heartbeat.interval.ms": 250 }, "controller_config": { "broker.session.timeout.ms": 1_000 }, "topics": [{ "name": "orders", "replication": 1 }] });
    json!({
        "version": 1, "name": "secure", "wire": true, "topology": topology, "workload": workload,
        "faults": Vec::from_iter(faults.chain([restart])), "phases": { "chaos": "14s", "settle": "40s" }
    })
    .to_string()
}

fn run(security: Value, faults: &[Value], steps: &[Value]) -> Run {
    let scenario = scenario::load(&text(security, faults, steps), &[])
        .unwrap_or_else(|problems| panic!("{problems:#?}"));
    let run = simulate(&scenario, 1, Options::default());
    assert!(run.kept(), "{:#?}", run.violations);
    run
}

/// Why `shop` was first refused, and in which second.
fn refusal(run: &Run) -> Option<(&str, u64)> {
    let first = run.clients.refusals.iter().find(|it| it.node == "shop")?;
    Some((&first.why, first.first / 1_000_000_000))
}

#[test]
fn every_kind_of_listener_lets_its_nodes_in() {
    let mechanisms = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"];
    let with_sasl = ["SASL_SSL", "SASL_PLAINTEXT"]
        .into_iter()
        .flat_map(|it| mechanisms.map(|with| json!({ "protocol": it, "mechanism": with })));
    for listener in with_sasl.chain([json!({ "protocol": "SSL" })]) {
        let security = json!({
            "clients": listener, "brokers": listener, "controllers": { "protocol": listener["protocol"] },
            "acls": [{ "user": "shop", "allow": ["Write"], "topic": "ord", "prefixed": true }],
            "token_lifetime": "7s", "config": { "connections.max.reauth.ms": 2_000 }
        });
        let run = run(security, &[], &[]);
        assert_eq!((refusal(&run), run.clients.producers[0].refused), (None, 0), "{listener}");
        assert!(run.clients.producers[0].acknowledged >= 140, "{listener}");
    }
}

#[test]
fn a_connection_authenticates_again_only_once_a_second() {
    let security = json!({ "clients": { "protocol": "SASL_PLAINTEXT" }, "config": { "connections.max.reauth.ms": 500 } });
    let run = run(security, &[], &[]);
    assert_eq!(refusal(&run).map(|it| it.0), Some("it authenticates again twice within a second"));
}

/// An open connection is not checked again, so all of these show only after the restart.
#[test]
fn credentials_that_are_not_valid_refuse_the_next_connection() {
    let security = json!({ "clients": { "protocol": "SASL_SSL", "client_certificates": true }, "authorities": [{ "name": "a" }, { "name": "b" }] });
    for (fault, why) in [
        (json!({ "expire_certificate": { "node": "shop" } }), "the certificate of shop has expired"),
        (json!({ "expire_certificate": { "node": "broker-1" } }), "the certificate of broker-1 has expired"),
        (json!({ "expire_authority": {} }), "the certificate of broker-1 is from a, which has expired"),
        (
            json!({ "rotate_certificate": { "node": "shop", "issuer": "b" } }),
            "the certificate of shop is from b, which the other side does not trust",
        ),
        (
            json!({ "change_truststore": { "node": "shop", "trusts": ["b"] } }),
            "the certificate of broker-1 is from a, which the other side does not trust",
        ),
        (
            json!({ "use_password": { "node": "shop", "password": 2 } }),
            "its password is not the one that the server has",
        ),
    ] {
        let run = run(security.clone(), &[fault], &[]);
        assert!(refusal(&run).is_some_and(|it| it.0 == why && it.1 >= 6), "{why}: {:?}", refusal(&run));
    }
}

#[test]
fn a_rotation_in_the_right_order_refuses_nobody() {
    let security =
        json!({ "clients": { "protocol": "SASL_SSL" }, "authorities": [{ "name": "a" }, { "name": "b" }] });
    let faults = [
        json!({ "change_truststore": { "node": "shop", "trusts": ["a", "b"] } }),
        json!({ "rotate_certificate": { "node": "broker-1", "issuer": "b", "on_restart": true } }),
        json!({ "expire_authority": { "authority": "a" } }),
        json!({ "use_password": { "node": "shop", "password": 2 } }),
    ];
    let password = json!({ "set_password": { "user": "shop", "password": 2 } });
    assert_eq!(refusal(&run(security, &faults, &[password])), None);
}

#[test]
fn a_right_ends_at_once_on_an_open_connection() {
    let write = json!({ "user": "shop", "allow": ["Write"], "topic": "orders" });
    let acls = json!([write, { "user": "shop", "allow": ["Describe"], "topic": "*" }, { "user": "op", "allow": ["Alter"], "cluster": true }]);
    for step in [
        json!({ "remove_acl": write }),
        json!({ "add_acl": { "user": "*", "deny": ["Write"], "topic": "o", "prefixed": true } }),
    ] {
        let run = run(json!({ "clients": { "protocol": "SSL" }, "acls": acls }), &[], &[step]);
        assert_eq!(refusal(&run), Some(("User:shop lacks Write on topic orders", 3)));
        assert!(run.clients.producers[0].acknowledged < 35);
    }
}

#[test]
fn mistakes_in_the_security_of_a_scenario_are_named() {
    let tls = json!({ "clients": { "protocol": "SSL" } });
    let acl = |acl: Value| text(json!({ "clients": { "protocol": "SSL" }, "acls": [acl] }), &[], &[]);
    for (text, expected) in [
        (
            text(json!({ "clients": { "protocol": "SSL", "mechanism": "PLAIN" } }), &[], &[]),
            "SSL has no SASL",
        ),
        (
            text(
                json!({ "controllers": { "protocol": "SASL_SSL", "mechanism": "SCRAM-SHA-256" } }),
                &[],
                &[],
            ),
            "SCRAM between controllers",
        ),
        (text(json!({ "config": { "super.user": "User:a" } }), &[], &[]), "did you mean `super.users`?"),
        (
            text(json!({}), &[json!({ "expire_certificate": { "node": "shop" } })], &[]),
            "needs `topology.security` with TLS",
        ),
        (text(tls.clone(), &[json!({ "stop_issuer": { "node": "shop" } })], &[]), "with OAUTHBEARER"),
        (
            text(tls.clone(), &[json!({ "expire_authority": { "authority": "cb" } })], &[]),
            "there is no authority `cb`",
        ),
        (text(tls, &[], &[json!({ "set_password": { "user": "shop", "password": 2 } })]), "with SCRAM"),
        (acl(json!({ "user": "shopp", "allow": ["Read"], "topic": "a" })), "did you mean `shop`?"),
        (acl(json!({ "user": "User:shop", "allow": ["Read"], "topic": "a" })), "write `shop`"),
        (acl(json!({ "user": "shop", "allow": ["Reed"], "topic": "a" })), "did you mean `Read`?"),
        (acl(json!({ "user": "shop", "allow": ["Read"] })), "this ACL has no resource"),
    ] {
        let problems = format!("{:?}", scenario::load(&text, &[]).err());
        assert!(problems.contains(expected), "{expected}: {problems}");
    }
}

#[test]
fn a_secure_cluster_is_asked_with_the_settings_that_it_has_printed() {
    for (protocol, listener) in
        [("SASL_SSL", r#""protocol": "SASL_SSL", "mechanism""#), ("SSL", r#""protocol": "SSL" }"#)]
    {
        let dir = scratch(&format!("secure-{protocol}"));
        let mut child = Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
            .args(
                "serve --for-tests --data data --set topology.controllers=1 --set topology.brokers=1"
                    .split(' '),
            )
            .arg(format!("--secure={protocol}"))
            .current_dir(&dir)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let ready: Value = serde_json::from_str(
            &BufReader::new(child.stdout.take().unwrap()).lines().next().unwrap().unwrap(),
        )
        .unwrap();
        let (address, folder) =
            (ready["bootstrap"].as_str().unwrap(), ready["security"]["folder"].as_str().unwrap());
        let ask = |name: &str, settings: &str| {
            let (code, stdout, stderr) =
                trial(&dir, &["new", name, "--from", address, "--command-config", settings]);
            (
                code,
                stdout
                    + &stderr
                    + &fs::read_to_string(dir.join(format!("{name}.scenario.json"))).unwrap_or_default(),
            )
        };
        let passwords = fs::read_to_string(format!("{folder}users.properties")).unwrap();
        let password = passwords.lines().find_map(|it| it.strip_prefix("admin=")).unwrap();
        for kind in ["properties", "conf"] {
            let (code, said) = ask(kind, &format!("{folder}admin.{kind}"));
            assert!(code == Some(0) && said.contains(listener) && !said.contains(password), "{said}");
            assert!(said.contains(r#"{ "user": "alice", "allow": ["All"], "topic": "*" }"#), "{said}");
        }
        assert_eq!(trial(&dir, &["run", "conf.scenario.json"]).0, Some(0));
        let (code, said) = ask("bob", &format!("{folder}bob.properties"));
        assert!(
            code == Some(0) && said.contains("the ACLs are not shown") && !said.contains("alice"),
            "{said}"
        );
        let own = fs::read_to_string(format!("{folder}admin.properties")).unwrap().replace(password, "wrong");
        fs::write(
            dir.join("wrong"),
            own.lines().filter(|it| !it.contains("keystore")).collect::<Vec<_>>().join("\n"),
        )
        .unwrap();
        assert_eq!(ask("wrong", "wrong").0, Some(2));
        let (code, _, said) = trial(&dir, &["new", "plain", "--from", address]);
        assert!(code == Some(2) && said.contains("needs --command-config"), "{said}");
        drop(child.stdin.take());
        assert!(child.wait().unwrap().success());
    }
}
