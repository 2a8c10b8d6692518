//! The rows of hivemind, which the binary `regions` measures.

use std::io::{BufRead as _, BufReader, Lines, Write as _};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use anyhow::{Context as _, Result};
use serde_json::{Map, Value};

use crate::Reading;
use crate::options::Options;

pub(crate) struct Regions {
    process: Child,
    output: Lines<BufReader<ChildStdout>>,
}

impl Regions {
    pub(crate) fn start(options: &Options, programs: &Path) -> Result<Self> {
        let mut command = Command::new(options.regions()?);
        command.env("HIVEMIND_PROGRAMS", programs);
        command.args([
            "--turns",
            "--seconds",
            &options.duration.as_secs().to_string(),
            "--warm-up",
            &options.warm_up.to_string(),
        ]);
        let mut process = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let output = BufReader::new(process.stdout.take().context("no pipe")?).lines();
        Ok(Regions { process, output })
    }

    pub(crate) fn measure(&mut self, row: &str, in_flight: usize) -> Result<Reading> {
        writeln!(
            self.process.stdin.as_ref().context("no pipe")?,
            "{row} {in_flight}"
        )?;
        let mut fields = Map::new();
        loop {
            match self
                .output
                .next()
                .context("the binary `regions` has failed")??
            {
                line if line.is_empty() => break,
                line if line.starts_with('{') => {
                    fields.extend(serde_json::from_str::<Map<_, _>>(&line)?)
                }
                _ => {}
            }
        }
        let number = |name: &str| {
            fields
                .get(name)
                .and_then(Value::as_f64)
                .with_context(|| format!("no {name}"))
        };
        Ok(Reading {
            per_second: number("per_second")?,
            server_us: number("server_us")?,
            client_us: number("client_us")?,
            // A consumer has no times.
            p50_ms: number("median_ms").unwrap_or_default(),
            p99_ms: number("p99_ms").unwrap_or_default(),
            memory_mb: number("memory_mb")?,
        })
    }
}

impl Drop for Regions {
    fn drop(&mut self) {
        // This ends its input, so it stops its daemons.
        let _ = self.process.wait();
    }
}
