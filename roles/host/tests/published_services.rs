//! What the role `host` publishes when services are registered, drained and report themselves.

use std::fs;
use std::path::Path;
use std::time::Duration;

use hivemind_host::ROLE;
use hivemind_sections::catalog::{Change, ChangeRequest, HostServices, Target};
use hivemind_sections::{
    Health, HealthStatus, Section as _, Service, ServiceRegistry, ServiceRequestError,
    ServiceSection,
};
use hivemind_types::ids::{NodeName, Seq};
use hivemind_types::role::{
    AnyApply, ProblemReporter, Publisher, RoleContext, RoleSettings, SettingValue,
};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

/// Upper limit for any change; only reached if the test fails.
const TIMEOUT: Duration = Duration::from_secs(30);

/// A running role `host`.
pub(crate) struct Host {
    pub(crate) role: Box<dyn AnyApply>,
    pub(crate) registry: ServiceRegistry,
    published: mpsc::Receiver<HostServices>,
}

fn named(name: &str) -> Target {
    Target::Named(name.parse().expect("a name"))
}

impl Host {
    pub(crate) async fn start(root: &Path) -> Host {
        let mut settings = RoleSettings::defaults(&(ROLE.settings)());
        settings.set(
            "folder",
            SettingValue::from(root.join("hosts.d").to_str().expect("UTF-8")),
        );
        let mut role = (ROLE.create)(&settings)
            .expect("valid settings")
            .take_apply()
            .expect("the role has an outer half");
        let (published_in, published) = mpsc::channel(100);
        let publisher = Publisher::new(move |sections| {
            let section = sections
                .iter()
                .find(|section| section.kind == ServiceSection::kind())
                .expect("always published");
            let services = HostServices::decode(&section.body).expect("a valid section");
            let published = published_in.clone();
            async move {
                published.send(services).await.expect("the test runs");
                Ok(Seq(1))
            }
        });
        let context = RoleContext {
            name: NodeName::new("web1").expect("a name"),
            data_dir: Some(root.join("var")),
            addresses: Vec::new(),
            publisher,
            problems: ProblemReporter::new(drop),
        };
        role.start(context).await.expect("the role starts");
        let registry = role
            .handle()
            .expect("the role has a handle")
            .downcast::<ServiceRegistry>()
            .expect("a registry");
        Host {
            role,
            registry: ServiceRegistry::clone(&registry),
            published,
        }
    }

    /// Sends a request of a user who may not run programs.
    async fn request(&self, change: Change) -> Result<Vec<String>, ServiceRequestError> {
        let mut request = ChangeRequest::new(vec![change]);
        request.requester.user = Some(12345);
        let response = self.registry.change(request).await?;
        Ok(response.concerned.iter().map(ToString::to_string).collect())
    }

    async fn add(&self, keys: Value) -> Result<Vec<String>, ServiceRequestError> {
        self.request(Change::Define(keys.as_object().expect("an object").clone()))
            .await
    }

    pub(crate) async fn report(&self, status: HealthStatus) {
        let health = Health {
            status,
            output: String::new(),
        };
        self.request(Change::Report(named("web"), health))
            .await
            .expect("the service reports itself");
    }

    /// The services that are published next.
    pub(crate) async fn next(&mut self) -> Vec<Service> {
        ServiceSection::from(&self.next_section().await).services
    }

    pub(crate) async fn next_section(&mut self) -> HostServices {
        timeout(TIMEOUT, self.published.recv())
            .await
            .expect("something is published")
            .expect("the role runs")
    }

    pub(crate) async fn stop(mut self) {
        self.role.stop().await;
    }
}

pub(crate) fn folder(files: &[(&str, &str)]) -> TempDir {
    let root = tempfile::tempdir().expect("create a temporary folder");
    ["hosts.d", "var"]
        .iter()
        .for_each(|name| fs::create_dir(root.path().join(name)).expect("create a folder"));
    files.iter().for_each(|(name, text)| {
        fs::write(root.path().join("hosts.d").join(name), text).expect("write a file")
    });
    root
}

const DB: &str = "[[service]]\nname = \"db\"\nport = 5432\n";

#[tokio::test]
async fn registered_and_drained_services_survive_a_restart() {
    let root = folder(&[("db.toml", DB)]);
    let mut host = Host::start(root.path()).await;
    assert_eq!(host.next().await, [Service::new("db", 5432)]);
    assert_eq!(
        host.add(json!({ "name": "Web", "port": 80 })).await,
        Ok(vec!["web:80".to_owned()])
    );
    assert_eq!(
        host.next().await,
        [Service::new("db", 5432), Service::new("web", 80)]
    );
    host.add(json!({ "name": "web", "port": 80, "tags": ["v2"] }))
        .await
        .expect("replaces the service");
    let web = Service::new("web", 80).tag("v2");
    assert_eq!(host.next().await, [Service::new("db", 5432), web.clone()]);
    assert_eq!(
        host.request(Change::Drain(named("db"), Some(String::new())))
            .await,
        Ok(vec!["db:5432".to_owned()])
    );
    let expected = [
        Service {
            drained: true,
            ..Service::new("db", 5432)
        },
        web,
    ];
    assert_eq!(host.next().await, expected);
    host.stop().await;

    let mut host = Host::start(root.path()).await;
    assert_eq!(host.next().await, expected);
    host.request(Change::Drain(named("db:5432"), None))
        .await
        .expect("the service exists");
    assert!(!host.next().await[0].drained);
    host.request(Change::Remove(named("web")))
        .await
        .expect("the service is registered");
    assert_eq!(host.next().await, [Service::new("db", 5432)]);
    host.stop().await;
}

#[tokio::test]
async fn a_drained_service_that_was_removed_returns_undrained() {
    let root = folder(&[("db.toml", DB)]);
    let file = root.path().join("hosts.d/db.toml");
    let state = root.path().join("var/host-state.toml");
    let mut host = Host::start(root.path()).await;
    host.next().await;
    host.request(Change::Drain(named("db"), Some(String::new())))
        .await
        .expect("the service exists");
    assert!(host.next().await[0].drained);
    fs::remove_file(&file).expect("remove the file");
    assert_eq!(host.next().await, []);
    let forgotten = async {
        while fs::read_to_string(&state)
            .expect("the state is saved")
            .contains("db")
        {
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(TIMEOUT, forgotten)
        .await
        .expect("the removed service is forgotten");
    fs::write(&file, DB).expect("write the file again");
    assert_eq!(host.next().await, [Service::new("db", 5432)]);
    host.stop().await;
}

#[tokio::test]
async fn a_service_is_not_removed_while_an_error_in_a_host_file_keeps_it_published() {
    let root = folder(&[("db.toml", DB)]);
    let mut host = Host::start(root.path()).await;
    host.add(json!({ "name": "web", "port": 80 }))
        .await
        .expect("a valid service");
    while host.next().await.len() < 2 {}
    fs::write(root.path().join("hosts.d/bad.toml"), "addresses = 1").expect("write a file");
    let remove = |dry_run| {
        let mut request = ChangeRequest::new(vec![Change::Remove(named("web"))]);
        request.dry_run = dry_run;
        request
    };
    let refused = async {
        loop {
            match host.registry.change(remove(true)).await {
                Ok(_) => sleep(Duration::from_millis(5)).await,
                Err(error) => break error,
            }
        }
    };
    let error = timeout(TIMEOUT, refused)
        .await
        .expect("the error in the file is noticed");
    assert!(
        matches!(&error, ServiceRequestError::Conflict(text) if text.contains("bad.toml:1")),
        "{error}"
    );
    assert_eq!(host.registry.change(remove(false)).await.err(), Some(error));
    host.stop().await;
}

#[tokio::test]
async fn a_request_that_does_not_fit_the_host_files_changes_nothing() {
    let root = folder(&[("db.toml", DB)]);
    let mut host = Host::start(root.path()).await;
    host.next().await;
    let error = host
        .add(json!({ "name": "db", "port": 5432 }))
        .await
        .expect_err("the host file has the service");
    let text = error.to_string();
    assert!(
        matches!(error, ServiceRequestError::Conflict(_))
            && text.contains("`db:5432`")
            && text.contains("db.toml:1"),
        "{text}"
    );
    let remove = host.request(Change::Remove(named("db"))).await;
    assert!(
        remove
            .as_ref()
            .is_err_and(|error| error.to_string().contains("db.toml:1")),
        "{remove:?}"
    );
    let error = host
        .add(json!({ "name": "web", "port": 0, "chekc": "x" }))
        .await
        .expect_err("the port is invalid");
    assert!(
        matches!(&error, ServiceRequestError::Invalid(text) if text.contains("port: ") && text.contains("`check`")),
        "{error}"
    );
    let program = json!({ "name": "web", "port": 80, "check": ["/bin/true"] });
    assert!(matches!(
        host.add(program).await,
        Err(ServiceRequestError::Forbidden(_))
    ));
    for change in [
        |target| Change::Drain(target, Some(String::new())),
        |target| Change::Drain(target, None),
        Change::Remove,
    ] {
        assert!(matches!(
            host.request(change(named("mail"))).await,
            Err(ServiceRequestError::NotFound(_))
        ));
    }
    let report = Change::Report(
        named("db"),
        Health {
            status: HealthStatus::Passing,
            output: String::new(),
        },
    );
    assert!(matches!(
        host.request(report).await,
        Err(ServiceRequestError::Conflict(_))
    ));
    host.request(Change::Drain(named("db"), Some(String::new())))
        .await
        .expect("the service exists");
    assert_eq!(
        host.next().await,
        [Service {
            drained: true,
            ..Service::new("db", 5432)
        }],
        "nothing else was published"
    );
    host.stop().await;
}

#[tokio::test]
async fn reports_are_merged_and_the_same_report_is_not_published_again() {
    let root = folder(&[(
        "web.toml",
        "[[service]]\nname = \"web\"\nport = 80\ncheck_ttl = 3600\n",
    )]);
    let mut host = Host::start(root.path()).await;
    let status = |services: Vec<Service>| services[0].health.as_ref().map(|health| health.status);
    assert_eq!(
        status(host.next().await),
        Some(HealthStatus::Failing),
        "it has not reported yet"
    );
    for status in [
        HealthStatus::Passing,
        HealthStatus::Failing,
        HealthStatus::Passing,
    ] {
        host.report(status).await;
    }
    assert_eq!(status(host.next().await), Some(HealthStatus::Passing));
    host.report(HealthStatus::Passing).await;
    host.report(HealthStatus::Warning).await;
    assert_eq!(status(host.next().await), Some(HealthStatus::Warning));
    host.stop().await;
    let mut host = Host::start(root.path()).await;
    assert_eq!(
        status(host.next().await),
        Some(HealthStatus::Warning),
        "a restart keeps the last report"
    );
    host.stop().await;
}

#[tokio::test]
async fn a_service_that_no_longer_reports_itself_is_failing() {
    let root = folder(&[(
        "web.toml",
        "[[service]]\nname = \"web\"\nport = 80\ncheck_ttl = 2\n",
    )]);
    let mut host = Host::start(root.path()).await;
    host.next().await;
    host.report(HealthStatus::Passing).await;
    for expected in [HealthStatus::Passing, HealthStatus::Failing] {
        assert_eq!(
            host.next().await[0]
                .health
                .as_ref()
                .map(|health| health.status),
            Some(expected)
        );
    }
    host.stop().await;
}

#[tokio::test]
async fn health_checks_and_drain_work_after_a_restart_with_an_invalid_or_missing_folder() {
    let root = folder(&[(
        "web.toml",
        "[[service]]\nname = \"web\"\nport = 80\ncheck = \"tcp://127.0.0.1:1\"\n",
    )]);
    let mut host = Host::start(root.path()).await;
    host.next().await;
    host.stop().await;
    let hosts = root.path().join("hosts.d");
    for prepare in [
        |hosts: &Path| fs::write(hosts.join("bad.toml"), "junk = ["),
        |hosts: &Path| fs::remove_dir_all(hosts),
    ] {
        prepare(&hosts).expect("change the folder");
        let mut host = Host::start(root.path()).await;
        assert_eq!(
            host.next().await[0]
                .health
                .as_ref()
                .map(|health| health.status),
            Some(HealthStatus::Failing)
        );
        host.request(Change::Drain(named("web"), Some(String::new())))
            .await
            .expect("the service exists");
        assert!(host.next().await[0].drained);
        host.request(Change::Drain(named("web"), None))
            .await
            .expect("the service exists");
        host.stop().await;
    }
    let mut host = Host::start(root.path()).await;
    host.next().await;
    fs::create_dir(&hosts).expect("create the folder again");
    fs::write(hosts.join("db.toml"), DB).expect("write a file");
    assert_eq!(
        host.next().await,
        [Service::new("db", 5432)],
        "the folder is watched as soon as it exists"
    );
    host.stop().await;
}

#[tokio::test]
async fn an_expired_report_stays_expired_after_a_restart() {
    let root = folder(&[(
        "web.toml",
        "[[service]]\nname = \"web\"\nport = 80\ncheck_ttl = 3600\n",
    )]);
    let reported = "[reports.\"web:80\"]\nsaved_at = 1000000\nhealth = { status = \"passing\", output = \"\" }\n";
    fs::write(root.path().join("var/host-state.toml"), reported).expect("write a file");
    let mut host = Host::start(root.path()).await;
    assert_eq!(
        host.next().await[0]
            .health
            .as_ref()
            .map(|health| health.status),
        Some(HealthStatus::Failing)
    );
    host.stop().await;
}

#[tokio::test]
async fn registered_services_that_a_host_file_repeats_can_be_removed_one_by_one() {
    let root = folder(&[]);
    let mut host = Host::start(root.path()).await;
    for (name, port) in [("a", 1001), ("b", 1002)] {
        host.add(json!({ "name": name, "port": port }))
            .await
            .expect("a valid service");
    }
    while host.next().await.len() < 2 {}
    let file = "[[service]]\nname = \"a\"\nport = 1001\ntags = [\"v2\"]\n[[service]]\nname = \"b\"\nport = 1002\n";
    fs::write(root.path().join("hosts.d/both.toml"), file).expect("write a file");
    let is_noticed = async {
        while host.add(json!({ "name": "c", "port": 1003 })).await.is_ok() {
            host.request(Change::Remove(named("c"))).await.ok();
            sleep(Duration::from_millis(5)).await;
        }
    };
    timeout(TIMEOUT, is_noticed)
        .await
        .expect("the clash is noticed");
    for name in ["a:1001", "b"] {
        host.request(Change::Remove(named(name)))
            .await
            .expect("this corrects an error");
    }
    while host.next().await[0].tags.is_empty() {}
    host.stop().await;
}

#[tokio::test]
async fn a_damaged_file_of_registered_services_is_read_again_after_it_was_removed() {
    let root = folder(&[("db.toml", DB)]);
    let path = root.path().join("var/host-services.toml");
    fs::write(&path, "junk = [").expect("write a file");
    let mut host = Host::start(root.path()).await;
    fs::remove_file(&path).expect("remove the file");
    assert_eq!(host.next().await, [Service::new("db", 5432)]);
    host.stop().await;
}
