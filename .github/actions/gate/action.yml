name: Ordalia gate
description: Installs Ordalia, compares a campaign with its baseline, and attaches the reports.

inputs:
  baseline:
    description: The baseline that `ordalia gate --update` has written.
    required: true
  budget:
    description: No test starts after this time.
    default: 10m
  artifact:
    description: The name of the artifact with the reports.
    default: ordalia-results

runs:
  using: composite
  steps:
    # GitHub has downloaded the whole repository of this action, at the revision that the workflow names.
    - name: Find the sources
      id: sources
      shell: bash
      run: |
        cd "$GITHUB_ACTION_PATH/../../.."
        echo "root=$PWD" >> "$GITHUB_OUTPUT"
        # The program is linked against the C library of this system. A vendored copy may have the output of builds.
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
      # Outside of the user's checkout, whose rust-toolchain.toml may name an older Rust.
      working-directory: ${{ steps.sources.outputs.root }}
      run: cargo install --locked --path harness/cli --features full --root "$RUNNER_TEMP/ordalia" --target-dir "$RUNNER_TEMP/ordalia-build"
    # It is saved now, so that a gate that fails does not lose it.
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
        ARTIFACT: ${{ inputs.artifact }}
        PACKAGE: ${{ steps.sources.outputs.root }}/harness/python/src
      run: |
        # Clients, workloads and checkers in Python import the package `ordalia`.
        export PATH=$RUNNER_TEMP/ordalia/bin:$PATH PYTHONPATH=${PYTHONPATH:+$PYTHONPATH:}$PACKAGE
        status=0
        # The path of the results is relative, so that the printed commands also work on a developer's machine.
        ordalia gate --baseline "$BASELINE" --budget "$BUDGET" --results ordalia-results --junit ordalia-results/gate.xml --github --plain 2>&1 |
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
        path: |
          ordalia-results
          !ordalia-results/**/data
