#!/usr/bin/env bash
# ./dev test upgrades [TEST...]: builds the made-up next release and two earlier ones, and runs two_builds_test.py.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/../.."
CHAINRING_NEXT_BINARY=${CHAINRING_NEXT_BINARY:-$(tests/releases/build_next.sh)}
tests/releases/build_released.sh 25af7096 "$PWD/build/25af7096" >&2
if [[ -z ${CHAINRING_PREVIOUS_BINARY:-} ]]; then
  previous=$(grep '^|' RELEASES.md | tail -n 2 | head -n 1 | cut -d '`' -f 2)
  tests/releases/build_released.sh "$previous" "$PWD/build/$previous" >&2
  export CHAINRING_PREVIOUS_BINARY=$PWD/build/$previous/build/cli/chainring
fi
export CHAINRING_NEXT_BINARY CHAINRING_RELEASED_BINARY=$PWD/build/25af7096/build/cli/chainring
export CHAINRING_BINARY=${CHAINRING_BINARY:-$PWD/build/release/cli/chainring}
tests/clients/install_libraries.sh >&2
export NODE_PATH=$PWD/build/clients/node_modules
PYTHONPATH=tests/cluster:tests/torture:bench exec python3 -B tests/releases/two_builds_test.py -v "$@"
