//! The inline commands and the Go program of the guides about data. `tests/system/guides` runs
//! their `console` blocks.

use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::host::{Host, free_port};
use hivemind_test_support::time_limit::{TimedChild as _, TimedCommand as _};

/// The data that the examples of keys and streams need.
const AFTER_THE_GUIDE: &str = "
hivemind kv set settings/colour blue
hivemind kv set settings/size 1
hivemind kv set settings/size 2
hivemind stream create orders
hivemind credential create shop --grant 'write global/orders' --grant 'write global/kv' > credential
";
/// The same for the registry.
const REGISTERED: &str = "hivemind srv set dm host1 http=http://localhost:5432/";

/// The first inline code of a page that begins with `start`, which may include the closing
/// backquote.
fn inline_command<'a>(page: &'a str, start: &str) -> &'a str {
    let Some(index) = page.find(&format!("`{start}")) else {
        panic!("the page lacks `{start}`");
    };
    page[index + 1..].split('`').next().unwrap()
}

/// Runs the examples in their order, in one directory.
#[test]
fn the_examples_of_records_work_as_printed() {
    let host = Host::new();
    let at = format!("127.0.0.1:{}", free_port());
    host.init_with_http(&at).success();
    let _daemon = host.start_daemon();
    let program = host.path("bin/hivemind");
    std::fs::create_dir(host.path("bin")).unwrap();
    let config = host.path("node.toml").display().to_string();
    std::fs::write(
        &program,
        format!(
            "#!/bin/sh\nexec {} --config {config} \"$@\"\n",
            env!("CARGO_BIN_EXE_hivemind")
        ),
    )
    .unwrap();
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();

    let manual = include_str!("../../../docs/guides/keys-and-streams.md");
    let http_manual = include_str!("../../../docs/guides/http-api.md");
    let blocks = |language: &str| {
        let start = format!("```{language}\n");
        let blocks = http_manual
            .split(&start)
            .skip(1)
            .filter_map(|rest| rest.split("```").next());
        blocks
            .map(|block| block.replace("127.0.0.1:6553", &at))
            .collect::<Vec<_>>()
    };
    let run = |program: &str, arguments: &[&str]| {
        let mut command = Command::new(program);
        let path = format!(
            "{}:{}",
            host.path("bin").display(),
            std::env::var("PATH").unwrap()
        );
        command
            .args(arguments)
            .current_dir(host.path("."))
            .env("PATH", path)
            .stdin(Stdio::null());
        command
    };
    // Another region needs more hosts: see `regions.rs`.
    let scripts = [
        "hivemind kv history",
        "hivemind kv rollback",
        "hivemind kv purge",
        "hivemind kv export",
        "hivemind kv delete --prefix settings/ --dry-run",
        "hivemind kv delete --prefix settings/ --yes",
        "hivemind kv import",
        "hivemind token create --grant",
        "hivemind credential set",
    ]
    .map(|start| inline_command(manual, start));
    let run_script = |script: &str| {
        CommandOutput::new(&run("sh", &["-ec", script]).timed_output().unwrap()).success()
    };
    // The last one revokes a grant that the programs need.
    let (last, scripts) = scripts.split_last().unwrap();
    run_script(AFTER_THE_GUIDE);
    for script in scripts {
        run_script(script);
    }
    // These examples do not end by themselves.
    let first_line_with = |text: &str, mut command: Command| {
        let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
        let line = BufReader::new(child.timed_stdout())
            .lines()
            .map(Result::unwrap)
            .find(|line| line.contains(text));
        let _ = child.kill();
        let _ = child.wait();
        line.unwrap()
    };
    let variables =
        format!("auth=\"Authorization: Bearer $(cat credential)\" api=http://{at}/api/v1");
    let events = format!(
        "{variables}\nexec {}",
        inline_command(http_manual, "curl -N")
    );
    assert!(first_line_with("settings/colour", run("sh", &["-ec", &events])).contains("blue"));
    std::fs::write(host.path("colour.go"), &blocks("go")[0]).unwrap();
    let built = run("go", &["build", "colour.go"])
        .env(
            "GOCACHE",
            Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/go-cache"),
        )
        .env("CGO_ENABLED", "0")
        .timed_output();
    CommandOutput::new(&built.expect("./test full installs Go")).success();
    assert_eq!(
        first_line_with("", run(host.path("colour").to_str().unwrap(), &[])),
        "the colour is blue"
    );
    run_script(last);
}

/// Runs the examples in their order.
#[test]
fn the_examples_of_the_registry_work_as_printed() {
    let host = Host::new();
    let at = format!("127.0.0.1:{}", free_port());
    host.init_with_http(&at).success();
    host.edit_settings("# anonymous = \"read\"", "anonymous = \"write\"");
    let _daemon = host.start_daemon();
    let in_region = Host::new();
    in_region
        .join(
            &["--regions", "eu", &host.create_token(&["--regions", "eu"])],
            "db1",
        )
        .success();
    let _region_daemon = in_region.start_daemon();
    host.hivemind(&["region", "create", "eu", "--voters", "1"])
        .success();
    host.poll(&["region", "show", "eu"], |region: &serde_json::Value| {
        region["ready"] == true
    });
    std::fs::create_dir(host.path("bin")).unwrap();
    let program = host.path("bin/hivemind");
    let config = host.path("node.toml").display().to_string();
    let mut file = std::fs::File::create(&program).unwrap();
    write!(
        file,
        "#!/bin/sh\nexec {} --config {config} \"$@\"\n",
        env!("CARGO_BIN_EXE_hivemind")
    )
    .unwrap();
    drop(file);
    std::fs::set_permissions(&program, std::fs::Permissions::from_mode(0o755)).unwrap();
    let manual = include_str!("../../../docs/guides/registry.md");
    let scripts = [
        "curl 'http",
        "hivemind hook create",
        "hivemind hook list",
        "curl -X PUT",
        "hivemind lock backup",
        "curl -X POST",
        "hivemind lock pump",
        "hivemind app set",
        "hivemind app list",
        "hivemind srv set",
        "hivemind srv list",
    ]
    .map(|start| inline_command(manual, start));
    let mut output = String::new();
    for script in [REGISTERED].into_iter().chain(scripts) {
        let path = format!(
            "{}:{}",
            host.path("bin").display(),
            std::env::var("PATH").unwrap()
        );
        let script = script
            .replace("localhost:6553", &at)
            .replace("curl ", "curl -sf ")
            .replace("wait=1m", "wait=1ms");
        let run = Command::new("sh")
            .args(["-ec", &script])
            .current_dir(host.path("."))
            .env("PATH", path)
            .timed_output()
            .unwrap();
        output += &CommandOutput::new(&run).success();
    }
    assert!(output.contains("\"updated_at\""), "{output}");
}
