//! The scenario `slow-links`: a client writes large values over slow links, and then reads them
//! many times at once. It sends small requests beside them. L6 must hold. The seed chooses the
//! links, and the nodes behind them.

use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::regions::{DEFAULT_TABLE, NewRecord, StreamName, Subject, SubjectFilter};
use hivemind_core::rng::Rng;
use hivemind_records::{Operation, Query};

use super::{POLL_INTERVAL, ScenarioRun};
use crate::bandwidth::{MAX_QUEUED_BYTES, SlowLink};
use crate::checkers::{RegionRequest, Transfer, TransferChecker, Violation};
use crate::network::Slot;

/// The nodes measure their new links within this time, and replace a leader that is too far away.
const SETTLE_TIME: Duration = Duration::from_secs(8);
/// The writes, and then the reads, fill the link for about this long at most.
const LOAD_TIME: Duration = Duration::from_secs(20);
const MAX_WRITES: u64 = 16;
/// The responses to all reads do not fit into a send queue.
const MAX_READ_BYTES: u64 = 2 * MAX_QUEUED_BYTES as u64;
/// The time limit of a request, without the time that large bodies occupy the link.
const SMALL_REQUEST_LIMIT: Duration = Duration::from_secs(10);
const SMALL_REQUEST_INTERVAL: Duration = Duration::from_millis(500);

/// The nodes behind slow links.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Placement {
    /// The client, which is a non-voter on a ship.
    DistantHost,
    /// The client, which is a voter.
    Voter,
    /// Each voter, in its own data centre. The client is a non-voter.
    AllVoters,
    /// The client, which is a non-voter. Its link is fast enough for very many reads.
    NearHost,
}

impl Placement {
    /// Consecutive seeds cover all placements.
    fn of(seed: u64) -> Placement {
        [
            Placement::DistantHost,
            Placement::Voter,
            Placement::AllVoters,
            Placement::NearHost,
        ][(seed % 4) as usize]
    }

    fn draw_link(self, rng: &mut Rng) -> SlowLink {
        match self {
            Placement::DistantHost => draw_link(256, Duration::from_millis(600), rng),
            Placement::Voter => draw_link(512, Duration::from_millis(300), rng),
            Placement::AllVoters => draw_link(2_000, Duration::from_millis(40), rng),
            Placement::NearHost => draw_link(20_000, Duration::from_millis(40), rng),
        }
    }

    /// How often a write must cross the busiest link. A leader gets it, and sends it to two
    /// followers.
    fn write_crossings(self) -> u64 {
        match self {
            Placement::DistantHost | Placement::NearHost => 1,
            Placement::Voter => 2,
            Placement::AllVoters => 3,
        }
    }
}

fn draw_link(min_kbit_per_second: u64, max_delay: Duration, rng: &mut Rng) -> SlowLink {
    SlowLink {
        kbit_per_second: min_kbit_per_second << rng.below(4),
        delay: max_delay / (1 << rng.below(3)),
        loss_ppm: [0, 5_000, 20_000][rng.below(3) as usize],
    }
}

/// What the seed has chosen.
#[derive(Debug)]
struct Setup {
    placement: Placement,
    link: SlowLink,
    client: Slot,
    value_bytes: u64,
}

impl Setup {
    /// The number of values that fill the link for [`LOAD_TIME`], if each crosses it this often.
    fn count_for(&self, crossings: u64) -> u64 {
        let each = self.link.time_for(self.value_bytes * crossings);
        LOAD_TIME.as_micros().div_ceil(each.as_micros()) as u64
    }

    /// One of `count` parallel transfers.
    fn transfer(&self, title: &'static str, count: u64, crossings: u64) -> Transfer {
        let needed_bytes = self.value_bytes * crossings;
        // A sender may wait for a round trip between two values.
        let each = self.link.time_for(needed_bytes) * 2 + self.link.delay * 2;
        Transfer {
            title,
            needed_bytes,
            time_limit: SMALL_REQUEST_LIMIT + each * count as u32,
        }
    }
}

fn table() -> StreamName {
    StreamName::new(DEFAULT_TABLE).expect("a valid name")
}

fn write(key: &str, bytes: u64, rng: &mut Rng) -> RegionRequest {
    let body: Vec<u8> = (0..bytes / 8)
        .flat_map(|_| rng.next().to_le_bytes())
        .collect();
    let record = NewRecord::new(Subject::new(key).expect("a valid key"), body.into());
    RegionRequest::Change(Operation::Write {
        stream: table(),
        records: [record].into(),
        author: "simulated".into(),
        batch: None,
    })
}

fn read(key: &str) -> RegionRequest {
    let filter = SubjectFilter::new(key).expect("a valid key");
    let query = Query::Newest {
        stream: table(),
        filter,
        prefix: String::new(),
        after: None,
        limit: 1,
    };
    RegionRequest::Ask {
        query,
        is_linearizable: true,
    }
}

impl ScenarioRun<'_> {
    pub(super) fn run_slow_links(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        // The region gets its voters after the cluster.
        self.run_for(SETTLE_TIME)?;
        let setup = self.set_up_slow_links();
        self.run_transfers(&setup).map_err(|violation| Violation {
            details: format!("{}; {setup:?}", violation.details),
            ..violation
        })?;
        self.world.heal();
        Ok(())
    }

    /// The fault of `chaos`. These links are good enough that no member may be evicted for them.
    pub(super) fn slow_some_links(&mut self) {
        for slot in self.random_slots(3, |_| true) {
            let link = draw_link(512, Duration::from_millis(100), &mut self.rng);
            self.world.slow_link(slot, link);
        }
    }

    fn set_up_slow_links(&mut self) -> Setup {
        let placement = Placement::of(self.options.seed);
        let link = placement.draw_link(&mut self.rng);
        let voters = self.voters();
        let client = match placement {
            Placement::Voter => self.rng.sample(&voters, 1)[0],
            _ => self.random_host().expect("a healthy cluster has hosts"),
        };
        let slow_nodes = if placement == Placement::AllVoters {
            voters
        } else {
            vec![client]
        };
        for slot in slow_nodes {
            self.world.slow_link(slot, link);
        }
        Setup {
            placement,
            link,
            client,
            value_bytes: 100_000 << self.rng.below(3),
        }
    }

    fn run_transfers(&mut self, setup: &Setup) -> Result<(), Violation> {
        self.run_for(SETTLE_TIME)?;
        let mut checker = TransferChecker::default();

        let crossings = setup.placement.write_crossings();
        let writes = setup.count_for(crossings).min(MAX_WRITES);
        let transfer = setup.transfer("a large write", writes, crossings);
        for number in 0..writes {
            let request = write(&format!("large{number}"), setup.value_bytes, &mut self.rng);
            self.start_transfer(setup, &mut checker, request, transfer)?;
        }
        // A log has one order. If it crosses the link, a small request must wait for the entries
        // before it.
        let small_limit = if crossings > 1 {
            transfer.time_limit
        } else {
            SMALL_REQUEST_LIMIT
        };
        self.finish_transfers(setup, &mut checker, small_limit)?;

        let reads = setup.count_for(1).min(MAX_READ_BYTES / setup.value_bytes);
        let transfer = setup.transfer("a large read", reads, 1);
        for number in 0..reads {
            self.start_transfer(
                setup,
                &mut checker,
                read(&format!("large{}", number % writes)),
                transfer,
            )?;
        }
        self.finish_transfers(setup, &mut checker, SMALL_REQUEST_LIMIT)
    }

    fn start_transfer(
        &mut self,
        setup: &Setup,
        checker: &mut TransferChecker,
        request: RegionRequest,
        transfer: Transfer,
    ) -> Result<RequestId, Violation> {
        let id = self
            .world
            .send_region_request(setup.client, request.clone())?
            .expect("this scenario stops no process");
        checker.started(id, request, transfer, self.world.now());
        Ok(id)
    }

    /// Waits for all transfers. Meanwhile, the client sends one small request after another.
    fn finish_transfers(
        &mut self,
        setup: &Setup,
        checker: &mut TransferChecker,
        time_limit: Duration,
    ) -> Result<(), Violation> {
        let mut small_request = None;
        let mut next_at = self.world.now();
        while !checker.pending().is_empty() {
            if self.world.now() >= next_at
                && small_request.is_none_or(|id| !checker.pending().contains(&id))
            {
                let is_write = self.rng.below(2) == 0;
                let request = if is_write {
                    write("small", 16, &mut self.rng)
                } else {
                    read("small")
                };
                let title = if is_write {
                    "a small write"
                } else {
                    "a small read"
                };
                small_request = Some(self.start_transfer(
                    setup,
                    checker,
                    request,
                    Transfer {
                        title,
                        needed_bytes: 0,
                        time_limit,
                    },
                )?);
                next_at = self.world.now() + SMALL_REQUEST_INTERVAL;
            }
            self.run_for(POLL_INTERVAL)?;
            let bandwidth = self.world.bandwidth();
            for (slot, bytes) in bandwidth.large_bytes() {
                checker.check_link(self.world.context(slot), bytes, bandwidth.overflows())?;
            }
            for request in checker.pending() {
                let reply = self.world.take_reply(request);
                checker.check_request(self.world.context(setup.client), request, reply)?;
            }
        }
        Ok(())
    }
}
