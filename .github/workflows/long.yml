# Runs `./dev test long`, which CONTRIBUTING.md describes. ci.yml explains the container and the first steps.
name: Long tests

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

concurrency: long-${{ github.ref }}

jobs:
  long:
    strategy:
      fail-fast: false
      matrix:
        part: [seeds, unsharded, threads, extremes, upgrades, celery, package, containers, mutations]
    runs-on: ubuntu-latest
    timeout-minutes: 360
    container:
      image: debian:12
      options: --privileged --init
    steps:
      - name: Install what the actions need
        run: |
          apt-get update -q
          DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends ca-certificates git zstd

      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false

      - name: Let root use the checkout
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"

      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none

      # These jobs save no compiler cache, because the objects of the mutations would displace the useful ones.
      - name: Restore the compiler cache of CI
        uses: actions/cache/restore@v4
        with:
          path: ~/.cache/ccache
          key: ccache-ci-
          restore-keys: ccache-ci-

      - name: Restore the progress of an earlier run of this commit
        id: progress
        uses: actions/cache/restore@v4
        with:
          path: build/long
          key: long-${{ matrix.part }}-${{ github.sha }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: long-${{ matrix.part }}-${{ github.sha }}-

      - name: Run the tests
        timeout-minutes: 340  # less than the job has, so that the progress is still saved
        run: ./dev test long ${{ matrix.part }}

      # After a success, the next run starts from the beginning, with fresh seeds. An empty folder records that.
      - name: Forget the progress of a run that has passed
        run: rm -rf build/long && mkdir -p build/long

      - name: Save the progress
        if: always() && steps.progress.outcome == 'success'
        uses: actions/cache/save@v4
        with:
          path: build/long
          key: ${{ steps.progress.outputs.cache-primary-key }}
