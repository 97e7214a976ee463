# A tag such as v0.2.0 publishes a release, provided that it matches the version in Cargo.toml and all tests pass.
#
# Before the first release, register this workflow as a trusted publisher for the `ordalia` project on PyPI, and store a crates.io
# token in the `release` environment's CARGO_REGISTRY_TOKEN secret.
name: release
on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - run: |
          version=$(cargo pkgid -p ordalia-cli | sed 's/.*[@#]//')
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "expected the tag v$version, found $GITHUB_REF_NAME"; exit 1; }

  test:
    needs: version
    uses: ./.github/workflows/ci.yml

  package:
    needs: version
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
      - run: rustup update stable
      - run: .ci/package "$RUNNER_TEMP/dist"
        env:
          ENGINE: docker
      - uses: actions/upload-artifact@v4
        with:
          name: packages-${{ matrix.runner }}
          path: |
            ${{ runner.temp }}/dist/*.tar.gz
            ${{ runner.temp }}/dist/*.whl

  github:
    needs: [test, package]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          merge-multiple: true
      - run: sha256sum -- *.tar.gz *.whl > SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" ./*.tar.gz ./*.whl SHA256SUMS --repo "$GITHUB_REPOSITORY" --generate-notes
        env:
          GH_TOKEN: ${{ github.token }}

  pypi:
    needs: [test, package]
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          pattern: packages-*
          merge-multiple: true
      - run: mkdir dist && mv ./*.whl dist
      - uses: pypa/gh-action-pypi-publish@release/v1

  crates:
    needs: [test, package]
    runs-on: ubuntu-24.04
    environment: release
    steps:
      - uses: actions/checkout@v4
      - run: rustup update stable
      # Cargo builds each crate separately before uploading any, then uploads them in dependency order.
      - run: cargo publish --workspace --locked
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
      # This crate is outside the workspace, and depends on the crates that were just published.
      - run: cp ../../Cargo.lock . && cargo publish
        working-directory: harness/turmoil
        env:
          CARGO_REGISTRY_TOKEN: ${{ secrets.CARGO_REGISTRY_TOKEN }}
