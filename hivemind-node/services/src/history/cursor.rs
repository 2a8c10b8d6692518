//! A position in the event log as clients write it: epoch and index, such as `1.0-7`.

use hivemind_core::ids::Position;

/// The epoch's generation and number, and the index. Unlike [`Position`], it has no chain hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cursor {
    pub(super) generation: u32,
    pub(super) number: u64,
    pub(super) index: u64,
}

impl Cursor {
    /// The format as a regular expression.
    pub const PATTERN: &str = r"^[0-9]{1,5}\.[0-9]{1,10}-[0-9]{1,19}$";

    /// The cursor of a position.
    pub fn of(position: &Position) -> Self {
        Cursor {
            generation: position.epoch.generation.into(),
            number: position.epoch.number.into(),
            index: position.index.0,
        }
    }

    /// The cursor just before this one, in the same epoch.
    pub(super) fn previous(self) -> Self {
        Cursor {
            index: self.index.saturating_sub(1),
            ..self
        }
    }

    /// `None` unless the text matches [`Cursor::PATTERN`].
    pub fn parse(text: &str) -> Option<Self> {
        let (epoch, index) = text.split_once('-')?;
        let (generation, number) = epoch.split_once('.')?;
        let number_of = |text: &str, max_digits: usize| {
            let is_valid = (1..=max_digits).contains(&text.len())
                && text.bytes().all(|byte| byte.is_ascii_digit());
            if is_valid {
                text.parse::<u64>().ok()
            } else {
                None
            }
        };
        let generation = u32::try_from(number_of(generation, 5)?).ok()?;
        Some(Cursor {
            generation,
            number: number_of(number, 10)?,
            index: number_of(index, 19)?,
        })
    }
}

impl std::fmt::Display for Cursor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}-{}", self.generation, self.number, self.index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parsing_accepts_exactly_the_printed_format() {
        for text in ["1.0-7", "99999.9999999999-9999999999999999999", "0.0-0"] {
            assert_eq!(Cursor::parse(text).unwrap().to_string(), text);
        }
        for text in [
            "",
            "1.0",
            "1-7",
            "1.0-",
            "1.0-+7",
            "1.0-7 ",
            "-1.0-7",
            "100000.0-7",
            "1.0-7-8",
            "1.0-99999999999999999999",
        ] {
            assert_eq!(Cursor::parse(text), None, "{text}");
        }
    }
}
