//! The properties of our own parsers, for seeded changes of valid inputs. Those of DNS queries are
//! tests of the role.

#[path = "../../fuzz/properties.rs"]
mod properties;

use hivemind_core::rng::Rng;

const SEED: u64 = 0x7061_7273_6572;
const INPUTS: usize = 20_000;

/// Changes an input at some places: removes bytes, or inserts random ones or a piece of any
/// example.
fn changed(examples: &[&[u8]], rng: &mut Rng) -> Vec<u8> {
    let mut below = |limit: usize| rng.below(limit as u64) as usize;
    let mut input = examples[below(examples.len())].to_vec();
    for _ in 0..below(4) {
        let start = below(input.len() + 1);
        let other = examples[below(examples.len())];
        let end = input.len().min(start + below(3));
        let from = below(other.len());
        let new = if below(4) == 0 {
            vec![below(256) as u8]
        } else {
            other[from..other.len().min(from + below(8))].to_vec()
        };
        input.splice(start..end, new);
    }
    input
}

fn check(examples: &str, property: fn(&[u8]) -> bool) {
    let (examples, mut rng): (Vec<&[u8]>, _) = (
        examples.lines().map(str::as_bytes).collect(),
        Rng::new(SEED),
    );
    let is_accepted = |input: &Vec<u8>| {
        std::panic::catch_unwind(|| property(input))
            .unwrap_or_else(|_| panic!("{}", input.escape_ascii()))
    };
    let accepted = (0..INPUTS)
        .map(|_| changed(&examples, &mut rng))
        .filter(is_accepted)
        .count();
    assert!(
        (INPUTS / 10..INPUTS * 9 / 10).contains(&accepted),
        "both outcomes must be common, but {accepted} were accepted"
    );
}

#[test]
fn any_syslog_message_keeps_its_text_and_is_forwarded_with_the_same_meaning() {
    check(
        include_str!("../../fuzz/examples/syslog.txt"),
        properties::syslog,
    );
}

#[test]
fn any_accepted_url_of_a_hook_gives_a_valid_request() {
    check(
        include_str!("../../fuzz/examples/hook_url.txt"),
        properties::hook_url,
    );
}

#[test]
fn any_duration_or_size_is_read_as_it_is_printed() {
    check(
        include_str!("../../fuzz/examples/quantity.txt"),
        properties::quantity,
    );
}

#[test]
fn any_filter_selects_what_its_wildcards_stand_for() {
    check(
        include_str!("../../fuzz/examples/subject.txt"),
        properties::subject,
    );
}
