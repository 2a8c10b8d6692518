//! Computes what a proxy would do, without files and without nginx.

use std::path::Path;

use hivemind_sections::MissingRecords;

use crate::config::ProxyConfig;
use crate::guards::Guards;
use crate::include::Include;
use crate::includes::{IncludeVersions, Includes};
use crate::protections::Protections;
use crate::role::ProxyState;
use crate::settings::{ConfigSettings, Exclusions};

/// What a proxy does with a state: its configuration, its problems, and the records that it asks hosts
/// to keep. `includes` has the name and the text of each file.
pub fn configure(
    state: &ProxyState,
    guards: &mut Guards,
    settings: &ConfigSettings,
    exclusions: &Exclusions,
    includes: &[(&str, &str)],
) -> (ProxyConfig, Vec<String>, MissingRecords) {
    let data = state.data();
    let mut near = state.near_routes();
    let report = guards.follow(state, &data, &near, &settings.publishers);
    near.guards.clone_from(&report.in_force);
    let files = includes.iter().map(|(name, text)| {
        let versions = IncludeVersions {
            current: Ok(Include::new((*text).to_owned())),
            last_valid: None,
        };
        ((*name).to_owned(), versions)
    });
    let (config, findings) = ProxyConfig::with_findings(
        &data,
        &near,
        settings,
        exclusions,
        &Includes::new(files.collect()),
        &Protections::default(),
        Path::new("/"),
    );
    let missing = report.missing_records(&findings.faults);
    (config, findings.problems, missing)
}
