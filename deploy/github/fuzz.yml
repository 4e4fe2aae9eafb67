# Copy to .github/workflows/fuzz.yml of a fork of Trial. Four machines each run a quarter of one campaign; a fifth joins
# what they found.
#
# Cost: 4 machines × 60 min + 10 min to build and join = 250 min a night, × 30 = 7,500 min a month.
# Each push to a pull request: 4 machines × 10 min + 10 min to build and join = 50 min.
name: fuzz

on:
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions: {}

concurrency:
  group: fuzz-${{ github.event_name }}-${{ github.ref }}
  # A new push replaces the search of the last one. A night is never cut short.
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: rustup update stable
      - id: rust
        run: echo "version=$(rustc --version | cut -d ' ' -f 2)" >>"$GITHUB_OUTPUT"
      # The night compiles the dependencies, and pull requests take them from it.
      - uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        id: dependencies
        with:
          path: |
            ~/.cargo/registry
            target/release
          key: trial-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.lock') }}
      - run: cargo build --release --locked -p trial
      - uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        if: ${{ github.event_name != 'pull_request' && steps.dependencies.outputs.cache-hit != 'true' }}
        with:
          path: |
            ~/.cargo/registry
            target/release
          key: ${{ steps.dependencies.outputs.cache-primary-key }}
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: trial
          path: target/release/trial
          retention-days: 14

  shard:
    needs: build
    runs-on: ubuntu-latest
    # After the search each new kind of failure is shrunk for up to 30 s.
    timeout-minutes: 120
    permissions:
      contents: read
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    env:
      PROFILE: ${{ github.event_name == 'pull_request' && 'pr' || 'nightly' }}
      TRIAL_TIME: ${{ github.event_name == 'pull_request' && '10m' || '60m' }}
      SHARD: ${{ matrix.shard }}
      SHARDS: ${{ strategy.job-total }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # A pull request fails only for what is new since its merge base.
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          name: trial
      - run: chmod +x trial
      - name: search
        # All shards have one base, and each night has another, also without a new commit.
        run: |
          ./trial fuzz --profile "$PROFILE" --time "$TRIAL_TIME" --base "$GITHUB_RUN_ID" --shard "$SHARD/$SHARDS" \
            --no-progress --out "results/shard-$SHARD"
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        if: ${{ !cancelled() }}
        with:
          name: trial-shard-${{ matrix.shard }}
          path: results/*/fuzz/latest
          retention-days: 14

  merge:
    needs: [build, shard]
    if: ${{ !cancelled() && needs.build.result == 'success' }}
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          name: trial
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          pattern: trial-shard-*
          merge-multiple: true
          path: shards
      - run: chmod +x trial
      - name: join the shards
        # Names the shards that are missing, and ends with the worst exit code of all.
        run: ./trial merge shards/* -o merged
      - name: write a page for each failure
        if: ${{ !cancelled() }}
        run: ./trial view --index merged --no-open
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        if: ${{ !cancelled() }}
        with:
          name: trial-merged
          path: merged
          retention-days: 30
