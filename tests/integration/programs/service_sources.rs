//! Each reader of services and each verb, over each source of a service, and over a mixture of all.

use std::fs;
use std::net::SocketAddr;

use hivemind_basic_roles::observer::Observer;
use hivemind_nginx::Nginx;
use hivemind_node::{Node, NodeName, Role as _};
use hivemind_test_support::blocking_http;
use hivemind_test_support::dns::{resolve, resolve_until, try_resolve};
use hivemind_test_support::host::{Host, free_port, send};
use hivemind_test_support::wait::until;
use serde_json::{Value, json};

use crate::sessions::{credential, run};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    File = 8001,
    FileWithId,
    Command,
    CommandWithId,
    Consul,
    Registry,
}

const SOURCES: [Source; 6] = [
    Source::File,
    Source::FileWithId,
    Source::Command,
    Source::CommandWithId,
    Source::Consul,
    Source::Registry,
];

impl Source {
    /// The port of its instances, by which the readers tell them apart.
    fn port(self) -> u16 {
        self as u16
    }

    /// The id of its instance of a service.
    fn id(self, name: &str) -> String {
        match self {
            Source::File | Source::Command | Source::Registry => {
                format!("{}:{}", name.replace('_', "-"), self.port())
            }
            Source::FileWithId | Source::CommandWithId | Source::Consul => {
                format!("{name}-{self:?}")
            }
        }
    }
}

/// One node with all roles that read or write services.
struct Site {
    host: Host,
    dns: SocketAddr,
    consul: SocketAddr,
}

impl Site {
    fn new() -> Self {
        Site::with_options(&[])
    }

    fn with_options(options: &[&str]) -> Self {
        let [dns, consul] = [(); 2].map(|()| SocketAddr::from(([127, 0, 0, 1], free_port())));
        let host = Host::new();
        let settings = format!(
            "--set dns_processor.listen={dns} --set consul_api.listen={consul} --set http.anonymous=write"
        );
        host.init_with(
            &format!("--roles host,dns_processor,consul_api {settings}")
                .split(' ')
                .chain(options.iter().copied())
                .collect::<Vec<_>>(),
        )
        .success();
        fs::write(
            host.path("hosts.d/host.toml"),
            "addresses = [\"192.0.2.1\"]",
        )
        .unwrap();
        Site { host, dns, consul }
    }

    fn run(&self, line: &str) -> String {
        run(&self.host, line).success()
    }

    fn put(&self, path: &str, body: &str) {
        let response =
            blocking_http::send(self.consul, &format!("PUT /v1/agent/{path}"), "", body).unwrap();
        assert!(response.starts_with("HTTP/1.1 200"), "{path}: {response}");
    }

    fn get(&self, path: &str) -> Value {
        serde_json::from_str(
            send(&self.host, "GET", path, "")
                .split_once("\r\n\r\n")
                .unwrap()
                .1,
        )
        .unwrap()
    }

    /// Adds an instance with a tag, metadata, a weight and, except in the registry, a check that
    /// waits for reports.
    fn add(&self, source: Source, name: &str, address: Option<&str>) {
        let port = source.port();
        let id = source.id(name);
        let options = "--tag v1.2 --meta team=a --weight 3";
        match source {
            Source::File | Source::FileWithId => {
                let mut text = format!(
                    "[[service]]\nname = '{name}'\nport = {port}\ntags = ['v1.2']\nmeta.team = 'a'\nweight = 3\ncheck_ttl = '1h'\n"
                );
                text.extend((source == Source::FileWithId).then(|| format!("id = '{id}'\n")));
                text.extend(address.map(|address| format!("address = '{address}'\n")));
                self.write_file(&id, &text);
            }
            Source::Command | Source::CommandWithId => {
                let mut line =
                    format!("service create {name} --port {port} {options} --check-ttl 1h");
                line.extend((source == Source::CommandWithId).then(|| format!(" --id {id}")));
                line.extend(address.map(|address| format!(" --address {address}")));
                self.run(&line);
            }
            Source::Consul => {
                let service = json!({
                    "ID": id, "Name": name, "Port": port, "Address": address, "Tags": ["v1.2"], "Meta": { "team": "a" },
                    "Weights": { "Passing": 3 }, "Check": { "TTL": "1h" },
                });
                self.put("service/register", &service.to_string());
            }
            Source::Registry => drop(self.run(&format!(
                "srv set {name} one http={}:{port} {options}",
                address.unwrap_or("localhost")
            ))),
        }
        until(
            || format!("{id} is listed"),
            || self.listed(name).into_iter().find(|one| one["id"] == id),
        );
    }

    /// The daemon never sees half of the file.
    fn write_file(&self, name: &str, text: &str) {
        fs::write(self.host.path("new"), text).unwrap();
        fs::rename(
            self.host.path("new"),
            self.host.path(&format!("hosts.d/{name}.toml")),
        )
        .unwrap();
    }

    /// The instances as the console gets them.
    fn listed(&self, name: &str) -> Vec<Value> {
        items(&self.get("/api/v1/services")["services"])
            .filter(|one| one["written_name"] == name)
            .cloned()
            .collect()
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array()
        .unwrap_or_else(|| panic!("not a list: {list}"))
        .iter()
}

/// The sources whose ports are words of a text.
fn sources_in(text: &str) -> Vec<Source> {
    SOURCES
        .into_iter()
        .filter(|source| {
            text.split(|char: char| !char.is_ascii_alphanumeric())
                .any(|word| word == source.port().to_string())
        })
        .collect()
}

/// The served instances of a service, as a text with their ports. A reader also asks for the
/// options that it can see. `None` if its request fails.
type Reader = fn(&Site, &Node, &str) -> Option<String>;

const READERS: [(&str, Reader); 7] = [
    ("DNS", |site, _, name| {
        let records = try_resolve(site.dns, &format!("v1.2.{name}.service.hive SRV"))?;
        Some(
            records
                .into_iter()
                .filter(|srv| srv.starts_with("1 3 "))
                .collect(),
        )
    }),
    ("nginx", |_, proxy, name| {
        let view = proxy.handle().view()?;
        let instances = Nginx.desired(&view).data().instances;
        let served = instances
            .iter()
            .filter(|one| *one.service == name.replace('_', "-") && one.weight == 3);
        Some(served.map(|one| format!("{} ", one.address)).collect())
    }),
    ("the console", |site, _, name| {
        let served = site
            .listed(name)
            .into_iter()
            .filter(|one| one["served"] == true && one["meta"]["team"] == "a");
        Some(served.map(|one| one["address"].to_string()).collect())
    }),
    ("Consul", |site, _, name| {
        let found: Value = blocking_http::json(
            site.consul,
            &format!("/v1/health/service/{name}?passing&tag=v1.2"),
        )?;
        Some(
            items(&found)
                .filter(|one| one["Service"]["Meta"]["team"] == "a")
                .map(|one| format!("{} ", one["Service"]["Port"]))
                .collect(),
        )
    }),
    ("a template", |site, _, name| {
        let template = "served: {% for one in service('NAME', 'v1.2') if one.meta.team == 'a' %}{{ one.address }} {% endfor %}";
        fs::write(site.host.path("template"), template.replace("NAME", name)).unwrap();
        Some(site.run(&format!(
            "watch --once --template {}",
            site.host.path("template").display()
        )))
    }),
    ("explain", |site, _, name| {
        Some(
            site.run(&format!("explain --offline v1.2.{name}.service.hive"))
                .lines()
                .filter(|line| line.contains("answered"))
                .collect(),
        )
    }),
    ("the list", |site, _, name| {
        let output = run(&site.host, &format!("services {name}"));
        // The CLI refuses the name of a service without instances.
        let has_answered =
            output.status == 0 || (output.status == 1 && site.listed(name).is_empty());
        has_answered.then(|| {
            output
                .stdout
                .lines()
                .filter(|line| line.contains(" yes"))
                .collect()
        })
    }),
];

fn wait_for(reader: &str, name: &str, expected: &[Source], read: impl Fn() -> Option<String>) {
    until(
        || format!("{reader} has {expected:?} for {name}, not: {:?}", read()),
        || read().filter(|text| sources_in(text) == expected),
    );
}

#[test]
fn each_reader_and_each_verb_works_for_each_source_and_for_a_mixture() {
    let site = Site::new();
    let daemon = site.host.start_daemon();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let token = site.host.path("token");
    fs::write(&token, site.host.create_token(&["--roles", "observer"])).unwrap();
    let proxy = Node::builder(NodeName::new("proxy").unwrap())
        .in_memory()
        .listen(([127, 0, 0, 1], 0).into())
        .token_file(token)
        .role(Observer);
    let proxy = runtime.block_on(proxy.start()).unwrap();
    let mut services: Vec<(String, Vec<Source>)> = SOURCES
        .map(|source| (format!("of_{source:?}").to_lowercase(), vec![source]))
        .into();
    services.push(("of_all".to_owned(), SOURCES.into()));
    let instances: Vec<_> = services
        .iter()
        .flat_map(|(name, sources)| sources.iter().map(move |source| (name, *source)))
        .collect();
    let expect = |readers: &[(&str, Reader)], is_served: &dyn Fn(&str, Source) -> bool| {
        for (name, sources) in &services {
            let expected: Vec<Source> = sources
                .iter()
                .copied()
                .filter(|source| is_served(name, *source))
                .collect();
            for (reader, read) in readers {
                wait_for(reader, name, &expected, || read(&site, &proxy, name));
            }
        }
    };
    let for_each_name = |line: &str| {
        services
            .iter()
            .for_each(|(name, _)| drop(site.run(&line.replace("NAME", name))))
    };

    for (name, _) in &services {
        site.write_file(
            name,
            &format!("[[http]]\nnames = ['{name}.example.org']\nservice = '{name}'"),
        );
    }
    instances
        .iter()
        .for_each(|(name, source)| site.add(*source, name, None));
    // No check passes yet. Consul's clients choose by the checks themselves.
    let when_all_fail = |name: &str, source| {
        source == Source::Registry || (name != "of_all" && source != Source::Consul)
    };
    expect(&READERS[..3], &when_all_fail);
    for (name, sources) in &services {
        assert_eq!(
            run(
                &site.host,
                &format!("service report {name} --status passing")
            )
            .status
                == 0,
            *sources != [Source::Registry]
        );
    }
    expect(&READERS, &|_, _| true);
    for_each_name("service drain NAME --reason deployment --allow-outage");
    expect(&READERS, &|_, _| false);
    for (name, sources) in &services {
        wait_for("the timeline", name, sources, || {
            Some(site.run(&format!("timeline --kind drain --service {name}")))
        });
        let has_labels = |target: &&Value| {
            let label = |label: &str| {
                target["labels"][format!("__meta_hivemind_{label}")]
                    .as_str()
                    .unwrap()
            };
            label("written_name") == name
                && label("tags").contains(",v1.2,")
                && label("metadata_team") == "a"
        };
        let targets = || {
            items(&site.get("/api/v1/prometheus/services"))
                .filter(has_labels)
                .map(|target| target["targets"].to_string())
                .collect()
        };
        wait_for("Prometheus", name, sources, || Some(targets()));
    }

    // Registrations and drains survive a crash. An id selects one instance of the mixture.
    daemon.kill();
    let _daemon = site.host.start_daemon();
    site.host.poll(&["services"], |list: &Value| {
        list["total"] == instances.len()
    });
    blocking_http::until(site.consul, "/v1/agent/services", Value::is_object);
    for source in SOURCES {
        let id = source.id("of_all");
        let resumed = site.run(&format!("service resume --id {id}"));
        assert!(resumed.starts_with("resumed"), "{resumed}");
        if source != Source::Registry {
            site.run(&format!("service report --id {id} --status passing"));
        }
        expect(&READERS[..4], &|name, other| {
            name == "of_all" && other == source
        });
        site.put(&format!("service/maintenance/{id}?enable=true"), "");
    }
    for_each_name("service resume NAME");
    // A report from before the crash, or before the drain, does not count.
    expect(&READERS[..3], &when_all_fail);
    for (name, _) in services
        .iter()
        .filter(|(_, sources)| *sources != [Source::Registry])
    {
        site.run(&format!("service report {name} --status passing"));
    }
    expect(&READERS[..4], &|_, _| true);
    for source in SOURCES
        .into_iter()
        .filter(|source| *source != Source::Registry)
    {
        site.run(&format!(
            "service report --id {} --status failing",
            source.id("of_all")
        ));
    }
    expect(&READERS[..4], &|name, source| {
        name != "of_all" || source == Source::Registry
    });
    site.run("service report of_all --status passing");

    let is_registered = |source| {
        matches!(
            source,
            Source::Command | Source::CommandWithId | Source::Consul
        )
    };
    for (name, sources) in &services {
        let deleted = run(&site.host, &format!("service delete {name}"));
        assert_eq!(
            deleted.status == 0,
            sources.iter().copied().any(is_registered),
            "{deleted:?}"
        );
        assert_eq!(
            deleted.stderr.contains("remove it there"),
            !sources.iter().copied().all(is_registered),
            "{deleted:?}"
        );
    }
    expect(&READERS, &|_, source| !is_registered(source));
    let _context = runtime.enter();
    drop(proxy);
}

#[test]
fn each_source_can_give_an_instance_an_address_or_a_host_name() {
    let site = Site::new();
    let _daemon = site.host.start_daemon();
    for source in SOURCES {
        for (kind, address) in [("ip", "198.51.100.7"), ("name", "db1.example.org")] {
            let name = format!("{kind}_{}", source.port());
            site.add(source, &name, Some(address));
            if source != Source::Registry {
                site.run(&format!("service report {name} --status passing"));
            }
        }
    }
    for port in SOURCES.map(Source::port) {
        resolve_until(
            site.dns,
            &format!("ip_{port}.service.hive A"),
            &["198.51.100.7"],
        );
        resolve_until(
            site.dns,
            &format!("name_{port}.service.hive A"),
            &["db1.example.org."],
        );
        resolve_until(
            site.dns,
            &format!("name_{port}.service.hive SRV"),
            &[&format!("1 3 {port} db1.example.org.")],
        );
        let explained = site.run(&format!("explain --offline name_{port}.service.hive"));
        assert!(
            explained.contains("db1.example.org") && explained.contains("answered"),
            "{explained}"
        );
        assert!(
            site.get("/api/v1/prometheus/services")
                .to_string()
                .contains(&format!("db1.example.org:{port}"))
        );
    }
    // An answer has one alias, and none beside an address.
    site.run("service create name_8006 --port 1 --address db2.example.org");
    until(
        || "two instances".to_owned(),
        || (resolve(site.dns, "name_8006.service.hive SRV").len() == 2).then_some(()),
    );
    assert_eq!(resolve(site.dns, "name_8006.service.hive A").len(), 1);
    site.run("service create name_8006 --port 2");
    resolve_until(site.dns, "name_8006.service.hive A", &["192.0.2.1"]);
    assert_eq!(resolve(site.dns, "name_8006.service.hive AAAA"), [""; 0]);
}

#[test]
fn a_grant_reaches_only_instances_with_an_id_and_never_runs_a_program() {
    let site = Site::new();
    site.host
        .edit_settings("[roles.host]", "[roles.host]\nallow_exec = true");
    let _daemon = site.host.start_daemon();
    let deployer = credential(&site.host, "deployer", &["--grant", "register my_web"]);
    site.add(Source::Command, "my_web", None);
    site.run(&format!("service create my_web --port 1 --id a {deployer}"));
    for verb in ["drain --allow-outage", "delete"] {
        let refused = run(
            &site.host,
            &format!(
                "service {verb} --id {} {deployer}",
                Source::Command.id("my_web")
            ),
        );
        assert!(
            refused.status == 1 && refused.stderr.contains("the admin permission"),
            "{refused:?}"
        );
    }
    let refused = run(
        &site.host,
        &format!("service create my_web --port 1 --id a {deployer} -- /bin/true"),
    );
    assert!(
        refused.status == 1 && refused.stderr.contains("allow_exec"),
        "{refused:?}"
    );

    site.run("service create my_web --port 1 --id a --check-timeout 30 -- /bin/true");
    let taken = json!({ "ID": "a", "Name": "my_web", "Port": 9 }).to_string();
    for (path, body) in [("register", taken.as_str()), ("deregister/my-web:8003", "")] {
        let response = blocking_http::send(
            site.consul,
            &format!("PUT /v1/agent/service/{path}"),
            "",
            body,
        )
        .unwrap();
        assert!(response.starts_with("HTTP/1.1 403"), "{response}");
    }
    let http = format!(
        "--check http://{}/v1/status/peers --check-timeout 30 --check-header Accept:*/* --check-method get",
        site.consul
    );
    site.run(&format!(
        "service create my_web --port 2 --id b {http} --check-body 127 --check-successes 2"
    ));
    site.run(&format!(
        "service create other_web --port 3 --id c {http} --check-body absent --check-failures 1"
    ));
    resolve_until(
        site.dns,
        "_my_web._tcp.service.hive SRV",
        &["1 1 1 eu1.node.hive.", "1 1 2 eu1.node.hive."],
    );
    let fails_but_is_served =
        |one: &Value| one["served"] == true && one["output"].to_string().contains("`absent`");
    until(
        || format!("{:?}", site.listed("other_web")),
        || {
            site.listed("other_web")
                .into_iter()
                .find(fails_but_is_served)
        },
    );
}
