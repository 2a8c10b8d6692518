//! Opens the event stream of some keys, and says which of them the client may not read.

use std::time::Duration;

use hivemind_api::model::{KeyEntries, LeftOut, Permitted};
use hivemind_client::EventSource;
use tokio::time::timeout;

use super::protection::note_left_out;
use crate::connection::client::{ApiClient, with_parameter};
use crate::error::CliError;
use crate::terminal::printer::Printer;

/// A cache that cannot say what it omits must not delay its keys for longer.
const OFFLINE_TIMEOUT: Duration = Duration::from_secs(1);

/// A stream that is opened again after each interruption.
pub(crate) struct KeyStream<'a> {
    client: &'a ApiClient,
    path: &'a str,
    /// A single key is refused, but a list omits the keys without a grant.
    is_list: bool,
    /// What the user knows to be omitted.
    left_out: Option<LeftOut>,
}

impl<'a> KeyStream<'a> {
    pub(crate) fn new(client: &'a ApiClient, path: &'a str, is_list: bool) -> Self {
        KeyStream {
            client,
            path,
            is_list,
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

    /// Only a page says what a list omits. It also has the refusal for a protected directory, where
    /// a node of version 0.1.4 just ends the stream.
    async fn check_grants(&mut self, path: &str, printer: &Printer) -> Result<(), CliError> {
        if !self.is_list {
            return Ok(());
        }
        let first = with_parameter(path, "limit=1");
        match self.client.get::<Permitted<KeyEntries>>(&first).await {
            Ok(page) if page.left_out != self.left_out => {
                note_left_out(page.left_out.as_ref(), printer);
                self.left_out = page.left_out;
                Ok(())
            }
            Err(denied @ CliError::Denied(_)) => Err(denied),
            // The stream reports other errors itself.
            _ => Ok(()),
        }
    }
}
