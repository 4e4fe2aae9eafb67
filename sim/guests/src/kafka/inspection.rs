//! Shows the inspector what the witness knows of a server.

use std::time::Duration;

use trial_judge::{
    inspector::BETWEEN_LOOKS,
    outside::{Exchange, Outside, ShownLog},
};
use trial_model::{
    config::{BrokerConfig, ControllerConfig},
    controller::ActiveController,
    machine::Effects,
    time::{Instant, Now},
    units::{NodeId, NodeRole, Offset},
};
use trial_scenario::{
    broker_configs::{broker_config, controller_config},
    file::{Disk, Topology},
};
use trial_world::{NodeIndex, World};

use super::Cluster;
use crate::judging::inspector_of;

/// What the checks need to know of a server, besides what it shows.
pub struct Inspection {
    broker: BrokerConfig,
    controller: ControllerConfig,
    has_slow_disks: bool,
    /// Whether no fault has ever hit its disks.
    pub are_disks_sound: bool,
    /// Whether its process is older than the release that the model follows.
    pub is_older: bool,
    last_look: Instant,
    /// A clock that runs only while the server can work.
    rested: Instant,
    /// How far it had applied the metadata at the last looks, the oldest first.
    applied: [Offset; 3],
}

impl Inspection {
    pub fn new(topology: &Topology, node: NodeId) -> Inspection {
        let is_broker = node.role() == NodeRole::Broker;
        let (disk, usual) = (&topology.disk, Disk::default());
        Inspection {
            broker: broker_config(topology, if is_broker { node } else { NodeId::broker(1) }),
            controller: controller_config(topology, if is_broker { NodeId::controller(1) } else { node }),
            has_slow_disks: disk.write.mean.0 > usual.write.mean.0 || disk.flush.mean.0 > usual.flush.mean.0,
            are_disks_sound: true,
            is_older: false,
            last_look: Instant::ZERO,
            rested: Instant::ZERO,
            applied: [Offset::ZERO; 3],
        }
    }

    /// The time on the clock of rest, if a look is due.
    fn look(&mut self, now: Instant, applied: Offset) -> Option<Instant> {
        let passed = Some(now.since(self.last_look)).filter(|it| *it >= BETWEEN_LOOKS)?;
        // Even an idle server wakes several times a second. So a longer gap was a pause.
        (self.last_look, self.rested) = (now, self.rested + passed.min(Duration::from_millis(500)));
        self.applied = [self.applied[1], self.applied[2], applied];
        Some(self.rested)
    }
}

impl Cluster {
    /// Runs the checks of a server's step, before its effects are carried out.
    pub(super) fn inspect_server(
        &mut self,
        world: &mut World,
        index: NodeIndex,
        now: Now,
        effects: &Effects,
    ) -> Option<()> {
        let (at, node, is_slow) = (world.now(), world.slots[index].id, !world.slots[index].slow.is_zero());
        let exchanges = self.shared.witness.take_exchanges();
        let (inspector, shown) = (inspector_of(world)?, self.shared.witness.shown(node)?);
        let own = self.servers[self.server_of[index]].inspection(node);
        let works = shown.serves && !is_slow && own.are_disks_sound && !own.has_slow_disks;
        let rest = if works { own.look(now.monotonic, shown.applied) } else { None };
        if !shown.serves {
            own.applied = [Offset::ZERO; 3];
        }
        if rest.is_none() && exchanges.is_empty() && effects.events.is_empty() && effects.mail.is_empty() {
            return None;
        }
        let logs = shown.logs.values().filter(|it| !it.partition.is_metadata()).map(|it| ShownLog {
            id: it.partition,
            directory: it.files.directory(),
            batches: &it.batches,
            uncleaned: &it.uncleaned,
            start: it.start,
            end: it.end,
            high_watermark: it.high_watermark,
            leads: it.leads().then_some(it.epoch),
            in_sync: it.isr.len(),
        });
        let exchanges = exchanges.iter().map(|it| Exchange {
            client: it.client,
            request: &it.request,
            response: &it.response,
            images: &it.images,
        });
        let is_idle =
            || shown.logs.values().all(|it| it.high_watermark == it.end && it.end > shown.last_change);
        let (image, config) = (shown.image, &own.controller);
        let outside = Outside {
            node,
            now,
            events: &effects.events,
            exchanges: exchanges.collect(),
            rest,
            image,
            is_current: own.applied[0] > shown.last_change,
            has_settings: own.applied[0] > shown.last_setting,
            are_disks_sound: own.are_disks_sound,
            is_older: own.is_older,
            first_config: &own.broker,
            active: shown.active.map(|epoch| ActiveController { image, config, epoch, is_idle: is_idle() }),
            logs: logs.collect(),
            groups: shown.groups.clone(),
        };
        inspector.observe(at, index, &effects.mail, &outside);
        Some(())
    }
}
