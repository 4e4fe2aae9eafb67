//! A user's directory, in which a test runs the program.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// An empty [`Project`](crate::project::Project) with this name. Cargo gives its variables only to integration tests.
#[macro_export]
macro_rules! project {
    ($name:expr) => {
        $crate::project::Project::new(
            env!("CARGO_BIN_EXE_trial-under-test"),
            env!("CARGO_TARGET_TMPDIR"),
            $name,
        )
    };
}

/// A directory and the program.
pub struct Project {
    /// The directory, without symlinks.
    pub dir: PathBuf,
    program: &'static str,
}

impl Project {
    /// Creates or empties the directory `name` below `temporary`.
    pub fn new(program: &'static str, temporary: &str, name: &str) -> Project {
        let dir = Path::new(temporary).join("projects").join(name);
        let _ = fs::remove_dir_all(&dir);
        let dir = fs::create_dir_all(&dir).and_then(|()| dir.canonicalize());
        Project { dir: dir.expect("the directory can be created"), program }
    }

    /// Writes a file, and creates its directories.
    pub fn write(&self, file: &str, content: impl AsRef<[u8]>) {
        let file = self.dir.join(file);
        let created = file.parent().map_or(Ok(()), fs::create_dir_all);
        created.and_then(|()| fs::write(file, content)).expect("the file can be written");
    }

    /// The text of a file.
    pub fn read(&self, file: &str) -> String {
        fs::read_to_string(self.dir.join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
    }

    /// Runs the program. Returns its exit code, and all its output with single spaces.
    pub fn trial(&self, words: &str) -> (i32, String) {
        let output = Command::new(self.program).current_dir(&self.dir).args(words.split(' ')).output();
        let output = output.expect("the program can be started");
        let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        (output.status.code().unwrap_or(-1), text.split_whitespace().collect::<Vec<_>>().join(" "))
    }
}
