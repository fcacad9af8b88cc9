#!/usr/bin/env bash
# Runs the tests of this folder. `./dev test containers` installs and builds what they need, and then calls this script.
set -euo pipefail

HERE=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd -P)
ROOT=$(dirname -- "$(dirname -- "$HERE")")
readonly HERE ROOT
readonly PARTS=(compose image chart chart_pods)

usage() {
  cat <<'HELP'
usage: ./dev test containers [PART] [--package FOLDER] [ARGUMENTS OF unittest]

  compose      checks compose.yaml
  image        builds the image from the sources, and runs it
  chart        checks the Helm chart, also against an API server
  chart_pods   runs the rendered chart in simulated pods

Without PART, all parts run. With --package, the image is made from the Debian package in FOLDER, such as
build/package, and nothing is compiled for it. The tests need root or sudo, and micromamba.
HELP
}

run_as_root() {
  local command=(env "CHAINRING_BINARY=$ROOT/build/release/cli/chainring" "PATH=$tools$PATH" PYTHONDONTWRITEBYTECODE=1
    "PYTHONPATH=$ROOT/tests/pods:$ROOT/tests/cluster:$ROOT/tests/torture" "$@")
  if [[ $(id -u) -ne 0 ]]; then command=(sudo "${command[@]}"); fi
  "${command[@]}"
}

run_part() {
  local test=(/usr/bin/python3 "$HERE/$1_test.py" "${@:2}")
  if [[ $1 == image ]]; then
    run_as_root /usr/bin/python3 "$HERE/image.py" ${package:+--package "$package"} || return
    test=("$ROOT/tests/torture/in_namespaces.sh" "${test[@]}")
  fi
  run_as_root "${test[@]}"
}

parts=("${PARTS[@]}")
package=
if [[ ${1:-} == --help ]]; then
  usage
  exit
fi
if [[ $# -gt 0 && $1 != -* ]]; then
  if [[ " ${PARTS[*]} " != *" $1 "* ]]; then
    usage >&2
    exit 2
  fi
  parts=("$1")
  shift
fi
if [[ ${1:-} == --package ]]; then
  package=$(realpath -e -- "${2:?--package needs a folder}")
  shift 2
fi

# The tools are installed here, because root may not have micromamba, and a namespace has no network.
tools=
if [[ ${parts[*]} != image ]]; then
  tools=$(/usr/bin/python3 -B "$HERE/tools.py" | sed 's,/[^/]*$,,' | tr '\n' :)
fi

failed=()
for part in "${parts[@]}"; do
  echo "---- containers: $part" >&2
  run_part "$part" "$@" || failed+=("$part")
done
if [[ ${#failed[@]} -gt 0 ]]; then
  echo "these parts have failed: ${failed[*]}" >&2
  exit 1
fi
