# A workflow of GitHub Actions for your own repository. Replace OWNER. See ../docs/how-to/gate-in-ci.md.
name: consistency
on:
  pull_request:
  push:
    branches: [main]

permissions:
  contents: read

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      # Build your system here, and install what its target file needs.
      - uses: OWNER/ordalia/.github/actions/gate@main
        with:
          baseline: baseline.json
          budget: 10m
          # For a pull request: the commands that build your system, here from the base commit.
          base-build: make
