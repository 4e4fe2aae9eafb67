//! The id of a controller's disk in a quorum whose voters can change (KIP-853).
//!
//! It stands in Kafka's `meta.properties`, where `kafka-metadata-quorum add-controller` reads it. A file beside the data
//! directory counts the disks of the controller, so that one whose directory was deleted comes back as another voter.

use std::{
    fs::{self, File},
    io::{self, Write},
    path::Path,
};

use trial_model::units::{DirectoryId, NodeId};
use trial_wire::directory_text;

use crate::{files::home::StartError, system};

const PROPERTIES: &str = "meta.properties";
/// How many earlier disks the controller has had. Kafka's tools ignore the key.
const REPLACEMENTS: &str = "trial.replacements=";

/// The id of the controller's data directory `path`. A directory without one gets one if `is_wanted`.
pub(crate) fn find(
    path: &Path,
    cluster_id: &str,
    node: NodeId,
    is_wanted: bool,
) -> Result<Option<DirectoryId>, StartError> {
    let (properties, counter) = (path.join(PROPERTIES), path.with_extension("disks"));
    if let Some(replacements) = replacements(&properties)? {
        return Ok(Some(DirectoryId::of(node, replacements)));
    }
    let before = replacements(&counter)?;
    if !is_wanted && before.is_none() {
        return Ok(None);
    }
    let replacements = before.map_or(0, |count| count + 1);
    let (id, count) = (DirectoryId::of(node, replacements), format!("{REPLACEMENTS}{replacements}\n"));
    let text = format!(
        "version=1\ncluster.id={cluster_id}\nnode.id={}\ndirectory.id={}\n{count}",
        node.0,
        directory_text(id)
    );
    // A crash in between may cost a number, but never gives one twice.
    write(&counter, &count).map_err(StartError::io(&counter))?;
    write(&properties, &text).map_err(StartError::io(&properties))?;
    Ok(Some(id))
}

/// The number in a file. `None` if there is no such file.
fn replacements(file: &Path) -> Result<Option<u32>, StartError> {
    let text = match fs::read_to_string(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        other => other.map_err(StartError::io(file))?,
    };
    let number = text.lines().find_map(|line| line.strip_prefix(REPLACEMENTS)?.parse().ok());
    number
        .map(Some)
        .ok_or_else(|| StartError::io(file)(io::Error::other(format!("expected a line {REPLACEMENTS}N"))))
}

fn write(path: &Path, text: &str) -> io::Result<()> {
    let temporary = path.with_added_extension("new");
    let mut file = File::create(&temporary)?;
    file.write_all(text.as_bytes())?;
    file.sync_all()?;
    fs::rename(&temporary, path)?;
    path.parent().map_or(Ok(()), system::sync_directory)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deleted_directory_comes_back_with_another_id() {
        let (data, node) = (tempfile::tempdir().unwrap(), NodeId::controller(2));
        let path = data.path().join("controller-2");
        let id = |is_wanted| {
            fs::create_dir_all(&path).map(|()| find(&path, "c", node, is_wanted).unwrap()).unwrap()
        };
        assert_eq!(
            [id(false), id(true), id(false)],
            [None, Some(DirectoryId::of(node, 0)), Some(DirectoryId::of(node, 0))]
        );
        fs::remove_dir_all(&path).unwrap();
        assert_eq!(id(true), Some(DirectoryId::of(node, 1)));
    }
}
