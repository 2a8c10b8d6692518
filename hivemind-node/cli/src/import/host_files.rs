//! The host files that the import writes: one for each service.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write as _};
use std::os::unix::fs::{MetadataExt as _, fchown};
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file::Replacement;
use hivemind_core::ids::NodeName;
use hivemind_core::role::SettingValue;
use hivemind_daemon::roles::{
    HOST_ROLE, HostFileRules, REGISTERED_SERVICES_FILE, check_merged, file_rules,
};
use hivemind_sections::catalog::names;

use super::cluster::Cluster;
use super::ledger::{Decision, Ledger, Step, Version, short_hash};
use super::plan::{Kind, Plan, Verdict};
use crate::error::CliError;

/// The daemon ignores hidden files.
const LEDGER_FILE: &str = ".consul-import.json";
/// The files are written in at most this many groups, because each group rewrites the whole ledger.
const MAX_GROUPS: usize = 16;

pub(super) struct HostFiles {
    folder: PathBuf,
    data_folder: PathBuf,
    host: NodeName,
    rules: HostFileRules,
    ledger: Ledger,
    /// Each file with its new text. A file without one is deleted.
    writes: Vec<(PathBuf, Option<String>, Decision)>,
    /// The ids of instances that were registered at this host's API.
    registered: BTreeSet<String>,
}

fn failure(verb: &str, path: &Path, error: &io::Error) -> CliError {
    let advice = if error.kind() == io::ErrorKind::PermissionDenied {
        "; run this as root"
    } else {
        ""
    };
    CliError::Refused(format!("cannot {verb} {}: {error}{advice}", path.display()))
}

impl HostFiles {
    /// `None` if this machine has no node with the role `host`.
    pub(super) fn open(cluster: &Cluster, datacenter: &str) -> Result<Option<Self>, CliError> {
        let Some(settings) = &cluster.settings else {
            return Ok(None);
        };
        let Some(role) = settings.roles.get(HOST_ROLE) else {
            return Ok(None);
        };
        let invalid = |error: hivemind_core::role::SettingError| {
            CliError::Usage(format!("roles.host: {}", error.problem))
        };
        let folder = role.get("folder", SettingValue::path).map_err(invalid)?;
        let own = cluster
            .instances_by_origin()
            .into_keys()
            .filter(|(host, _)| *host == cluster.name);
        Ok(Some(HostFiles {
            ledger: Ledger::in_file(folder.join(LEDGER_FILE), datacenter)?,
            folder,
            data_folder: settings.data_dir.clone(),
            host: settings.name.clone(),
            rules: file_rules(role).map_err(invalid)?,
            writes: Vec::new(),
            registered: own.map(|(_, id)| id).collect(),
        }))
    }

    /// The name of the file for the instance with this id.
    pub(super) fn name_of(&self, id: &str) -> String {
        let label = names::label(id);
        if label == id {
            format!("consul-{id}.toml")
        } else {
            format!("consul-{label}.{}.toml", &short_hash(&[id.as_bytes()])[..8])
        }
    }

    fn path_of(&self, id: &str) -> PathBuf {
        self.folder.join(self.name_of(id))
    }

    fn version_here(&self, id: &str) -> Result<Version, CliError> {
        let path = self.path_of(id);
        let content = hivemind_base::atomic_file::read(&path)
            .map_err(|error| failure("read", &path, &error))?;
        Ok(content
            .map(|content| Version::of(&[&content]))
            .unwrap_or_default())
    }

    pub(super) fn decide(&mut self, id: &str, text: String) -> Result<Step, CliError> {
        let present = self.version_here(id)?;
        let decision = self
            .ledger
            .decide(id.to_owned(), Version::of(&[text.as_bytes()]), present);
        let step = decision.step;
        if step == Step::Create && self.registered.contains(id) {
            return Ok(Step::Keep(
                "it is not written, because this host has an instance with this id already",
            ));
        }
        if step.writes() {
            self.writes.push((self.path_of(id), Some(text), decision));
        }
        Ok(step)
    }

    /// Plans to delete the file that an earlier import has written, unless it was changed here.
    pub(super) fn withdraw(&mut self, id: &str) -> Result<Step, CliError> {
        let present = self.version_here(id)?;
        let decision = self
            .ledger
            .decide(id.to_owned(), Version::default(), present);
        let step = decision.step;
        if step == Step::Delete {
            self.writes.push((self.path_of(id), None, decision));
        }
        Ok(step)
    }

    /// Plans to delete the files of earlier imports whose services Consul no longer has.
    pub(super) fn plan_deletions(
        &mut self,
        is_in_consul: impl Fn(&str) -> bool,
        plan: &mut Plan,
    ) -> Result<(), CliError> {
        for id in self
            .ledger
            .names()
            .into_iter()
            .filter(|id| !is_in_consul(id))
        {
            let name = self.name_of(&id);
            let (verdict, detail) = match self.withdraw(&id)? {
                Step::Delete => (
                    Verdict::Same,
                    format!("to delete with {name}, because Consul no longer has it"),
                ),
                Step::Keep(reason) => (Verdict::Differs, format!("{name}: {reason}")),
                _ => continue,
            };
            plan.add(Kind::Service, id, verdict, detail);
        }
        Ok(())
    }

    /// Takes out the texts that the daemon would refuse, and returns their ids with the reasons.
    /// One invalid file would stop all others.
    pub(super) fn remove_invalid(
        &self,
        texts: &mut BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, CliError> {
        // A check can have a password.
        let scratch_dir = tempfile::Builder::new()
            .permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700))
            .tempdir()
            .map_err(|error| failure("create a directory in", &std::env::temp_dir(), &error))?;
        let mut drafts = Vec::new();
        for (id, text) in texts.iter() {
            let path = scratch_dir.path().join(self.name_of(id));
            std::fs::write(&path, text).map_err(|error| failure("write", &path, &error))?;
            drafts.push((id.clone(), path));
        }
        let others = self.other_files(texts)?;
        let check = |paths: &[PathBuf]| check_merged(paths, &self.host, &self.rules).errors;
        let known_errors = check(&others);
        let first_new_error = |paths: &[PathBuf]| {
            check(paths)
                .into_iter()
                .find(|error| !known_errors.contains(error))
        };
        let mut obstacles = BTreeMap::new();
        for (id, error) in refused_drafts(others, &drafts, first_new_error) {
            texts.remove(id);
            obstacles.insert(
                id.to_owned(),
                format!(
                    "its host file would be invalid: {}: {}",
                    error.key, error.problem
                ),
            );
        }
        Ok(obstacles)
    }

    /// The host files that stay as they are.
    fn other_files(&self, texts: &BTreeMap<String, String>) -> Result<Vec<PathBuf>, CliError> {
        let replaced: BTreeSet<PathBuf> = texts
            .keys()
            .map(|id| self.path_of(id))
            .chain(self.writes.iter().map(|write| write.0.clone()))
            .collect();
        let listed = std::fs::read_dir(&self.folder)
            .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let mut files: Vec<PathBuf> = match listed {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            listed => listed.map_err(|error| failure("read", &self.folder, &error))?,
        };
        files.push(self.data_folder.join(REGISTERED_SERVICES_FILE));
        let is_host_file = |file: &Path| {
            let name = file
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .to_lowercase();
            name.ends_with(".toml") && !name.starts_with('.') && file.is_file()
        };
        files.retain(|file| is_host_file(file) && !replaced.contains(file));
        Ok(files)
    }

    /// What it would write.
    pub(super) fn pending(&self) -> impl Iterator<Item = &Decision> {
        self.writes.iter().map(|(_, _, decision)| decision)
    }

    pub(super) async fn apply(mut self, cluster: &Cluster) -> Result<(), CliError> {
        if !self.writes.is_empty() {
            std::fs::create_dir_all(&self.folder)
                .map_err(|error| failure("create", &self.folder, &error))?;
        }
        let writes = std::mem::take(&mut self.writes);
        for group in writes.chunks(writes.len().div_ceil(MAX_GROUPS).max(1)) {
            for (_, _, decision) in group {
                self.ledger.announce(decision, 0);
            }
            self.ledger.save(&cluster.client).await?;
            for (path, text, decision) in group {
                let written = match text {
                    Some(text) => self.write(path, text),
                    None => hivemind_base::atomic_file::remove(path),
                };
                if let Err(error) = written {
                    // The files before this one are confirmed if possible. The first error says
                    // more than a second one.
                    let _ = self.ledger.save(&cluster.client).await;
                    return Err(failure("write", path, &error));
                }
                self.ledger.confirm(decision);
            }
        }
        self.ledger.save(&cluster.client).await
    }

    /// A check can have a password. So only the daemon's user, which owns the data directory, may
    /// read the file.
    fn write(&self, path: &Path, text: &str) -> io::Result<()> {
        let replacement = Replacement::begin(path)?;
        replacement.file().write_all(text.as_bytes())?;
        fchown(
            replacement.file(),
            Some(self.data_folder.metadata()?.uid()),
            None,
        )?;
        replacement.commit().map(drop)
    }
}

/// The ids of the drafts that have an error together with the files before them. Each check reads
/// all files, so this halves the drafts.
fn refused_drafts<E>(
    mut accepted: Vec<PathBuf>,
    drafts: &[(String, PathBuf)],
    mut first_error: impl FnMut(&[PathBuf]) -> Option<E>,
) -> Vec<(&str, E)> {
    let mut refused = Vec::new();
    let mut groups = vec![drafts];
    while let Some(group) = groups.pop() {
        accepted.extend(group.iter().map(|(_, path)| path.clone()));
        let Some(error) = first_error(&accepted) else {
            continue;
        };
        accepted.truncate(accepted.len() - group.len());
        match group {
            [] => {}
            [(id, _)] => refused.push((id.as_str(), error)),
            _ => {
                let (first, second) = group.split_at(group.len() / 2);
                groups.extend([second, first]);
            }
        }
    }
    refused
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_checks_find_the_later_of_two_conflicting_drafts_among_a_thousand() {
        let drafts = Vec::from_iter(
            (0..1_000).map(|number: u32| (number.to_string(), PathBuf::from(number.to_string()))),
        );
        let conflicting = ["100", "700"].map(PathBuf::from);
        let mut checks = 0;
        let refused = refused_drafts(Vec::new(), &drafts, |paths| {
            checks += 1;
            conflicting
                .iter()
                .all(|path| paths.contains(path))
                .then_some("conflict")
        });
        assert_eq!(refused, [("700", "conflict")]);
        assert!(checks <= 21, "{checks}");
    }
}
