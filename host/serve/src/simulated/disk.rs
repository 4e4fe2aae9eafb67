//! The disk of Trial's simulator, in madsim's time.

use std::sync::{Arc, Mutex};

use tokio::{
    sync::mpsc::{UnboundedSender, unbounded_channel},
    time,
};
use trial_model::{
    disk::{DiskReply, DiskWork},
    time::Instant,
};
use trial_world::disk::Disk;

/// The disk of a node, shared by all its processes, and the start of its time.
#[derive(Clone)]
pub(crate) struct Platter {
    disk: Arc<Mutex<Disk>>,
    began: time::Instant,
}

impl Platter {
    pub(crate) fn new(disk: Disk, began: time::Instant) -> Platter {
        Platter { disk: Arc::new(Mutex::new(disk)), began }
    }

    /// The process dies. Writes that were not confirmed may be lost.
    pub(crate) fn process_died(&self) {
        let now = self.now();
        self.with(|disk| disk.process_died(now));
    }

    /// What was not flushed may be lost.
    pub(crate) fn power_lost(&self) {
        let now = self.now();
        self.with(|disk| disk.power_lost(now));
    }

    fn now(&self) -> Instant {
        let micros =
            u64::try_from(self.began.elapsed().as_micros()).expect("the run lasts less than 584,000 years");
        Instant(micros * 1_000)
    }

    fn with<T>(&self, ask: impl FnOnce(&mut Disk) -> T) -> T {
        ask(&mut self.disk.lock().expect("no thread panicked while it held the lock"))
    }

    async fn due(&self) {
        match self.with(|disk| disk.next_due()) {
            Some(due) => time::sleep_until(self.began + time::Duration::from_nanos(due.0)).await,
            None => std::future::pending().await,
        }
    }
}

/// The access of one process to the disk.
pub(crate) struct SimulatedDisk {
    work: UnboundedSender<DiskWork>,
}

impl SimulatedDisk {
    /// `reply` gets the result of every operation.
    pub(crate) fn new(platter: Platter, mut reply: impl FnMut(DiskReply) + Send + 'static) -> SimulatedDisk {
        let (work, mut todo) = unbounded_channel::<DiskWork>();
        tokio::spawn(async move {
            let mut replies = Vec::new();
            loop {
                tokio::select! {
                    biased;
                    asked = todo.recv() => {
                        let Some(asked) = asked else { return };
                        let now = platter.now();
                        platter.with(|disk| disk.perform(now, asked));
                    }
                    () = platter.due() => {
                        let now = platter.now();
                        platter.with(|disk| disk.advance(now, &mut replies));
                        replies.drain(..).for_each(|(_, done)| reply(done));
                    }
                }
            }
        });
        SimulatedDisk { work }
    }

    /// Requests operations without waiting for them.
    pub(crate) fn ask(&self, work: DiskWork) {
        let _ = self.work.send(work);
    }
}
