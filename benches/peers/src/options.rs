//! The command line. The documentation of the crate describes it.

use std::path::PathBuf;
use std::str::FromStr;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};

const USAGE: &str = "usage: hivemind-peers [arrivals|rates|idle|lone|delay|failover|floor|watch|fill]… [--seconds N] [--rounds N] \
    [--warm-up WRITES] [--per-second N,…] [--operations put,get,append] [--in-flight N,…] [--peers etcd,jetstream-synced,jetstream|none] \
    [--released FOLDER]";
const ROWS: [&str; 9] = [
    "arrivals", "rates", "idle", "lone", "delay", "failover", "floor", "watch", "fill",
];
pub(crate) const RATE_ROWS: [&str; 9] = [
    "put",
    "http-put",
    "hosts",
    "append",
    "batch",
    "consume",
    "mixed",
    "keyed-put",
    "get",
];
const OPERATIONS: [&str; 3] = ["put", "get", "append"];
const PEERS: [&str; 3] = ["etcd", "jetstream-synced", "jetstream"];

pub(crate) struct Options {
    rows: Vec<String>,
    pub(crate) duration: Duration,
    pub(crate) rounds: u64,
    pub(crate) warm_up: u64,
    pub(crate) per_second: Vec<u64>,
    pub(crate) in_flight: Vec<usize>,
    pub(crate) operations: Vec<&'static str>,
    pub(crate) peers: Vec<&'static str>,
    /// The directory with the daemon and the CLI.
    pub(crate) programs: PathBuf,
    pub(crate) released: Option<PathBuf>,
}

impl Options {
    pub(crate) fn read() -> Result<Self> {
        let mut options = Options {
            rows: Vec::new(),
            duration: Duration::from_secs(10),
            rounds: 5,
            warm_up: 300_000,
            per_second: vec![200, 2_000, 6_000],
            in_flight: vec![1, 16, 64, 256],
            operations: OPERATIONS.to_vec(),
            peers: PEERS.to_vec(),
            programs: std::env::var_os("HIVEMIND_PROGRAMS")
                .map_or_else(built_folder, PathBuf::from),
            released: None,
        };
        let mut arguments = std::env::args().skip(1);
        while let Some(argument) = arguments.next() {
            let mut value = || arguments.next().context(USAGE);
            match argument.as_str() {
                "--seconds" => options.duration = Duration::from_secs(positive(&value()?)?),
                "--rounds" => options.rounds = positive(&value()?)?,
                "--warm-up" => options.warm_up = value()?.parse().context(USAGE)?,
                "--per-second" => {
                    options.per_second = value()?.split(',').map(positive).collect::<Result<_>>()?
                }
                "--in-flight" => {
                    options.in_flight = value()?.split(',').map(positive).collect::<Result<_>>()?
                }
                "--operations" => options.operations = choice(&value()?, &OPERATIONS)?,
                "--peers" => options.peers = choice(&value()?, &PEERS)?,
                "--released" => options.released = Some(value()?.into()),
                row if ROWS.contains(&row) || RATE_ROWS.contains(&row) => {
                    options.rows.push(argument)
                }
                other => bail!("unknown argument {other}\n{USAGE}"),
            }
        }
        Ok(options)
    }

    pub(crate) fn has_row(&self, row: &str) -> bool {
        self.rows.is_empty()
            || self
                .rows
                .iter()
                .any(|wanted| wanted == row || (wanted == "rates" && RATE_ROWS.contains(&row)))
    }

    /// The path of the binary `regions`. A release does not include it.
    pub(crate) fn regions(&self) -> Result<PathBuf> {
        let places = [
            self.programs.join("regions"),
            built_folder().join("regions"),
        ];
        let found = places.into_iter().find(|path| path.exists());
        found.context("the program `regions` is missing; run `cargo build --release -p hivemind-node -p hivemind-benches`")
    }
}

fn built_folder() -> PathBuf {
    PathBuf::from(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))
        .join("release")
}

fn positive<T: FromStr + Default + PartialOrd>(text: &str) -> Result<T> {
    let number: T = text
        .parse()
        .map_err(|_| anyhow!("{text} is not a whole number\n{USAGE}"))?;
    ensure!(
        number > T::default(),
        "a number must be at least 1\n{USAGE}"
    );
    Ok(number)
}

fn choice(list: &str, known: &[&'static str]) -> Result<Vec<&'static str>> {
    let find = |name: &str| {
        known
            .iter()
            .copied()
            .find(|one| *one == name)
            .with_context(|| format!("unknown name {name}\n{USAGE}"))
    };
    list.split(',')
        .filter(|name| *name != "none")
        .map(find)
        .collect()
}
