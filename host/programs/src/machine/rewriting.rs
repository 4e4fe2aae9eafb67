//! Lets the caller change the arguments of a program, wherever on a machine it is executed.

use std::{
    any::Any,
    io,
    path::{Path, PathBuf},
};

use trial_loader::line::Signal;

use super::{Machine, debugger::Execution};
use crate::{
    Stage, Trouble,
    files::{Mount, Source, as_path},
};

/// A call of `execve`.
pub struct Invocation {
    /// The simulated id of the process.
    pub process: i32,
    /// The program, without symlinks.
    pub path: PathBuf,
    /// Its arguments, with its own name first.
    pub arguments: Vec<String>,
    /// `NAME=VALUE` for each variable.
    pub environment: Vec<String>,
}

/// Changes the arguments of one program. No simulated time passes meanwhile.
pub trait Rewriter: Any + Send + Sync {
    /// The name of the program's file.
    fn program(&self) -> &'static str;

    /// An error ends the run, as a failure of the real machine.
    fn rewrite(&mut self, invocation: &mut Invocation, files: &mut SeenFiles<'_>) -> io::Result<()>;
}

/// The files as one process sees them.
pub struct SeenFiles<'a> {
    /// The stage of its machine.
    pub stage: &'a mut Stage,
    /// Its working directory, from which relative paths count.
    pub directory: PathBuf,
}

impl SeenFiles<'_> {
    /// The text of a regular file.
    pub fn read(&mut self, seen: impl AsRef<Path>) -> Option<String> {
        std::fs::read_to_string(self.stage.files.content_at(&self.directory.join(seen)).ok()?).ok()
    }

    /// The real place of a regular file, unless the run has made or changed it.
    pub fn original(&mut self, seen: impl AsRef<Path>) -> Option<PathBuf> {
        self.stage.files.original_at(&self.directory.join(seen))
    }

    /// `None` if nothing is at the path.
    pub fn is_directory(&mut self, seen: impl AsRef<Path>) -> Option<bool> {
        self.stage.files.is_directory_at(&self.directory.join(seen))
    }

    /// The sorted names in a directory that have this ending. The run then depends on no other name there.
    pub fn names(&mut self, seen: impl AsRef<Path>, ending: &str) -> Vec<String> {
        self.stage.files.names_at(&self.directory.join(seen), ending).unwrap_or_default()
    }

    /// Shows a real file or directory, read-only. It is none of the files that the run has read.
    pub fn show(&mut self, seen: &Path, real: &Path) -> io::Result<()> {
        self.stage.show(seen.into(), real.into());
        self.stage.files.mount_missing(&[Mount(seen.into(), Source::Real(real.into()))])
    }

    /// Mounts a directory that every user may write, and that all machines share. Returns its real place.
    pub fn share(&mut self, seen: &Path) -> io::Result<PathBuf> {
        let mirror = crate::mounts::inside(&self.stage.root, seen);
        let source = Source::Volume { mirror: mirror.clone(), lower: None, mode: 0o1777 };
        self.stage.files.mount(&Mount(seen.into(), source)).map(|()| mirror)
    }
}

impl Machine {
    /// The files of a machine that has started, for a process with this working directory.
    pub fn seen_files<'a>(&self, stage: &'a mut Stage, directory: PathBuf) -> SeenFiles<'a> {
        self.files_of(stage, 0).credentials = trial_loader::line::Credentials::root();
        SeenFiles { stage, directory }
    }

    /// Whether the process with this simulated id lives.
    pub fn has_process(&self, id: i32) -> bool {
        self.processes.get(&id).is_some_and(|it| !it.row.is_zombie)
    }

    /// Sends a signal to that process.
    pub fn signal_process(&mut self, id: i32, number: i32) {
        self.send_signal(id, Signal { number, ..Signal::default() });
    }

    pub(super) fn rewritten_program(&self) -> Vec<u8> {
        self.rewriter.as_ref().map_or("", |it| it.program()).into()
    }

    /// `directory` is empty for other programs than the rewriter's. Arguments that are not UTF-8 stay as they are.
    pub(super) fn rewrite(
        &mut self,
        stage: &mut Stage,
        process: i32,
        execution: &mut Execution,
        (directory, environment): (Vec<u8>, Vec<Vec<u8>>),
    ) -> Result<(), Trouble> {
        let arguments = execution.arguments.iter().map(|it| String::from_utf8(it.clone()).ok()).collect();
        let Some(arguments) = Option::filter(arguments, |_| !directory.is_empty()) else { return Ok(()) };
        let environment = environment.iter().map(|it| String::from_utf8_lossy(it).into()).collect();
        let mut invocation =
            Invocation { process, path: as_path(&execution.path).into(), arguments, environment };
        self.files_of(stage, process);
        if let Some(rewriter) = &mut self.rewriter {
            rewriter
                .rewrite(&mut invocation, &mut SeenFiles { stage, directory: as_path(&directory).into() })?;
        }
        execution.arguments = invocation.arguments.into_iter().map(String::into_bytes).collect();
        Ok(())
    }
}
