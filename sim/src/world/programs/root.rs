//! The image, the volumes and the working directory that a scenario gives the machine of a program.

use trial_image::Image;
use trial_model::units::NodeId;
use trial_programs::{Container, Volume, VolumeSource};

use super::keys;
use crate::{
    scenario::{Scenario, containers::VolumeEntry, file::Program},
    trace::names::VERIFY,
};

pub fn container(node: NodeId, program: &Program, scenario: &Scenario) -> Container {
    let open =
        |name| Image::open(name, &scenario.real_folder()).expect("`check_containers` has opened the image");
    Container {
        image: program.image.as_deref().map(open),
        replaces_entrypoint: program.entrypoint.is_some(),
        user: program.run_as.clone(),
        workdir: program.workdir.as_ref().map(Into::into),
        own_disk: program.own_disk,
        volumes: program.volumes.iter().map(|it| volume(&VolumeEntry::of(it))).collect(),
        private: scenario.topology.security.iter().map(|_| keys::FOLDER.into()).collect(),
        sees_disks: node == VERIFY && scenario.programs().any(Program::has_own_disk),
    }
}

fn volume(entry: &VolumeEntry<'_>) -> Volume {
    let source = match (entry.bound(), entry.source) {
        (Some(path), _) => VolumeSource::Bind(path.into()),
        (None, Some(name)) => VolumeSource::Named(name.into()),
        (None, None) => VolumeSource::Anonymous,
    };
    Volume { source, target: entry.target.into(), is_read_only: entry.mode == "ro" }
}
