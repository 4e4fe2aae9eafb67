//! Do nodes exchange the same messages as Kafka's? Runs the commands of each file in `conversations/`.
//!
//! These tests work like the interaction tests of etcd's raft. A file steps a small cluster with commands and
//! states the expected output of each step. `words/command.rs` lists the commands.

mod words;

use std::{fs, path::PathBuf};

fn files() -> Vec<PathBuf> {
    let dir = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../model/tests/conversations");
    let entries = fs::read_dir(dir).expect("tests/conversations can be listed");
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.expect("the entry can be read").path()).collect();
    files.retain(|file| file.extension().is_some_and(|extension| extension == "txt"));
    files.sort();
    files
}

#[test]
fn every_conversation_has_the_output_that_its_file_states() {
    let rewrite = std::env::var("INSTA_UPDATE").is_ok_and(|update| update == "always");
    let only = std::env::var("TRIAL_ONLY").unwrap_or_default();
    let mut wrong = Vec::new();
    for file in files().into_iter().filter(|file| file.to_string_lossy().contains(&only)) {
        let held = std::panic::catch_unwind(|| words::script::converse(&file, rewrite));
        match held {
            Ok(Ok(())) => {}
            Ok(Err(difference)) => wrong.push(difference),
            Err(_) => wrong.push(format!("{} caused a panic", file.display())),
        }
    }
    assert!(
        wrong.is_empty(),
        "these conversations have other output than their files state: {}",
        wrong.join("\n\n")
    );
}

#[test]
fn there_are_conversations() {
    assert!(files().len() >= 20, "only {} conversations were found", files().len());
}
