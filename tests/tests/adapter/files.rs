//! The files of a node, on a simulated disk.

pub mod disk;

pub mod volume {
    /// The simulated disk has no file system whose size a broker could tell.
    pub fn of(_: &str) -> Option<trial_wire::Volume> {
        None
    }
}
