//! Lists what an application that embeds a node finds in the documentation of `hivemind-node`, so
//! that nothing is added there by accident.

use std::collections::BTreeSet;

use super::imports::paths_in_tree;
use super::rust_source::{without_comments, words};
use super::tracked_files::{File, tracked_files};

/// The names at the root of the crate.
const ROOT: &str = "
    AppliedEvent Apply ApplyStatus Condition DEFAULT_PORT DEFAULT_RESTART_GRACE Error Event Feed FeedItem HaltReason HostSection
    InstalledRole IntoSections JoinError JoinToken LeaveReason MemberInfo MembershipError Node NodeBuilder NodeHandle NodeId
    NodeName NodePublishError NodeStartError NodeStatus Phase Position Publisher ReadError RegionName RegionNameError Role RoleContext RoleReport RoleSpec
    RoleStatus Section SectionError SectionKind Seed SeedError Seq Service ServiceInstance ServiceSection Services Settings Status
    Location OtherSiteError SiteName SiteNameError
    CredentialId CredentialSecret Grant Grants JoinTokenRequest Label NewCredential NodePermissions Right RolePermissions SecretCreationError
    Replicated StateMachine StateMachineError http
    CommandContext StateMachineVersion StateWatch Timestamp
    Availability Check CheckStatus ConfigFile InstallError Installed Metric MetricsReader ProblemReporter ProblemSources PublishSectionsError
    RoleDescriptor RoleEvent RoleHandle RoleRequests RoleSettings ServeError ServiceInstances Setting SettingError SettingValue Supervisor
    StopReason Timing TokenError TokenFileError TransportStats Validity View ViewChanges client runs testing
";

/// The names in its module `testing`.
const TESTING: &str = "MAX_NODES TestCluster TestClusterError TestClusterOptions Views";

/// Returns the documented public names of a module: everything except hidden items and those of the
/// daemon and the CLI.
fn public_names(file: &File) -> BTreeSet<String> {
    let code = without_comments(file);
    let mut names = BTreeSet::new();
    for (at, _) in code.match_indices("\npub ") {
        let before = &code[..=at];
        let item = &code[at + "\npub ".len()..];
        let line = before.lines().count();
        // Literals are blank in `code`, so the attributes are read from the file.
        let attributes: Vec<&str> = file.text.lines().take(line).collect();
        let mut attributes = attributes
            .into_iter()
            .rev()
            .take_while(|line| line.starts_with("#[") || line.starts_with("///"));
        if attributes.any(|line| matches!(line, "#[doc(hidden)]" | "#[cfg(feature = \"cli\")]")) {
            continue;
        }
        match item.strip_prefix("use ") {
            Some(tree) => names.extend(
                paths_in_tree(tree)
                    .into_iter()
                    .filter_map(|path| path.last().cloned()),
            ),
            None => names.extend(
                words(
                    item.split(['(', '<', ';', '{', ':', '='])
                        .next()
                        .unwrap_or(item),
                )
                .last()
                .map(ToOwned::to_owned),
            ),
        }
    }
    names
}

#[test]
fn names_that_are_hidden_or_of_the_daemon_do_not_count() {
    let text = "//! x\n\n#[doc(hidden)]\npub mod a;\nmod b;\npub mod c;\n#[cfg(feature = \"cli\")]\npub use b::D;\n#[doc(inline)]\npub use e::{\n    f::{G, H},\n    I,\n};\n/// pub use J;\n#[derive(Debug)]\npub struct K<T>(T);\npub const L: u16 = 1;\npub type M = K<u8>;\n    pub fn n() {}\n";
    assert_eq!(
        public_names(&File::new("x/src/lib.rs", text))
            .into_iter()
            .collect::<Vec<_>>(),
        ["G", "H", "I", "K", "L", "M", "c"]
    );
}

#[test]
fn the_library_exports_only_what_this_file_lists() {
    let files = tracked_files();
    for (path, listed) in [
        ("hivemind-node/src/lib.rs", ROOT),
        ("hivemind-node/runtime/src/testing/mod.rs", TESTING),
    ] {
        let file = files
            .iter()
            .find(|file| file.path == path)
            .expect("the crate has this module");
        let found = public_names(file);
        let listed = listed.split_whitespace().map(ToOwned::to_owned).collect();
        let added: Vec<_> = found.difference(&listed).collect();
        let missing: Vec<_> = listed.difference(&found).collect();
        assert!(
            added.is_empty() && missing.is_empty(),
            "{path}: {added:?} are not in the list of tests/tidy/public_names.rs, and {missing:?} no longer exist; hide what programs \
             that embed a node do not need, or change the list"
        );
    }
}
