//! Fails in the way that the first argument names. The second is an account.

fn audit(name: &str, account: &str) {
    assert!(name != "twice", "account {account} was credited twice");
    assert_ne!(name, "receipt");
    if name == "library" {
        account.parse::<u32>().unwrap();
    }
}

fn main() -> Result<(), String> {
    let words: Vec<String> = std::env::args().collect();
    if let Some(name) = words[1].strip_prefix("wrapped:") {
        std::thread::scope(|scope| scope.spawn(|| audit(name, &words[2])).join().unwrap());
    }
    audit(&words[1], &words[2]);
    Err(format!("account {} is unknown", words[2]))
}
