//! The systemd unit file.

use crate::sandbox::Sandbox;

/// The units of services, and the maximum exposure level of `systemd-analyze security`, in tenths:
/// 0 is fully sandboxed, 100 is not sandboxed. `hivemind-nginx` runs as root.
const SERVICES: [(&str, &str); 3] = [
    ("hivemind.service", "15"),
    ("hivemind-backup.service", "15"),
    ("hivemind-nginx.service", "40"),
];

#[test]
fn the_units_are_valid_and_well_sandboxed() {
    let sandbox = Sandbox::with_package();
    for (unit, max_exposure) in SERVICES {
        let unit = format!("/usr/lib/systemd/system/{unit}");
        let output = sandbox.run(&format!(
            "systemd-analyze verify --man=no --recursive-errors=no {unit}"
        ));
        assert!(output.status == 0 && output.stderr.is_empty(), "{output:?}");
        let output = sandbox.run(&format!(
            "systemd-analyze security --offline=yes --threshold={max_exposure} {unit}"
        ));
        assert_eq!(output.status, 0, "{output:?}");
    }
}
