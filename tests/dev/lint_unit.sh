#!/usr/bin/env bash
# lint_unit.sh COMPILER_OPTION UNIT
# Runs clang-tidy on one translation unit for `./dev lint`, from the top of the tree.
#
# The script remembers in build/lint-passed which units have passed, by a hash of their sources and of the linter's
# version and settings. So after one finding is fixed, the next run checks only the units that the fix has changed.
set -euo pipefail

readonly OPTION=$1 UNIT=$2 PASSED=build/lint-passed

# The unit and all headers of this project that it includes.
sources() {
  local file
  for file in $(g++ -std=c++23 -x c++ -I. -MM -MG "$UNIT" | tr -d \\\\); do
    if [[ -f $file ]]; then echo "$file"; fi
  done
}

mapfile -t inputs < <(sources && git ls-files '.clang-tidy' '*/.clang-tidy')
key=$({ echo "$UNIT" && clang-tidy-22 --version && sha256sum "$UNIT" "${inputs[@]}"; } | sha256sum | cut -d' ' -f1)
if [[ -e $PASSED/$key ]]; then exit; fi

export GLIBC_TUNABLES=glibc.malloc.hugetlb=1  # the linter is faster with large pages
# For a header, clang-tidy borrows the command of some source file, which may lack the include path.
clang-tidy-22 -p build/lint "--extra-arg=-I$PWD" "--extra-arg=$OPTION" --quiet --warnings-as-errors='*' "$UNIT"
mkdir -p "$PASSED"
touch "$PASSED/$key"
