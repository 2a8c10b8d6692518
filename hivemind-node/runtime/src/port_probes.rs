//! Tries the ports of instances whose daemons this node does not hear, and gives the results to the
//! machine, for its view.
//!
//! A probe opens a TCP connection and closes it without sending anything. While all hosts are
//! heard, there are none.

use std::sync::Arc;

use hivemind_base::net::is_local_address;
use hivemind_core::machine::MachineInput;
use hivemind_core::time::Time;
use hivemind_core::view::View;
use hivemind_core::{Source, SourceState};
use hivemind_sections::{
    PortProbe, PortProbes, PortState, ProbePlanner, ProbeSchedule, is_on_loopback,
};
use tokio::net::TcpSocket;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::NodeHandle;

/// The task that tries ports.
pub(crate) struct PortProber {
    node: NodeHandle,
    planner: ProbePlanner,
    schedule: ProbeSchedule,
    /// The origin of the times in the schedule.
    origin: Instant,
    sent: Option<Arc<PortProbes>>,
}

impl PortProber {
    /// Gives the machine its first input, so that the first responses of a node already have the
    /// silent hosts in its cache.
    pub(crate) async fn start(node: NodeHandle) -> Self {
        let mut prober = PortProber {
            node,
            planner: ProbePlanner::default(),
            schedule: ProbeSchedule::default(),
            origin: Instant::now(),
            sent: None,
        };
        if let Ok(Some(view)) = prober.node.query(|machine| machine.view().cloned()).await {
            prober.follow(&view, Time::ZERO);
        }
        prober.send_results().await;
        prober
    }

    /// Runs until the node stops.
    pub(crate) async fn run(&mut self) {
        // The probes of a run that has failed will never end.
        self.planner = ProbePlanner::default();
        self.schedule = ProbeSchedule::default();
        let mut running = JoinSet::new();
        let mut planned: Option<Arc<View>> = None;
        loop {
            let now = Time::from_origin(self.origin.elapsed());
            if let Some(view) = self.node.view()
                && planned
                    .as_ref()
                    .is_none_or(|planned| !Arc::ptr_eq(planned, &view))
            {
                self.follow(&view, now);
                planned = Some(view);
            }
            while let Some(ended) = running.try_join_next() {
                // A probe is only cancelled when the runtime shuts down.
                let Ok((probe, state)) = ended else { return };
                self.schedule.finish(&probe, state, now);
            }
            let is_one_machine = planned.as_deref().is_some_and(is_on_one_machine);
            for probe in self.schedule.advance(now) {
                // Not supervised: it ends with its timeout, or with this task.
                running.spawn(run_probe(probe, is_one_machine));
            }
            self.send_results().await;
            if planned
                .as_ref()
                .is_some_and(|view| view.condition.incomplete)
            {
                let state = if self.schedule.has_all_results() {
                    SourceState::Current
                } else {
                    SourceState::Stored
                };
                self.node
                    .send_input(MachineInput::SourceChanged {
                        source: Source::Ports,
                        state,
                    })
                    .await;
            }

            sleep(ProbeSchedule::ROUND).await;
            let due = if running.is_empty() {
                self.schedule
                    .next_due()
                    .map(|due| self.origin + due.since_origin())
            } else {
                Some(Instant::now())
            };
            tokio::select! {
                view = self.node.changed() => if view.is_none() { return },
                () = sleep_until(due.unwrap_or_else(Instant::now)), if due.is_some() => {}
            }
        }
    }

    fn follow(&mut self, view: &Arc<View>, now: Time) {
        self.schedule
            .follow(self.planner.plan(view), !view.condition.incomplete, now);
    }

    async fn send_results(&mut self) {
        let results = Arc::new(self.schedule.results());
        if self.sent.as_ref() != Some(&results) {
            self.node
                .send_input(MachineInput::PortsTried(Arc::clone(&results)))
                .await;
            self.sent = Some(results);
        }
    }
}

fn is_on_one_machine(view: &View) -> bool {
    view.cluster_state
        .voters()
        .filter_map(|voter| view.member(voter))
        .any(is_on_loopback)
}

async fn run_probe(probe: PortProbe, is_one_machine: bool) -> (PortProbe, PortState) {
    // In a cluster on a single machine, other addresses are only examples. They may belong to
    // strangers.
    let is_example = is_one_machine && !is_local_address(probe.port.ip());
    let state = if is_example {
        PortState::Closed
    } else {
        connect(&probe).await
    };
    (probe, state)
}

async fn connect(probe: &PortProbe) -> PortState {
    // A lack of sockets says nothing about the other machine.
    let Ok(socket) = (if probe.port.is_ipv4() {
        TcpSocket::new_v4()
    } else {
        TcpSocket::new_v6()
    }) else {
        return PortState::Unknown;
    };
    match timeout(probe.timeout, socket.connect(probe.port)).await {
        Ok(Ok(_)) => PortState::Open,
        // Neither does the lack of a source address, for example if IPv6 is disabled.
        Ok(Err(error)) if error.kind() == std::io::ErrorKind::AddrNotAvailable => {
            PortState::Unknown
        }
        Ok(Err(_)) | Err(_) => PortState::Closed,
    }
}
