# .ci/run on each push, and each stage of .ci/nightly each night.
name: ci
on:
  push:
    branches: ["**"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  # Together the nightly stages take longer than one job may, so each has a job of its own.
  plan:
    runs-on: ubuntu-24.04
    outputs:
      commands: ${{ steps.plan.outputs.commands }}
    steps:
      - uses: actions/checkout@v4
      - id: plan
        run: |
          commands='["run"]'
          if [[ $GITHUB_EVENT_NAME = schedule || $GITHUB_EVENT_NAME = workflow_dispatch ]]; then
            commands=$(.ci/nightly --list | jq --raw-input '"nightly " + .' | jq --slurp --compact-output .)
          fi
          echo "commands=$commands" >> "$GITHUB_OUTPUT"

  test:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        command: ${{ fromJSON(needs.plan.outputs.commands) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.command == 'run' && 60 || 360 }}
    # The tests use Debian's packages, and make namespaces of their own, which an ordinary container may not.
    container:
      image: rust:bookworm
      options: --privileged --init
    env:
      # With five seeds, the stage `defaults` takes six hours.
      SEEDS: 1 2 3
    steps:
      - uses: actions/checkout@v4
      # In a container, the checkout belongs to another user.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup component add clippy rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          shared-key: ${{ matrix.command == 'run' && 'run' || 'nightly' }}
      # .ci/install takes some programs from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/${{ matrix.command }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: results of ${{ matrix.command }}
          path: results

  deny:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: EmbarkStudios/cargo-deny-action@v2
        with:
          command-arguments: --config .ci/deny.toml licenses bans sources
