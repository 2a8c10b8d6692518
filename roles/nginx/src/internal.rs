//! What only the tests of hivemind need. It is not offered to applications, and may change with any
//! version.

use std::path::Path;

use hivemind_sections::internal::MissingRecords;

use crate::config::ProxyConfig;
use crate::include::Includes;
use crate::protections::Protections;
use crate::role::ProxyState;
use crate::settings::{ConfigSettings, Exclusions};

/// The records that a proxy with this state asks hosts to keep.
pub fn missing_records(state: &ProxyState, settings: &ConfigSettings) -> MissingRecords {
    let (_, findings) = ProxyConfig::with_findings(
        &state.data(),
        &state.near_routes(),
        settings,
        &Exclusions::default(),
        &Includes::default(),
        &Protections::default(),
        Path::new("/"),
    );
    findings.faults.missing_records
}
