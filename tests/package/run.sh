#!/usr/bin/env bash
# Installs Chainring on a bare Debian in a folder, as a package and, from a clone, to a prefix; then install_test.py
# uses both. The package is made of the build in $CHAINRING_BUILD. The bare Debian is kept in build/ for the next time.
set -euo pipefail

HERE=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd -P)
ROOT=$(dirname -- "$(dirname -- "$HERE")")
readonly HERE ROOT
readonly BARE=$ROOT/build/bare-debian FOLDER=$ROOT/build/package-test PREFIX=/usr/local

if [[ $(id -u) -ne 0 ]]; then  # with this user's compiler cache, which root only reads
  exec sudo --preserve-env=CHAINRING_BUILD,PYTHONPATH,PYTHONDONTWRITEBYTECODE,NODE_PATH CCACHE_READONLY=1 \
    "CCACHE_DIR=$(ccache --get-config cache_dir)" "$0" "$@"
fi

# It has this machine's release, for which the package is built, and uses the same package registries.
make_bare_debian() {
  if [[ -d $BARE ]]; then return; fi
  local sources=() file release
  release=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)
  for file in /etc/apt/sources.list /etc/apt/sources.list.d/debian.sources; do
    if [[ -s $file ]]; then sources+=("$file"); fi
  done
  rm -rf "$BARE.new"
  mmdebstrap --quiet --variant=minbase --dpkgopt=force-unsafe-io --aptopt='APT::Install-Recommends "false"' \
    --aptopt=<(apt-config dump | grep -E '^Acquire::(Check-|http|https)') "$release" "$BARE.new" "${sources[@]}"
  mv "$BARE.new" "$BARE"
}

# In a mount namespace of its own, so that nothing stays mounted.
install_package() {
  cpack --config "$CHAINRING_BUILD/CPackConfig.cmake" -B "$FOLDER/package"
  # These would belong to root, and keep the owner of the build from making a package.
  rm -rf "$CHAINRING_BUILD/install_manifest.txt" "$CHAINRING_BUILD/packaging/units"
  cp "$FOLDER"/package/chainring_*.deb "$FOLDER/debian/root/"
  # shellcheck disable=SC2016  # the inner shell expands $1
  unshare --mount sh -euc 'mount -t proc proc "$1/proc"
    chroot "$1" sh -euc "cd /root; apt-get update -q; apt install -q -y ./chainring_*.deb"' sh "$FOLDER/debian"
}

# As it is described: clone, build, install. The clone stands where this checkout stands, so that the compiler's cache
# knows its files, and hides it.
install_clone() {
  local index=$FOLDER/index tree commit
  cp "$(git -C "$ROOT" rev-parse --path-format=absolute --git-path index)" "$index"
  GIT_INDEX_FILE=$index git -C "$ROOT" add --all
  tree=$(GIT_INDEX_FILE=$index git -C "$ROOT" write-tree)
  commit=$(git -C "$ROOT" -c user.name=test -c user.email=test@localhost commit-tree -m 'What is here' "$tree")
  git init -q --bare "$FOLDER/origin.git"
  git -C "$ROOT" push -q "$FOLDER/origin.git" "$commit:refs/heads/main"
  git -C "$FOLDER/origin.git" symbolic-ref HEAD refs/heads/main
  # shellcheck disable=SC2016
  unshare --mount sh -euc 'mount --bind "$1" /mnt
    git clone -q file:///mnt/origin.git /mnt/clone
    mount --bind /mnt/clone "$2"
    cd "$2"
    ./dev build release chainring
    DESTDIR=/mnt/debian cmake --install build/release --prefix "$3"' sh "$FOLDER" "$ROOT" "$PREFIX"
}

main() {
  make_bare_debian
  rm -rf "$FOLDER"
  mkdir -p "$FOLDER"
  trap 'rm -rf "$FOLDER"' EXIT
  cp -a "$BARE" "$FOLDER/debian"
  install_package
  install_clone
  "$ROOT/tests/torture/in_namespaces.sh" /usr/bin/python3 -B "$HERE/install_test.py" "$FOLDER/debian" "$PREFIX"
}

main
