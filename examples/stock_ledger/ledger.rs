//! The state machine. Version 2 changes a rule, and adds a field.

use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use hivemind_node::{CommandContext, StateMachine};
use serde::{Deserialize, Serialize};

/// The number of items in one response.
const PAGE: usize = 500;

/// The stock of each item. A real application has one version; this one plays both, so that you can try an upgrade with one build.
#[derive(Clone, Default)]
pub(crate) struct Ledger<const V: u32> {
    items: BTreeMap<String, Item>,
}

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Item {
    pub(crate) count: i64,
    /// The revision of the last record of the stream `deliveries` that is counted.
    last_delivery: u64,
    /// Since version 2. Older snapshots lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) note: Option<String>,
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Command {
    Add {
        item: String,
        count: u32,
        note: Option<String>,
    },
    Take {
        item: String,
        count: u32,
    },
    Deliver {
        item: String,
        count: u32,
        revision: u64,
    },
}

#[derive(Serialize, Deserialize)]
pub(crate) enum Query {
    Total,
    List { after: String },
}

#[derive(PartialEq, Serialize, Deserialize)]
pub(crate) enum Output {
    Count(i64),
    TooFew(i64),
    Items(Vec<(String, Item)>),
}

impl<const V: u32> StateMachine for Ledger<V> {
    const NAME: &str = "ledger";
    const VERSION: u32 = V;
    type Command = Command;
    type Query = Query;
    type Output = Output;

    /// The rules of version 1. They stay, because a log or a backup can have commands of that time.
    fn apply(&mut self, command: Command) -> Output {
        let (Command::Add { item, .. }
        | Command::Take { item, .. }
        | Command::Deliver { item, .. }) = &command;
        let stock = self.items.entry(item.clone()).or_default();
        let mut change = 0;
        match command {
            Command::Add { count, note, .. } => {
                change = i64::from(count);
                if note.is_some() {
                    stock.note = note;
                }
            }
            Command::Take { count, .. } => change = -i64::from(count),
            // After the crash of a worker, a record can come twice.
            Command::Deliver { revision, .. } if revision <= stock.last_delivery => {}
            Command::Deliver {
                count, revision, ..
            } => {
                change = i64::from(count);
                stock.last_delivery = revision;
            }
        }
        stock.count = stock.count.saturating_add(change);
        Output::Count(stock.count)
    }

    /// The version of the log decides about the new rule, whatever this application supports. So all voters decide alike.
    fn apply_with(&mut self, command: Command, context: CommandContext) -> Output {
        if let Command::Take { item, count } = &command {
            let stock = self.items.get(item).map_or(0, |item| item.count);
            if context.version() >= 2 && stock < i64::from(*count) {
                return Output::TooFew(stock);
            }
        }
        self.apply(command)
    }

    /// A voter of version 1 would drop the note.
    fn required_version(command: &Command) -> u32 {
        if matches!(command, Command::Add { note: Some(_), .. }) {
            2
        } else {
            1
        }
    }

    fn query(&self, query: Query) -> Output {
        match query {
            Query::Total => Output::Count(
                self.items
                    .values()
                    .map(|item| item.count)
                    .fold(0, i64::saturating_add),
            ),
            Query::List { after } => {
                let page = self
                    .items
                    .range::<String, _>((Excluded(after), Unbounded))
                    .take(PAGE);
                Output::Items(
                    page.map(|(name, item)| (name.clone(), item.clone()))
                        .collect(),
                )
            }
        }
    }

    fn snapshot(&self) -> Vec<u8> {
        serde_json::to_vec(&self.items).expect("the keys of the map are texts")
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        Some(Ledger {
            items: serde_json::from_slice(snapshot).ok()?,
        })
    }
}
