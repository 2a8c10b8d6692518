//! Guarantees that are checked over the lists of all routes, those of Consul included.

mod admin_keys;
mod consul_scopes;
mod input;
mod plain_host;
mod private_logs;
mod revocation;
mod secrets;
mod waits;

use std::fs;
use std::net::SocketAddr;

use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::http::{HttpResponse, JSON, send_request};
use hivemind_test_support::process::Process;
use hivemind_test_support::{blocking_http, wait};
use serde_json::Value;

/// A route of the OpenAPI document.
struct Route {
    method: String,
    path: String,
    description: Value,
}

impl Route {
    fn all() -> Vec<Route> {
        let document = hivemind_node::http::document();
        let mut routes = Vec::new();
        for (path, methods) in document["paths"].as_object().unwrap() {
            for (method, description) in methods.as_object().unwrap() {
                routes.push(Route {
                    method: method.to_uppercase(),
                    path: path.clone(),
                    description: description.clone(),
                });
            }
        }
        routes
    }

    fn id(&self) -> &str {
        self.description["operationId"].as_str().unwrap()
    }

    fn has(&self, name: &str) -> bool {
        self.description["parameters"]
            .as_array()
            .is_some_and(|all| all.iter().any(|parameter| parameter["name"] == name))
    }

    fn has_stream(&self) -> bool {
        self.description["responses"]["200"]["content"]
            .get("text/event-stream")
            .is_some()
    }
}

/// A voter with both APIs, at which clients without a credential may only read.
struct Site {
    _daemon: Process,
    host: Host,
    at: SocketAddr,
    consul: SocketAddr,
    admin: String,
    /// The ids of the objects that paths name, if a test has created them.
    run: String,
    hooks: Vec<Value>,
}

impl Site {
    fn start(options: &[&str]) -> Site {
        let host = Host::new();
        let at = SocketAddr::from(([127, 0, 0, 1], free_port()));
        let consul = SocketAddr::from(([127, 0, 0, 1], free_port()));
        fs::create_dir(host.path("hosts")).unwrap();
        let folder = format!("roles.host.folder={}", host.path("hosts").display());
        let listen = format!("roles.consul_api.listen={consul}");
        let init = [
            "init",
            "--http-listen",
            &at.to_string(),
            "--roles",
            "host,observer,consul_api",
            "--set",
            &folder,
            "--set",
            &listen,
        ];
        let admin = host
            .set_up(&[&init, options].concat())
            .success()
            .lines()
            .next()
            .unwrap()
            .to_owned();
        host.edit_settings("# level = \"info\"", "level = \"debug\"");
        let key = host
            .hivemind(&[
                "signing-key",
                "--signing-key-file",
                host.path("key").to_str().unwrap(),
            ])
            .success();
        host.edit_settings(
            "\n[commands]\n",
            &format!("\n[commands]\nallow = [\"shellcommand={}\"]\n", key.trim()),
        );
        let daemon = host.start_daemon();
        wait::until(
            || host.log(),
            || blocking_http::json::<Value>(consul, "/v1/catalog/nodes"),
        );
        Site {
            _daemon: daemon,
            host,
            at,
            consul,
            admin,
            run: "1.1".to_owned(),
            hooks: Vec::new(),
        }
    }

    /// Runs the CLI, which must succeed.
    fn tool(&self, line: &str) -> String {
        self.host
            .hivemind(&line.split(' ').collect::<Vec<_>>())
            .success()
    }

    /// Creates the application and the service `dm`, each with a webhook to this URL.
    fn fill_registry(&mut self, url: &str) {
        self.tool("app set dm {}");
        self.tool("srv set dm web-1 http=http://localhost:1/");
        self.tool(&format!("hook create app/dm first {url}"));
        self.tool(&format!("hook create srv/dm second {url}"));
        self.hooks = self
            .host
            .hivemind(&["hook", "list", "--json"])
            .json::<Value>()["hooks"]
            .as_array()
            .unwrap()
            .clone();
    }

    /// Starts a run that lasts until the test cancels it. `options` choose the sender.
    fn send_run(&mut self, options: &str) {
        let key = self.host.path("key");
        let line = format!(
            "{options}run --signing-key-file {} --detach --on eu1 -- sleep 300",
            key.display()
        );
        self.run = self.tool(&line).trim().to_owned();
        self.wait_for_run("running");
    }

    fn cancel_run(&self) {
        self.tool(&format!("runs cancel {}", self.run));
        self.wait_for_run("cancelled");
    }

    fn wait_for_run(&self, state: &str) {
        self.host.poll(&["runs", "show", &self.run], |run: &Value| {
            run["targets"][0]["state"] == state
        });
    }

    /// A path with a value for each of its parameters.
    fn path(&self, pattern: &str) -> String {
        let hook = self
            .hooks
            .iter()
            .find(|hook| pattern[1..].starts_with(&hook["resource"].as_str().unwrap()[..3]))
            .or(self.hooks.first());
        let value = |name: &str| match name {
            "application" | "registered" => "dm",
            "name" | "node" => "eu1",
            "stream" => "registry",
            "region" => "global",
            "service" => "web",
            "instance" | "id" => "web-1",
            "state" => "any",
            "upload" => "0123456789abcdef0123456789abcdef",
            "run" => self.run.as_str(),
            "session" => "11111111-2222-3333-4444-555555555555",
            "hook" | "credential" | "token" => {
                hook.map_or("0123456789abcdef", |hook| hook["id"].as_str().unwrap())
            }
            "key" | "subject" | "consumer" | "check" | "copy" | "feature" => "some",
            _ => panic!("choose a value for the parameter {name} of {pattern}"),
        };
        let parts = pattern.split('/').map(|part| {
            if part.starts_with('{') {
                value(part.trim_matches(['{', '*', '}']))
            } else {
                part
            }
        });
        parts.collect::<Vec<_>>().join("/")
    }

    /// Sends a request to the API that has its path.
    async fn send_as(
        &self,
        credential: Option<&str>,
        method: &str,
        path: &str,
        body: &str,
    ) -> HttpResponse {
        let at = if path.starts_with("/v1/") {
            self.consul
        } else {
            self.at
        };
        let bearer = credential.map(|secret| format!("Bearer {}", secret.trim()));
        let mut headers = vec![JSON];
        headers.extend(bearer.as_deref().map(|bearer| ("Authorization", bearer)));
        send_request(at, method, path, &headers, body).await
    }

    async fn send(&self, method: &str, path: &str, body: &str) -> HttpResponse {
        self.send_as(Some(&self.admin), method, path, body).await
    }

    /// Like [`Site::send`], for a request that must succeed.
    async fn change(&self, method: &str, path: &str, body: &str) -> HttpResponse {
        let response = self.send(method, path, body).await;
        assert_eq!(response.status / 100, 2, "{method} {path}: {response:?}");
        response
    }
}
