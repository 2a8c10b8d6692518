//! The region `eu` with either content, so that one test covers records and state machines.

use std::collections::BTreeSet;
use std::fs;

use hivemind_core::wire::region::RegionName;
use hivemind_node::http::{HttpListener, HttpServer, HttpSettings};
use hivemind_node::{Node, StateMachine};
use tokio::runtime::Runtime;

use crate::host::{Host, free_port};
use crate::process::Process;
use crate::wait::{until, within};

/// Declares a module with one test for each [`Content`], for each of these functions.
#[macro_export]
macro_rules! for_each_content {
    ($($body:ident),+ $(,)?) => {$(
        mod $body {
            #[test]
            fn records() {
                super::$body($crate::content::Content::Records);
            }

            #[test]
            fn state_machine() {
                super::$body($crate::content::Content::StateMachine);
            }
        }
    )+};
}

/// What the region `eu` has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// Its hosts are daemons.
    Records,
    /// Its hosts are nodes in the process of the test, which install [`KeySet`].
    StateMachine,
}

impl Content {
    /// Creates the region. It starts when it has this many hosts.
    pub fn create(self, voter: &Host, voters: u8) {
        let options: &[&str] = if self == Content::StateMachine {
            &["--state-machine"]
        } else {
            &[]
        };
        voter
            .hivemind(
                &[
                    &["region", "create", "eu", "--voters", &voters.to_string()],
                    options,
                ]
                .concat(),
            )
            .success();
    }

    /// Starts a new host of the region, which is not a voter of the cluster.
    pub fn join(self, voter: &Host, name: &str) -> RegionHost {
        let token = voter.create_token(&[
            "--roles",
            "host",
            "--regions",
            "eu",
            "--grant",
            "write eu/*",
        ]);
        let mut host = Host::new();
        host.name = name.to_owned();
        match self {
            Content::Records => _ = host.join(&["--regions", "eu", &token], name).success(),
            Content::StateMachine => {
                fs::write(host.path("token"), token).unwrap();
                host.write_settings(&format!(
                    "name = {name:?}\ndata_dir = {:?}\n",
                    host.data_dir()
                ));
            }
        }
        let mut joined = RegionHost {
            daemon: None,
            program: None,
            host,
            content: self,
            port: free_port(),
        };
        joined.start();
        joined
    }
}

/// The state machine. The key `panic` stops it.
#[derive(Clone, Debug, Default)]
pub struct KeySet(BTreeSet<String>);

impl StateMachine for KeySet {
    const NAME: &str = "eu";
    type Command = String;
    type Query = String;
    type Output = bool;

    fn apply(&mut self, key: String) -> bool {
        assert_ne!(key, "panic", "a bug of the program");
        self.0.insert(key)
    }

    fn query(&self, key: String) -> bool {
        self.0.contains(&key)
    }

    fn snapshot(&self) -> Vec<u8> {
        serde_json::to_vec(&self.0).unwrap()
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        serde_json::from_slice(snapshot).ok().map(KeySet)
    }
}

struct Program {
    node: Node,
    server: HttpServer,
    runtime: Runtime,
}

impl Program {
    fn start(host: &Host, port: u16) -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let (node, server) = runtime.block_on(async {
            let builder = Node::join(&host.name, host.path("data"))
                .token_file(host.path("token"))
                .listen(([127, 0, 0, 1], port).into());
            let node = builder
                .region(RegionName::new("eu").unwrap())
                .state_machine(KeySet::default())
                .start()
                .await
                .unwrap();
            let settings = HttpSettings {
                listen: ([127, 0, 0, 1], 0).into(),
                ..HttpSettings::default()
            };
            let listener = HttpListener::bind(settings)
                .unwrap()
                .with_socket(&host.path("data/hivemind.sock"))
                .unwrap();
            let server = listener.serve(node.handle().clone());
            within("the join", node.joined()).await.unwrap();
            (node, server)
        });
        Program {
            node,
            server,
            runtime,
        }
    }
}

/// A host that takes part in the region. The CLI works on it with either content.
pub struct RegionHost {
    daemon: Option<Process>,
    program: Option<Program>,
    pub host: Host,
    content: Content,
    port: u16,
}

impl RegionHost {
    /// Starts its node, and waits until that is a member.
    pub fn start(&mut self) {
        match self.content {
            Content::Records => self.daemon = Some(self.host.start_daemon()),
            Content::StateMachine => self.program = Some(Program::start(&self.host, self.port)),
        }
    }

    /// Ends its node as a crash does.
    pub fn kill(&mut self) {
        self.daemon = None;
        if let Some(Program {
            node,
            server,
            runtime,
        }) = self.program.take()
        {
            runtime.block_on(node.kill());
            runtime.block_on(server.stop());
        }
    }

    /// Adds a key. Returns whether that was confirmed.
    pub fn try_put(&self, key: &str) -> bool {
        match &self.program {
            Some(Program { node, runtime, .. }) => runtime
                .block_on(node.replicated::<KeySet>().propose(&key.to_owned()))
                .is_ok(),
            None => {
                self.host
                    .hivemind(&["kv", "set", "--region", "eu", key, "1"])
                    .status
                    == 0
            }
        }
    }

    /// Adds a key as soon as the region works.
    pub fn put(&self, key: &str) {
        until(
            || {
                format!(
                    "{key} is not written: {:?}",
                    self.host.hivemind(&["problems"])
                )
            },
            || self.try_put(key).then_some(()),
        );
    }

    /// Whether the region has a key. It must work.
    pub fn has(&self, key: &str) -> bool {
        match &self.program {
            Some(Program { node, runtime, .. }) => runtime
                .block_on(node.replicated::<KeySet>().query(&key.to_owned()))
                .unwrap(),
            None => {
                let shown = self.host.hivemind(&["kv", "show", "--region", "eu", key]);
                assert!(shown.status <= 1, "{shown:?}");
                shown.status == 0
            }
        }
    }
}

impl Drop for RegionHost {
    fn drop(&mut self) {
        self.kill();
    }
}
