//! The images that the user's Docker, Podman or skopeo has on this machine. None of these commands pulls.

use std::{
    env,
    io::{self, Read},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::mpsc,
    thread,
    time::Duration,
};

use serde_json::Value;

use super::{fail, sha256};

const INSPECT_TIMEOUT: Duration = Duration::from_secs(30);
const SAVE_TIMEOUT: Duration = Duration::from_secs(1800);

/// A command, with its arguments for two jobs.
struct Tool {
    command: &'static str,
    inspect: &'static str,
    save: &'static str,
}

static TOOLS: [Tool; 3] = [
    Tool { command: "docker", inspect: "image inspect {name}", save: "image save -o {file} {id}" },
    Tool { command: "podman", inspect: "image inspect {name}", save: "image save -o {file} {id}" },
    Tool {
        command: "skopeo",
        inspect: "inspect --config --raw containers-storage:{name}",
        save: "copy containers-storage:{name} docker-archive:{file}",
    },
];

/// An image in the store of a tool.
pub struct StoredImage {
    tool: &'static Tool,
    name: String,
    /// It changes with the image.
    pub id: String,
    /// What the tool says about it.
    pub description: Value,
}

fn is_name(text: &str) -> bool {
    text.starts_with(|it: char| it.is_ascii_alphanumeric())
        && text.chars().all(|it| it.is_ascii_alphanumeric() || "._-/:@".contains(it))
}

impl StoredImage {
    pub fn find(name: &str) -> io::Result<StoredImage> {
        if !is_name(name) {
            return fail("that is no name of an image; a path begins with `./`");
        }
        let chosen = env::var("TRIAL_IMAGE_TOOL").unwrap_or_default();
        let tools: Vec<&Tool> = TOOLS.iter().filter(|it| chosen.is_empty() || it.command == chosen).collect();
        if tools.is_empty() && chosen != "none" {
            return fail(format!("TRIAL_IMAGE_TOOL is `{chosen}`; expected docker, podman, skopeo or none"));
        }
        let mut errors = Vec::new();
        for tool in tools {
            // Podman builds under `localhost/`, and finds a short name there. skopeo reads it as one of Docker Hub.
            let as_built = |error| match tool.command {
                "skopeo" => tool.look_up(&format!("localhost/{name}")).or(Err(error)),
                _ => Err(error),
            };
            match tool.look_up(name).or_else(as_built) {
                Ok(image) => return Ok(image),
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                Err(error) => errors.push(format!("{}: {error}", tool.command)),
            }
        }
        let path = "give the path of an archive, an OCI layout or a folder, with `./`";
        fail(match errors.is_empty() {
            true => format!("there is no Docker, Podman or skopeo to ask for it; {path}"),
            false => format!("{}. Trial never pulls: pull or build it first, or {path}", errors.join("; ")),
        })
    }

    /// Writes an archive into a directory, and returns its path.
    pub fn save(&self, directory: &Path) -> io::Result<PathBuf> {
        let file = directory.join("saved.tar");
        let filled = |word: &str| {
            word.replace("{name}", &self.name)
                .replace("{id}", &self.id)
                .replace("{file}", &file.to_string_lossy())
        };
        match self.tool.run(self.tool.save.split(' ').map(filled), SAVE_TIMEOUT) {
            Ok(_) => Ok(file),
            Err(error) => fail(format!("{} cannot save it: {error}", self.tool.command)),
        }
    }
}

impl Tool {
    fn look_up(&'static self, name: &str) -> io::Result<StoredImage> {
        let output =
            self.run(self.inspect.split(' ').map(|it| it.replace("{name}", name)), INSPECT_TIMEOUT)?;
        let all: Value = serde_json::from_slice(&output).unwrap_or_default();
        let description = all.get(0).unwrap_or(&all).clone();
        if !description.is_object() {
            return fail("its output describes no image");
        }
        let id =
            description["Id"].as_str().filter(|it| is_name(it)).map_or_else(|| sha256(&output), String::from);
        Ok(StoredImage { tool: self, name: name.into(), id, description })
    }

    /// Returns standard output, or fails with the last line of standard error.
    fn run(&self, arguments: impl Iterator<Item = String>, timeout: Duration) -> io::Result<Vec<u8>> {
        let mut command = Command::new(self.command);
        command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn()?;
        let (output, errors) = (read_aside(child.stdout.take()), read_aside(child.stderr.take()));
        let Ok(output) = output.recv_timeout(timeout) else {
            child.kill().and_then(|()| child.wait())?;
            return fail(format!("no response within {} s", timeout.as_secs()));
        };
        let status = child.wait()?;
        if status.success() {
            return Ok(output);
        }
        let errors = errors.recv_timeout(INSPECT_TIMEOUT).unwrap_or_default();
        fail(String::from_utf8_lossy(&errors).trim().lines().last().map_or(status.to_string(), String::from))
    }
}

fn read_aside(pipe: Option<impl Read + Send + 'static>) -> mpsc::Receiver<Vec<u8>> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        let _ = pipe.map(|it| it.take(super::bundle::LARGEST_METADATA).read_to_end(&mut bytes));
        sender.send(bytes)
    });
    receiver
}
