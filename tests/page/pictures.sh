#!/usr/bin/env bash
# ./dev pictures [FOLDER]: see pictures.py.
set -euo pipefail
root=$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/../.." && pwd)
export CHAINRING_BINARY=${CHAINRING_BINARY:-$root/build/release/cli/chainring} PYTHONPATH=$root/tests/cluster
exec /usr/bin/python3 -B "$root/tests/page/pictures.py" "${1:-$root/docs/pictures}"
