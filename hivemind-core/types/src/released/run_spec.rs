//! The encoding of a [`RunSpec`], which has the fields of 0.1.2.
//!
//! Signatures, snapshots and messages contain these bytes without a length or a variant, so they cannot get another field. A rollout is
//! the first entry of the environment, under a name that no variable can have. So the signature covers it, and an older host or root
//! service refuses the command instead of running it without the drain.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::wire::run::{MethodName, Rollout, RunSpec};

const ROLLOUT: &str = "@rollout";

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
}

impl Serialize for RunSpec {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        let Some(rollout) = &self.rollout else { return Layout::serialize(self, to) };
        let mut spec = self.clone();
        spec.environment.insert(0, (ROLLOUT.to_owned(), format_rollout(rollout)));
        Layout::serialize(&spec, to)
    }
}

impl<'de> Deserialize<'de> for RunSpec {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let mut spec = Layout::deserialize(from)?;
        // An entry that this version cannot read stays an invalid variable.
        if let Some((name, text)) = spec.environment.first()
            && name == ROLLOUT
            && let Some(rollout) = parse_rollout(text)
        {
            spec.rollout = Some(rollout);
            spec.environment.remove(0);
        }
        Ok(spec)
    }
}

fn format_rollout(rollout: &Rollout) -> String {
    let Rollout { service, drain_time_ms, drain_timeout_ms, healthy_timeout_ms, min_healthy_ms, allows_outage } = rollout;
    format!("{drain_time_ms} {drain_timeout_ms} {healthy_timeout_ms} {min_healthy_ms} {allows_outage} {service}")
}

fn parse_rollout(text: &str) -> Option<Rollout> {
    let mut words = text.splitn(6, ' ');
    Some(Rollout {
        drain_time_ms: words.next()?.parse().ok()?,
        drain_timeout_ms: words.next()?.parse().ok()?,
        healthy_timeout_ms: words.next()?.parse().ok()?,
        min_healthy_ms: words.next()?.parse().ok()?,
        allows_outage: words.next()?.parse().ok()?,
        service: words.next()?.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Format;
    use crate::wire::codec;
    use crate::wire::run::RunSpecError;

    #[test]
    fn the_encoding_of_a_rollout_is_a_command_that_older_versions_refuse() {
        let spec = RunSpec::program(["true"]).with_rollout(Rollout::new("web"));
        let bytes = codec::encode(&spec);
        assert_eq!(codec::decode::<RunSpec, 1024>(&bytes).unwrap(), spec);
        let environment = vec![(ROLLOUT.to_owned(), "10000 30000 60000 2000 false web".to_owned())];
        let as_released = RunSpec { rollout: None, environment, ..spec };
        assert_eq!(codec::encode(&as_released), bytes);
        assert_eq!(as_released.check(), Err(RunSpecError::Environment));
        Format::new("rollout", 1_u8).with_bytes("spec", bytes).assert_unchanged();
    }
}
