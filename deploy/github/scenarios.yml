# Copy to .github/workflows/trial.yml of a repository that holds scenarios, and set the first two values below.
# docs/guides/fuzzing.md describes the layout of such a repository.
#
# Cost: 1 machine × 30 min + 2 min for the rest = 32 min a night, × 30 = 960 min a month. Each push takes about 2 min.
name: trial

on:
  # Other branches run as pull requests. Without this list each of their commits would run twice.
  push:
    branches: [main, master]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions: {}

concurrency:
  group: trial-${{ github.event_name }}-${{ github.ref }}
  # A new push replaces the run of the last one. A night is never cut short.
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # Your fork of Trial, and a tag of it for which deploy/github/release.yml has made a release.
  TRIAL_REPOSITORY: ${{ github.repository_owner }}/trial
  TRIAL_VERSION: v0.1.0
  # How long the search of a night takes.
  TRIAL_TIME: 30m
  # The command that builds the programs of your scenarios.
  TRIAL_PREPARE: "true"

jobs:
  trial:
    runs-on: ubuntu-latest
    # After the search each new kind of failure is shrunk for up to 30 s.
    timeout-minutes: 90
    permissions:
      contents: read
    env:
      NIGHT: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
      # A line for each variable of `pass_env` or `{env:NAME}`:
      # TRIAL_ENV_TOKEN: ${{ secrets.TOKEN }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: install Trial
        env:
          GH_TOKEN: ${{ github.token }}
          ARCHIVE: trial-x86_64-unknown-linux-gnu.tar.gz
        run: |
          cd "$RUNNER_TEMP"
          gh release download "$TRIAL_VERSION" --repo "$TRIAL_REPOSITORY" --pattern "$ARCHIVE" --pattern SHA256SUMS
          sha256sum --check --ignore-missing SHA256SUMS
          tar -xzf "$ARCHIVE" trial
          echo "$RUNNER_TEMP" >>"$GITHUB_PATH"
      - name: unpack the secrets of your stacks
        # Git ignores them. In the root of your repository, this sets the secret:
        #   tar -cz scenarios/*.stack/secrets | base64 | tr -d '\n' | gh secret set TRIAL_SECRETS
        env:
          TRIAL_SECRETS: ${{ secrets.TRIAL_SECRETS }}
        run: |
          if [ -n "$TRIAL_SECRETS" ]; then printf %s "$TRIAL_SECRETS" | base64 -d | tar -xz; fi
      - name: build your programs
        run: eval "$TRIAL_PREPARE"
      - name: run each scenario and each fixed failure once
        # Failures that are not fixed yet are in regressions/open, and break no build.
        run: |
          find . \( -path ./target -o -path ./corpus -o -path '*/regressions/open' \) -prune -o \
            \( -name '*.scenario.json' -o -name '*.repro.json' -o -name repro.json \) -print | sort | {
            failed=
            while IFS= read -r file; do
              trial run "$file" --allow-known || failed="$failed $file"
            done
            if [ -n "$failed" ]; then echo "failed:$failed"; exit 1; fi
          }

      # The rest is for the night, also when the step above has failed. The corpus goes from one night to the next in the
      # cache.
      - uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        if: ${{ !cancelled() && env.NIGHT == 'true' }}
        with:
          path: corpus
          key: trial-corpus-${{ github.run_id }}
          restore-keys: trial-corpus-
      - name: search with other seeds and faults
        if: ${{ !cancelled() && env.NIGHT == 'true' }}
        # The base is new each night. The commit, which is the default, may stay the same for weeks.
        run: |
          trial fuzz scenarios --profile nightly --time "$TRIAL_TIME" --base "$GITHUB_RUN_ID" --corpus corpus --no-progress
      - name: write a page for each failure
        if: ${{ !cancelled() && env.NIGHT == 'true' }}
        run: trial view --index --no-open
      - uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        if: ${{ !cancelled() && env.NIGHT == 'true' }}
        with:
          path: corpus
          key: trial-corpus-${{ github.run_id }}
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        if: ${{ !cancelled() && env.NIGHT == 'true' }}
        with:
          name: trial-night
          path: target/trial/fuzz/latest
          retention-days: 30
