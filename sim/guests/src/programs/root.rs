//! The image, the volumes and the working directory that a scenario gives the machine of a program.

use trial_image::Image;
use trial_model::units::NodeId;
use trial_programs::{Container, Volume, VolumeSource};
use trial_scenario::{Scenario, containers::VolumeEntry, file::Program};
use trial_trace::names::VERIFY;

use super::{keys, services::https};

pub fn container(node: NodeId, program: &Program, scenario: &Scenario) -> Container {
    let open =
        |name| Image::open(name, &scenario.real_folder()).expect("`check_containers` has opened the image");
    let private =
        [(keys::FOLDER, scenario.topology.security.is_some()), (https::CA_FOLDER, scenario.has_https())];
    let tmpfs = program.tmpfs.iter().map(|it| Volume {
        source: VolumeSource::Tmpfs,
        target: it.into(),
        is_read_only: false,
    });
    Container {
        image: program.image.as_deref().map(open),
        replaces_entrypoint: program.entrypoint.is_some(),
        user: program.run_as.clone(),
        workdir: program.workdir.as_ref().map(Into::into),
        own_disk: program.own_disk,
        home: None,
        volumes: program.volumes.iter().map(|it| volume(&VolumeEntry::of(it))).chain(tmpfs).collect(),
        private: private.into_iter().filter(|it| it.1).map(|it| it.0.into()).collect(),
        sees_disks: node == VERIFY && scenario.programs().any(Program::has_own_disk),
        is_process_one: program.init == Some(false),
        host_name: program.hostname.clone(),
        memory_limit: program.memory_limit.map(|it| it.0),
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
