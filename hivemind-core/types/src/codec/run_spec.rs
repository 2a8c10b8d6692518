//! The encoding of a [`RunSpec`], which has the fields of 0.1.2.
//!
//! Signatures, snapshots and messages contain these bytes without a length or a variant, so they
//! cannot get another field. The later fields are the first entries of the environment, under names
//! that no variable can have. So the signature covers them, and an older host or root service
//! refuses the command instead of running it without its drain or its file.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::ids::{Digest256, NodeName};
use crate::wire::rollout::{DEFAULT_WATCH_MS, is_release_name};
use crate::wire::run::{MethodName, Rollout, RunFile, RunSpec};

const ROLLOUT: &str = "@rollout";
const REPLACE: &str = "@replace";
const REBOOT: &str = "@reboot";
const WATCH: &str = "@watch";
const PER_INSTANCE: &str = "@per-instance";
const RELEASE: &str = "@release";
const FILE: &str = "@file";
const KEEP_OUTPUT: &str = "@keep-output";

#[derive(Serialize, Deserialize)]
#[serde(remote = "RunSpec", rename = "RunSpec")]
struct Layout {
    method: MethodName,
    domain: MethodName,
    arguments: Vec<String>,
    user: Option<String>,
    folder: Option<String>,
    environment: Vec<(String, String)>,
    timeout_ms: u64,
    max_output: u64,
    max_memory: Option<u64>,
    max_file_size: Option<u64>,
    max_processes: Option<u64>,
    expires_ms: u64,
    at_once: u32,
    stop_after: u32,
    retries: u8,
    #[serde(skip)]
    rollout: Option<Rollout>,
    #[serde(skip)]
    file: Option<RunFile>,
    #[serde(skip)]
    keeps_output: bool,
}

impl Serialize for RunSpec {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let rollout = self.rollout.as_ref();
        let replaces = rollout.is_some_and(|rollout| rollout.replaces);
        let is_per_instance = rollout.is_some_and(|rollout| rollout.is_per_instance);
        let later_fields = [
            (ROLLOUT, rollout.map(format_rollout)),
            (REPLACE, replaces.then(String::new)),
            (REBOOT, rollout.and_then(format_reboot)),
            (WATCH, rollout.and_then(format_watch)),
            (PER_INSTANCE, is_per_instance.then(String::new)),
            (RELEASE, rollout.and_then(|rollout| rollout.release.clone())),
            (FILE, self.file.as_ref().map(format_file)),
            (KEEP_OUTPUT, self.keeps_output.then(String::new)),
        ];
        let mut environment: Vec<_> = later_fields
            .into_iter()
            .filter_map(|(name, text)| Some((name.to_owned(), text?)))
            .collect();
        if environment.is_empty() {
            return Layout::serialize(self, to);
        }
        environment.extend_from_slice(&self.environment);
        Layout::serialize(
            &RunSpec {
                environment,
                ..self.clone()
            },
            to,
        )
    }
}

impl<'de> Deserialize<'de> for RunSpec {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let mut spec = Layout::deserialize(from)?;
        spec.rollout = take_field(&mut spec.environment, ROLLOUT, parse_rollout);
        if let Some(rollout) = &mut spec.rollout {
            rollout.replaces = take_flag(&mut spec.environment, REPLACE);
            if let Some(reboot) = take_field(&mut spec.environment, REBOOT, parse_reboot) {
                rollout.reboots = true;
                rollout.last_host = reboot.last_host;
            }
            let watch_ms = take_field(&mut spec.environment, WATCH, parse_watch);
            rollout.watch_ms = watch_ms.unwrap_or(DEFAULT_WATCH_MS);
            rollout.is_per_instance = take_flag(&mut spec.environment, PER_INSTANCE);
            rollout.release = take_field(&mut spec.environment, RELEASE, parse_release);
        }
        spec.file = take_field(&mut spec.environment, FILE, parse_file);
        spec.keeps_output = take_flag(&mut spec.environment, KEEP_OUTPUT);
        Ok(spec)
    }
}

/// Removes the first entry if it has this name. An entry that this version cannot read stays an
/// invalid variable.
fn take_field<T>(
    environment: &mut Vec<(String, String)>,
    name: &str,
    parse: fn(&str) -> Option<T>,
) -> Option<T> {
    let (_, text) = environment.first().filter(|(first, _)| first == name)?;
    let field = parse(text)?;
    environment.remove(0);
    Some(field)
}

fn take_flag(environment: &mut Vec<(String, String)>, name: &str) -> bool {
    take_field(environment, name, |text| text.is_empty().then_some(())).is_some()
}

fn format_reboot(rollout: &Rollout) -> Option<String> {
    let last_host = rollout.last_host.as_ref().map_or("", NodeName::as_str);
    rollout.reboots.then(|| last_host.to_owned())
}

fn parse_reboot(last_host: &str) -> Option<Rollout> {
    let mut reboot = Rollout::reboot();
    if !last_host.is_empty() {
        reboot.last_host = Some(NodeName::new(last_host).ok()?);
    }
    Some(reboot)
}

fn format_watch(rollout: &Rollout) -> Option<String> {
    (rollout.watch_ms != DEFAULT_WATCH_MS).then(|| rollout.watch_ms.to_string())
}

fn parse_watch(text: &str) -> Option<u64> {
    text.parse().ok()
}

fn parse_release(text: &str) -> Option<String> {
    is_release_name(text).then(|| text.to_owned())
}

fn format_file(file: &RunFile) -> String {
    format!(
        "{:x} {} {} {}",
        file.upload(),
        file.bytes(),
        file.hash(),
        file.name()
    )
}

fn parse_file(text: &str) -> Option<RunFile> {
    let mut words = text.splitn(4, ' ');
    let upload = u128::from_str_radix(words.next()?, 16).ok()?;
    let bytes = words.next()?.parse().ok()?;
    let digits = words.next()?;
    let mut hash = Digest256::default();
    for (at, byte) in hash.0.iter_mut().enumerate() {
        *byte = u8::from_str_radix(digits.get(2 * at..2 * at + 2)?, 16).ok()?;
    }
    RunFile::new(upload, words.next()?, bytes, hash).ok()
}

fn format_rollout(rollout: &Rollout) -> String {
    let Rollout {
        service,
        drain_time_ms,
        drain_timeout_ms,
        healthy_timeout_ms,
        min_healthy_ms,
        allows_outage,
        ..
    } = rollout;
    format!(
        "{drain_time_ms} {drain_timeout_ms} {healthy_timeout_ms} {min_healthy_ms} {allows_outage} {service}"
    )
}

fn parse_rollout(text: &str) -> Option<Rollout> {
    let mut words = text.splitn(6, ' ');
    Some(Rollout {
        drain_time_ms: words.next()?.parse().ok()?,
        drain_timeout_ms: words.next()?.parse().ok()?,
        healthy_timeout_ms: words.next()?.parse().ok()?,
        min_healthy_ms: words.next()?.parse().ok()?,
        allows_outage: words.next()?.parse().ok()?,
        ..Rollout::new(words.next()?)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Format;
    use crate::wire::codec;
    use crate::wire::run::RunSpecError;

    /// The command of the released samples.
    fn sample() -> RunSpec {
        RunSpec {
            timeout_ms: 3_600_000,
            ..RunSpec::program(["true"])
        }
    }

    #[test]
    fn the_encoding_of_a_rollout_is_a_command_that_older_versions_refuse() {
        let spec = sample().with_rollout(Rollout::new("web"));
        let bytes = codec::encode(&spec);
        assert_eq!(codec::decode::<RunSpec, 1024>(&bytes).unwrap(), spec);
        let environment = vec![(
            ROLLOUT.to_owned(),
            "10000 30000 60000 2000 false web".to_owned(),
        )];
        let as_released = RunSpec {
            rollout: None,
            environment,
            ..spec
        };
        assert_eq!(codec::encode(&as_released), bytes);
        assert_eq!(as_released.check(), Err(RunSpecError::Environment));
        Format::new("rollout", 1_u8)
            .with_bytes("spec", bytes)
            .assert_unchanged();
    }

    #[test]
    fn the_encoding_of_a_replacement_and_a_reboot_has_variables_that_older_versions_refuse() {
        let replace = Rollout {
            replaces: true,
            ..Rollout::new("web")
        };
        let ordered = Rollout {
            last_host: NodeName::new("eu1").ok(),
            ..Rollout::reboot()
        };
        let mut format = Format::new("rollout-options", 1_u8);
        for (name, rollout, variable) in [
            ("replace", replace, REPLACE),
            ("reboot", Rollout::reboot(), REBOOT),
            ("ordered", ordered, REBOOT),
        ] {
            let mut spec = sample().with_rollout(rollout);
            spec.keeps_output = true;
            let bytes = codec::encode(&spec);
            assert_eq!(codec::decode::<RunSpec, 4096>(&bytes).unwrap(), spec);
            assert!(String::from_utf8_lossy(&bytes).contains(variable));
            format = format.with_bytes(name, bytes);
        }
        format.assert_unchanged();
    }

    #[test]
    fn the_encoding_of_a_watch_time_and_of_turns_per_instance_fits_the_other_options() {
        let mut spec = sample().with_rollout(Rollout {
            replaces: true,
            watch_ms: 0,
            is_per_instance: true,
            ..Rollout::new("web")
        });
        spec.keeps_output = true;
        let bytes = codec::encode(&spec);
        assert_eq!(codec::decode::<RunSpec, 4096>(&bytes).unwrap(), spec);
        Format::new("rollout-steps", 1_u8)
            .with_bytes("spec", bytes)
            .assert_unchanged();
    }

    #[test]
    fn the_encoding_of_a_release_is_signed_and_has_only_valid_names() {
        let named = |name: &str| {
            sample().with_rollout(Rollout {
                is_per_instance: true,
                release: Some(name.to_owned()),
                ..Rollout::new("web")
            })
        };
        let bytes = codec::encode(&named("v2.1+f00"));
        let received = codec::decode::<RunSpec, 4096>(&bytes).unwrap();
        assert_eq!(received, named("v2.1+f00"));
        Format::new("rollout-release", 1_u8)
            .with_bytes("spec", bytes)
            .assert_unchanged();
        for name in ["", "-rf", "a b", "$(x)", "a\u{1b}", &"a".repeat(129)] {
            assert_eq!(named(name).check(), Err(RunSpecError::Release), "{name}");
            let received = codec::decode::<RunSpec, 4096>(&codec::encode(&named(name))).unwrap();
            assert_eq!(received.check(), Err(RunSpecError::Environment), "{name}");
        }
    }

    #[test]
    fn the_encoding_of_a_file_has_its_hash_and_fits_the_other_options() {
        let mut spec = sample().with_rollout(Rollout::new("web"));
        spec.file =
            Some(RunFile::new(7, "a b.deb", RunFile::MAX_BYTES, Digest256([0xa1; 32])).unwrap());
        spec.keeps_output = true;
        spec.environment.push(("A".to_owned(), "1".to_owned()));
        let bytes = codec::encode(&spec);
        assert_eq!(codec::decode::<RunSpec, 4096>(&bytes).unwrap(), spec);
        Format::new("run-file", 1_u8)
            .with_bytes("spec", bytes)
            .assert_unchanged();
    }

    #[test]
    fn a_file_that_is_too_large_or_names_a_path_makes_the_command_invalid() {
        for (bytes, name) in [
            (RunFile::MAX_BYTES + 1, "a"),
            (1, "../a"),
            (1, ".."),
            (1, ""),
            (1, "a\u{1b}"),
        ] {
            let mut spec = RunSpec::program(["true"]);
            spec.environment.push((
                FILE.to_owned(),
                format!("7 {bytes} {} {name}", Digest256::default()),
            ));
            let received = codec::decode::<RunSpec, 4096>(&codec::encode(&spec)).unwrap();
            assert_eq!(received.check(), Err(RunSpecError::Environment), "{name}");
        }
    }
}
