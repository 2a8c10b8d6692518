//! The sizes of the buffers for a response. nginx checks them against each other, so a location that
//! changes only some of them may be refused. Each of ours therefore sets all, to values that fit.

/// What the operator has asked for, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BufferSizes {
    header: u64,
    count: u64,
    size: u64,
    busy: u64,
    temp_write: u64,
    temp_file: Option<u64>,
}

/// Headers may have 16 KB, and others beside them.
const MIN_HEADER: u64 = 32 << 10;

impl Default for BufferSizes {
    fn default() -> Self {
        BufferSizes {
            header: MIN_HEADER,
            count: 8,
            size: 32 << 10,
            busy: 0,
            temp_write: 0,
            temp_file: None,
        }
    }
}

impl BufferSizes {
    /// Applies a directive. Returns false if it sets none of the sizes, or if nginx would refuse it.
    pub(crate) fn set(&mut self, words: &[String]) -> bool {
        let [name, values @ ..] = words else {
            return false;
        };
        if !name.starts_with("proxy_") {
            return false;
        }
        let values: Option<Vec<u64>> = values.iter().map(|value| bytes(value)).collect();
        match (name.as_str(), values.as_deref()) {
            ("proxy_buffer_size", Some(&[size])) => self.header = size,
            ("proxy_busy_buffers_size", Some(&[size])) => self.busy = size,
            ("proxy_temp_file_write_size", Some(&[size])) => self.temp_write = size,
            ("proxy_max_temp_file_size", Some(&[size])) => self.temp_file = Some(size),
            ("proxy_buffers", Some(&[count, size])) => {
                self.count = count;
                self.size = size;
            }
            _ => return false,
        }
        true
    }

    /// The directives on one line. No size is smaller than the operator's.
    pub(crate) fn directives(self) -> String {
        let size = self.size;
        let header = self.header.max(MIN_HEADER);
        let two_largest = 2 * header.max(size);
        let busy = self.busy.max(two_largest);
        let temp_write = self.temp_write.max(two_largest);
        // One buffer must stay free while the others are busy.
        let count = self.count.max(busy.div_ceil(size) + 1);
        let temp_file = self
            .temp_file
            .map(|size| format!(" proxy_max_temp_file_size {};", size.max(two_largest)));
        format!(
            "proxy_buffer_size {header}; proxy_buffers {count} {size}; proxy_busy_buffers_size {busy}; \
             proxy_temp_file_write_size {temp_write};{}",
            temp_file.unwrap_or_default()
        )
    }
}

/// A positive number, which can end in `k` or `m`.
fn bytes(text: &str) -> Option<u64> {
    let (digits, unit) = match (text.strip_suffix(['k', 'K']), text.strip_suffix(['m', 'M'])) {
        (Some(digits), _) => (digits, 1 << 10),
        (_, Some(digits)) => (digits, 1 << 20),
        (None, None) => (text, 1),
    };
    let number: u32 = digits.parse().ok().filter(|number| *number > 0)?;
    Some(u64::from(number) * unit)
}
