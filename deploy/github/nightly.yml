# Copy to .github/workflows/nightly.yml of a fork of Trial. Each part of .ci/nightly has a machine of its own.
# The parts `linux` and `arm64` need Debian 12. Give them a runner of your own, with the label `debian-12`, rustup and micromamba.
#
# Cost, if each part takes all its time: 20 machines × 300 min = 6,000 min a night, × 30 = 180,000 min a month.
name: nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions: {}

concurrency:
  group: nightly
  cancel-in-progress: false

jobs:
  nightly:
    runs-on: ${{ matrix.runner || 'ubuntu-latest' }}
    permissions:
      contents: read
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        part: [tests, adapter, digests, speed, browser, gate, remedy, soak, campaign, serving, clients, programs,
          exploring, debugging, linux, arm64, likeness, kafka, packages, kit]
        include:
          - { part: linux, runner: debian-12 }
          - { part: arm64, runner: debian-12 }
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-python@6d4fd22b20465ccc0f7354476588e8df7c9ca0e0 # v7.1.0
        with:
          python-version-file: .python-version
      - uses: actions/setup-java@d1374f8ac74474200d16ef8ecee22c7ae7a51880 # v6.3.0
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version-file: go/go.mod
          cache: false
      - uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version-file: node/package.json
      - run: rustup update stable
      - if: ${{ !matrix.runner }}
        run: |
          "$CONDA/bin/conda" create --quiet --yes --override-channels --channel conda-forge --prefix "$RUNNER_TEMP/mamba" micromamba
          sudo ln -s "$RUNNER_TEMP/mamba/bin/micromamba" /usr/local/bin/micromamba
      - run: sudo -E env "PATH=$PATH" .ci/nightly ${{ matrix.part }}
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        if: ${{ failure() }}
        with:
          name: nightly-${{ matrix.part }}
          path: target/trial/nightly
          if-no-files-found: ignore
