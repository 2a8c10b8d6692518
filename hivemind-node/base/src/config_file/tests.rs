//! Tests with real files and commands.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::time::Duration;

use tempfile::TempDir;

use super::*;
use crate::config_file::config_files::REJECTION_TIME;

/// A configuration file. The command `reload` copies it to `loaded`, and fails if it contains
/// `bad`.
struct Program {
    folder: TempDir,
}

impl Program {
    fn new() -> Self {
        Program {
            folder: tempfile::tempdir().unwrap(),
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn read(&self, name: &str) -> Option<String> {
        fs::read_to_string(self.path(name)).ok()
    }

    fn reload(&self) -> String {
        let folder = self.folder.path().display();
        format!(
            "echo run >> {folder}/runs; if grep bad $HIVEMIND_FILE; then exit 3; fi; cp $HIVEMIND_FILE {folder}/loaded"
        )
    }

    fn config(&self) -> ConfigFile {
        ConfigFile::new(self.path("app.conf")).reload(self.reload())
    }

    fn runs(&self) -> usize {
        self.read("runs").unwrap_or_default().lines().count()
    }

    fn files(&self) -> Vec<String> {
        let mut names: Vec<String> = fs::read_dir(self.folder.path())
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        names
    }
}

#[tokio::test]
async fn the_program_loads_each_new_content_once() {
    let program = Program::new();
    let mut config = program.config();
    for (content, installed) in [
        ("1", Installed::Changed),
        ("1", Installed::Unchanged),
        ("2", Installed::Changed),
    ] {
        assert_eq!(config.install(content).await.unwrap(), installed);
        assert_eq!(program.read("loaded").as_deref(), Some(content));
    }
    assert_eq!(program.runs(), 2);
    assert_eq!(program.files(), ["app.conf", "loaded", "runs"]);
}

#[tokio::test]
async fn a_link_to_itself_is_an_error() {
    let program = Program::new();
    std::os::unix::fs::symlink("loop", program.path("loop")).unwrap();
    assert!(matches!(
        ConfigFile::new(program.path("loop")).install("2").await,
        Err(InstallError::File { .. })
    ));
}

#[tokio::test]
async fn a_replaced_file_keeps_its_mode_and_its_link() {
    let program = Program::new();
    let real = program.path("real.conf");
    fs::write(&real, "old").unwrap();
    fs::set_permissions(&real, Permissions::from_mode(0o640)).unwrap();
    std::os::unix::fs::symlink(&real, program.path("app.conf")).unwrap();
    program.config().install("new").await.unwrap();
    let metadata = fs::metadata(&real).unwrap();
    assert_eq!(metadata.mode() & 0o7777, 0o640);
    assert_eq!(program.read("real.conf").as_deref(), Some("new"));
    assert!(program.path("app.conf").is_symlink());
}

#[tokio::test]
async fn a_content_that_fails_the_check_is_never_installed() {
    let program = Program::new();
    let mut config = program.config().check("! grep -n wrong $HIVEMIND_FILE");
    config.install("good").await.unwrap();
    let error = config.install("wrong").await.unwrap_err();
    assert!(
        matches!(&error, InstallError::Check { error, .. } if error.reason.contains("1:wrong")),
        "{error}"
    );
    assert_eq!(
        (program.read("app.conf").as_deref(), program.runs()),
        (Some("good"), 1)
    );
    assert_eq!(program.files(), ["app.conf", "loaded", "runs"]);
}

#[tokio::test(start_paused = true)]
async fn a_content_that_the_program_rejects_is_replaced_by_the_last_good_one() {
    let program = Program::new();
    let mut config = program.config();
    config.install("good").await.unwrap();
    for _ in 0..3 {
        let error = config.install("bad").await.unwrap_err();
        assert!(
            matches!(&error, InstallError::Rejected { error, .. } if error.reason.contains("exit status: 3")),
            "{error}"
        );
        assert_eq!(program.read("app.conf").as_deref(), Some("good"));
    }
    assert_eq!(
        program.runs(),
        3,
        "the good content, the bad one, and the good one again"
    );
    tokio::time::advance(REJECTION_TIME).await;
    config.install("bad").await.unwrap_err();
    assert_eq!(program.runs(), 5, "it is tried again");
    config.install("better").await.unwrap();
    assert_eq!(program.read("loaded").as_deref(), Some("better"));
}

#[tokio::test]
async fn the_first_content_stays_if_it_passed_the_check_and_the_program_does_not_run_yet() {
    let program = Program::new();
    let started = program.path("started").display().to_string();
    let mut config = program
        .config()
        .check("true")
        .reload(format!("test -e {started} && ({})", program.reload()));
    assert!(matches!(
        config.install("1").await,
        Err(InstallError::Reload { .. })
    ));
    assert_eq!(program.read("app.conf").as_deref(), Some("1"));
    assert!(matches!(
        config.install("1").await,
        Err(InstallError::Reload { .. })
    ));
    fs::write(&started, "").unwrap();
    assert_eq!(config.install("1").await.unwrap(), Installed::Changed);
    assert_eq!(program.read("loaded").as_deref(), Some("1"));
}

#[tokio::test]
async fn the_first_content_is_removed_if_the_program_rejects_it() {
    let program = Program::new();
    // Like nginx, the program runs without the file.
    let mut config = program.config().reload(format!(
        "test ! -e $HIVEMIND_FILE || ({})",
        program.reload()
    ));
    for _ in 0..2 {
        let error = config.install("bad").await.unwrap_err();
        assert!(
            matches!(&error, InstallError::Rejected { error, .. } if error.reason.contains("exit status: 3")),
            "{error}"
        );
        assert_eq!(program.files(), ["runs"]);
    }
    assert_eq!(program.runs(), 1);
    assert_eq!(config.install("good").await.unwrap(), Installed::Changed);
    assert_eq!(
        (program.read("app.conf"), program.read("loaded")),
        (Some("good".to_owned()), Some("good".to_owned()))
    );
    // A program that does not run at all.
    let mut config = ConfigFile::new(program.path("other.conf")).reload("exit 1");
    assert!(matches!(
        config.install("1").await,
        Err(InstallError::Reload { .. })
    ));
    assert_eq!(program.files(), ["app.conf", "loaded", "runs"]);
    // An operator has prepared the file with its mode and owner.
    std::fs::write(program.path("other.conf"), "").unwrap();
    assert!(config.install("2").await.is_err());
    assert_eq!(program.read("other.conf").as_deref(), Some(""));
}

#[tokio::test]
async fn the_last_good_content_is_loaded_again_as_soon_as_that_works() {
    let program = Program::new();
    let started = program.path("started").display().to_string();
    fs::write(&started, "").unwrap();
    let mut config = program
        .config()
        .reload(format!("test -e {started} && ({})", program.reload()));
    config.install("1").await.unwrap();
    fs::remove_file(&started).unwrap();
    for content in ["2", "1"] {
        assert!(matches!(
            config.install(content).await,
            Err(InstallError::Reload { .. })
        ));
        assert_eq!(program.read("app.conf").as_deref(), Some("1"));
    }
    fs::write(&started, "").unwrap();
    assert_eq!(config.install("1").await.unwrap(), Installed::Changed);
    assert_eq!(config.install("1").await.unwrap(), Installed::Unchanged);
}

#[tokio::test]
async fn an_interrupted_installation_is_completed() {
    let program = Program::new();
    program.config().install("1").await.unwrap();
    // The process ends between the replacement and the reload.
    fs::rename(
        program.path("app.conf"),
        program.path(".app.conf.last-good"),
    )
    .unwrap();
    fs::write(program.path("app.conf"), "2").unwrap();
    assert_eq!(
        program.config().install("2").await.unwrap(),
        Installed::Changed
    );
    assert_eq!(program.read("loaded").as_deref(), Some("2"));
    assert_eq!(
        program.config().install("2").await.unwrap(),
        Installed::Unchanged
    );
}

#[tokio::test]
async fn a_missing_folder_is_an_error() {
    let program = Program::new();
    let error = ConfigFile::new(program.path("missing/app.conf"))
        .install("1")
        .await
        .unwrap_err();
    assert!(matches!(error, InstallError::File { .. }), "{error}");
}

#[test]
fn a_command_that_hangs_is_killed_with_its_children() {
    let program = Program::new();
    let pid = program.path("pid").display().to_string();
    let hanging = ShellCommand::from(format!("sleep 1000 & echo $! > {pid}; echo waiting; wait"))
        .time_limit(Duration::from_millis(300));
    let error = hanging.run(&[], None).unwrap_err();
    assert!(error.reason.contains("was killed: waiting"), "{error}");
    let child = program.read("pid").unwrap();
    let status = || fs::read_to_string(format!("/proc/{}/stat", child.trim())).unwrap_or_default();
    // The kernel ends it soon. It may stay a zombie.
    let has_ended = || {
        std::thread::park_timeout(Duration::from_millis(10));
        status().is_empty() || status().contains(") Z")
    };
    assert!((0..1_000).any(|_| has_ended()), "{}", status());
}

#[test]
fn a_command_gets_its_input_and_may_ignore_it() {
    let program = Program::new();
    let copy = ShellCommand::from(format!("cat > {}", program.path("copy").display()));
    let input = vec![b'x'; 1_000_000];
    copy.run(&[], Some(input.clone())).unwrap();
    assert_eq!(fs::read(program.path("copy")).unwrap(), input);
    ShellCommand::from("true").run(&[], Some(input)).unwrap();
}

#[test]
fn a_command_may_start_a_daemon_and_print_without_limit() {
    ShellCommand::from("sleep 2 &").run(&[], None).unwrap();
    let error =
        ShellCommand::from("head -c 3000000 /dev/zero | tr '\\0' x; echo; echo last; exit 1")
            .run(&[], None)
            .unwrap_err();
    assert!(
        error.reason.ends_with("; last") && error.reason.len() < 2_000,
        "{}",
        error.reason.len()
    );
}
