# Builds and publishes the release of a tag such as v0.1.1. Run `./test release` before you push the tag.
name: release

on:
  push:
    tags: ["v*"]

permissions:
  contents: write

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Install Rust
        run: rustup toolchain install 1.95 --profile minimal && rustup default 1.95
      - name: Build
        run: hivemind-node/packaging/release
      - name: Check that the tag names the version
        run: test -f "dist/hivemind-${GITHUB_REF_NAME#v}-linux-amd64.tar.gz"
      - name: Publish
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file CHANGELOG.md dist/hivemind* dist/SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
