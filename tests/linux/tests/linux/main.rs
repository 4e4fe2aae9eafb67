//! The loader beside Linux. `cases` compares the two. The other files test what only a simulation can show.

#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod harness;
mod cases;
mod files;
mod disks;
mod io;
mod process;
mod shared_files;
mod threads;
