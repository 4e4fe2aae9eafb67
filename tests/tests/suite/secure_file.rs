//! `--secure=FILE` serves the listener for clients, or says why it cannot. `tests/logins` compares the logins with Kafka.

use std::{
    fs,
    io::{BufRead, BufReader},
    process::{Command, Stdio},
};

use super::new::scratch;

const TWO_LISTENERS: &str = "listeners=PLAINTEXT://:1,SASL_PLAINTEXT://:2\nsasl.enabled.mechanisms=PLAIN\n";

/// Serves until the cluster is ready, and checks the exit code and the output. The file is named `f`.
fn check(test: &str, text: &str, options: &str, code: i32, expected: &str) {
    let dir = scratch(test);
    fs::write(dir.join("f"), text).unwrap();
    let mut child = Command::new(env!("CARGO_BIN_EXE_trial-under-test"))
        .args("serve --for-tests --set topology.controllers=1 --set topology.brokers=1".split(' '))
        .args(options.split_whitespace())
        .current_dir(&dir)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut said = String::new();
    for line in BufReader::new(child.stdout.take().unwrap()).lines() {
        said += &line.unwrap();
        drop(child.stdin.take_if(|_| said.contains("\"ready\"")));
    }
    let output = child.wait_with_output().unwrap();
    said += &String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{text}\n{said}");
    assert!(said.contains(expected) && !said.contains("hush"), "{text}\nexpected {expected}\n{said}");
}

#[test]
fn a_file_without_usable_security_is_an_error() {
    let jaas = |options: &str| {
        format!("{TWO_LISTENERS}listener.name.sasl_plaintext.plain.sasl.jaas.config=m required {options}")
    };
    for (text, options, expected) in [
        ("", "", "f: it yields no security"),
        (
            "services:\n  kafka:\n    environment:\n      KAFKA_LISTENERS: SSL://:1",
            "",
            "it yields no security",
        ),
        (
            "listeners=PLAINTEXT://:1,SSL://:2\ninter.broker.listener.name=SSL",
            "",
            "PLAINTEXT is taken, not SSL",
        ),
        ("listeners=PLAINTEXT://:1,APPS://:2", "", "has no protocol for APPS"),
        (TWO_LISTENERS, "--set listener.name=APPS", "there is no listener APPS"),
        (TWO_LISTENERS, "--set listener.name=plaintext", "it yields no security"),
        (&jaas("user_a=1hush;"), "", "as option 1"),
        (
            &jaas("user_a=\"${v:a:b}\";\nconfig.providers=v\nconfig.providers.v.class=Vault"),
            "",
            "Vault is not supported",
        ),
    ] {
        check("secure-file-errors", text, &format!("--secure=f {options}"), 2, expected);
    }
}

#[test]
fn the_listener_for_clients_is_served_and_named() {
    let three = "listeners=A://:1,B://:2,C://:3\nsasl.enabled.mechanisms=PLAIN\nsecurity.protocol=PLAINTEXT\n\
                 listener.security.protocol.map=A:PLAINTEXT, B : SASL_PLAINTEXT,C:SASL_PLAINTEXT";
    for (text, options, expected) in [
        (TWO_LISTENERS, "", r#""protocol":"SASL_PLAINTEXT""#),
        (three, "", r#""listener":"B""#),
        (three, "--set listener.name=c", "the listener C (SASL_PLAINTEXT) is taken"),
        (
            "listeners=PLAINTEXT://:1",
            "--set security.protocol=SASL_PLAINTEXT --set sasl.enabled.mechanisms=PLAIN",
            r#""protocol":"SASL_PLAINTEXT""#,
        ),
    ] {
        check("secure-file-choice", text, &format!("--secure=f {options}"), 0, expected);
    }
}

#[test]
fn security_settings_without_effect_are_named() {
    for (line, expected) in [
        ("", "PLAIN has no user"),
        ("principal.builder.class=Mine", "`principal.builder.class` has no effect"),
        ("authoriser.class.name=Mine", "did you mean `authorizer.class.name`?"),
        ("authorizer.class.name=Mine", "StandardAuthorizer stands for Mine"),
        ("sasl.enabled.mechanisms=OAUTHBEARER", "accepts only unsigned tokens"),
        ("super.users=${env:hush}", "`super.users` keeps a placeholder"),
    ] {
        check("secure-file-notes", &format!("{TWO_LISTENERS}{line}"), "--secure=f", 0, expected);
    }
    check("secure-file-notes", TWO_LISTENERS, "--properties f", 0, "TLS, SASL and ACLs are left out");
}
