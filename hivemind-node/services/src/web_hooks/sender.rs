//! Makes the attempts of one webhook, with its secrets and within the limits of the node.

use std::sync::Arc;
use std::time::Duration;

use hivemind_client::internal::{Requests as _, requests};
use hivemind_client::{ClientError, Consistency, RegionClient};
use hivemind_core::duration_text;
use hivemind_runtime::NodeHandle;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use super::hook::WebHook;
use super::receiver_url::AddressRules;
use super::request::{AttemptError, Notification, Receiver};
use super::secrets::HookSecrets;
use super::shared::Shared;
use super::table;

/// `hivemind problems` reports a hook after this many failures in a row. A hook is not parked
/// before, so that a node that was off tries it again.
pub(super) const MIN_ATTEMPTS: u32 = 5;
/// `hivemind problems` reports a longer `Retry-After` at once, because the further attempts could
/// take hours.
const LONG_PAUSE: Duration = Duration::from_secs(30);
/// A receiver that needs longer than this is slow.
const SLOW: Duration = Duration::from_secs(1);

pub(super) struct HookSender {
    hook: WebHook,
    node: NodeHandle,
    shared: Arc<Shared>,
    receiver: Receiver,
    /// `None` until they are needed.
    secrets: Option<HookSecrets>,
    is_slow: bool,
    /// The number of attempts that have failed since the last success.
    pub(super) failures: u32,
    /// Why the attempts fail, if `hivemind problems` should report that.
    pub(super) lasting_error: watch::Sender<Option<String>>,
}

impl HookSender {
    /// `None`: the hook has no valid URL.
    pub(super) fn new(hook: WebHook, node: NodeHandle, shared: Arc<Shared>) -> Option<Self> {
        // The secrets complete the URL, and then its proof decides about loopback.
        let rules = AddressRules {
            allows_loopback: false,
            own_ports: shared.settings.own_ports.clone(),
        };
        let receiver = Receiver {
            url: hook.url().ok()?,
            rules,
            connection: None,
        };
        Some(HookSender {
            hook,
            node,
            shared,
            receiver,
            secrets: None,
            is_slow: false,
            failures: 0,
            lasting_error: watch::Sender::new(None),
        })
    }

    /// Reads the secrets of the hook, unless they are known.
    pub(super) async fn load_secrets(
        &mut self,
        region: &RegionClient,
        consistency: Consistency,
    ) -> Result<(), ClientError> {
        if self.secrets.is_none() {
            let secret = region
                .read(
                    requests::ConsumerSecret {
                        stream: table(),
                        consumer: self.hook.consumer(),
                    },
                    consistency,
                )
                .await?;
            let secrets = HookSecrets::of(secret.as_ref());
            let whole = self.hook.clone().with_query(&secrets);
            self.receiver.url = whole.url().map_err(|_| ClientError::Unsupported)?;
            self.receiver.rules.allows_loopback = whole.is_local(self.node.identity().keys());
            self.secrets = Some(secrets);
        }
        Ok(())
    }

    /// Sends one notification, and counts the result.
    pub(super) async fn attempt(
        &mut self,
        notification: &Notification,
    ) -> Result<(), AttemptError> {
        let result = self.send(notification).await;
        // Slow receivers share a few connections, so that they cannot delay the others.
        self.is_slow = !result.as_ref().is_ok_and(|time| *time <= SLOW);
        self.shared.counters.count(result.is_ok());
        match &result {
            Ok(_) => self.forget_failures(),
            Err(error) => {
                self.failures = self.failures.saturating_add(1);
                self.lasting_error
                    .send_replace(lasting_error(error, self.failures));
            }
        }
        result.map(drop)
    }

    pub(super) fn forget_failures(&mut self) {
        self.failures = 0;
        self.lasting_error.send_replace(None);
    }

    /// Returns the time that the receiver has needed.
    async fn send(&mut self, notification: &Notification) -> Result<Duration, AttemptError> {
        let default = HookSecrets::default();
        let secrets = self.secrets.as_ref().unwrap_or(&default);
        if !secrets.are_for(&self.receiver.url) {
            return Err(AttemptError::OtherServer);
        }
        if self.hook.lacks_secret(secrets) || (self.hook.hides_query() && secrets.query.is_none()) {
            return Err(AttemptError::LostSecret);
        }
        let slot = self.shared.slots(self.is_slow).acquire().await;
        let start = Instant::now();
        let now = self.node.wall_time();
        // A receiver that turns out to be slow gives up its slot. If all slots for slow receivers
        // are taken, the attempt fails.
        let change_slot = async {
            sleep(SLOW).await;
            let _slow_slot = match self.is_slow {
                true => slot.ok(),
                false => {
                    drop(slot);
                    Some(self.shared.slots(true).try_acquire().ok()?)
                }
            };
            std::future::pending::<Option<()>>().await
        };
        tokio::select! {
            result = self.shared.sender.send(&mut self.receiver, notification, secrets, now, self.is_slow) => result.map(|()| start.elapsed()),
            _ = change_slot => Err(AttemptError::Crowded),
        }
    }
}

/// Describes the last of several failures in a row, if they amount to a problem.
fn lasting_error(error: &AttemptError, failures: u32) -> Option<String> {
    let pause = Duration::from_secs(error.retry_after().as_secs());
    if pause > LONG_PAUSE {
        let pause = duration_text::format(pause);
        return Some(format!("{error}, and asks for a pause of {pause}"));
    }
    (failures >= MIN_ATTEMPTS).then(|| error.to_string())
}
