//! What the spellings of durations and sizes share: a decimal number, and a unit after it.

/// A number such as `1.5`, and the letters after it.
pub(crate) struct Quantity<'a> {
    whole: &'a str,
    fraction: &'a str,
    /// Empty if the number has none.
    pub(crate) unit: &'a str,
}

impl<'a> Quantity<'a> {
    /// Reads a quantity at the start of a text, and returns it with the rest. White space may
    /// surround the unit.
    pub(crate) fn split(text: &'a str) -> Option<(Self, &'a str)> {
        let run = |text: &'a str, is_part: fn(&u8) -> bool| {
            text.split_at(text.bytes().take_while(is_part).count())
        };
        let digits =
            |text| Some(run(text, u8::is_ascii_digit)).filter(|(digits, _)| !digits.is_empty());
        let (whole, rest) = digits(text)?;
        let (fraction, rest) = rest.strip_prefix('.').map_or(Some(("", rest)), digits)?;
        let (unit, rest) = run(rest.trim_start(), u8::is_ascii_alphabetic);
        Some((
            Quantity {
                whole,
                fraction,
                unit,
            },
            rest.trim_start(),
        ))
    }

    /// The number times `factor`, rounded up, so that only zero gives zero. `None` if the result is
    /// too large.
    pub(crate) fn times(&self, factor: u64) -> Option<u64> {
        let add_digit = |below: u128, digit: u8| {
            (u128::from(digit - b'0') * u128::from(factor) + below).div_ceil(10)
        };
        let fraction = u64::try_from(self.fraction.bytes().rev().fold(0, add_digit)).ok()?;
        self.whole
            .parse::<u64>()
            .ok()?
            .checked_mul(factor)?
            .checked_add(fraction)
    }
}

/// The beginning of a text, for an error.
pub(crate) fn shown(text: &str) -> String {
    text.chars().take(32).collect()
}
