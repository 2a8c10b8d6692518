#![no_main]

#[path = "../properties.rs"]
#[expect(dead_code, reason = "each target checks one parser")]
mod properties;

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    properties::subject(input);
});
