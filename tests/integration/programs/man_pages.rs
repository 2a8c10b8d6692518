//! `hivemind man` and `hivemind completions`.

use hivemind_test_support::host::Host;

#[test]
fn every_subcommand_has_a_manual_page_and_completions() {
    let host = Host::new();
    let folder = host.path("man");
    host.hivemind(&["man", "--dir", &folder.display().to_string()])
        .success();
    for page in [
        "man1/hivemind.1",
        "man1/hivemind-reload.1",
        "man1/hivemind-voters-add.1",
        "man1/hivemind-leader-transfer.1",
        "man1/hivemind-history.1",
        "man8/hivemind-node.8",
    ] {
        let text = std::fs::read_to_string(folder.join(page))
            .unwrap_or_else(|error| panic!("{page}: {error}"));
        assert!(text.contains(".TH hivemind"), "{page}: {text}");
    }
    assert!(
        !host
            .hivemind(&["help", "--all"])
            .success()
            .contains("\n  man "),
        "the help hides what only packages need"
    );
    for shell in ["bash", "zsh", "fish"] {
        let script = host.hivemind(&["completions", shell]).success();
        assert!(
            ["doctor", "history", "transfer"]
                .iter()
                .all(|command| script.contains(command)),
            "{shell}"
        );
    }
}
