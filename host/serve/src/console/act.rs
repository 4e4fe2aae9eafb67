//! Actions on a running cluster, such as crashes and link faults, and their results in words.

use std::time::Duration;

use trial_model::{
    command::NodeCommand,
    protocol::{
        admin::{AdminRequest, REQUEST_TIMEOUT},
        quotas::AlterClientQuotasRequest,
    },
    units::NodeId,
};

use crate::{
    cluster::Cluster,
    faults::{
        links::{Ends, LinkFault},
        requests::RequestFault,
        slow_disks::SlowDisk,
    },
    setup,
    watch::Happened,
};

/// An action on a running cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Act {
    /// Kills a node. Its memory is lost. Data that it has written to files stays, flushed or not.
    Crash(NodeId),
    /// Starts a node that is down.
    Restart(NodeId),
    /// Asks a node to shut down cleanly.
    ShutDown(NodeId),
    /// Pauses a node, as SIGSTOP would pause a process.
    Pause(NodeId),
    /// Resumes a paused node.
    Resume(NodeId),
    /// Adds this delay to every step of a node. Zero is full speed.
    Slow(NodeId, Duration),
    /// Starts a link fault. The caller chooses the number, and needs it to end the fault.
    Begin(u64, LinkFault),
    /// Makes a disk slow. The caller chooses the number, and needs it to end the fault.
    SlowDisk(u64, SlowDisk),
    /// Ends the link fault or the slow disks with this number.
    End(u64),
    /// Adds a request fault.
    Inject(Box<RequestFault>),
    /// Ends the request fault with this number, or all of them.
    Clear(Option<u64>),
    /// Ends all link faults, request faults and slow disks, and resumes paused nodes.
    Heal,
    /// Closes the connections between two sides.
    Reset(Ends, Ends),
    /// Gives a command to one of the model's own clients.
    Tell(NodeId, Box<NodeCommand>),
    /// Sets and removes quotas, and waits until all running brokers apply them.
    AlterQuotas(AlterClientQuotasRequest),
}

impl Cluster {
    /// Carries out an action, and returns what was done in words. Fails with the reason if it is impossible.
    pub async fn act(&mut self, act: Act) -> Result<String, String> {
        match act {
            Act::Crash(id) => {
                self.check_belongs_here(id)?;
                match self.kill(id).await {
                    true => Ok(format!("{id} crashed")),
                    false => Err(format!("{id} is not running")),
                }
            }
            Act::Restart(id) => self.start_again(id),
            Act::ShutDown(id) => {
                self.running_node(id)?.shut_down();
                self.leaving.insert(id);
                Ok(format!("{id} is shutting down"))
            }
            Act::Pause(id) => {
                self.pause(id, true)?;
                Ok(format!("{id} is paused"))
            }
            Act::Resume(id) => {
                self.pause(id, false)?;
                Ok(format!("{id} is resumed"))
            }
            Act::Slow(id, by) => {
                self.running_node(id)?.slow(by);
                Ok(match by {
                    Duration::ZERO => format!("{id} runs at full speed"),
                    by => format!("{id} is slowed: every step takes {by:?} longer"),
                })
            }
            Act::Begin(number, fault) => {
                let description = fault.to_string();
                self.shared.faults.begin(number, fault);
                Ok(description)
            }
            Act::SlowDisk(number, fault) => {
                self.check_belongs_here(fault.node)?;
                self.shared.slow_disks.begin(number, fault);
                Ok(fault.to_string())
            }
            Act::End(number) => {
                self.shared.slow_disks.end(number);
                self.shared.faults.end(number);
                Ok(String::new())
            }
            Act::AlterQuotas(request) => self.alter_quotas(request).await,
            Act::Heal => self.heal(),
            Act::Inject(fault) => {
                let description = fault.to_string();
                let number = self.inject(*fault).map_err(|impossible| impossible.to_string())?;
                Ok(format!("{description}   ({number})"))
            }
            Act::Clear(None) => Ok(match self.clear_request_faults() {
                0 => "nothing was pending".to_owned(),
                1 => "cleared 1 entry".to_owned(),
                many => format!("cleared {many} entries"),
            }),
            Act::Clear(Some(number)) => match self.shared.request_faults.clear(Some(number)) {
                0 => Err(format!("nothing with the number {number} is pending")),
                _ => Ok(format!("cleared {number}")),
            },
            Act::Reset(one, other) => {
                for (ends, with) in [(&one, &other), (&other, &one)] {
                    for node in ends.nodes.iter().filter_map(|id| self.node(id)) {
                        node.close_connections(with.clone());
                    }
                }
                Ok(format!("closed the connections between {one} and {other}"))
            }
            Act::Tell(id, command) => {
                self.running_node(id)?.tell(*command);
                Ok(String::new())
            }
        }
    }

    fn start_again(&mut self, id: NodeId) -> Result<String, String> {
        self.check_belongs_here(id)?;
        if self.node(id).is_some() {
            return Err(format!("{id} is already running"));
        }
        let wait = self.wait_for_registration(id);
        self.restart(id).map_err(|error| format!("{id} cannot start: {error}"))?;
        Ok(match wait {
            None => format!("{id} started"),
            Some(wait) => format!(
                "{id} started, and joins the cluster when its former session has ended: in up to {} s",
                wait.as_secs() + 1
            ),
        })
    }

    async fn alter_quotas(&self, request: AlterClientQuotasRequest) -> Result<String, String> {
        let (what, brokers) =
            (AdminRequest::AlterClientQuotas(request.clone()).in_words(), self.awake_brokers());
        match tokio::time::timeout(
            REQUEST_TIMEOUT,
            setup::alter_quotas(&self.shared.book, &brokers, &request),
        )
        .await
        {
            Ok(Ok(())) => Ok(what),
            Ok(Err(error)) => Err(format!("cannot {what}: {error}")),
            Err(_) => Err(format!("cannot {what}: the request timed out")),
        }
    }

    fn heal(&mut self) -> Result<String, String> {
        let paused: Vec<NodeId> = self.running().filter(|id| self.stands_still(*id)).collect();
        for id in paused {
            self.pause(id, false)?;
        }
        let links = match self.shared.faults.end_all() {
            0 => "there were no link faults",
            _ => "all links work again",
        };
        let disks = if self.shared.slow_disks.end_all() { "; disks are fast again" } else { "" };
        Ok(match self.clear_request_faults() {
            0 => format!("{links}{disks}"),
            _ => format!("{links}{disks}; clients get ordinary responses again"),
        })
    }

    fn pause(&mut self, id: NodeId, paused: bool) -> Result<(), String> {
        let node = self.running_node(id)?;
        if node.is_paused() == paused {
            return Err(format!("{id} is {}", if paused { "already paused" } else { "not paused" }));
        }
        node.pause(paused);
        let happened = if paused { Happened::Paused } else { Happened::Resumed };
        self.shared.watch.happened(id, happened);
        Ok(())
    }

    fn check_belongs_here(&self, id: NodeId) -> Result<(), String> {
        match self.here().any(|here| here == id) {
            true => Ok(()),
            false if self.shared.book.endpoints.contains_key(&id) => {
                Err(format!("{id} runs in another process: give the command there"))
            }
            false => Err(format!("there is no node {id}")),
        }
    }

    fn running_node(&self, id: NodeId) -> Result<&crate::RunningNode, String> {
        self.check_belongs_here(id)?;
        self.node(id).ok_or_else(|| format!("{id} is not running"))
    }
}
