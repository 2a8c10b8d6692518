//! All public items of each release exist, with their signatures, fields and variants.
//!
//! If this does not compile, a public item has changed. Restore it: new data goes into new types.
//!
//! The frozen lists have megabytes, and nothing to run. So this is a bench target, which
//! `cargo test` does not build. Clippy checks its types with `--all-targets`, and so does
//! `cargo check --workspace --bench released_items`.
//!
//! `include!` hides the frozen files from rustfmt, and the attribute below from all lints.
#![allow(
    warnings,
    deprecated,
    clippy::all,
    clippy::pedantic,
    clippy::restriction,
    reason = "frozen code cannot follow new rules"
)]

hivemind_test_support::for_each_release! {
    mod documented_items {
        include!(concat!("../../released/", commit!(), "/code/documented_items.rs"));
    }

    mod hidden_items {
        include!(concat!("../../released/", commit!(), "/code/hidden_items.rs"));
    }
}
