#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| {
    hivemind_records::fuzzing::check_changed_bytes(input);
});
