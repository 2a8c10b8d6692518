//! `docs/guides/roles.md` explains the code of this crate.

#[test]
fn the_manual_shows_the_whole_code() {
    let manual = include_str!("../../../docs/guides/roles.md");
    let blocks = manual
        .split("\n```rust,ignore\n")
        .skip(1)
        .filter_map(|rest| rest.split("```\n").next());
    assert_eq!(
        blocks.collect::<Vec<_>>().join("\n"),
        include_str!("../src/lib.rs"),
        "update docs/guides/roles.md"
    );
}
