//! The macro `commit!`: which commit is a program built from?
//!
//! A build script would do the same, but cargo would then compile the whole crate `trial` again after each commit. With
//! a macro, only the small binary that calls it is compiled again.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use proc_macro::TokenStream;

/// The files and folders with the source code of the program `trial`. The scenarios that a release build packs are not
/// among them.
const SOURCES: [&str; 7] = ["Cargo.lock", "Cargo.toml", "host", "model", "scenarios", "sim", "trial"];

/// Expands to `Option<(&'static str, bool)>`: the hash of the commit, and whether the sources had changes that were not
/// committed.
///
/// The calling crate must lie one folder below the root of the checkout. The environment variable `TRIAL_COMMIT` takes
/// precedence: it names the commit where there is no checkout, as in an unpacked archive. Without a checkout and the
/// variable the result is `None`; this is no error.
#[proc_macro]
pub fn commit(_: TokenStream) -> TokenStream {
    let crate_dir = std::env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from).unwrap_or_default();
    let root = crate_dir.parent().unwrap_or(&crate_dir);
    let named = std::env::var("TRIAL_COMMIT").ok().filter(|name| is_hash(name));
    let git = git_dir(root);
    let found = match (named, &git) {
        (Some(name), _) => Some((name, false)),
        (None, Some(git)) => head(git).map(|hash| (hash, has_changes(root))),
        (None, None) => None,
    };
    // The compiler looks at these files before the next build, and calls the macro again if one has changed. The log of
    // HEAD grows with each commit and checkout.
    let watched = git.iter().flat_map(|git| [git.join("HEAD"), git.join("logs/HEAD")]);
    let watched: String = watched
        .filter(|file| file.is_file())
        .map(|file| format!("const _: &[u8] = include_bytes!({file:?});"))
        .collect();
    format!("{{ {watched} const _: Option<&str> = option_env!(\"TRIAL_COMMIT\"); {found:?} }}")
        .parse()
        .expect("this is an expression")
}

/// The git directory of a checkout. In a worktree `.git` is a file that names it.
fn git_dir(root: &Path) -> Option<PathBuf> {
    let place = root.join(".git");
    if place.is_dir() {
        return Some(place);
    }
    let text = fs::read_to_string(place).ok()?;
    Some(root.join(text.strip_prefix("gitdir:")?.trim()))
}

/// The hash of the current commit, read without `git`, which may be missing or refuse a checkout of another user.
fn head(git: &Path) -> Option<String> {
    let head = fs::read_to_string(git.join("HEAD")).ok()?;
    let Some(name) = head.trim().strip_prefix("ref:").map(str::trim) else {
        return Some(head.trim().to_string()).filter(|hash| is_hash(hash));
    };
    // A worktree shares its branches with the main checkout.
    let common = fs::read_to_string(git.join("commondir")).map_or(git.into(), |path| git.join(path.trim()));
    let own = fs::read_to_string(common.join(name)).map(|hash| hash.trim().to_string());
    let packed = || {
        let all = fs::read_to_string(common.join("packed-refs")).ok()?;
        all.lines().find_map(|line| line.strip_suffix(name)?.strip_suffix(' ').map(str::to_string))
    };
    own.ok().or_else(packed).filter(|hash| is_hash(hash))
}

/// Whether the sources have changes that are not committed. False also if `git` is missing or fails.
fn has_changes(root: &Path) -> bool {
    let mut git = Command::new("git");
    git.arg("-C").arg(root).args([
        "--no-optional-locks",
        "status",
        "--porcelain",
        "--untracked-files=no",
        "--",
    ]);
    git.args(SOURCES).output().is_ok_and(|output| output.status.success() && !output.stdout.is_empty())
}

fn is_hash(text: &str) -> bool {
    (7..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HASH: &str = "4be1f07c00112233445566778899aabbccddeeff";

    /// A checkout with these files.
    fn checkout(name: &str, files: &[(&str, &str)]) -> PathBuf {
        let root = std::env::temp_dir().join(format!("trial-commit-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&root);
        for (file, text) in files {
            let file = root.join(file);
            fs::create_dir_all(file.parent().expect("has one")).expect("can be made");
            fs::write(file, text).expect("can be written");
        }
        root
    }

    fn commit_of(name: &str, files: &[(&str, &str)]) -> Option<String> {
        let root = checkout(name, files);
        let found = git_dir(&root).and_then(|git| head(&git));
        fs::remove_dir_all(&root).expect("can be removed");
        found
    }

    #[test]
    fn the_commit_is_found_in_every_kind_of_checkout() {
        let branch = (".git/HEAD", "ref: refs/heads/main\n");
        let line = format!("{HASH}\n");
        let packed = format!("# pack-refs\n{} refs/heads/xmain\n{HASH} refs/heads/main\n", "0".repeat(40));
        let known = Some(HASH.to_string());
        assert_eq!(commit_of("branch", &[branch, (".git/refs/heads/main", &line)]), known);
        assert_eq!(commit_of("packed", &[branch, (".git/packed-refs", &packed)]), known);
        assert_eq!(commit_of("detached", &[(".git/HEAD", &line)]), known);
        let worktree = [
            (".git", "gitdir: main/.git/worktrees/it\n"),
            ("main/.git/worktrees/it/HEAD", "ref: refs/heads/it\n"),
            ("main/.git/worktrees/it/commondir", "../..\n"),
            ("main/.git/refs/heads/it", &line),
        ];
        assert_eq!(commit_of("worktree", &worktree), known);
    }

    #[test]
    fn without_a_commit_there_is_none() {
        assert_eq!(commit_of("archive", &[("Cargo.toml", "")]), None);
        assert_eq!(commit_of("new", &[(".git/HEAD", "ref: refs/heads/main\n")]), None);
    }
}
