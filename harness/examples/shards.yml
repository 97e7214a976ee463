# A GitHub Actions workflow for your own repository that runs the nightly.toml campaign in eight shards. Replace OWNER.
# See ../docs/how-to/scale-out.md.
name: nightly
on:
  schedule:
    - cron: "0 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # All shards must have the same executable.
  build:
    runs-on: ubuntu-24.04
    steps:
      - run: cargo install --locked --git https://github.com/OWNER/ordalia ordalia-cli --features full --root .
      - uses: actions/upload-artifact@v4
        with:
          name: program
          path: bin/ordalia

  shard:
    needs: build
    runs-on: ubuntu-24.04
    strategy:
      # A violation in one shard must not cancel the others.
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: program
      - run: chmod +x ordalia
      # Build your system here, and install what its target file needs. Python tests also need the `ordalia` package.
      - run: ./ordalia campaign nightly.toml --shard ${{ matrix.shard }}/${{ strategy.job-total }} --results part --plain
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: shard-${{ matrix.shard }}
          # If a rerun shard kept both results, the merge would see two submissions.
          overwrite: true
          path: part

  merge:
    needs: shard
    if: ${{ !cancelled() }}
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/download-artifact@v4
        with:
          path: artifacts
      - run: install artifacts/program/ordalia .
      - run: ./ordalia results merge artifacts/shard-*
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v4
        with:
          name: results-${{ github.run_attempt }}
          path: results
