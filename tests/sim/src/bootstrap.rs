//! Machines that start from one template with one bootstrap token. They have no cluster yet, so this
//! simulation needs no [`World`](crate::world::World).
//!
//! The seed chooses each next step: a request, the arrival of a response, a decision, a write, or a
//! fault. So a crash, a lost disk or a partition can come between any two of them.
//!
//! | invariant | |
//! |---|---|
//! | S23 | the token founds at most one cluster while any seed keeps its disk |
//! | L8 | when the faults end, all machines get into a cluster, unless its founder is lost |

use std::collections::BTreeMap;
use std::net::SocketAddr;

use hivemind_core::bootstrap::{Obstacle, SeedStatus, Step, next_step};
use hivemind_core::ids::{NodeName, PublicKey};
use hivemind_core::rng::Rng;

/// The number of steps with faults, and then without.
const STEPS: u32 = 3_000;

/// A deliberate fault of the driver, which the checker must find.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DriverBug {
    /// A restart forgets the promise.
    VolatilePromise,
    /// A member agrees to any machine that asks it.
    MemberAgrees,
}

/// How a run has ended without a violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Ending {
    /// All machines are members.
    Founded,
    /// The founder has lost its disk after a promise.
    FounderLost,
}

/// A broken invariant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Violation {
    /// S23: a seed has kept its disk through two foundings.
    SecondCluster,
    /// L8: some machine is not a member, although the founder has its disk.
    NoProgress,
}

#[derive(Clone, Copy)]
struct Disk {
    key: PublicKey,
    promise: Option<PublicKey>,
    /// The key of the founder of its cluster.
    cluster: Option<PublicKey>,
}

#[derive(Clone)]
enum Response {
    Status(SeedStatus),
    Member(PublicKey),
}

enum Process {
    Down,
    /// It has the responses of the seeds before `next`, as far as they have arrived.
    Asking {
        next: usize,
        statuses: BTreeMap<SocketAddr, SeedStatus>,
    },
    /// It has decided, but nothing is durable yet.
    Writing(Disk),
}

impl Process {
    fn new_round() -> Self {
        Process::Asking {
            next: 0,
            statuses: BTreeMap::new(),
        }
    }
}

struct Machine {
    disk: Disk,
    process: Process,
    is_partitioned: bool,
    /// Whether it has kept its disk since the first cluster was founded.
    is_witness: bool,
}

struct Simulation {
    /// The first `voters` are the seeds.
    machines: Vec<Machine>,
    voters: usize,
    bug: Option<DriverBug>,
    rng: Rng,
}

/// Runs one to five seeds, and two further holders of the token.
///
/// # Errors
/// [`Violation`].
pub fn run(seed: u64, bug: Option<DriverBug>) -> Result<Ending, Violation> {
    let mut rng = Rng::new(seed);
    let voters = 1 + rng.below(5) as usize;
    let machines = (0..voters + 2).map(|_| Machine {
        disk: new_disk(&mut rng),
        process: Process::Down,
        is_partitioned: false,
        is_witness: false,
    });
    let mut simulation = Simulation {
        machines: machines.collect(),
        voters,
        bug,
        rng,
    };
    let fault_ppm = 1_000 << simulation.rng.below(8);
    for _ in 0..simulation.rng.below(STEPS.into()) {
        let index = simulation.any_machine();
        if simulation.rng.chance_ppm(fault_ppm) {
            simulation.fail(index);
        } else {
            simulation.step(index)?;
        }
    }
    for machine in &mut simulation.machines {
        machine.is_partitioned = false;
    }
    for _ in 0..STEPS {
        let index = simulation.any_machine();
        simulation.step(index)?;
    }
    simulation.ending()
}

fn new_disk(rng: &mut Rng) -> Disk {
    Disk {
        key: PublicKey(std::array::from_fn(|_| rng.next() as u8)),
        promise: None,
        cluster: None,
    }
}

fn address(index: usize) -> SocketAddr {
    SocketAddr::from(([192, 0, 2, index as u8], 6550))
}

impl Simulation {
    fn any_machine(&mut self) -> usize {
        self.rng.below(self.machines.len() as u64) as usize
    }

    fn fail(&mut self, index: usize) {
        let machine = &mut self.machines[index];
        match self.rng.below(4) {
            0 => {
                machine.process = Process::Down;
                machine.disk = new_disk(&mut self.rng);
                machine.is_witness = false;
            }
            1 => machine.is_partitioned = !machine.is_partitioned,
            _ => {
                machine.process = Process::Down;
                if self.bug == Some(DriverBug::VolatilePromise) {
                    machine.disk.promise = None;
                }
            }
        }
    }

    fn status(&self, index: usize) -> SeedStatus {
        let disk = self.machines[index].disk;
        SeedStatus {
            key: disk.key,
            name: NodeName::new(&format!("n{index}")).expect("a valid name"),
            seeds: (0..self.voters).map(address).collect(),
            promise: disk.promise,
        }
    }

    fn ask(&self, from: usize, to: usize) -> Option<Response> {
        let server = &self.machines[to];
        let is_connected = self.machines[from].is_partitioned == server.is_partitioned;
        if !is_connected || matches!(server.process, Process::Down) {
            return None;
        }
        Some(match server.disk.cluster {
            Some(_) if self.bug == Some(DriverBug::MemberAgrees) => {
                let own_key = self.machines[from].disk.key;
                Response::Status(SeedStatus {
                    promise: Some(own_key),
                    ..self.status(to)
                })
            }
            Some(cluster) => Response::Member(cluster),
            None => Response::Status(self.status(to)),
        })
    }

    fn step(&mut self, index: usize) -> Result<(), Violation> {
        let disk = self.machines[index].disk;
        let process = std::mem::replace(&mut self.machines[index].process, Process::new_round());
        self.machines[index].process = match process {
            // Machines start late, and at different times.
            Process::Down if self.rng.below(8) > 0 => Process::Down,
            Process::Down => Process::new_round(),
            member if disk.cluster.is_some() => member,
            Process::Asking { next, mut statuses } if next < self.voters => {
                match self.ask(index, next) {
                    Some(Response::Member(cluster)) => Process::Writing(Disk {
                        cluster: Some(cluster),
                        ..disk
                    }),
                    Some(Response::Status(status)) => {
                        statuses.insert(address(next), status);
                        let next = next + 1;
                        Process::Asking { next, statuses }
                    }
                    None => {
                        let next = next + 1;
                        Process::Asking { next, statuses }
                    }
                }
            }
            Process::Asking { statuses, .. } => {
                match next_step(self.voters, &self.status(index), &statuses) {
                    Ok(Step::Promise(founder)) => Process::Writing(Disk {
                        promise: Some(founder),
                        ..disk
                    }),
                    Ok(Step::Found(_)) => Process::Writing(Disk {
                        cluster: Some(disk.key),
                        ..disk
                    }),
                    Err(_) => Process::new_round(),
                }
            }
            Process::Writing(written) => {
                self.machines[index].disk = written;
                if written.cluster == Some(written.key) {
                    self.check_founding()?;
                }
                Process::new_round()
            }
        };
        Ok(())
    }

    fn check_founding(&mut self) -> Result<(), Violation> {
        let seeds = &mut self.machines[..self.voters];
        if seeds.iter().any(|seed| seed.is_witness) {
            return Err(Violation::SecondCluster);
        }
        for seed in seeds {
            // A seed that has lost its disk since its response does not know of this cluster.
            seed.is_witness = seed.disk.promise.is_some();
        }
        Ok(())
    }

    fn ending(&self) -> Result<Ending, Violation> {
        if self.machines.iter().all(|one| one.disk.cluster.is_some()) {
            return Ok(Ending::Founded);
        }
        let statuses = (0..self.voters).map(|index| (address(index), self.status(index)));
        match next_step(self.voters, &self.status(0), &statuses.collect()) {
            Err(Obstacle::FounderLost) => Ok(Ending::FounderLost),
            _ => Err(Violation::NoProgress),
        }
    }
}
