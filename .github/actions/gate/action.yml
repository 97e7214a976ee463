name: Ordalia gate
description: Installs Ordalia, compares a campaign with its baseline and its base commit, and attaches the reports.

inputs:
  baseline:
    description: The baseline that `ordalia gate --update` has written.
    required: true
  budget:
    description: No test starts after this time.
    default: 10m
  base:
    description: The commit that latency is compared with, or `none`. Defaults to the base of a pull request.
    default: ${{ github.event.pull_request.base.sha }}
  base-build:
    description: The shell commands that build the system in a checkout of the base.
    default: ""
  artifact:
    description: The name of the artifact with the reports.
    default: ordalia-results

runs:
  using: composite
  steps:
    # GitHub has downloaded this action's whole repository, at the revision that the workflow specifies.
    - name: Find the sources
      id: sources
      shell: bash
      run: |
        cd "$GITHUB_ACTION_PATH/../../.."
        echo "root=$PWD" >> "$GITHUB_OUTPUT"
        # The binary links against this system's C library. A vendored copy may contain build output.
        checksum=$(find -H /etc/os-release Cargo.lock Cargo.toml harness targets workloads \
          -type d \( -name __pycache__ -o -exec test -e {}/CACHEDIR.TAG \; \) -prune -o -type f -print0 | sort -z | xargs -0 sha256sum | sha256sum)
        echo "checksum=${checksum%% *}" >> "$GITHUB_OUTPUT"
    - name: Restore the program
      id: cache
      uses: actions/cache/restore@v4
      with:
        path: ${{ runner.temp }}/ordalia
        key: ordalia-${{ runner.arch }}-${{ steps.sources.outputs.checksum }}
    - name: Build the program
      if: steps.cache.outputs.cache-hit != 'true'
      shell: bash
      # Build outside the user's checkout, whose rust-toolchain.toml may pin an older Rust.
      working-directory: ${{ steps.sources.outputs.root }}
      run: cargo install --locked --path harness/cli --features full --root "$RUNNER_TEMP/ordalia" --target-dir "$RUNNER_TEMP/ordalia-build"
    # Save the binary now, so that it is cached even if the gate fails.
    - name: Save the program
      if: steps.cache.outputs.cache-hit != 'true'
      uses: actions/cache/save@v4
      with:
        path: ${{ runner.temp }}/ordalia
        key: ${{ steps.cache.outputs.cache-primary-key }}
    - name: Run the gate
      shell: bash
      env:
        BASELINE: ${{ inputs.baseline }}
        BUDGET: ${{ inputs.budget }}
        BASE: ${{ inputs.base }}
        BASE_BUILD: ${{ inputs.base-build }}
        ARTIFACT: ${{ inputs.artifact }}
        PACKAGE: ${{ steps.sources.outputs.root }}/harness/python/src
      run: |
        # Python clients, workloads and checkers import the `ordalia` package.
        export PATH=$RUNNER_TEMP/ordalia/bin:$PATH PYTHONPATH=${PYTHONPATH:+$PYTHONPATH:}$PACKAGE
        base=()
        if [ -n "$BASE" ] && [ "$BASE" != none ]; then
          # actions/checkout fetches only one commit.
          if ! git rev-parse --quiet --verify --end-of-options "$BASE^{commit}" >/dev/null; then
            git fetch --no-tags --depth 1 --end-of-options origin "$BASE"
            BASE=$(git rev-parse FETCH_HEAD)
          fi
          base=(--base="$BASE" ${BASE_BUILD:+"--base-build=$BASE_BUILD"})
        fi
        status=0
        # The results path is relative, so that the printed commands also work on a developer's machine.
        ordalia gate --baseline "$BASELINE" "${base[@]}" --budget "$BUDGET" --results ordalia-results --junit ordalia-results/gate.xml --github --plain 2>&1 |
          tee "$RUNNER_TEMP/gate.log" || status=$?
        if [ "$status" -le 2 ]; then
          printf '\nThe reports are in the artifact %s of this run.\n' "$ARTIFACT" >> "$GITHUB_STEP_SUMMARY"
        else
          echo "::error::$(grep -m 1 -E '^(error|ordalia):' "$RUNNER_TEMP/gate.log" || tail -n 1 "$RUNNER_TEMP/gate.log")"
        fi
        exit "$status"
    - name: Attach the reports
      if: always()
      uses: actions/upload-artifact@v4
      with:
        name: ${{ inputs.artifact }}
        # A node's files may contain anything, even a core dump.
        path: |
          ordalia-results
          !ordalia-results/**/nodes/*/data*
