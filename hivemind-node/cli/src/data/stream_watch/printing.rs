//! Prints the records of a consumer. With `--ack`, a record is acknowledged when the reader of the
//! output has taken it.

use std::cell::Cell;
use std::time::Duration;

use hivemind_core::regions::Settlement;
use tokio::time::{Instant, sleep};

use super::StreamWatchArgs;
use super::reader::Reader;
use crate::data::record_output::record_line;
use crate::error::CliError;
use crate::stop_signals::{Stop, StopSignals};
use crate::terminal::printer::Printer;

/// The maximum number of records in one request.
const MAX_FETCH: u16 = 256;
/// The records of one request should be printed within this time. Other readers cannot have them
/// meanwhile.
const BATCH_TIME: Duration = Duration::from_millis(250);
/// The shortest and the longest time between two looks at the pipe.
const PIPE_PAUSE: (Duration, Duration) = (Duration::from_millis(1), Duration::from_millis(50));

pub(super) async fn run(
    reader: &Reader<'_>,
    args: &StreamWatchArgs,
    mut signals: StopSignals,
    printer: &Printer,
) -> Result<(), CliError> {
    let in_pipe = Cell::new(None);
    let result = tokio::select! {
        biased;
        stop = signals.next() => stop.result(),
        () = printer.closed() => Ok(()),
        result = print(reader, args, &in_pipe, printer) => result.and(signals.try_next().map_or(Ok(()), Stop::result)),
    };
    if let Some(revision) = in_pipe.get()
        && !printer.has_unread()
    {
        reader.settle(revision, Some(Settlement::Done));
    }
    result
}

/// `in_pipe` is the record that is printed, and waits for the reader of the output.
async fn print(
    reader: &Reader<'_>,
    args: &StreamWatchArgs,
    in_pipe: &Cell<Option<u64>>,
    printer: &Printer,
) -> Result<(), CliError> {
    let mut left = args.count.unwrap_or(u64::MAX);
    let mut batch = 1;
    while left > 0 {
        let mut records = reader
            .fetch(u16::try_from(left).map_or(batch, |left| left.min(batch)))
            .await?
            .into_iter();
        let start = Instant::now();
        while let Some(delivered) = records.next() {
            if !printer.line(&delivered, |delivered| record_line(&delivered.record))? {
                return Ok(());
            }
            left = left.saturating_sub(1);
            in_pipe.set(args.ack.then_some(delivered.record.revision));
            while args.ack && printer.has_unread() {
                if start.elapsed() > BATCH_TIME {
                    for later in records.by_ref() {
                        reader.settle(later.record.revision, Some(Settlement::Returned))
                    }
                }
                sleep((start.elapsed() / 10).clamp(PIPE_PAUSE.0, PIPE_PAUSE.1)).await;
            }
            reader.settle(
                delivered.record.revision,
                in_pipe.take().map(|_| Settlement::Done),
            );
        }
        batch = if start.elapsed() > BATCH_TIME {
            1
        } else {
            MAX_FETCH.min(batch * 4)
        };
    }
    Ok(())
}
