//! A session that renews itself.

use std::time::Duration;

use hivemind_api::model::{ApiErrorKind, SessionBody, SessionInfo};

use crate::renewals::{DEFAULT_TTL, Lease, Lost, Renewals, check_ttl, now};
use crate::sending::BoxFuture;
use crate::transport::http_client::parse;
use crate::unique_id::unique_id;
use crate::{ClientError, RegionClient, SessionId, milliseconds, routes};

impl RegionClient {
    /// Creates a session: a lease that can hold many keys. The name is a description for people.
    ///
    /// ```no_run
    /// # use hivemind_client::{ClientError, RegionClient};
    /// # async fn example(region: RegionClient) -> Result<(), ClientError> {
    /// // The key exists as long as this program runs.
    /// let session = region.session("importer").deleting_keys().await?;
    /// region.transaction().acquire("importers/eu", "web1", &session).commit().await?;
    /// // Only the holder can write this, also after a pause.
    /// region.transaction().check_holder("importers/eu", &session).put("imported/eu", "17").commit().await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn session(&self, name: &str) -> SessionRequest {
        SessionRequest {
            client: self.clone(),
            ttl: DEFAULT_TTL,
            settings: SessionBody {
                name: name.to_owned(),
                ..SessionBody::default()
            },
        }
    }
}

/// The options of a session. Await it to get the [`Session`].
#[derive(Clone, Debug)]
#[must_use = "the session is created only with `.await`"]
pub struct SessionRequest {
    client: RegionClient,
    ttl: Duration,
    settings: SessionBody,
}

impl SessionRequest {
    /// If this application fails, the session ends after this time. Default: 15 s.
    pub fn ttl(self, ttl: Duration) -> Self {
        SessionRequest { ttl, ..self }
    }

    /// Its end deletes the keys that it holds. Default: they are only released.
    pub fn deleting_keys(mut self) -> Self {
        self.settings.delete_keys = true;
        self
    }

    /// For this time after its end, no session can acquire these keys. At most 60 s. Default: none.
    pub fn lock_delay(mut self, delay: Duration) -> Self {
        self.settings.lock_delay_ms = milliseconds(delay);
        self
    }

    async fn create(&self) -> Result<SessionId, ClientError> {
        let SessionRequest {
            client,
            ttl,
            settings,
        } = self;
        if let Some(http) = client.http() {
            let request = routes::sessions()
                .in_region(&client.region)
                .with_ttl(*ttl)
                .post()
                .json(settings);
            let created: SessionInfo = parse(
                &http
                    .send_until_decided(&request.idempotency_key(unique_id()))
                    .await?,
            )?;
            return created.id.parse().map_err(|_| ClientError::Unsupported);
        }
        let session = hivemind_records::Session {
            name: settings.name.clone(),
            lifetime_ms: Some(milliseconds(*ttl)),
            lock_delay_ms: settings.lock_delay_ms,
            deletes_keys: settings.delete_keys,
            ..hivemind_records::Session::default()
        };
        Ok(client
            .key_client()?
            .create_session(session)
            .await?
            .expect("it needs no host"))
    }
}

impl IntoFuture for SessionRequest {
    type Output = Result<Session, ClientError>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            check_ttl(self.ttl)?;
            let asked_at = now();
            let id = self.create().await?;
            Ok(Session {
                id,
                renewals: Renewals::start(
                    SessionLease {
                        client: self.client,
                        id,
                    },
                    self.ttl,
                    asked_at,
                )
                .await?,
            })
        })
    }
}

/// A session of this application. A task renews it, and ends it when this is dropped. It is lost by
/// the same rule as a [`Lock`](crate::Lock).
#[derive(Debug)]
#[must_use = "dropping it ends the session"]
pub struct Session {
    id: SessionId,
    renewals: Renewals,
}

impl Session {
    /// Its id, as `hivemind session list` shows it.
    pub fn id(&self) -> SessionId {
        self.id
    }

    /// Waits until it is lost. Cancel safe.
    pub async fn lost(&self) -> Lost {
        self.renewals.lost().await
    }

    /// Ends the session, and waits for that.
    ///
    /// # Errors
    /// [`ClientError`]. The session then ends after its TTL.
    pub async fn end(self) -> Result<(), ClientError> {
        self.renewals.end().await
    }
}

struct SessionLease {
    client: RegionClient,
    id: SessionId,
}

impl Lease for SessionLease {
    fn client(&self) -> &RegionClient {
        &self.client
    }

    async fn renew(&self) -> Result<(), ClientError> {
        if let Some(http) = self.client.http() {
            return http
                .send(
                    &routes::renew_session(self.id)
                        .in_region(&self.client.region)
                        .post(),
                )
                .await
                .map(drop);
        }
        match self.client.key_client()?.renew_session(self.id).await? {
            true => Ok(()),
            false => Err(ClientError::rejected(
                ApiErrorKind::NotFound,
                format!("the session {} has ended", self.id),
            )),
        }
    }

    async fn end(&self) -> Result<(), ClientError> {
        let Some(http) = self.client.http() else {
            return self.client.key_client()?.end_session(self.id).await;
        };
        let request = routes::session(self.id)
            .in_region(&self.client.region)
            .delete();
        match http
            .send_until_decided(&request.idempotency_key(unique_id()))
            .await
        {
            Err(error) if error.kind() == ApiErrorKind::NotFound => Ok(()),
            result => result.map(drop),
        }
    }
}
