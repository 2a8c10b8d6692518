//! A reader on a ship that waits for changes ashore.

use std::time::Duration;

use hivemind_core::ids::RequestId;
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::{MachineInput, Reply};
use hivemind_core::regions::{
    DEFAULT_TABLE, GLOBAL, ReadStart, Revision, StreamName, SubjectFilter,
};
use hivemind_records::{Query, wire};

use crate::damaged_copies::VOTERS;
use crate::network::{Network, NodeKind, keys_of, seconds};
use crate::regions::put_within;
use crate::sites::view;

const HOST: &str = "bridge";
const STEP: Duration = Duration::from_millis(100);

/// Follows the key `orders`.
struct Reader {
    net: Network,
    request: RequestId,
    position: Revision,
}

impl Reader {
    fn start() -> Reader {
        let mut net = crate::repeated_writes::cluster(1 << 30);
        net.start_in_site(HOST, NodeKind::Host, &VOTERS, "aurora", true);
        net.run(seconds(6));
        let mut reader = Reader {
            net,
            request: RequestId(0),
            position: Revision(0),
        };
        reader.put("v1", "orders");
        reader.ask();
        assert_eq!(reader.changes_within(5), 1);
        reader
    }

    fn query(&self) -> Query {
        Query::Records {
            stream: StreamName::new(DEFAULT_TABLE).expect("a valid name"),
            filter: SubjectFilter::new("orders").expect("a valid filter"),
            from: ReadStart::After(self.position),
            limit: 10,
            wait: true,
        }
    }

    fn ask(&mut self) {
        let query = wire::encode_query(&self.query());
        self.request.0 += 1;
        self.net.handle(
            HOST,
            MachineInput::QueryGroup {
                request: self.request,
                group: GLOBAL,
                query: query.into(),
                is_linearizable: false,
            },
        );
    }

    fn changes_within(&mut self, time_in_seconds: u64) -> usize {
        let end = self.net.now + seconds(time_in_seconds);
        let mut changes = 0;
        while self.net.now < end {
            self.net.run(STEP);
            let Some(Reply::GroupAnswer(answer)) = self.net.nodes[HOST].replies.get(&self.request)
            else {
                continue;
            };
            if let Some(answer) = answer {
                let Some(Ok(hivemind_records::Reply::Page(page))) =
                    wire::decode_answer(&self.query(), answer)
                else {
                    panic!("{answer:?}")
                };
                changes += page.records.len();
                self.position = page.through;
            }
            self.ask();
        }
        changes
    }

    fn put(&mut self, at: &str, key: &str) {
        assert!(put_within(
            &mut self.net,
            (at, GLOBAL),
            key,
            "1".into(),
            STEP
        ));
    }

    /// The home voter, and then the others.
    fn voters(&self) -> [&'static str; 3] {
        let home = view(&self.net, HOST)
            .home_voter_of(self.net.node(HOST))
            .expect("the host is connected");
        let mut voters = VOTERS;
        voters.sort_by_key(|voter| self.net.node(voter) != home);
        voters
    }
}

#[test]
fn a_wait_aboard_sends_nothing_until_its_records_change() {
    let mut reader = Reader::start();
    let [home, other, _] = reader.voters();
    reader.net.captured = Some(Vec::new());
    for _ in 0..13 {
        reader.put(other, "unrelated");
        assert_eq!(reader.changes_within(50), 0);
    }
    let mut frames = reader.net.captured.take().unwrap();
    frames.retain(|frame| frame.from == HOST || frame.to == HOST);
    assert!(
        frames
            .iter()
            .all(|frame| frame.from == home || frame.to == home)
    );
    assert!(
        frames.len() <= 2 * 27 + 4,
        "{} frames are more than the keepalives and one renewal",
        frames.len()
    );
    assert!(reader.request.0 > 250, "each wait ends as soon as ashore");
    reader.put(other, "orders");
    assert_eq!(reader.changes_within(1), 1);
}

#[test]
fn a_wait_aboard_misses_no_change_after_any_fault() {
    let mut reader = Reader::start();
    // The host does not notice the first outage.
    for outage in [1, 20, 60] {
        reader.net.cut_site("aurora", true);
        reader.put("v1", "orders");
        assert_eq!(reader.changes_within(outage), 0);
        reader.net.cut_site("aurora", false);
        assert_eq!(reader.changes_within(30), 1, "after {outage} s");
    }

    let [home, other, _] = reader.voters();
    reader.net.restart(home);
    reader.net.handle(
        HOST,
        MachineInput::Disconnected {
            peer: keys_of(home).public(),
        },
    );
    reader.changes_within(10);
    reader.put(other, "orders");
    assert_eq!(
        reader.changes_within(5),
        1,
        "after a restart of the home voter"
    );

    let [home, others @ ..] = reader.voters();
    for is_cut in [true, false] {
        for other in others {
            reader.net.cut_link(home, other, is_cut);
            reader.net.cut_link(other, home, is_cut);
        }
        reader.changes_within(3);
        reader.put(others[0], "orders");
        assert_eq!(
            reader.changes_within(15),
            1,
            "the home voter is cut off: {is_cut}"
        );
    }

    let [home, other, _] = reader.voters();
    reader.net.kill(home);
    reader.changes_within(3);
    reader.put(other, "orders");
    assert_eq!(
        reader.changes_within(45),
        1,
        "after a crash of the home voter"
    );
}
