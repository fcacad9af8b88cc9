# Runs .ci/run, which CONTRIBUTING.md describes. Add new checks to that script, so that they also run locally.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  checks:
    runs-on: ubuntu-latest
    # The script must finish within 45 minutes on two cores. The rest is for an empty compiler cache.
    timeout-minutes: 90
    container:
      image: debian:12
      # --privileged: the torture and package tests create namespaces, mount file systems and set firewall rules.
      # --init: some tests leave orphaned processes on purpose, and an init process has to reap them.
      options: --privileged --init
    env:
      CCACHE_MAXSIZE: 2G
    steps:
      # Without git, the checkout would download an archive that has no history. zstd compresses the cache.
      # ./dev installs all other packages.
      - name: Install git
        run: |
          apt-get update -q
          DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends ca-certificates git zstd

      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # the linters compare with earlier commits
          persist-credentials: false

      # The runner's user owns the checkout, but the container runs as root.
      - name: Let root use the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"

      # ./dev installs the compiler, CMake and Node.js with it.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none

      # A saved cache never changes. So each run saves its own, and starts from the newest one.
      - name: Restore the compiler cache
        id: ccache
        uses: actions/cache/restore@v4
        with:
          path: ~/.cache/ccache
          key: ccache-ci-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: ccache-ci-

      - name: Run the checks
        run: bash .ci/run

      - name: Save the compiler cache, also after a failure
        if: ${{ !cancelled() && steps.ccache.outcome == 'success' }}
        uses: actions/cache/save@v4
        with:
          path: ~/.cache/ccache
          key: ${{ steps.ccache.outputs.cache-primary-key }}
