//! The output of a command, with its exit status.

use std::process::Output;

use serde::de::DeserializeOwned;

/// The exit status and output of a finished command.
#[derive(Debug)]
pub struct CommandOutput {
    pub status: i32,
    pub stdout: String,
    pub stderr: String,
}

impl CommandOutput {
    pub fn new(output: &Output) -> Self {
        let text = |bytes: &[u8]| String::from_utf8(bytes.to_vec()).unwrap();
        CommandOutput {
            status: output.status.code().unwrap(),
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
        }
    }

    /// Standard output. Panics if the command failed.
    pub fn success(self) -> String {
        assert_eq!(self.status, 0, "{self:?}");
        self.stdout
    }

    /// Standard output of a command whose status 1 means that it has findings, such as `doctor`.
    /// Panics if it has printed no report.
    pub fn report(self) -> String {
        assert!(
            self.status == 0 || (self.status == 1 && !self.stdout.is_empty()),
            "{self:?}"
        );
        self.stdout
    }

    /// Standard output, parsed as JSON. Panics if the command failed.
    pub fn json<T: DeserializeOwned>(self) -> T {
        let text = self.success();
        serde_json::from_str(&text).unwrap_or_else(|error| panic!("{error}: {text}"))
    }
}
