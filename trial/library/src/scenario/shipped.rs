//! The scenarios that are part of the program: those of the repository at the time of the build.

use std::sync::LazyLock;

/// Written by `build.rs`: name and text of each scenario, each followed by a zero byte, compressed.
const PACKED: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/scenarios"));

static TEXT: LazyLock<String> = LazyLock::new(|| {
    let text = miniz_oxide::inflate::decompress_to_vec(PACKED).expect("the build has compressed it");
    String::from_utf8(text).expect("the build has packed text")
});

static SHIPPED: LazyLock<Vec<Shipped>> = LazyLock::new(|| {
    let mut parts = TEXT.split('\0');
    std::iter::from_fn(|| Some(Shipped { name: parts.next()?, text: parts.next()? })).collect()
});

/// A scenario that is part of the program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shipped {
    /// Its path below `scenarios/` without the ending, such as `replication/leader-crash-mid-produce`.
    pub name: &'static str,
    /// The text of the file.
    pub text: &'static str,
}

/// All scenarios of the program, in order of their names.
pub fn shipped() -> &'static [Shipped] {
    &SHIPPED
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_scenario_of_the_program_is_valid_and_has_the_name_of_its_file() {
        // Builds for daily work may contain the scenarios of an earlier state: `build.rs` tells why.
        let is_current = |shipped: &&Shipped| {
            let file = format!("{}/scenarios/{}.scenario.json", env!("CARGO_MANIFEST_DIR"), shipped.name);
            std::fs::read_to_string(file).is_ok_and(|text| text == shipped.text)
        };
        assert!(shipped().iter().any(|shipped| is_current(&shipped)), "the program has today's scenarios");
        for Shipped { name, text } in shipped().iter().filter(is_current) {
            let scenario = crate::scenario::load(text, &[]).unwrap_or_else(|why| panic!("{name}: {why:?}"));
            let file = name.rsplit('/').next().expect("has a last part");
            assert_eq!(scenario.name, file);
        }
        for folder in ["replication/", "elections/", "groups/", "museum/", "gate/", "regressions/"] {
            assert!(shipped().iter().any(|it| it.name.starts_with(folder)), "{folder}");
        }
        assert!(shipped().is_sorted_by_key(|it| it.name));
    }
}
