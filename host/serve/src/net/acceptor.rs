//! Accepts connections to a node, up to `max.connections`. As in Kafka, the next one waits until another is closed.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use tokio::sync::Semaphore;
use trial_model::machine::ConnectionId;

use crate::{
    net::{
        connection::{self, Server},
        network_threads::NetworkThreads,
    },
    runtime::{JoinSet, TcpListener},
};

/// Accepts connections, each served by a task of its own. Dropping this future ends those tasks, too.
pub(crate) async fn accept(listener: TcpListener, server: Arc<Server>, mut threads: NetworkThreads) {
    let seats = Arc::new(Semaphore::new(server.limits.max_connections));
    let last = AtomicU64::new(0);
    let mut connections = JoinSet::new();
    loop {
        let (stream, address) = match listener.accept().await {
            Ok(accepted) => accepted,
            Err(error) => {
                // The usual cause is too many open files. The next attempt can succeed once some are closed.
                tracing::warn!(node = %server.node, %error, "cannot accept a connection");
                tokio::time::sleep(std::time::Duration::from_millis(100)).await;
                continue;
            }
        };
        while connections.try_join_next().is_some() {}
        if seats.available_permits() == 0 {
            tracing::warn!(node = %server.node, "new connections wait: there are max.connections already");
        }
        // Fails only if the semaphore is closed, which does not happen.
        let Ok(seat) = Arc::clone(&seats).acquire_owned().await else { return };
        let id = ConnectionId(last.fetch_add(1, Ordering::Relaxed) + 1);
        let (server, thread) = (Arc::clone(&server), threads.assign());
        connections.spawn(async move {
            connection::serve(stream, id, address, &server, &thread).await;
            drop(seat);
        });
    }
}
