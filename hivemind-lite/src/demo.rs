//! `--demo`: a small shop. Its hosts have web servers and health checks, and it keeps writing
//! orders and log messages.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use hivemind_client::{ClientError, RegionClient};
use hivemind_core::regions::{NewRecord, Settlement, StreamName, Subject};
use hivemind_core::wire::region::RegionName;
use hivemind_runtime::runs::{Call, Commands};
use tokio::net::UnixDatagram;
use tokio::time::{sleep, timeout};

use crate::args::RunOptions;
use crate::cli_folder::CliFolder;
use crate::cluster::Cluster;
use crate::example_server::{ExampleServer, Page};
use crate::output::TerminalOutput;

/// Each host with its service, and the last byte of its address.
const HOSTS: [(&str, &str, u8); 4] = [
    ("web1", "web", 1),
    ("web2", "web", 2),
    ("web3", "web", 3),
    ("db1", "db", 11),
];
/// The routes of each web server. With `--nginx`, a proxy serves them.
const ROUTES: &str = r#"
[[http]]
names = ["localhost", "127.0.0.1", "www.example.org"]
service = "web"

[[http]]
names = ["example.org"]
redirect = "http://www.example.org"
"#;
const ORDER_INTERVAL: Duration = Duration::from_secs(2);
const FILL_ATTEMPTS: usize = 5;
/// It can be repeated. If it has reached its end before, it changes nothing, so a data directory
/// keeps the changes of the user.
const SHOP: &str = "\
    hivemind kv show settings/colour && exit
    set -e
    hivemind region show eu || hivemind region create eu --voters 1
    hivemind stream create orders --keep 1h
    hivemind consumer create orders billing
    hivemind app set shop '{\"currency\": \"EUR\"}'
    hivemind kv set settings/greeting 'Hello, world'
    hivemind kv set settings/colour blue";

/// The running web servers, in the order of [`HOSTS`].
pub(crate) struct Demo {
    tool: Arc<CliFolder>,
    servers: Vec<ExampleServer>,
}

impl Demo {
    /// The region in which the voters take part.
    pub(crate) fn region() -> RegionName {
        RegionName::new("eu").expect("the name is valid")
    }

    /// Starts the web servers, and writes their host files.
    pub(crate) fn start(
        tool: Arc<CliFolder>,
        output: &'static TerminalOutput,
    ) -> std::io::Result<Self> {
        let start = |&(host, service, number): &(&str, &str, u8)| {
            let server =
                ExampleServer::start(host, SocketAddr::from(([127, 0, 1, number], 0)), output)?;
            let address = server.address;
            let ip = server.address.ip();
            let port = server.address.port();
            let mut file = format!(
                "addresses = [\"{ip}\"]\n\n[[service]]\nname = \"{service}\"\nport = {port}\n"
            );
            // Writing to a String does not fail.
            let _ = writeln!(
                file,
                "check = \"http://{address}/health\"\ncheck_interval = \"1 s\""
            );
            if service == "web" {
                file.push_str(ROUTES);
            }
            std::fs::write(tool.demo_files().join(format!("{host}.toml")), file).map(|()| server)
        };
        let servers = HOSTS.iter().map(start).collect::<Result<_, _>>()?;
        Ok(Demo { tool, servers })
    }

    pub(crate) fn host_files(&self) -> PathBuf {
        self.tool.demo_files()
    }

    /// The commands of each host: the usual ones, and the method `deploy` for its server.
    pub(crate) fn commands(&self) -> BTreeMap<&'static str, Commands> {
        let mut by_host = BTreeMap::new();
        for ((host, ..), server) in HOSTS.into_iter().zip(&self.servers) {
            let page = Arc::clone(&server.page);
            let handler = move |call| deploy(Arc::clone(&page), call);
            let commands = self
                .tool
                .commands()
                .method("deploy", "Deploy a release", handler);
            by_host.insert(host, commands);
        }
        by_host
    }

    /// Creates the keys, the stream and the region. The error is the last message of the CLI.
    pub(crate) async fn fill(&self) -> Result<(), String> {
        let mut message = String::new();
        // A cluster on a busy machine may have no leader yet.
        for _ in 0..FILL_ATTEMPTS {
            let result = self
                .tool
                .shell(SHOP)
                .stdin(Stdio::null())
                .output()
                .await
                .map_err(|error| error.to_string())?;
            if result.status.success() {
                return Ok(());
            }
            String::from_utf8_lossy(&result.stderr)
                .lines()
                .last()
                .unwrap_or_default()
                .clone_into(&mut message);
            sleep(ORDER_INTERVAL).await;
        }
        Err(message)
    }

    pub(crate) fn things_to_try(&self, cluster: &Cluster, options: &RunOptions) -> String {
        let zone = options.rules.cluster_zone().trim_end_matches('.');
        let lookup = match cluster.dns_addresses().first() {
            Some(dns) => format!(
                "dig @{} -p {} +short web.service.{zone}",
                dns.ip(),
                dns.port()
            ),
            None => "hivemind services web".to_owned(),
        };
        format!(
            "the host files are in {}\n\n\
             1. Here, roll out a release. Watch it in the web console at http://{console}/#/runs\n  hivemind run --rollout web --method deploy --drain-time 0 -- v2\n\
             2. Roll out a broken release, which stops at the first host. Then roll back:\n  hivemind run --rollout web --method deploy --drain-time 0 --healthy-timeout 3s -- broken\n  hivemind rollback web --yes\n\
             3. In another terminal, look up the web servers. Make one fail, and look again:\n  {lookup}\n  curl -X POST http://{web1}/fail\n\
             4. Here, crash a host. After a few seconds, see what the cluster knows:\n  kill web2\n  hivemind services\n\
             5. See the orders, and run a command on the hosts:\n  hivemind stream show orders\n  hivemind run --on 'db*' -- date\n",
            self.host_files().display(),
            web1 = self.servers[0].address,
            console = cluster.http_address()
        )
    }

    /// Writes orders, bills them and logs that, for ever.
    pub(crate) async fn live(&self, cluster: &Cluster) {
        for number in 1_u64.. {
            // The user may have stopped the quorum, or deleted the stream.
            if let Some(node) = cluster.running_voter()
                && let Ok(Ok(())) = timeout(
                    10 * ORDER_INTERVAL,
                    order_and_bill(&node.region("global"), number),
                )
                .await
                && let Ok(socket) = UnixDatagram::unbound()
            {
                let message = if number.is_multiple_of(10) {
                    format!("<12>shop: order {number} was slow")
                } else {
                    format!("<14>shop: billed order {number}")
                };
                // The first voter may be stopped.
                let _ = socket
                    .send_to(message.as_bytes(), self.tool.syslog_socket())
                    .await;
            }
            sleep(ORDER_INTERVAL).await;
        }
    }
}

/// The method `deploy`. It also succeeds for a broken release: only the health check notices that.
async fn deploy(page: Arc<Page>, call: Call) -> i32 {
    let [release] = &call.arguments[..] else {
        call.print("pass one release, such as v2 or broken\n").await;
        return 2;
    };
    page.deploy(release);
    call.print(format!("deployed {release}\n")).await;
    0
}

async fn order_and_bill(region: &RegionClient, number: u64) -> Result<(), ClientError> {
    let orders = StreamName::new("orders")?;
    let subject = Subject::new(if number.is_multiple_of(2) {
        "us.created"
    } else {
        "eu.created"
    })?;
    region
        .write(
            &orders,
            vec![NewRecord::new(
                subject,
                format!("{{\"id\":{number}}}").into(),
            )],
        )
        .await?;
    let mut billing = region.consumer(orders, StreamName::new("billing")?);
    for (delivery, _) in billing.fetch(10).await? {
        billing.settle(delivery.revision, Settlement::Done);
    }
    billing.flush().await
}
