//! Collects what a template writes, up to a limit.

use std::io;

/// The most that one rendering may write, in bytes.
pub(crate) const MAX_OUTPUT: usize = 128 << 20;

#[derive(Default)]
pub(crate) struct LimitedOutput(Vec<u8>);

impl LimitedOutput {
    pub(crate) fn into_text(self) -> String {
        String::from_utf8(self.0).expect("a template writes only text")
    }
}

impl io::Write for LimitedOutput {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > MAX_OUTPUT {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
