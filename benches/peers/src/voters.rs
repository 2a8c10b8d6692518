//! Three voters of hivemind without any other member, for clients on TCP.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use serde_json::Value;

use crate::http::HttpClient;
use crate::{Server, run, start};

/// The first ports for HTTP, of today's binaries and of the released ones. Those for peers are 10
/// higher.
pub(crate) const PORT: u16 = 12_400;
pub(crate) const RELEASED_PORT: u16 = 12_405;

pub(crate) struct Voters {
    pub(crate) servers: Vec<Server>,
    pub(crate) ports: [u16; 3],
    programs: PathBuf,
    folder: tempfile::TempDir,
}

impl Voters {
    /// The cluster has the log `bench`.
    pub(crate) async fn start(programs: &Path, first_port: u16) -> Result<Self> {
        let ports = [0, 1, 2].map(|node| first_port + node);
        let mut voters = Voters {
            servers: Vec::new(),
            ports,
            programs: programs.to_owned(),
            folder: tempfile::tempdir()?,
        };
        voters.add(&["init"]).await?;
        let token = run(voters
            .tool(0)
            .args(["token", "create", "--voter", "--uses", "2"]))?;
        for _ in 0..2 {
            voters.add(&["join", token.trim(), "--voter"]).await?;
        }
        run(voters.tool(0).args(["stream", "create", "bench"]))?;
        Ok(voters)
    }

    fn path(&self, node: usize, name: &str) -> String {
        format!("{}/v{node}/{name}", self.folder.path().display())
    }

    fn tool(&self, node: usize) -> Command {
        let mut command = Command::new(self.programs.join("hivemind"));
        command.args(["--config", &self.path(node, "node.toml")]);
        command
    }

    async fn add(&mut self, command: &[&str]) -> Result<()> {
        let node = self.servers.len();
        let options = [
            format!("--name=v{node}"),
            format!("--data-dir={}", self.path(node, "data")),
            format!("--http-listen=127.0.0.1:{}", self.ports[node]),
            format!("--listen=127.0.0.1:{}", self.ports[node] + 10),
        ];
        std::fs::create_dir(self.path(node, ""))?;
        run(self
            .tool(node)
            .args(command)
            .args(options)
            .arg("--set=http.anonymous=write"))?;
        self.start_daemon(node).await
    }

    /// Starts the daemon that is missing at this position of `servers`, and waits until the cluster
    /// is healthy.
    pub(crate) async fn start_daemon(&mut self, node: usize) -> Result<()> {
        let daemon = self.programs.join("hivemind-node").display().to_string();
        self.servers.insert(
            node,
            start(
                &daemon,
                &["--config".to_owned(), self.path(node, "node.toml")],
            )?,
        );
        for _ in 0..600 {
            if self.is_healthy(node).await.unwrap_or(false) {
                return Ok(());
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
        bail!(
            "the voters are not healthy after a minute; check that the ports {:?} are free",
            self.ports
        )
    }

    /// Whether the control plane and the region have a current replica on each daemon.
    async fn is_healthy(&self, asked: usize) -> Result<bool> {
        let body = HttpClient::new(self.ports[asked])
            .request("GET /api/v1/voters", "", &[])
            .await?;
        let answer: Value = serde_json::from_slice(&body)?;
        let current = |group: &Value| {
            group["copies"]
                .as_array()
                .into_iter()
                .flatten()
                .filter(|copy| copy["state"] == "current")
                .count()
        };
        // Until the third daemon runs, it is enough that the cluster responds.
        let expected = if self.servers.len() == 3 { 3 } else { 1 };
        Ok(answer["groups"]
            .as_array()
            .context("no groups")?
            .iter()
            .filter(|group| current(group) >= expected)
            .count()
            == 2)
    }

    /// The positions of the region's leader, and then of its followers.
    pub(crate) async fn leader_first(&self) -> Result<[usize; 3]> {
        for (node, port) in self.ports.into_iter().enumerate() {
            let metrics = String::from_utf8(
                HttpClient::new(port)
                    .request("GET /metrics", "", &[])
                    .await?,
            )?;
            if metrics
                .lines()
                .any(|line| line == "hivemind_region_leader{region=\"global\"} 1")
            {
                return Ok([node, (node + 1) % 3, (node + 2) % 3]);
            }
        }
        bail!("the region has no leader")
    }
}
