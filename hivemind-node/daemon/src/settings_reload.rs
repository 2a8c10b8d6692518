//! Reloads the settings while the daemon runs.

use std::collections::BTreeMap;

use hivemind_api::model::{DaemonSetting, Reloaded, SettingChange};
use hivemind_core::ids::NodeName;
use hivemind_core::problem::ProblemKind;
use hivemind_runtime::NodeHandle;
use hivemind_sections::PublisherRules;
use thiserror::Error;

use super::LogHandle;
use crate::roles::{PUBLISHERS, set_publishers};
use crate::settings_file::schema::WEB_HOOK_PROXY;
use crate::settings_file::{EffectiveSettings, NodeSettings, SettingsFileError, SettingsSources};

/// Why a reload failed. The old settings stay in effect.
#[derive(Debug, Error)]
enum ReloadError {
    /// The settings file is unreadable or invalid.
    #[error(transparent)]
    SettingsFile(#[from] SettingsFileError),
    /// The settings have a different node name.
    #[error(
        "{origin}: name: cannot rename {name} to {new_name}; restore `name = \"{name}\"`. To \
         rename the host, run `hivemind leave`, move the content of the data directory aside, \
         then run `hivemind join TOKEN`"
    )]
    Renamed {
        /// Where the new name is set.
        origin: String,
        /// The name of the running node.
        name: NodeName,
        /// The name in the settings file.
        new_name: NodeName,
    },
}

impl ReloadError {
    /// The message in one line. The log, problems and the CLI would show a line break as `\n`.
    fn one_line(&self) -> String {
        self.to_string().replace('\n', ". ")
    }
}

/// The settings that a daemon uses.
pub(super) struct RunningSettings {
    /// Those of the start, with what reloads have applied since. Its `sources` are the texts of the
    /// last successful reload, and its `values` have moved to the next field.
    pub(super) in_use: EffectiveSettings,
    /// The value of each setting in TOML.
    values: BTreeMap<String, String>,
}

/// Whether a reload applies a setting. The token file matters only to a host that has not joined.
fn is_reloadable(setting: &str) -> bool {
    matches!(
        setting,
        "log.level" | "restart_grace" | "labels" | "token_file"
    ) || setting.starts_with("commands.")
        || setting.rsplit('.').next() == Some(PUBLISHERS)
}

fn by_path(values: Vec<DaemonSetting>) -> BTreeMap<String, String> {
    values
        .into_iter()
        .map(|value| (value.setting, value.value))
        .collect()
}

impl RunningSettings {
    pub(super) fn new(mut in_use: EffectiveSettings) -> Self {
        let values = by_path(std::mem::take(&mut in_use.values));
        RunningSettings { in_use, values }
    }

    fn load(&self) -> Result<EffectiveSettings, ReloadError> {
        let new = EffectiveSettings::load(self.in_use.sources.config())?.complete()?;
        if new.settings.name != self.in_use.settings.name {
            let origin = new
                .values
                .into_iter()
                .find(|value| value.setting == "name")
                .map(|value| value.origin)
                .unwrap_or_default();
            return Err(ReloadError::Renamed {
                origin,
                name: self.in_use.settings.name.clone(),
                new_name: new.settings.name,
            });
        }
        Ok(new)
    }

    /// The texts with which the node starts again automatically. An edit that a reload would refuse
    /// must not end the daemon.
    pub(super) fn sources_for_next_start(&self) -> SettingsSources {
        match EffectiveSettings::load(self.in_use.sources.config()) {
            Ok(new)
                if new.settings.name == self.in_use.settings.name
                    && new.settings.data_dir == self.in_use.settings.data_dir =>
            {
                new.sources
            }
            Ok(_) | Err(_) => self.in_use.sources.clone(),
        }
    }

    /// The settings that the daemon would use after a restart.
    pub(super) fn current(&self) -> Result<Vec<DaemonSetting>, String> {
        Ok(EffectiveSettings::load(self.in_use.sources.config())
            .map_err(|error| error.to_string())?
            .values)
    }

    /// What a reload would change.
    pub(super) fn compare(&self) -> Result<Reloaded, String> {
        Ok(self.changes(&self.load().map_err(|error| error.one_line())?))
    }

    fn needs_restart(&self, new: &EffectiveSettings) -> Vec<String> {
        let old = &self.in_use;
        let others = [
            ("site", old.site != new.site),
            ("http.certificate", old.certificate != new.certificate),
            (
                "http.metrics_listen",
                old.metrics_listen != new.metrics_listen,
            ),
            (WEB_HOOK_PROXY, old.web_hook_proxy != new.web_hook_proxy),
        ];
        let mut changed = old.settings.needs_restart(&new.settings);
        for (setting, differs) in others.into_iter().chain(old.offline.changes(&new.offline)) {
            if differs {
                changed.push(setting.to_owned());
            }
        }
        changed
    }

    fn changes(&self, new: &EffectiveSettings) -> Reloaded {
        let values = by_path(new.values.clone());
        // Two texts can mean the same.
        let may_need_restart = !self.needs_restart(new).is_empty();
        // A role that comes or goes is one change.
        let has_role = |values: &BTreeMap<String, String>, setting: &str| {
            setting
                .rsplit_once('.')
                .is_none_or(|(table, _)| !table.starts_with("roles.") || values.contains_key(table))
        };
        let removed = self
            .values
            .keys()
            .filter(|setting| !values.contains_key(*setting));
        let changes = new
            .values
            .iter()
            .map(|value| &value.setting)
            .chain(removed)
            .filter_map(|setting| {
                let old = self.values.get(setting).cloned();
                let new = values.get(setting).cloned();
                let needs_restart = !is_reloadable(setting);
                let is_shown = old != new
                    && (may_need_restart || !needs_restart)
                    && has_role(&self.values, setting)
                    && has_role(&values, setting);
                is_shown.then(|| SettingChange {
                    setting: setting.clone(),
                    old,
                    new,
                    needs_restart,
                })
            });
        Reloaded {
            changes: changes.collect(),
        }
    }

    /// Gives the roles their changed `publishers`. For a role that has not started, the change
    /// waits for a restart or the next reload.
    async fn reload_publishers(&mut self, new: &NodeSettings, node: &NodeHandle) {
        for (role, running) in &mut self.in_use.settings.roles {
            let Some(value) = new
                .roles
                .get(role)
                .and_then(|settings| settings.get(PUBLISHERS, Ok).ok())
            else {
                continue;
            };
            if running
                .get(PUBLISHERS, Ok)
                .is_ok_and(|current| current != value)
                && let Ok(entries) = value.texts()
                && let Ok(rules) = PublisherRules::parse(&entries)
                && set_publishers(node, role, rules).await
            {
                running.set(PUBLISHERS, value.clone());
            }
        }
    }

    /// Applies what needs no restart. `hivemind problems` reports the rest, or an error.
    pub(super) async fn reload(
        &mut self,
        log: &LogHandle,
        node: &NodeHandle,
    ) -> Result<Reloaded, String> {
        let new = self.load().map_err(|error| {
            let error = error.one_line();
            tracing::error!("cannot reload the settings, the old ones stay in effect: {error}");
            let problem = format!(
                "the daemon would not start again: {error}. Correct the settings, and reload them"
            );
            node.set_problem(ProblemKind::Settings, Some(problem));
            format!("{error}; the daemon keeps its former settings")
        })?;
        self.reload_publishers(&new.settings, node).await;
        let reloaded = self.changes(&new);
        let after_restart = self.needs_restart(&new).join(", ");
        new.log_warnings();
        log.set_level(new.settings.log.level);
        node.set_commands(new.settings.commands.to_commands());
        self.in_use.settings.log.level = new.settings.log.level;
        self.in_use.settings.restart_grace = new.settings.restart_grace;
        self.in_use.sources = new.sources;
        self.values.extend(
            by_path(new.values)
                .into_iter()
                .filter(|(setting, _)| is_reloadable(setting)),
        );
        if after_restart.is_empty() {
            tracing::info!("reloaded the settings");
        } else {
            tracing::warn!("reloaded the settings; restart the daemon to apply: {after_restart}");
        }
        let problem = format!(
            "these changed settings are not in use yet: {after_restart}; restart the daemon"
        );
        node.set_problem(
            ProblemKind::Settings,
            (!after_restart.is_empty()).then_some(problem),
        );
        Ok(reloaded)
    }
}
