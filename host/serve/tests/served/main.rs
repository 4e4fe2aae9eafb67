//! Tests of clusters on real sockets and files, one module a subject. They are one program, so they are linked once.

mod client;
mod scraping;

mod admission;
mod cluster;
mod existing;
mod faults;
mod files;
mod followers;
mod kept;
mod kill_nine;
mod metrics;
mod quotas;
mod racks;
mod recorded;
mod request_faults;
mod threads;
