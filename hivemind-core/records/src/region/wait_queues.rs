//! All lines of a replica. They exist only in its memory, and cause no write.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use hivemind_types::time::Time;
use hivemind_types::wire::access::PresentedSecret;

use super::query_context::{Answering, Asker, AskerAnswer, MAX_WAITING, QUERY_WAIT};
use super::wait_queue::Line;
use crate::handlers::permits;
use crate::model::RegionTopic;
use crate::request::error::Fault;
use crate::request::queries::{AwaitTurn, LeaveLine};
use crate::request::wait_queue::{Ticket, Wanted};
use crate::request::{Refusal, Reply, wire};
use crate::state::data::RegionData;

/// The sender of a query.
pub(super) struct Origin {
    pub(super) asker: Asker,
    pub(super) credential: Option<PresentedSecret>,
}

impl Origin {
    /// Its answer if it lacks the right to stand in this line now.
    fn denial(&self, wanted: &Wanted, from: &Answering<'_, RegionData>) -> Option<AskerAnswer> {
        match from.access(self.asker, self.credential.as_ref()) {
            Some(access) => permits::check_rights(from.data, wanted, &access)
                .err()
                .map(|refusal| self.answer(Err(refusal))),
            // The member joined just now. It asks again.
            None => Some((self.asker, None)),
        }
    }

    fn answer(&self, answer: Result<Reply, Refusal>) -> AskerAnswer {
        (
            self.asker,
            Some(Bytes::from(wire::encode_numbered_answer(answer))),
        )
    }
}

/// A line with its entries in the indexes.
struct IndexedLine {
    line: Line<Origin>,
    topics: Vec<RegionTopic>,
    due_at: Time,
}

#[derive(Default)]
pub(super) struct Lines {
    lines: BTreeMap<Wanted, IndexedLine>,
    by_topic: BTreeMap<RegionTopic, BTreeSet<Wanted>>,
    by_time: BTreeSet<(Time, Wanted)>,
    /// The sum of [`Line::size`].
    size: usize,
    last_ticket: Option<Ticket>,
    pub(super) answers: Vec<AskerAnswer>,
}

impl Lines {
    pub(super) fn join(
        &mut self,
        origin: Origin,
        query: AwaitTurn,
        from: &Answering<'_, RegionData>,
    ) {
        if let Some(denial) = origin.denial(&query.wanted, from) {
            return self.answers.push(denial);
        }
        if self.size >= MAX_WAITING {
            return self.answers.push((origin.asker, None));
        }
        let issued = Ticket::after(self.last_ticket, from.rules.time());
        self.last_ticket = Some(issued);
        // The clock of the last leader may be ahead. Newcomers must not overtake its waiters for
        // ever.
        let ticket = query
            .ticket
            .map_or(issued, |presented| presented.min(issued));
        let deadline = if query.wait {
            from.now + QUERY_WAIT
        } else {
            from.now
        };
        let mut line = self.take(&query.wanted);
        line.join(query.waiter, ticket, origin, deadline, from.now);
        self.advance(query.wanted, line, from);
    }

    pub(super) fn leave(
        &mut self,
        origin: &Origin,
        query: LeaveLine,
        from: &Answering<'_, RegionData>,
    ) {
        if let Some(denial) = origin.denial(&query.wanted, from) {
            return self.answers.push(denial);
        }
        let mut line = self.take(&query.wanted);
        line.leave(query.waiter, from.now);
        self.advance(query.wanted, line, from);
        self.answers
            .push(origin.answer(Ok(Reply::to::<LeaveLine>(&()))));
    }

    /// Advances the lines that these changes concern, and those whose time has come.
    pub(super) fn advance_due<'a>(
        &mut self,
        changes: impl Iterator<Item = &'a RegionTopic>,
        from: &Answering<'_, RegionData>,
    ) {
        if self.lines.is_empty() {
            return;
        }
        let changed = changes
            .filter_map(|topic| self.by_topic.get(topic))
            .flatten();
        let expired = self
            .by_time
            .iter()
            .take_while(|(due_at, _)| *due_at <= from.now)
            .map(|(_, wanted)| wanted);
        self.advance_each(changed.chain(expired).cloned().collect(), from);
    }

    pub(super) fn advance_all(&mut self, from: &Answering<'_, RegionData>) {
        self.advance_each(self.lines.keys().cloned().collect(), from);
    }

    fn advance_each(&mut self, lines: BTreeSet<Wanted>, from: &Answering<'_, RegionData>) {
        for wanted in lines {
            let line = self.take(&wanted);
            self.advance(wanted, line, from);
        }
    }

    /// Removes a line from all indexes, or begins one.
    fn take(&mut self, wanted: &Wanted) -> Line<Origin> {
        let Some(IndexedLine {
            line,
            topics,
            due_at,
        }) = self.lines.remove(wanted)
        else {
            return Line::new();
        };
        for topic in topics {
            let Some(concerned) = self.by_topic.get_mut(&topic) else {
                continue;
            };
            concerned.remove(wanted);
            if concerned.is_empty() {
                self.by_topic.remove(&topic);
            }
        }
        self.by_time.remove(&(due_at, wanted.clone()));
        self.size -= line.size();
        line
    }

    /// Gives the answers of a line that was taken, each with the rights of this moment. Keeps the
    /// line if it still has waiters.
    fn advance(
        &mut self,
        wanted: Wanted,
        mut line: Line<Origin>,
        from: &Answering<'_, RegionData>,
    ) {
        let found = if line.demand() == 0 {
            Ok(Vec::new())
        } else {
            permits::find(from.data, &wanted, line.demand(), from.rules.time())
        };
        let answer = |origin: Origin, reply| {
            origin
                .denial(&wanted, from)
                .unwrap_or_else(|| origin.answer(reply))
        };
        let turns = match found.map_err(Fault::refusal) {
            Ok(openings) => line.advance(&openings, from.now),
            Err(Ok(refusal)) => {
                return self.answers.extend(
                    line.into_queries()
                        .map(|origin| answer(origin, Err(refusal.clone()))),
                );
            }
            // If this node cannot read the data, another voter may.
            Err(Err(_)) => {
                return self
                    .answers
                    .extend(line.into_queries().map(|origin| (origin.asker, None)));
            }
        };
        self.answers.extend(
            turns
                .into_iter()
                .map(|(origin, turn)| answer(origin, Ok(Reply::to::<AwaitTurn>(&turn)))),
        );

        let Some(due_at) = line.due_at() else { return };
        // The filter of a consumer may have changed.
        let topics = permits::topics(from.data, &wanted);
        for topic in &topics {
            self.by_topic
                .entry(topic.clone())
                .or_default()
                .insert(wanted.clone());
        }
        self.by_time.insert((due_at, wanted.clone()));
        self.size += line.size();
        self.lines.insert(
            wanted,
            IndexedLine {
                line,
                topics,
                due_at,
            },
        );
        debug_assert_eq!(
            self.by_time.len(),
            self.lines.len(),
            "each line has one timer"
        );
    }

    /// Gives up all queries.
    pub(super) fn stop(self) -> impl Iterator<Item = AskerAnswer> {
        let open = self
            .lines
            .into_values()
            .flat_map(|indexed| indexed.line.into_queries());
        self.answers
            .into_iter()
            .chain(open.map(|origin| (origin.asker, None)))
    }
}
