use std::path::Path;
use std::time::Duration;

use hivemind_api::Anonymous;
use hivemind_core::role::{RoleSettings, SettingValue};

use super::*;

fn parse_errors(text: &str) -> Vec<InvalidSetting> {
    NodeSettings::parse(text).expect_err("these settings are invalid")
}

/// The line and the path of each invalid setting.
fn invalid_keys(text: &str) -> Vec<(usize, String)> {
    parse_errors(text)
        .into_iter()
        .map(|error| (error.line, error.key))
        .collect()
}

#[test]
fn only_a_name_and_an_address_are_required() {
    let settings = NodeSettings::parse("name = \"eu1\"\nlisten = \"192.0.2.1\"\n").unwrap();
    assert_eq!(
        (settings.name.as_str(), settings.listen.to_string().as_str()),
        ("eu1", "192.0.2.1:6550")
    );
    assert_eq!(
        settings.http.socket,
        Path::new("/var/lib/hivemind/hivemind.sock")
    );
    assert_eq!(settings.restart_grace, Duration::from_secs(60));
    assert!(settings.roles.is_empty() && !settings.voter);
}

#[test]
fn a_host_behind_nat_needs_no_address_and_cannot_vote() {
    let base = "name = \"ship1\"\nbehind_nat = true\n";
    assert!(NodeSettings::parse(base).unwrap().behind_nat);
    for (line, key) in [("voter = true", "voter"), ("regions = [\"eu\"]", "regions")] {
        assert_eq!(
            invalid_keys(&format!("{base}{line}\n")),
            [(3, key.to_owned())]
        );
    }
}

#[test]
fn a_host_of_a_ship_can_take_part_in_a_region_but_cannot_vote() {
    let base = "name = \"ship1\"\nbehind_nat = true\nregions = [\"aurora\"]\n";
    assert!(NodeSettings::parse(&format!("{base}site = \"aurora\"\n")).is_ok());
    assert_eq!(
        invalid_keys(&format!("{base}site = \"aurora\"\nvoter = true\n")),
        [(5, "voter".to_owned())]
    );
    assert_eq!(
        invalid_keys(&format!("{base}site = \"MS Aurora\"\n")),
        [(4, "site".to_owned())]
    );
}

#[test]
fn an_unknown_setting_is_an_error_that_suggests_the_nearest_one() {
    let errors = parse_errors(
        "name = \"eu1\"\nlisten = \"127.0.0.1\"\nvotre = true\n\n[http]\nannonymous = \"read\"\n[rolls.host]\n",
    );
    assert_eq!(errors.len(), 3, "{errors:?}");
    for (error, (line, key, suggestion)) in errors.iter().zip([
        (3, "votre", "`voter`"),
        (6, "http.annonymous", "`anonymous`"),
        (7, "rolls", "`roles`"),
    ]) {
        assert_eq!((error.line, error.key.as_str()), (line, key));
        assert!(error.problem.contains(suggestion), "{error}");
    }
}

#[test]
fn an_invalid_value_is_reported_at_its_line() {
    let base = "name = \"eu1\"\nlisten = \"127.0.0.1\"\n";
    for (line, key) in [
        ("restart_grace = \"60\"", "restart_grace"),
        ("restart_grace = 60", "restart_grace"),
        ("restart_grace = \"2 h\"", "restart_grace"),
        ("voter = \"yes\"", "voter"),
        ("addresses = [\"example.org\"]", "addresses"),
        ("seeds = [\"eu 1\"]", "seeds"),
        ("seeds = [\"eu1.example.org:0\"]", "seeds"),
        ("seeds = [6550]", "seeds"),
        ("http = 1", "http"),
        (
            "http.allowed_hosts = [\"node1.example:80\"]",
            "http.allowed_hosts",
        ),
        ("http.anonymous = \"admin\"", "http.anonymous"),
        ("roles.host.zones = []", "roles.host.zones"),
        ("roles.observer = 1", "roles.observer"),
        (
            "roles.dns_processor.listen = []",
            "roles.dns_processor.listen",
        ),
        ("log.level = \"loud\"", "log.level"),
    ] {
        assert_eq!(
            invalid_keys(&format!("{base}{line}\n")),
            [(3, key.to_owned())],
            "{line}"
        );
    }
    assert!(invalid_keys("listen = \"127.0.0.1\"").contains(&(1, "name".to_owned())));
    assert_eq!(
        invalid_keys("name = \"eu1\""),
        [(1, "addresses".to_owned())],
        "the default of `listen` is a wildcard address"
    );
    assert_eq!(
        invalid_keys("name = \"eu1\"\nlisten = "),
        [(2, String::new())],
        "not TOML"
    );
}

#[test]
fn seeds_are_addresses_or_names_with_an_optional_port() {
    let seeds =
        "seeds = [\"192.0.2.1\", \"eu1.example.org\", \"eu2.example.org:7\", \"[2001:db8::1]:7\"]";
    let settings = NodeSettings::parse(&format!(
        "name = \"eu1\"\nlisten = \"127.0.0.1\"\n{seeds}\n"
    ))
    .unwrap();
    let seeds: Vec<String> = settings.seeds.iter().map(ToString::to_string).collect();
    assert_eq!(
        seeds,
        [
            "192.0.2.1:6550",
            "eu1.example.org:6550",
            "eu2.example.org:7",
            "[2001:db8::1]:7"
        ]
    );
}

#[test]
fn a_generated_settings_file_parses_and_its_defaults_are_valid() {
    let given = |path: &'static str, value: &str| (path, value.to_owned());
    let text = settings_template(&[given("name", "\"eu1\""), given("listen", "\"127.0.0.1:7\"")]);
    let settings = NodeSettings::parse(&text).unwrap();
    assert_eq!(
        settings,
        NodeSettings::parse("name = \"eu1\"\nlisten = \"127.0.0.1:7\"").unwrap()
    );
    let with_roles = settings_template(&[
        given("name", "\"eu1\""),
        given("listen", "\"127.0.0.1:7\""),
        given("roles.host.folder", "\"/tmp/hosts\""),
        given("roles.observer", ""),
    ]);
    let roles = NodeSettings::parse(&with_roles).unwrap().roles;
    assert_eq!(roles.keys().collect::<Vec<_>>(), ["host", "observer"]);
    assert_eq!(
        roles["host"].get("folder", SettingValue::path).unwrap(),
        Path::new("/tmp/hosts")
    );
    let uncommented: String = text
        .lines()
        .map(|line| {
            line.strip_prefix("# ")
                .filter(|line| line.contains(" = ") || line.starts_with('['))
                .unwrap_or(line)
        })
        .map(|line| format!("{line}\n"))
        .collect();
    let uncommented = uncommented
        .replace("socket = \"\"\n", "")
        .replace("token_file = \"\"\n", "");
    assert!(NodeSettings::parse(&uncommented).is_ok(), "{uncommented}");
}

#[test]
fn changes_that_need_a_restart_and_those_that_need_a_new_join_are_told_apart() {
    let settings =
        NodeSettings::parse("name = \"eu1\"\nlisten = \"127.0.0.1:7\"\n[roles.host]\n").unwrap();
    let mut new = settings.clone();
    new.log.level = LogLevel::Debug;
    new.restart_grace = Duration::from_secs(1);
    assert!(settings.needs_restart(&new).is_empty());
    new.http.anonymous = Anonymous::None;
    new.roles.insert("host".to_owned(), RoleSettings::default());
    assert_eq!(settings.needs_restart(&new), ["[http]", "[roles.host]"]);
    new.voter = true;
    new.roles
        .insert("observer".to_owned(), RoleSettings::default());
    assert_eq!(
        settings.needs_restart(&new),
        ["voter", "[http]", "[roles.observer]", "[roles.host]"]
    );
}

#[test]
fn an_address_for_other_machines_keeps_the_access_over_loopback() {
    let base = "name = \"eu1\"\nlisten = \"127.0.0.1\"\n[http]\n";
    for listen in ["0.0.0.0:6553", "[::]", "192.0.2.1", "[::ffff:192.0.2.1]:1"] {
        let settings = NodeSettings::parse(&format!("{base}listen = \"{listen}\"\n")).unwrap();
        assert_eq!(settings.http.anonymous, Anonymous::Read, "{listen}");
    }
}

#[test]
fn plain_http_needs_named_addresses_that_are_free() {
    let base = "name = \"eu1\"\nlisten = \"127.0.0.1\"\n[http]\n";
    for invalid in [
        "plaintext = [\"0.0.0.0\"]",
        "plaintext = [\"127.0.0.1\"]",
        "plaintext = [\"web1\"]",
    ] {
        assert_eq!(
            invalid_keys(&format!("{base}{invalid}\n")).len(),
            1,
            "{invalid}"
        );
    }
    let wildcard =
        format!("{base}listen = \"0.0.0.0\"\nanonymous = \"none\"\nplaintext = [\"172.17.0.1\"]\n");
    assert!(NodeSettings::parse(&wildcard).is_ok());
    let settings = NodeSettings::parse(&format!(
        "{base}plaintext = [\"172.17.0.1\"]\nplaintext_anonymous = \"write\"\n"
    ))
    .unwrap();
    assert_eq!(
        (settings.http.plaintext, settings.http.plaintext_anonymous),
        (vec!["172.17.0.1:6553".parse().unwrap()], Anonymous::Write)
    );
}

/// The settings in these files of a temporary directory. The first one gets the data directory.
fn load_files(files: &[(&str, &str)]) -> Result<EffectiveSettings, String> {
    let folder = tempfile::tempdir().unwrap();
    ["conf.d", "data"]
        .iter()
        .for_each(|name| std::fs::create_dir(folder.path().join(name)).unwrap());
    for (number, (name, text)) in files.iter().enumerate() {
        let data_dir = if number == 0 {
            format!("data_dir = \"{}/data\"\n", folder.path().display())
        } else {
            String::new()
        };
        std::fs::write(folder.path().join(name), data_dir + text).unwrap();
    }
    let shorten = |text: &str| text.replace(&format!("{}/", folder.path().display()), "");
    let mut loaded = EffectiveSettings::load(&folder.path().join("node.toml"))
        .and_then(EffectiveSettings::complete);
    loaded
        .iter_mut()
        .flat_map(|loaded| &mut loaded.values)
        .for_each(|value| value.origin = shorten(&value.origin));
    loaded.map_err(|error| shorten(&error.to_string()))
}

#[test]
fn each_value_comes_from_the_first_source_that_has_it() {
    let loaded = load_files(&[
        (
            "node.toml",
            "addresses = [\"lo\", \"192.0.2.1:7\"]\nvoter = true\n[http]\nmax_rate = 5\n[log]\n[http]\nanonymous = \"none\"\n",
        ),
        (
            "conf.d/a.toml",
            "\u{feff}voter = true\r\nlabels = [\"edge\"]\r\n[roles.observer]\r\n",
        ),
        ("conf.d/.a.toml", "nonsense"),
        ("conf.d/a.toml.bak", "nonsense"),
        (
            "data/settings.toml",
            "labels = [\"old\"]\nregions = [\"eu\"]\n[roles.host]\n",
        ),
        ("data/found", "name web7\naddress in lo 127.0.0.9\n"),
    ])
    .unwrap();
    for (setting, value, origin) in [
        ("name", "\"web7\"", "data/found"),
        (
            "addresses",
            "[\"127.0.0.9:6550\", \"192.0.2.1:7\"]",
            "node.toml:2 and data/found",
        ),
        ("voter", "true", "node.toml:3"),
        ("labels", "[\"edge\"]", "conf.d/a.toml:2"),
        ("regions", "[\"eu\"]", "data/settings.toml:2"),
        ("http.anonymous", "\"none\"", "node.toml:8"),
        ("roles.observer", "{}", "conf.d/a.toml:3"),
        ("roles.host.zones", "[\"hive.\"]", "default"),
    ] {
        let found = loaded
            .values
            .iter()
            .find(|found| found.setting == setting)
            .unwrap();
        assert_eq!(
            (&*found.value, &*found.origin),
            (value, origin),
            "{setting}"
        );
    }
    assert_eq!(
        (
            loaded.settings.name.as_str(),
            loaded.settings.http.max_rate,
            loaded.settings.roles.len()
        ),
        ("web7", 5, 2)
    );
}

#[test]
fn an_error_names_its_file_and_line() {
    let main = (
        "node.toml",
        "name = \"a\"\nlisten = \"127.0.0.1\"\nlog.level = \"warn\"\n",
    );
    for (text, expected) in [
        (
            "\nlog.level = \"debug\"",
            "conf.d/a.toml:2: log.level: node.toml:4 has another value",
        ),
        ("votre = true", "conf.d/a.toml:1: votre: unknown setting"),
        ("\n\nvoter = 1", "conf.d/a.toml:3: voter: "),
        ("[http]\n[http]\nlisten = ", "conf.d/a.toml:3: invalid TOML"),
        (
            "addresses = [\"nosuch0\"]",
            "conf.d/a.toml:1: addresses: this machine has no address in `nosuch0`; it has 127.0.0.1 on lo",
        ),
    ] {
        let error = load_files(&[main, ("conf.d/a.toml", text)]).unwrap_err();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn every_setting_has_an_option_and_a_variable_of_its_own() {
    for path in schema::paths() {
        assert_eq!(
            format!("{path}=1").parse::<Assignment>().unwrap().path,
            path
        );
        let variable = format!("{VARIABLE_PREFIX}{}", path.replace('.', "_").to_uppercase());
        assert_eq!(
            Assignment::of_variable(&variable, "1").unwrap()[0].path,
            path
        );
    }
    assert_eq!(
        "labels=a,b=c".parse(),
        Ok(Assignment::list("labels", ["a", "b=c"]))
    );
    assert_eq!(
        "host.allow_exec=true".parse(),
        Ok(Assignment::new("roles.host.allow_exec", true))
    );
    assert!(
        "lables=a"
            .parse::<Assignment>()
            .unwrap_err()
            .contains("`labels`")
    );
    assert!(
        Assignment::of_variable("HIVEMIND_SET_VOTRE", "true")
            .unwrap_err()
            .contains("`HIVEMIND_SET_VOTER`")
    );
}
