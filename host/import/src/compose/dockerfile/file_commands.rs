//! The commands of a `RUN` line that make, move, download and unpack files.

use std::path::Path;

use super::{
    Dockerfile,
    copying::{CopyOrigin, CopyTarget},
    files::{EntrySource, ImageEntry, SourceEdit, is_of_system, is_tool},
    patterns::{fits, name_of, normal},
    run::{RunCommand, is_output, is_setting_of_system},
};
use crate::shell::{LISTED, UNKNOWN};

impl Dockerfile {
    /// Returns false for a command that is none of these, or is not understood.
    pub(super) fn change_files(&mut self, command: &RunCommand<'_>) -> bool {
        let (operands, place) = (command.operands(), &command.shell.place);
        let jar = operands.iter().copied().find(|it| it.ends_with(".jar") || it.ends_with(".war"));
        match (command.program, &operands[..]) {
            ("mkdir", paths) => {
                let paths = paths.iter().filter(|it| it.parse::<u16>().is_err() && !it.contains(UNKNOWN));
                self.entries
                    .extend(paths.map(|it| ImageEntry::new(command.path(it), EntrySource::Directory, place)));
            }
            ("rm", paths) => {
                // A filter behind `ls` may spare some of the files.
                for path in paths.iter().filter(|it| !it.contains(LISTED)) {
                    self.remove(&command.path(path));
                }
            }
            ("touch", paths) => {
                for path in paths.iter().map(|it| command.path(it)) {
                    if self.files().at(&path).is_empty() {
                        self.entries.push(ImageEntry::new(path, EntrySource::Text(String::new()), place));
                    }
                }
            }
            ("cp" | "mv" | "ln", [sources @ .., target])
                if !sources.is_empty() && !command.shell.is_conditional =>
            {
                return self.copy_within(command, sources, target);
            }
            ("echo" | "printf" | "cat", _) => return self.write(command),
            ("curl" | "wget", _) if command.arguments.iter().any(|it| it.contains("://")) => {
                self.fetch(command)
            }
            ("java", _)
                if command.has(&["extract"])
                    && command.arguments.iter().any(|it| it.starts_with("-Djarmode=")) =>
            {
                return self.extract(command, jar, command.value(&["--destination"]));
            }
            ("jar", _) if command.arguments.first().is_some_and(|it| it.contains('x')) => {
                return self.extract(command, jar, None);
            }
            ("unzip", _) => return self.extract(command, jar, command.value(&["-d"])),
            _ => return false,
        }
        true
    }

    /// The changes among the sources that a command is about to make, if it is followed.
    pub(super) fn edits_of(&self, command: &RunCommand<'_>) -> Vec<SourceEdit> {
        let operands = command.operands();
        let output = command.shell.output.as_ref().map(|it| it.0.as_str());
        let (removed, written): (&[&str], Option<&str>) = match (command.program, &operands[..]) {
            ("mv", [sources @ .., target]) => (sources, Some(*target)),
            ("cp" | "ln", [.., target]) => (&[], Some(*target)),
            ("rm", paths) => (paths, None),
            ("echo" | "printf" | "cat", _) => (&[], output),
            _ => return Vec::new(),
        };
        let local = |word: &str| self.files().local(&command.path(word));
        let removed = removed.iter().copied().filter(|word| local(word).is_some_and(|it| it.is_file()));
        removed
            .chain(written.filter(|word| local(word).is_some()))
            .map(|word| command.path(word))
            .filter(|path| !is_tool(path) && !is_setting_of_system(path))
            .map(|path| SourceEdit {
                path,
                place: command.shell.place.clone(),
                is_built: false,
                is_replaced: false,
            })
            .collect()
    }

    fn remove(&mut self, pattern: &Path) {
        let depth = pattern.iter().count();
        let is_named =
            |it: &Path| it.iter().count() == depth && fits(&pattern.to_string_lossy(), &it.to_string_lossy());
        self.entries.retain(|entry| !entry.target.ancestors().any(is_named));
    }

    fn copy_within(&mut self, command: &RunCommand<'_>, sources: &[&str], word: &str) -> bool {
        if is_output(word) || word.contains(LISTED) {
            return false;
        }
        let target = self.target(command.directory, word);
        if is_setting_of_system(&target.path) {
            return true;
        }
        for word in sources {
            // Each source of `cp -r . . . sub/` doubles the stage. The reader reports the error.
            if self.check_size(&command.shell.place).is_err() {
                break;
            }
            let source = command.path(word);
            let is_of_base = is_of_system(&source)
                && self.files().at(&source).is_empty()
                && self.files().local(&source).is_none();
            if is_of_base && is_tool(&target.path) || source.starts_with("/dev") {
                continue;
            } else if is_of_base || source.to_string_lossy().contains(UNKNOWN) {
                return false;
            }
            let (target, before) =
                (CopyTarget { nests: !word.ends_with("/."), ..target.clone() }, self.entries.len());
            self.copy(&CopyOrigin::Itself, &source, &target, &command.shell.place);
            if command.program == "mv" {
                let mut added = self.entries.split_off(before);
                for entry in &mut added {
                    entry.is_optional |=
                        is_tool(&entry.target) && entry.steps.iter().any(|it| it.words[0] == "curl");
                }
                self.remove(&source);
                self.entries.extend(added);
            }
        }
        true
    }

    /// `echo TEXT > FILE`.
    fn write(&mut self, command: &RunCommand<'_>) -> bool {
        let Some((file, appends)) = &command.shell.output else { return false };
        let path = command.path(file);
        let text = match (command.program, &command.arguments[..], &command.shell.here_document) {
            ("cat", [], Some(text)) => text.clone(),
            ("echo", ["-n", ..], _) => return false,
            ("echo", ["-e", words @ ..] | words, _) => words.join(" ").replace("\\n", "\n") + "\n",
            ("printf", [format], _) if !format.contains('%') => format.replace("\\n", "\n"),
            _ => return false,
        };
        let earlier = match self.files().at(&path).pop().map(|it| it.source) {
            Some(EntrySource::Text(text)) if *appends => text,
            found if *appends && (found.is_some() || is_of_system(&path)) => return false,
            _ => String::new(),
        };
        let is_known = !text.contains(UNKNOWN) && !file.contains(UNKNOWN) && !command.shell.is_conditional;
        let is_followed = is_known && !is_setting_of_system(&path) && file.parse::<u8>().is_err();
        let entry = ImageEntry::new(path, EntrySource::Text(earlier + &text), &command.shell.place);
        self.entries.extend(is_followed.then_some(entry));
        is_followed
    }

    /// A download without a file goes to the installer of a tool.
    fn fetch(&mut self, command: &RunCommand<'_>) {
        let Some(address) = command.arguments.iter().find(|it| it.contains("://")) else { return };
        let is_wget = command.program == "wget";
        let named = command.value(if is_wget { &["-O", "--output-document"] } else { &["-o", "--output"] });
        let has_big_o = command
            .arguments
            .iter()
            .any(|it| it.starts_with('-') && !it.starts_with("--") && it.contains('O'));
        let own = (is_wget != has_big_o).then(|| name_of(*address));
        let redirected = command.shell.output.as_ref().map(|it| it.0.as_str());
        let Some(file) = named.filter(|it| *it != "-").or(own).or(redirected) else { return };
        let directory = command.value(&["-P"]).map_or(command.directory.into(), |it| command.path(it));
        let path = normal(&directory.join(file.replace(UNKNOWN, "")));
        if !is_setting_of_system(&path) {
            let target = CopyTarget { path, ..CopyTarget::default() };
            self.add_address(&address.replace(UNKNOWN, ""), &target, &command.shell.place);
        }
    }

    /// Unpacks a jar.
    fn extract(&mut self, command: &RunCommand<'_>, jar: Option<&str>, directory: Option<&str>) -> bool {
        let Some(jar) = jar.map(|it| command.path(it)) else { return false };
        let whole = CopyTarget { path: command.path(directory.unwrap_or(".")), ..CopyTarget::default() };
        let before = self.entries.len();
        self.copy(&CopyOrigin::Itself, &jar, &whole, &command.shell.place);
        let Some(mut entry) = self.entries.split_off(before).pop() else { return false };
        let EntrySource::Local(local) = entry.source else { return false };
        entry.source = EntrySource::Extracted(local);
        self.entries.push(entry);
        true
    }
}
