//! Checks whether a host without a settings file can become a node with the default settings.

use std::path::Path;

use hivemind_daemon::settings_file::NodeSettings;

use super::{CheckResult, data_folder, fail, network, ok, warn};
use crate::system_clock::is_clock_unset;

/// The required settings, with a documentation address (RFC 5737). All others have their defaults.
const REQUIRED_SETTINGS: &str = "name = \"host\"\naddresses = [\"192.0.2.1:6550\"]\n";

pub(super) fn check() -> Vec<CheckResult> {
    let settings = NodeSettings::parse(REQUIRED_SETTINGS).expect("all required settings are given");
    let mut checks = vec![warn(
        "settings",
        "no settings file yet: create it with `hivemind init` or `hivemind join`; the other checks use the defaults",
    )];
    checks.extend(check_data_folder(&settings.data_dir));
    checks.push(check_clock(is_clock_unset()));
    checks.extend(network::check_ports(&settings, None));
    checks
}

/// Checks the data directory, or the existing directory in which it would be created.
fn check_data_folder(folder: &Path) -> Vec<CheckResult> {
    let shown = folder.display();
    let Some(existing) = folder.ancestors().find(|ancestor| ancestor.exists()) else {
        return vec![fail(
            "data",
            format!(
                "cannot create {shown}: no parent directory exists; choose another with --data-dir"
            ),
        )];
    };
    if !existing.is_dir() {
        return vec![fail(
            "data",
            format!(
                "cannot create {shown}: {} is not a directory; choose another with --data-dir",
                existing.display()
            ),
        )];
    }
    // The check of the disk would write to the directory.
    if let Err(error) = hivemind_storage::refuse_newer_data(folder) {
        return vec![fail("data", error.to_string())];
    }
    let result = match hivemind_storage::read_identity(folder) {
        Ok(None) if existing == folder => {
            ok("data", format!("{shown} exists and has no node data"))
        }
        Ok(None) => ok(
            "data",
            format!("{shown} can be created in {}", existing.display()),
        ),
        Ok(Some(_)) => fail(
            "data",
            format!(
                "{shown} has the data of a node, but the settings file is missing: restore it, \
                 or move the content of the directory aside to create a new node"
            ),
        ),
        Err(error) => fail("data", error.to_string()),
    };
    let mut checks = vec![result];
    checks.extend(data_folder::check_disk(existing));
    checks
}

fn check_clock(is_unset: bool) -> CheckResult {
    if is_unset {
        fail(
            "clock",
            "the clock is years behind: set it, for example with NTP; `hivemind init` needs the correct time",
        )
    } else {
        ok("clock", "the clock is later than the build of this program")
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::super::CheckStatus;
    use super::*;

    #[test]
    fn a_missing_data_folder_is_checked_at_its_nearest_existing_parent() {
        let results = |folder: &Path| {
            check_data_folder(folder)
                .into_iter()
                .map(|result| (result.check.into_owned(), result.status))
                .collect::<Vec<_>>()
        };
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("var/lib/hivemind");
        let missing = check_data_folder(&folder);
        assert!(
            missing[0].status == CheckStatus::Ok
                && missing[0]
                    .message
                    .contains(&parent.path().display().to_string()),
            "{missing:?}"
        );
        assert_eq!(
            missing
                .iter()
                .map(|result| result.check.as_ref())
                .collect::<Vec<_>>(),
            ["data", "space", "disk"]
        );
        assert_eq!(
            fs::read_dir(parent.path()).unwrap().count(),
            0,
            "the check leaves no files"
        );

        fs::create_dir_all(&folder).unwrap();
        assert_eq!(
            results(&folder)[0],
            ("data".to_owned(), CheckStatus::Ok),
            "an empty folder, as the package creates it"
        );
        fs::write(folder.join("format"), "hivemind data folder, format 99\n").unwrap();
        assert_eq!(
            results(&folder)[0],
            ("data".to_owned(), CheckStatus::Fail),
            "data in an unknown format"
        );
        fs::write(parent.path().join("file"), "").unwrap();
        assert_eq!(
            results(&parent.path().join("file/hivemind")),
            [("data".to_owned(), CheckStatus::Fail)]
        );
    }

    #[test]
    fn an_unset_clock_fails() {
        assert_eq!(
            (check_clock(true).status, check_clock(false).status),
            (CheckStatus::Fail, CheckStatus::Ok)
        );
    }

    #[test]
    fn the_required_settings_are_valid() {
        assert!(NodeSettings::parse(REQUIRED_SETTINGS).is_ok());
    }
}
