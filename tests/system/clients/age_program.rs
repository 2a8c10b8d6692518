//! Encrypted backups with the program `age`.

use std::process::Command;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::Host;
use hivemind_test_support::time_limit::TimedCommand as _;

const SCRIPT: &str = r#"
hivemind() { "$TOOL" --config node.toml "$@"; }
has_key() { hivemind backup verify --json "$@" | jq -e '.streams[] | select(.name == "kv") | .records == 1'; }
# age reads passphrases only from a terminal.
typing() { cat passphrase passphrase | script -qec "$*" /dev/null; }
hivemind kv set colour blue
age-keygen -o key
echo 'a long passphrase' > passphrase

hivemind backup --recipient "$(age-keygen -y key)" ours
age --decrypt -i key ours | tee plain | has_key /dev/stdin
hivemind backup --age-passphrase-file passphrase ours-with-passphrase
typing age --decrypt -o opened ours-with-passphrase
has_key opened

age --encrypt -i key -o theirs plain
has_key theirs --identity-file <(cat key)
age --encrypt -i key --armor -o armored plain
typing age --passphrase --armor -o locked-key key
has_key armored --identity-file locked-key --age-passphrase-file passphrase
"#;

#[test]
fn age_decrypts_a_backup_and_what_it_encrypts_opens() {
    let (host, _daemon) = Host::first_voter();
    let mut shell = Command::new("bash");
    shell
        .args(["-ex", "-o", "pipefail", "-c", SCRIPT])
        .current_dir(host.path(""))
        .env("TOOL", env!("CARGO_BIN_EXE_hivemind"));
    CommandOutput::new(&shell.timed_output().unwrap()).success();
}
