//! `hivemind check`.

use hivemind_test_support::host::Host;

#[test]
fn without_settings_each_file_is_checked_as_its_own_host() {
    let host = Host::new();
    std::fs::write(host.path("web1.toml"), "addresses = [\"10.0.0.1\"]\n").unwrap();
    std::fs::write(host.path("web2.toml"), "adresses = [\"10.0.0.1\"]\n").unwrap();
    let file = |name: &str| host.path(name).display().to_string();
    assert_eq!(host.hivemind(&["check", &file("web1.toml")]).success(), "");
    let output = host.hivemind(&["check", &file("web1.toml"), &file("web2.toml")]);
    assert!(
        output.status == 1
            && output.stdout.contains("web2.toml:1:")
            && output.stdout.contains("`addresses`"),
        "{output:?}"
    );
}

#[test]
fn the_files_of_a_node_are_checked_together_with_its_zones() {
    let host = Host::new();
    std::fs::create_dir(host.path("hosts.d")).unwrap();
    let service = "[[service]]\nname = \"web\"\nport = 80\n";
    for (file, text) in [
        ("a.toml", service.to_owned()),
        ("b.toml", format!("name = \"eu2\"\n{service}")),
    ] {
        std::fs::write(host.path("hosts.d").join(file), text).unwrap();
    }
    let folder = host.path("hosts.d").display().to_string();
    let has_duplicate = |stdout: &str| {
        stdout.lines().count() == 1
            && stdout.starts_with(&format!("{folder}/b.toml:2: service[0]: "))
            && stdout.contains("a.toml:1")
    };
    assert_eq!(
        host.hivemind(&["check", &folder]).success(),
        "",
        "two hosts without settings"
    );
    let output = host.hivemind(&["check", "--host", "eu2", &folder]);
    assert!(
        output.status == 1 && has_duplicate(&output.stdout),
        "{output:?}"
    );
    host.write_settings(
        "name = \"eu2\"\nlisten = \"127.0.0.1:1\"\n[roles.host]\nzones = [\"a.test.\"]\n",
    );
    let output = host.hivemind(&["check", &folder]);
    assert!(
        output.status == 1 && has_duplicate(&output.stdout),
        "{output:?}"
    );
    assert_eq!(host.hivemind(&["check", "--each", &folder]).success(), "");

    std::fs::write(
        host.path("hosts.d/a.toml"),
        "[[dns]]\nname = \"x.a.test\"\ntype = \"A\"\ndata = \"10.0.0.1\"\n",
    )
    .unwrap();
    assert_eq!(
        host.hivemind(&["check", &folder]).success(),
        "",
        "the settings allow the zone"
    );
    let output = host.hivemind(&["check", "--host", "eu2", &folder]);
    assert!(
        output.status == 1 && output.stdout.contains("x.a.test"),
        "the default zones do not: {output:?}"
    );
    let output = host.hivemind(&[
        "--json", "check", "--host", "eu3", "--zone", "a.test", &folder,
    ]);
    assert!(
        output.status == 1
            && output.stdout.contains("\"host\":\"eu3\"")
            && output.stdout.contains("`eu2`"),
        "{output:?}"
    );
    host.write_settings("name = 1");
    let output = host.hivemind(&["check", &folder]);
    assert!(
        output.status == 2 && output.stderr.contains("--each"),
        "{output:?}"
    );
    let output = host.hivemind(&["check", "--each", &folder]);
    assert!(
        output.status == 1 && output.stdout.contains("x.a.test"),
        "without the settings, only the default zone is allowed: {output:?}"
    );
}

#[test]
fn an_address_of_another_machine_is_a_warning() {
    let host = Host::new();
    std::fs::create_dir(host.path("hosts.d")).unwrap();
    std::fs::write(
        host.path("hosts.d/a.toml"),
        "addresses = [\"10.255.255.77\"]\n",
    )
    .unwrap();
    let folder = host.path("hosts.d").display().to_string();
    for (advertised, has_warning) in [("10.255.255.78", true), ("10.255.255.77", false)] {
        host.write_settings(&format!(
            "name = \"eu1\"\naddresses = [\"{advertised}:6550\"]\n[roles.host]\n"
        ));
        let output = host.hivemind(&["check", &folder]);
        assert!(
            output.status == 0 && output.stderr.contains("warning: ") == has_warning,
            "{output:?}"
        );
    }
}

#[test]
fn a_service_that_is_also_registered_is_an_error() {
    let host = Host::new();
    std::fs::create_dir_all(host.path("hosts.d")).unwrap();
    std::fs::create_dir_all(host.data_dir()).unwrap();
    let service = "[[service]]\nname = \"web\"\nport = 80\n";
    std::fs::write(host.path("hosts.d/a.toml"), service).unwrap();
    std::fs::write(format!("{}/host-services.toml", host.data_dir()), service).unwrap();
    host.write_settings(&format!(
        "name = \"eu1\"\ndata_dir = \"{}\"\nlisten = \"127.0.0.1:1\"\n[roles.host]\n",
        host.data_dir()
    ));
    let output = host.hivemind(&["check", &host.path("hosts.d").display().to_string()]);
    assert!(
        output.status == 1 && output.stdout.contains("/a.toml:1: service[0]: "),
        "{output:?}"
    );
    assert!(
        output.stdout.contains("hivemind service delete web:80"),
        "{output:?}"
    );
}
