//! Sends runs through a node or over HTTP, and reads their results.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use hivemind_client::internal::{NodeSide as _, Requests as _, RetryPolicy, requests};
use hivemind_client::{ClientError, Consistency, HttpClient, RegionClient};
use hivemind_core::duration_text::milliseconds;
use hivemind_core::ids::NodeName;
use hivemind_core::keys::Keys;
use hivemind_core::regions::{RunChanges, RunCommand, RunSummary, SubjectFilter};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::CredentialId;
use hivemind_core::wire::host_selector::HostSelector;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::run::{RunFile, RunId, RunSpec, RunSpecError, SignedRun, TargetResult};
use hivemind_core::wire::run_order::{
    KnownHost, OutputChunk, QuestionError, RunQuestion, RunResponse,
};
use hivemind_core::wire::target_tree::TargetTree;
use hivemind_records::{Piece, Prohibition};
use thiserror::Error;

use super::http;
use super::signing_key::SigningKey;
use super::upload::Upload;
use crate::NodeHandle;

/// The clocks of the sender and of the node may differ by this much, in milliseconds.
const MAX_CLOCK_DIFFERENCE_MS: u64 = 300_000;
/// How often a request is sent if it gets no response. It has the same effect each time.
const ATTEMPTS: u32 = 3;

/// Why a request about runs failed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RunClientError {
    /// The region refused the request, or did not respond.
    #[error(transparent)]
    Region(#[from] ClientError),
    /// A voter or a target could not respond.
    #[error(transparent)]
    Question(#[from] QuestionError),
    /// The command is invalid.
    #[error(transparent)]
    Spec(#[from] RunSpecError),
    /// The signature does not cover this command, these targets and this cluster.
    #[error("the signature does not match the command, its targets, or this cluster")]
    Signature,
    /// The clock of the sender or of the node is wrong.
    #[error(
        "the run was signed at a time that differs from the clock of the node by {seconds} s; correct the wrong clock"
    )]
    Clock {
        /// The difference between the clocks.
        seconds: u64,
    },
}

/// The hosts that match a [`HostSelector`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Selection {
    /// Their names, sorted. Never empty.
    pub names: Vec<NodeName>,
    /// The number of all admitted hosts.
    pub admitted: u32,
}

/// Sends and reads runs. [`NodeHandle::runs`] and [`RunClient::over_http`] return one. Cheap to
/// clone.
///
/// Reading needs the grant `read global/runs`; the default grant of a non-voter, `read */*`, does
/// not include it. Sending, cancelling and reading output need `write global/runs`.
#[derive(Clone, Debug)]
pub struct RunClient {
    access: Access,
    region: RegionClient,
}

#[derive(Clone, Debug)]
enum Access {
    Node(Box<NodeHandle>),
    Http(HttpClient),
}

impl NodeHandle {
    /// A client that runs commands on hosts, with the grants of this node.
    pub fn runs(&self) -> RunClient {
        RunClient::new(self.clone(), self.region(RegionName::GLOBAL))
    }
}

impl RunClient {
    /// `region` is a client of the region `global`.
    pub fn new(node: NodeHandle, region: RegionClient) -> Self {
        RunClient {
            access: Access::Node(Box::new(node)),
            region,
        }
    }

    /// A client for an application without a node. It has all methods but [`hosts`](Self::hosts),
    /// [`list`](Self::list) and [`changes`](Self::changes), whose results have fields that the HTTP
    /// API leaves out.
    pub fn over_http(http: &HttpClient) -> Self {
        RunClient {
            access: Access::Http(http.clone()),
            region: http.region(RegionName::GLOBAL),
        }
    }

    /// The same client with the grants of a credential. If that is revoked, no further target of
    /// its runs starts.
    #[must_use]
    pub fn with_credential(self, secret: &str) -> Self {
        match self.access {
            Access::Http(http) => RunClient::over_http(&http.with_credential(secret)),
            access @ Access::Node(_) => RunClient {
                access,
                region: self.region.with_credential(secret),
            },
        }
    }

    async fn ask(&self, question: RunQuestion) -> Result<RunResponse, RunClientError> {
        let node = match &self.access {
            Access::Node(node) => node,
            Access::Http(client) => return Ok(Box::pin(http::ask(client, question)).await?),
        };
        let is_about_hosts = matches!(
            question,
            RunQuestion::Targets(_) | RunQuestion::Hosts { .. }
        );
        if self.region.is_anonymous() && !is_about_hosts {
            return Err(QuestionError::Denied(Prohibition::PrivateRuns.to_string()).into());
        }
        for _ in 0..ATTEMPTS {
            match node
                .ask_about_runs(question.clone(), self.region.credential().cloned())
                .await
            {
                RunResponse::Failed(QuestionError::NoAnswer) => {}
                RunResponse::Failed(error) => return Err(error.into()),
                response => return Ok(response),
            }
        }
        Err(QuestionError::NoAnswer.into())
    }

    /// Finds the admitted hosts that match, whether they run or not.
    ///
    /// # Errors
    /// [`RunClientError`], also if none matches.
    pub async fn select(&self, mut selector: HostSelector) -> Result<Selection, RunClientError> {
        for service in &mut selector.services {
            *service = hivemind_sections::catalog::names::label(service);
        }
        match self.ask(RunQuestion::Targets(selector.clone())).await? {
            // A voter that lies must not get other hosts signed.
            RunResponse::Targets { names, admitted }
                if names.iter().all(|name| selector.allows_name(name.as_str())) =>
            {
                Ok(Selection { names, admitted })
            }
            _ => Err(ClientError::Unsupported.into()),
        }
    }

    /// Some admitted hosts after a name, with their labels and methods. Empty after the last one.
    ///
    /// # Errors
    /// [`RunClientError`].
    pub async fn hosts(&self, after: Option<NodeName>) -> Result<Vec<KnownHost>, RunClientError> {
        let RunResponse::Hosts(hosts) = self.ask(RunQuestion::Hosts { after }).await? else {
            return Err(ClientError::Unsupported.into());
        };
        Ok(hosts)
    }

    /// Sends a file of up to 256 MiB to the voters, for [`RunSpec::file`]. They delete it with the
    /// end of its run, or if no run follows within some minutes.
    ///
    /// # Errors
    /// [`RunClientError`], also if the file changes meanwhile.
    pub async fn upload(&self, path: impl AsRef<Path>) -> Result<RunFile, RunClientError> {
        let upload = Upload::open(path.as_ref()).await?;
        let id = upload.id();
        Ok(upload.send(|piece| self.put_chunk(id, piece)).await?)
    }

    async fn put_chunk(&self, upload: u128, piece: Piece) -> Result<u64, ClientError> {
        match &self.access {
            Access::Node(_) => {
                self.region
                    .propose(requests::UploadRunFile { upload, piece })
                    .await
            }
            Access::Http(client) => Box::pin(http::put_chunk(client, upload, piece)).await,
        }
    }

    /// Signs and sends a run. It goes on if this node stops.
    ///
    /// # Errors
    /// [`RunClientError`].
    pub async fn start(
        &self,
        spec: RunSpec,
        targets: Vec<NodeName>,
        key: &SigningKey,
    ) -> Result<RunId, RunClientError> {
        let (cluster, now) = match &self.access {
            Access::Node(node) => (
                node.view()
                    .ok_or(ClientError::Unavailable)?
                    .cluster_state
                    .cluster(),
                node.wall_time(),
            ),
            Access::Http(client) => {
                let cluster = Box::pin(http::cluster_of(client, &targets)).await?;
                (
                    cluster,
                    Timestamp(milliseconds(UNIX_EPOCH.elapsed().unwrap_or_default())),
                )
            }
        };
        let run = key.sign(spec, &targets, cluster, now);
        self.send(run, targets).await
    }

    /// Sends a run that was signed elsewhere. The same run gets the same id again.
    pub async fn send(
        &self,
        run: SignedRun,
        targets: Vec<NodeName>,
    ) -> Result<RunId, RunClientError> {
        run.request.spec.check()?;
        let credential = match &self.access {
            Access::Node(node) => self.verify(node, &run, &targets)?,
            // The node at the other end does that.
            Access::Http(_) => None,
        };
        let sent = self
            .change(RunCommand::Send {
                run: Arc::new(run),
                targets,
                author: Arc::clone(self.region.author()),
                credential,
            })
            .await?;
        Ok(sent.ok_or(ClientError::OutcomeUnknown)?)
    }

    /// Checks the signature and the time of a run. Returns the credential of this client.
    fn verify(
        &self,
        node: &NodeHandle,
        run: &SignedRun,
        targets: &[NodeName],
    ) -> Result<Option<CredentialId>, RunClientError> {
        let request = &run.request;
        let view = node.view().ok_or(ClientError::Unavailable)?;
        let keys: Arc<dyn Keys> = node.identity().keys().clone();
        let is_for_targets = request.cluster == view.cluster_state.cluster()
            && request.targets == TargetTree::new(targets.to_vec()).root();
        if !is_for_targets || !run.has_valid_signature(&*keys) {
            return Err(RunClientError::Signature);
        }
        let difference = request.created.0.abs_diff(node.wall_time().0);
        if difference > MAX_CLOCK_DIFFERENCE_MS {
            return Err(RunClientError::Clock {
                seconds: difference / 1000,
            });
        }
        let find_id = |hash| Some(view.cluster_state.credential_of(&hash)?.0);
        Ok(self
            .region
            .credential()
            .and_then(|secret| find_id(secret.hash())))
    }

    /// Lets no further target start, and stops the commands that run. With `is_forced`, targets
    /// that are not reachable count as interrupted, although their command may go on.
    ///
    /// # Errors
    /// [`RunClientError`].
    pub async fn cancel(&self, id: RunId, is_forced: bool) -> Result<(), RunClientError> {
        self.change(RunCommand::Cancel {
            id,
            author: Arc::clone(self.region.author()),
            is_forced,
        })
        .await
        .map(drop)
    }

    async fn change(&self, command: RunCommand) -> Result<Option<RunId>, RunClientError> {
        Ok(RetryPolicy::attempts(ATTEMPTS)
            .run(|| self.change_once(&command))
            .await?)
    }

    async fn change_once(&self, command: &RunCommand) -> Result<Option<RunId>, ClientError> {
        match &self.access {
            Access::Node(_) => {
                let sent = self
                    .region
                    .propose(requests::Runs {
                        command: command.clone(),
                    })
                    .await?;
                Ok(sent.map(|written| RunId(written.first.0)))
            }
            Access::Http(client) => Box::pin(http::change(client, command)).await.map(Some),
        }
    }

    /// Some runs before one, the newest first, with a command whose subject matches the filter.
    /// Empty after the oldest one.
    ///
    /// # Errors
    /// [`RunClientError`].
    pub async fn list(
        &self,
        filter: SubjectFilter,
        before: Option<RunId>,
        limit: u32,
    ) -> Result<Vec<RunSummary>, RunClientError> {
        Ok(self
            .region
            .read(
                requests::ListRuns {
                    before,
                    filter,
                    limit,
                },
                Consistency::Latest,
            )
            .await?)
    }

    /// A run, and its targets that have changed after a version: 0 at first, then
    /// [`RunChanges::through`]. With `wait`, this waits up to two seconds for a change.
    ///
    /// # Errors
    /// [`RunClientError`].
    pub async fn changes(
        &self,
        id: RunId,
        after: u64,
        wait: bool,
    ) -> Result<RunChanges, RunClientError> {
        let consistency = if wait {
            Consistency::Stale
        } else {
            Consistency::Latest
        };
        Ok(*self
            .region
            .read(requests::FollowRun { id, after, wait }, consistency)
            .await?)
    }

    /// Waits until all targets have ended, and returns their results. It also waits while no voter
    /// responds.
    ///
    /// # Errors
    /// [`RunClientError`].
    pub async fn wait(
        &self,
        id: RunId,
    ) -> Result<BTreeMap<NodeName, TargetResult>, RunClientError> {
        let node = match &self.access {
            Access::Node(node) => node,
            Access::Http(client) => return Ok(Box::pin(http::wait(client, id)).await?),
        };
        let mut results = BTreeMap::new();
        let mut version = 0;
        loop {
            let changes = match self.changes(id, version, true).await {
                Err(RunClientError::Region(ClientError::Unavailable)) if node.is_running() => {
                    tokio::time::sleep(std::time::Duration::from_millis(250)).await;
                    continue;
                }
                changes => changes?,
            };
            version = changes.through;
            results.extend(
                changes
                    .targets
                    .into_iter()
                    .filter_map(|(host, target, _)| Some((host, target.state.result()?.clone()))),
            );
            if results.len() == changes.summary.targets as usize {
                return Ok(results);
            }
        }
    }

    /// The targets of a run that are not reachable now, sorted.
    ///
    /// # Errors
    /// [`RunClientError`].
    pub async fn unreachable(&self, id: RunId) -> Result<Vec<NodeName>, RunClientError> {
        let RunResponse::Unreachable(hosts) = self.ask(RunQuestion::Unreachable(id)).await? else {
            return Err(ClientError::Unsupported.into());
        };
        Ok(hosts)
    }

    /// Reads a part of the output from a target, also while the command runs. The voters serve the
    /// part that they [keep](RunSpec::keeps_output).
    ///
    /// # Errors
    /// [`RunClientError`].
    pub async fn output(
        &self,
        id: RunId,
        host: NodeName,
        offset: u64,
    ) -> Result<OutputChunk, RunClientError> {
        if let Some(chunk) = self.kept_output(id, host.clone(), offset).await {
            return Ok(chunk);
        }
        let RunResponse::Output(chunk) = self.ask(RunQuestion::Output { id, host, offset }).await?
        else {
            return Err(ClientError::Unsupported.into());
        };
        Ok(chunk)
    }

    /// `None` after an error too: the request to the target reports a missing permission or voter,
    /// and needs no feature.
    async fn kept_output(&self, id: RunId, host: NodeName, offset: u64) -> Option<OutputChunk> {
        // The node at the other end does that.
        if matches!(self.access, Access::Http(_)) {
            return None;
        }
        let OutputChunk { bytes, total } = self
            .region
            .read(requests::KeptOutput { id, host }, Consistency::Latest)
            .await
            .inspect_err(
                |error| tracing::debug!(%error, "cannot read the output that the voters keep"),
            )
            .ok()??;
        let skipped = (bytes.len() as u64).checked_sub(total.saturating_sub(offset))?;
        Some(OutputChunk {
            bytes: bytes.slice(skipped as usize..),
            total,
        })
    }
}
