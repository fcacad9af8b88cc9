#!/usr/bin/env bash
# build_released.sh COMMIT FOLDER: builds the program of a released commit as FOLDER/build/cli/chainring, once.
# run.sh and tests/disk/released_record.py use it. Release 955918a also needs the package lua-cjson-dev.
set -euo pipefail
commit=$1 folder=$2
if [[ -x $folder/build/cli/chainring ]]; then exit; fi
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/../.."
if [[ $(git rev-parse --is-shallow-repository) == true ]]; then git fetch --unshallow; fi
mkdir -p "$folder"
git archive "$commit" | tar -x -C "$folder"
# Without optimisation, which would take most of the time.
export CCACHE_BASEDIR=$folder
cmake -S "$folder" -B "$folder/build" -G Ninja -DCMAKE_BUILD_TYPE=None -DBUILD_TESTING=OFF
cmake --build "$folder/build" --target chainring --parallel "$(nproc)"
