//! What voters compare of the JSON of an application. Correct voters can write the same value in
//! different ways.
//!
//! Snapshots contain sums of these numbers. So a change of them needs an entry of the log from
//! which on it counts.

use hivemind_records::EffectHash;

/// What a new field usually has while the application does not use it.
const EMPTY_VALUES: [&[u8]; 5] = [b"null", b"false", b"0", b"0.0", b"\"\""];

/// The brackets, colons, strings, numbers and words of JSON. A parser would round numbers, limit
/// the depth, and allocate for each value.
fn tokens(mut rest: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || {
        let is_gap = |byte: &u8| byte.is_ascii_whitespace() || *byte == b',';
        rest = &rest[rest.iter().position(|byte| !is_gap(byte))?..];
        let length = match rest[0] {
            b'[' | b']' | b'{' | b'}' | b':' => 1,
            b'"' => string_length(rest),
            _ => rest
                .iter()
                .position(|byte| is_gap(byte) || matches!(byte, b']' | b'}'))
                .unwrap_or(rest.len()),
        };
        rest.split_off(..length)
    })
}

/// With both quotes.
fn string_length(json: &[u8]) -> usize {
    let mut length = 1;
    while let Some(&byte) = json.get(length) {
        length += if byte == b'\\' { 2 } else { 1 };
        if byte == b'"' {
            break;
        }
    }
    length.min(json.len())
}

/// An array or object whose end is still to come.
#[derive(Default)]
struct Container<'a> {
    /// The key of the next value. Empty in an array.
    key: &'a [u8],
    members: usize,
    sum: u64,
}

impl Container<'_> {
    /// Whether the next value is a field of a struct, and neither an item of an array nor the
    /// content of a variant, as in `{"Err":null}`.
    fn is_at_field(&self, is_last: bool) -> bool {
        let is_variant =
            self.members == 1 && is_last && self.key.get(1).is_some_and(u8::is_ascii_uppercase);
        self.members > 0 && !is_variant
    }
}

/// A hash that ignores the order in objects, and also in arrays, because a set is an array. It
/// leaves out members that are `null`, so that a result can gain an optional field.
pub fn json_hash(json: &[u8]) -> u64 {
    let mut tokens = tokens(json).peekable();
    let mut outer = Vec::new();
    let mut current = Container::default();
    while let Some(token) = tokens.next() {
        match token {
            b"[" | b"{" => outer.push(std::mem::take(&mut current)),
            b"]" | b"}" => {
                let inner = std::mem::replace(&mut current, outer.pop().unwrap_or_default());
                EffectHash::new(inner.sum)
                    .bytes(token)
                    .bytes(current.key)
                    .add_to(&mut current.sum);
            }
            _ if tokens.next_if(|next| *next == b":").is_some() => {
                current.key = token;
                current.members += 1;
            }
            b"null" if current.is_at_field(tokens.peek().is_some_and(|next| *next == b"}")) => {}
            _ => EffectHash::new(0)
                .bytes(token)
                .bytes(current.key)
                .add_to(&mut current.sum),
        }
    }
    current.sum
}

/// How many values of a command an application has ignored. `parsed` is the command after the
/// application has decoded and encoded it. Empty values do not count.
pub fn dropped_values(sent: &[u8], parsed: &[u8]) -> u64 {
    if sent == parsed {
        0
    } else {
        count_values(sent).saturating_sub(count_values(parsed))
    }
}

fn count_values(json: &[u8]) -> u64 {
    let mut tokens = tokens(json).peekable();
    let mut count = 0;
    while let Some(token) = tokens.next() {
        let is_key = tokens.next_if(|next| *next == b":").is_some();
        if !is_key && !matches!(token, b"[" | b"]" | b"{" | b"}") && !EMPTY_VALUES.contains(&token)
        {
            count += 1;
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_the_hash_of_a_result_is_as_released() {
        let hash = json_hash(br#"{"a":[1,"b",null],"c":null}"#);
        hivemind_types::testing::Format::new("result-hash", 1_u8)
            .with_bytes("hash", hash.to_be_bytes())
            .assert_unchanged();
    }

    #[test]
    fn the_order_of_maps_and_sets_and_an_unused_field_make_no_difference() {
        for (one, other) in [
            (
                r#"{"a":1,"b":[1,2,{"c":3,"d":4}]}"#,
                r#"{ "b": [{"d":4,"c":3}, 2, 1], "a": 1 }"#,
            ),
            (r#"["\\","\"],"]"#, r#"["\"],","\\"]"#),
            (r#"{"a":null}"#, r#"{"a":null,"Note":null}"#),
            (r#"{"a":1}"#, r#"{"note":null,"a":1}"#),
        ] {
            assert_eq!(
                json_hash(one.as_bytes()),
                json_hash(other.as_bytes()),
                "{one}"
            );
        }
    }

    #[test]
    fn other_values_have_other_hashes() {
        let values = r#"1 "1" -1 null [] {} [null] [1] [1,1] [2,2] [1,3] [[1],[3]] [[1,3],[]] {"a":1,"b":2} {"a":2,"b":1} {"a":[1]} {"b":[1]}
            {"Ok":null} {"Err":null} {"Err":0} {"Ok":0} 18446744073709551617 18446744073709551618 "open\"#;
        let mut hashes = std::collections::BTreeSet::new();
        for value in values.split_whitespace() {
            assert!(hashes.insert(json_hash(value.as_bytes())), "{value}");
        }
    }

    #[test]
    fn only_a_value_that_is_not_empty_counts_as_dropped() {
        for (sent, dropped) in [
            (r#"{"count":3,"note":"gift"}"#, 1),
            (r#"{"count":3,"tags":["a",{"b":true}]}"#, 2),
            (
                r#"{"count":3,"note":null,"tags":[],"fee":0,"rush":false}"#,
                0,
            ),
            (r#"{"former_name":3}"#, 0),
            ("{}", 0),
        ] {
            assert_eq!(
                dropped_values(sent.as_bytes(), br#"{"count":3}"#),
                dropped,
                "{sent}"
            );
        }
    }
}
