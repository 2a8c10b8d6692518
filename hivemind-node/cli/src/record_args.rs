//! The command line of `hivemind region`, `hivemind kv`, `hivemind stream` and `hivemind consumer`.

use std::time::Duration;

use clap::{Args, Subcommand};
use hivemind_core::regions::StreamName;
use hivemind_core::wire::region::{RegionName, is_valid_size};
use hivemind_daemon::settings_file::parse_duration;

/// Subcommands of `hivemind region`.
#[derive(Clone, Debug, Subcommand)]
pub enum RegionSubcommand {
    /// Create a region. Hosts take part in it if `regions` in their settings has its name
    #[command(after_help = "Example:\n  hivemind region create eu")]
    Create {
        /// Name: a-z, 0-9, - and _
        #[arg(value_parser = parse_region_name)]
        name: RegionName,
        /// Number of voters, which keep its records: 1, 3, 5 or 7
        #[arg(long, value_name = "N", default_value_t = 3, value_parser = parse_region_size)]
        voters: u8,
    },
    /// List the regions and their hosts
    #[command(after_help = "Example:\n  hivemind region list")]
    List,
    /// Show the hosts of a region
    #[command(after_help = "Example:\n  hivemind region show eu")]
    Show {
        /// Region
        #[arg(value_parser = parse_region_name)]
        name: RegionName,
    },
    /// Delete a region with all its records
    #[command(after_help = "Example:\n  hivemind region delete eu")]
    Delete {
        /// Region
        #[arg(value_parser = parse_region_name)]
        name: RegionName,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// List the copies of regions on all hosts, whether in use or set aside
    #[command(after_help = "Example:\n  hivemind region copies")]
    Copies {
        /// Region. Default: all
        #[arg(value_parser = parse_region_name)]
        name: Option<RegionName>,
    },
    /// Delete a copy that this host has set aside
    #[command(after_help = "Example:\n  hivemind region delete-copy 65537-3-120")]
    DeleteCopy {
        /// Id of the copy, as `hivemind region copies` shows it
        #[arg(value_parser = parse_copy_id)]
        id: String,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Continue a region with a copy of this host, after the majority of its voters was lost for good
    #[command(after_help = "Example:\n  hivemind region recover eu")]
    Recover {
        /// Region
        #[arg(value_parser = parse_region_name)]
        name: RegionName,
        /// Use this copy, as `hivemind region copies` shows it, even if another one is newer. Default: the newest
        #[arg(long, value_name = "ID", value_parser = parse_copy_id)]
        copy: Option<String>,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// Subcommands of `hivemind kv`.
#[derive(Clone, Debug, Subcommand)]
pub enum KvSubcommand {
    /// Set a key
    #[command(after_help = "\
Example:
  hivemind kv put settings/colour blue
  hivemind kv put settings/logo - < logo.png
  hivemind kv put locks/backup web1 --if-absent --ttl 10m")]
    Put {
        /// Key: parts with slashes between them, without spaces
        key: String,
        /// Value, or `-` for standard input. At most 512 KiB
        #[arg(allow_hyphen_values = true)]
        value: String,
        /// Delete the key after this time
        #[arg(long, value_name = "TIME", value_parser = parse_any_duration)]
        ttl: Option<Duration>,
        /// Only if the key has this revision
        #[arg(long, value_name = "REVISION")]
        if_revision: Option<u64>,
        /// Only if the key does not exist
        #[arg(long, conflicts_with = "if_revision")]
        if_absent: bool,
    },
    /// Print the value of a key. With --json also its revision, author and time. Exit status 1 if the key does not exist
    #[command(after_help = "Example:\n  hivemind kv get settings/colour")]
    Get {
        /// Key
        key: String,
    },
    /// List keys with their values
    #[command(after_help = "Example:\n  hivemind kv list settings/")]
    List {
        /// Beginning of the keys. Default: all keys
        #[arg(default_value = "", hide_default_value = true)]
        prefix: String,
    },
    /// Delete a key. Exit status 1 if it does not exist
    #[command(after_help = "Example:\n  hivemind kv delete settings/colour")]
    Delete {
        /// Key
        key: String,
        /// Only if the key has this revision
        #[arg(long, value_name = "REVISION")]
        if_revision: Option<u64>,
    },
    /// Print keys with their values, and then each change, until Ctrl-C. Reconnects if the node restarts
    #[command(after_help = "Example:\n  hivemind kv watch settings/")]
    Watch {
        /// Beginning of the keys. Default: all keys
        #[arg(default_value = "", hide_default_value = true)]
        prefix: String,
    },
}

/// Subcommands of `hivemind stream`.
#[derive(Clone, Debug, Subcommand)]
pub enum StreamSubcommand {
    /// Create a stream
    #[command(after_help = "Example:\n  hivemind stream create orders --keep 7d")]
    Create {
        /// Name: a-z, 0-9, - and _
        #[arg(value_parser = parse_stream_name)]
        name: StreamName,
        /// Create a key-value table, for `hivemind kv --table`. The limits then apply only to former values
        #[arg(long)]
        table: bool,
        /// What the stream keeps.
        #[command(flatten)]
        limits: StreamLimits,
    },
    /// Change the limits of a stream. Others stay as they are
    #[command(after_help = "Example:\n  hivemind stream set orders --keep 30d")]
    Set {
        /// Stream
        #[arg(value_parser = parse_stream_name)]
        name: StreamName,
        /// What the stream keeps.
        #[command(flatten)]
        limits: StreamLimits,
    },
    /// List the streams and tables
    #[command(after_help = "Example:\n  hivemind stream list")]
    List,
    /// Show a stream, with the lag and the failed records of its consumers
    #[command(after_help = "Example:\n  hivemind stream show orders")]
    Show {
        /// Stream
        #[arg(value_parser = parse_stream_name)]
        name: StreamName,
    },
    /// Delete a stream with its records and consumers
    #[command(after_help = "Example:\n  hivemind stream delete orders")]
    Delete {
        /// Stream
        #[arg(value_parser = parse_stream_name)]
        name: StreamName,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Write each line of standard input as a record
    #[command(after_help = "Example:\n  hivemind stream append orders eu.created < orders.jsonl")]
    Append {
        /// Stream
        #[arg(value_parser = parse_stream_name)]
        stream: StreamName,
        /// What the records are about: parts with dots between them, without spaces
        subject: String,
    },
    /// Print records until Ctrl-C. Reconnects if the node restarts
    #[command(after_help = "\
Example:
  hivemind stream watch orders --from start --filter 'eu.>'
  hivemind stream watch orders --consumer billing --ack")]
    Watch(StreamWatchArgs),
}

/// The limits of a stream, for `hivemind stream create` and `hivemind stream set`.
#[derive(Clone, Debug, Args)]
pub struct StreamLimits {
    /// Remove records after this time
    #[arg(long, value_name = "TIME", value_parser = parse_any_duration)]
    pub keep: Option<Duration>,
    /// Remove the oldest records above this number
    #[arg(long, value_name = "N")]
    pub max_records: Option<u64>,
    /// Remove the oldest records above this size, such as 64MiB
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub max_size: Option<u64>,
}

/// Arguments of `hivemind stream watch`.
#[derive(Clone, Debug, Args)]
pub struct StreamWatchArgs {
    /// Stream
    #[arg(value_parser = parse_stream_name)]
    pub stream: StreamName,
    /// Where to start: start, new, or after this revision. Default: new, and for a new consumer start
    #[arg(long, value_name = "start|new|REVISION")]
    pub from: Option<String>,
    /// Only these subjects. `*` stands for one part, and a final `>` for all remaining ones
    #[arg(long, value_name = "FILTER")]
    pub filter: Option<String>,
    /// Read with this consumer: each record goes to one of its readers. Creates it if it is missing
    #[arg(long, value_name = "NAME", value_parser = parse_stream_name)]
    pub consumer: Option<StreamName>,
    /// Acknowledge each record after it was printed. Otherwise acknowledge it over the HTTP API, or it is delivered again
    #[arg(long, requires = "consumer")]
    pub ack: bool,
    /// Stop after this number of records
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub count: Option<u64>,
}

/// Subcommands of `hivemind consumer`.
#[derive(Clone, Debug, Subcommand)]
pub enum ConsumerSubcommand {
    /// Create a consumer, or change its settings
    #[command(after_help = "Example:\n  hivemind consumer create orders billing --filter 'eu.>'")]
    Create(ConsumerArgs),
    /// Show a consumer, and the records that its readers could not process
    #[command(after_help = "Example:\n  hivemind consumer show orders billing")]
    Show {
        /// Stream
        #[arg(value_parser = parse_stream_name)]
        stream: StreamName,
        /// Consumer
        #[arg(value_parser = parse_stream_name)]
        consumer: StreamName,
    },
    /// Delete a consumer
    #[command(after_help = "Example:\n  hivemind consumer delete orders billing")]
    Delete {
        /// Stream
        #[arg(value_parser = parse_stream_name)]
        stream: StreamName,
        /// Consumer
        #[arg(value_parser = parse_stream_name)]
        consumer: StreamName,
    },
}

/// Arguments of `hivemind consumer create`.
#[derive(Clone, Debug, Args)]
pub struct ConsumerArgs {
    /// Stream
    #[arg(value_parser = parse_stream_name)]
    pub stream: StreamName,
    /// Name of the consumer
    #[arg(value_parser = parse_stream_name)]
    pub consumer: StreamName,
    /// Only these subjects. `*` stands for one part, and a final `>` for all remaining ones. Default: all
    #[arg(long, value_name = "FILTER")]
    pub filter: Option<String>,
    /// Where to start or continue: start, new, or after this revision. Default: start, or the current position
    #[arg(long, value_name = "start|new|REVISION")]
    pub from: Option<String>,
    /// Deliver a record again if its reader has not acknowledged it after this time. Default: 30s
    #[arg(long, value_name = "TIME", value_parser = parse_any_duration)]
    pub ack_timeout: Option<Duration>,
    /// List a record as failed after this number of attempts. 0: no limit. Default: 10
    #[arg(long, value_name = "N")]
    pub max_attempts: Option<u32>,
    /// The number of records that readers may have at once. Default: 1000
    #[arg(long, value_name = "N")]
    pub max_pending: Option<u32>,
}

pub(super) fn parse_stream_name(text: &str) -> Result<StreamName, String> {
    StreamName::new(text).map_err(|error| error.to_string())
}

pub(super) fn parse_region_name(text: &str) -> Result<RegionName, String> {
    RegionName::new(text).map_err(|error| error.to_string())
}

pub(super) fn parse_copy_id(text: &str) -> Result<String, String> {
    let is_id = text.split('-').count() == 3 && text.split('-').all(|number| number.parse::<u64>().is_ok());
    is_id.then(|| text.to_owned()).ok_or_else(|| "expected three numbers such as 65537-3-120; see `hivemind region copies`".to_owned())
}

fn parse_region_size(text: &str) -> Result<u8, String> {
    text.parse().ok().filter(|size| is_valid_size(*size)).ok_or_else(|| "choose 1, 3, 5 or 7".to_owned())
}

pub(super) fn parse_any_duration(text: &str) -> Result<Duration, String> {
    parse_duration(text).map_err(|error| error.to_string())
}

/// Parses a size such as `64MiB`.
pub(super) fn parse_size(text: &str) -> Result<u64, String> {
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let (number, unit) = text.split_at(digits);
    let factor = match unit.trim_start() {
        "" => Some(1),
        "KiB" => Some(1 << 10),
        "MiB" => Some(1 << 20),
        "GiB" => Some(1 << 30),
        _ => None,
    };
    let size = factor.and_then(|factor: u64| number.parse::<u64>().ok()?.checked_mul(factor));
    size.ok_or_else(|| "write a whole number of bytes, KiB, MiB or GiB, such as 64MiB".to_owned())
}
