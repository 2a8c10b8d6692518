//! The role `hosts_file`: writes the names and addresses of all hosts to a file in the format of
//! `/etc/hosts`, for applications that do not use DNS.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_base::config_file::{ConfigFile, InstallError, RepairedFile};
use hivemind_sections::catalog::Viewpoint;
use hivemind_sections::{HostSection, Section as _};
use hivemind_types::role::{
    Apply, InstalledRole, ProblemReporter, Role, RoleContext, RoleDescriptor, RoleSettings,
    RoleSpec, Setting, SettingError, SettingValue,
};
use hivemind_types::view::View;

/// The role as an application offers it. Its settings are in the table `[roles.hosts_file]`.
pub const ROLE: RoleDescriptor = RoleDescriptor {
    summary: "Write the addresses of all hosts to a file",
    spec: || HostsFile.spec(),
    settings,
    create,
};

fn settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "path",
            "/etc/hivemind/hosts",
            "File with the addresses of all hosts, in the format of /etc/hosts.",
        ),
        Setting::new(
            "zone",
            "node.hive",
            "Domain that is added to the names of the hosts. Each host is also listed without it.",
        ),
    ]
}

/// Checks the settings, and creates both halves of the role.
fn create(settings: &RoleSettings) -> Result<InstalledRole, SettingError> {
    let file = RepairedFile::new(ConfigFile::new(settings.get("path", SettingValue::path)?));
    let zone = settings
        .get("zone", |value| value.text("\"node.hive\""))?
        .to_owned();
    Ok((
        HostsFile,
        FileWriter {
            file,
            zone,
            problems: ProblemReporter::new(drop),
        },
    )
        .into())
}

/// The content of the file, and what is missing in it.
#[derive(Clone, Debug, Default, PartialEq)]
struct Hosts {
    /// Each address, with the name of its host.
    entries: BTreeSet<(std::net::IpAddr, String)>,
    problems: Vec<String>,
}

/// The pure half: it computes the addresses of all hosts from the node's view.
struct HostsFile;

impl Role for HostsFile {
    /// `None` until the node knows all hosts.
    type Desired = Option<Hosts>;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("hosts_file")
            .subscribing([HostSection::kind()])
            .requiring(&["host"])
    }

    fn desired(&self, view: &View) -> Self::Desired {
        if view.condition.incomplete {
            return None;
        }
        let mut hosts = Hosts::default();
        for (member, published) in view.hosts() {
            let Some(section) = published.config.section(&HostSection::kind()) else {
                continue;
            };
            match HostSection::decode(&section.body) {
                Ok(section) => {
                    let placement = Viewpoint::from(view).placement_of(member);
                    let served = section
                        .addresses
                        .into_iter()
                        .filter(|address| placement.serves(*address));
                    hosts
                        .entries
                        .extend(served.map(|address| (address, member.name.to_string())));
                }
                Err(error) => hosts.problems.push(format!(
                    "{} is left out, because its addresses are not valid: {error}",
                    member.name
                )),
            }
        }
        Some(hosts)
    }
}

/// The outer half: it writes the file. The node calls it after each change, and again if it fails.
struct FileWriter {
    file: RepairedFile,
    zone: String,
    problems: ProblemReporter,
}

impl Apply<Option<Hosts>> for FileWriter {
    type Error = InstallError;

    async fn start(&mut self, node: RoleContext) -> Result<(), InstallError> {
        self.problems = self.file.start(node.problems);
        Ok(())
    }

    async fn apply(&mut self, hosts: Arc<Option<Hosts>>) -> Result<(), InstallError> {
        let Some(Hosts { entries, problems }) = &*hosts else {
            return Ok(());
        };
        self.problems.set_named("hosts-file", problems.clone());
        let lines = entries
            .iter()
            .map(|(address, name)| format!("{address} {name}.{} {name}\n", self.zone));
        let text: String =
            std::iter::once("# Written by hivemind. Changes are overwritten.\n".to_owned())
                .chain(lines)
                .collect();
        self.file.install(text).await.map(drop)
    }

    async fn stop(&mut self) {
        self.file.stop().await;
    }
}
