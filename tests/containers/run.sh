#!/usr/bin/env bash
# Runs the tests of this folder. `./dev test containers` installs and builds what they need, and then calls this script.
set -euo pipefail

HERE=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd -P)
ROOT=$(dirname -- "$(dirname -- "$HERE")")
readonly HERE ROOT
readonly PARTS=(workflows compose archive image chart chart_pods chart_next)

usage() {
  cat <<'HELP'
usage: ./dev test containers [PART] [--package FOLDER] [ARGUMENTS OF unittest]

  workflows    checks the GitHub workflows with actionlint
  compose      checks compose.yaml
  archive      makes a release, and runs its archive on bare Debian 12 and 13; this machine must have Debian 12
  image        builds the image from the sources, and runs it
  chart        checks the Helm chart, also against an API server
  chart_pods   runs the rendered chart in simulated pods
  chart_next   upgrades such pods to a made-up next release, which it builds unless CHAINRING_NEXT_BINARY is set

Without PART, all parts run. With --package, the Debian package for the image comes from FOLDER, such as build/package
or build/dist, and nothing is compiled for it. So does the archive, if FOLDER has one.
The tests need root or sudo, and micromamba.
HELP
}

run_as_root() {
  local command=(env "CHAINRING_BINARY=$ROOT/build/release/cli/chainring" "PATH=$tools$PATH" PYTHONDONTWRITEBYTECODE=1
    "PYTHONPATH=$ROOT/tests/pods:$ROOT/tests/cluster:$ROOT/tests/torture" "$@")
  if [[ $(id -u) -ne 0 ]]; then command=(sudo "${command[@]}"); fi
  "${command[@]}"
}

path_of_tools() {
  /usr/bin/python3 -B "$HERE/tools.py" "$@" | sed 's,/[^/]*$,,' | tr '\n' :
}

run_part() {
  local test=(/usr/bin/python3 "$HERE/$1_test.py" "${@:2}")
  local isolated=("$ROOT/tests/torture/in_namespaces.sh" "${test[@]}") release=$package next
  case $1 in
    workflows) PATH=$tools$PATH actionlint "$ROOT"/.github/workflows/*.yml ;;
    archive)
      if [[ ! -f $release/SHA256SUMS ]]; then
        release=$ROOT/build/archive-test
        rm -rf "$release"
        "$ROOT/packaging/release.sh" "$ROOT/build/release" "$release" || return
      fi
      run_as_root /usr/bin/python3 "$HERE/image.py" --bases bookworm trixie &&
        run_as_root "CHAINRING_RELEASE=$release" "${isolated[@]}"
      ;;
    image)
      run_as_root /usr/bin/python3 "$HERE/image.py" ${package:+--package "$package"} && run_as_root "${isolated[@]}"
      ;;
    chart_next)
      next=${CHAINRING_NEXT_BINARY:-$("$ROOT/tests/releases/build_next.sh")} &&
        run_as_root "CHAINRING_NEXT_BINARY=$next" "${isolated[@]}"
      ;;
    *) run_as_root "${test[@]}" ;;
  esac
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
case ${parts[*]} in
  image) tools= ;;
  workflows) tools=$(path_of_tools actionlint) ;;
  archive) tools=$(path_of_tools helm) ;;
  *) tools=$(path_of_tools) ;;
esac

failed=()
for part in "${parts[@]}"; do
  echo "---- containers: $part" >&2
  run_part "$part" "$@" || failed+=("$part")
done
if [[ ${#failed[@]} -gt 0 ]]; then
  echo "these parts have failed: ${failed[*]}" >&2
  exit 1
fi
