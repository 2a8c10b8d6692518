//! Opens the event stream of some keys, and checks that the client may read all of them.

use std::time::Duration;

use hivemind_api::model::{KeyEntries, LeftOut};
use hivemind_client::internal::EventSource;
use tokio::time::timeout;

use super::protection::check_left_out;
use crate::connection::client::{ApiClient, with_parameter};
use crate::data::kv::partial::PartialArgs;
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// A cache that cannot say what it omits must not delay its keys for longer.
const OFFLINE_TIMEOUT: Duration = Duration::from_secs(1);

/// A stream that is opened again after each interruption.
pub(crate) struct KeyStream<'a> {
    client: &'a ApiClient,
    path: &'a str,
    /// `None` if the stream cannot be partial, for example because it has a single key.
    partial: Option<PartialArgs>,
    /// What the user knows to be omitted.
    left_out: Option<LeftOut>,
}

impl<'a> KeyStream<'a> {
    pub(crate) fn new(client: &'a ApiClient, path: &'a str, partial: Option<PartialArgs>) -> Self {
        KeyStream {
            client,
            path,
            partial,
            left_out: None,
        }
    }

    /// Opens the stream after the event with this id. If no voter responds, the node may have a
    /// cache of the table.
    pub(crate) async fn open(
        &mut self,
        after: Option<&str>,
        printer: &Printer,
    ) -> Result<EventSource, CliError> {
        match self.client.stream_if_online(self.path, after).await {
            Ok(stream) => {
                self.check_grants(self.path, printer).await?;
                Ok(stream)
            }
            Err(CliError::NoAnswer(_)) => {
                let path = with_parameter(self.path, "consistency=local");
                let stream = self.client.stream(&path, after).await?;
                timeout(OFFLINE_TIMEOUT, self.check_grants(&path, printer))
                    .await
                    .unwrap_or(Ok(()))?;
                Ok(stream)
            }
            Err(error) => Err(error),
        }
    }

    /// Only a page says what a list omits. A node of version 0.1.5 does not refuse a partial stream.
    async fn check_grants(&mut self, path: &str, printer: &Printer) -> Result<(), CliError> {
        let Some(partial) = self.partial else {
            return Ok(());
        };
        let first = with_parameter(path, "limit=1");
        match self.client.get::<KeyEntries>(&first).await {
            Ok(page) if page.left_out != self.left_out => {
                check_left_out(page.left_out.as_ref(), partial, printer)?;
                self.left_out = page.left_out;
                Ok(())
            }
            Err(denied @ CliError::Denied(_)) => Err(denied),
            // The stream reports other errors itself.
            _ => Ok(()),
        }
    }
}
