# Runs .ci/run on every push, and all .ci/nightly stages every night.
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
  # Together the nightly stages exceed the job time limit, so each runs as a separate job.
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
    # The tests use Debian packages and create namespaces, which an unprivileged container cannot do.
    container:
      image: rust:bookworm
      options: --privileged --init
    env:
      # With five seeds, the `defaults` stage takes six hours.
      SEEDS: 1 2 3
    steps:
      - uses: actions/checkout@v4
      # In a container, the checkout belongs to another user.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup component add clippy rustfmt
      - uses: Swatinem/rust-cache@v2
        with:
          shared-key: ${{ matrix.command == 'run' && 'run' || 'nightly' }}
      # .ci/install fetches some programs from conda-forge.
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
