#!/usr/bin/env bash
# Builds the made-up next release, which is this tree with next_release.patch, and prints the path of its program.
set -euo pipefail
cd -- "$(dirname -- "${BASH_SOURCE[0]}")/../.."
folder=$PWD/build/next
rm -rf "$folder"  # the compiler cache makes a second build fast
mkdir -p "$folder"
git ls-files -z --cached --others --exclude-standard | tar -c --null --ignore-failed-read -T - | tar -x -C "$folder"
cd "$folder"
patch -p1 <tests/releases/next_release.patch >&2
cmake --preset release >&2
cmake --build build/release --target chainring --parallel "$(nproc)" >&2
echo "$folder/build/release/cli/chainring"
