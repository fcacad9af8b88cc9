# The compiler, CMake and Node.js, which must be newer than Debian's. ./dev sources this file. It uses those on the PATH
# if they are new enough. Otherwise micromamba installs them from conda-forge in build/toolchain.
# REQUIRES: the caller defines ROOT and fail().
# shellcheck shell=bash

readonly TOOLCHAIN=$ROOT/build/toolchain
PATH=$TOOLCHAIN/bin:$PATH

# is_at_least VERSION COMMAND...: whether the first number that the command prints is that version or a later one.
is_at_least() {
  [[ $("${@:2}" 2>/dev/null) =~ [0-9]+(\.[0-9]+)* ]] && printf '%s\n' "$1" "${BASH_REMATCH[0]}" | sort -C -V
}

# install_tool TITLE FOLDER ARGUMENT...: each tool has a folder of its own, so that the compiler sees no library of the
# others.
install_tool() {
  if ! command -v micromamba >/dev/null; then
    fail "$1 is missing. Put it on the PATH, or install micromamba, with which ./dev gets it (docs/platforms.md)."
  fi
  echo "dev: installing $1 in build/toolchain" >&2
  rm -rf "${TOOLCHAIN:?}/$2"
  mkdir -p "$TOOLCHAIN/bin"
  micromamba create -y -q -p "$TOOLCHAIN/$2" --override-channels -c conda-forge "${@:3}" >&2 ||
    fail "$1 could not be installed; micromamba says why above"
}

link_programs() {
  local program
  for program in "${@:2}"; do ln -sf "../$1/bin/$program" "$TOOLCHAIN/bin/"; done
}

# This compiler comes without a C library, and uses the system's headers and libraries instead.
install_compiler() {
  local processor name files
  processor=$(uname -m)
  local platform=linux-${processor/x86_64/64} system=$processor-linux-gnu
  install_tool "GCC $1" gcc --no-deps {gcc_impl,gxx_impl,libgcc-devel,libstdcxx-devel}"_$platform=$1" \
    {libgcc,libgomp,libsanitizer,libstdcxx}"=$1" {binutils_impl,ld_impl}"_$platform"
  files=$(echo "$TOOLCHAIN"/gcc/lib/gcc/*/"$1".*)
  rm -f "$files/specs"  # it would write the path of this folder into the released program
  for name in g++ c++; do
    printf '#!/usr/bin/env bash\nexec %q --sysroot=/ -B/usr/lib/%s -idirafter /usr/include/%s "$@"\n' \
      "$TOOLCHAIN/gcc/bin/$processor-conda-linux-gnu-g++" "$system" "$system" >"$TOOLCHAIN/bin/$name"
    chmod 755 "$TOOLCHAIN/bin/$name"
  done
}

ensure_compiler_and_cmake() {
  if ! is_at_least 16 "${CXX:-c++}" -dumpversion; then
    if [[ -n ${CXX:-} ]]; then fail "CXX names $CXX, but Chainring needs GCC 16"; fi
    install_compiler 16
  fi
  if ! is_at_least 4.4 cmake --version; then
    install_tool "CMake 4.4" cmake cmake=4.4
    link_programs cmake cmake cpack ctest
  fi
  hash -r
}

# Prints the option with which the tools of clang use the C++ library of our compiler.
clang_library_option() {
  echo "--gcc-install-dir=$(dirname -- "$(g++ -print-libgcc-file-name)")"
}

ensure_node() {
  if is_at_least 26 node --version; then return; fi
  install_tool "Node.js 26" node nodejs=26
  link_programs node node npm
}
