//! The directory with the data of a served cluster: the user's, or a temporary one.

use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

use crate::shown::ShowPath;

/// The parent of the nodes' directories. A temporary one is removed when this value is dropped.
pub struct DataRoot {
    pub path: PathBuf,
    is_temporary: bool,
}

impl DataRoot {
    /// The directory of `--data`, or else a new temporary one.
    pub fn of(asked: Option<&Path>) -> Result<DataRoot, String> {
        if let Some(asked) = asked {
            return Ok(DataRoot { path: asked.into(), is_temporary: false });
        }
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
        let path = std::env::temp_dir().join(format!("trial-{}-{}", std::process::id(), now.as_millis()));
        fs::create_dir(&path).map_err(|error| format!("{}: {error}", path.shown()))?;
        Ok(DataRoot { path, is_temporary: true })
    }

    /// The path for people, and what becomes of it.
    pub fn described(&self) -> String {
        let fate = if self.is_temporary { "   removed at the end; --data DIR keeps the data" } else { "" };
        format!("{}{fate}", self.path.shown())
    }
}

impl Drop for DataRoot {
    fn drop(&mut self) {
        if self.is_temporary {
            // The system removes what is left there.
            let _ = fs::remove_dir_all(&self.path);
        }
    }
}
