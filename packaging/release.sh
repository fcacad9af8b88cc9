#!/usr/bin/env bash
# release.sh BUILD FOLDER: writes the files of a release to FOLDER. BUILD is a build directory in which the target
# chainring_portable is built. `./dev release` builds that target, and then calls this script.
set -euo pipefail
umask 022

if [[ $# -ne 2 ]]; then
  echo "usage: packaging/release.sh BUILD FOLDER" >&2
  exit 2
fi

HERE=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")" && pwd -P)
VERSION=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$1/CMakeCache.txt")
STAGE=$(mktemp -d)
trap 'rm -rf "$STAGE"' EXIT
readonly HERE VERSION STAGE BUILD=$1 FOLDER=$2
readonly FILES=$STAGE/files
readonly PREFIX=/usr/local # where the archive's systemd units expect the program

# pack NAME FILE: makes an archive of the folder NAME in the stage.
pack() {
  tar --create --gzip --sort=name --owner=0 --group=0 --numeric-owner --directory "$STAGE" --file "$FILES/$2" "$1"
}

make_package() {
  cpack --config "$BUILD/CPackConfig.cmake" -B "$STAGE/package" >&2
  mv "$STAGE"/package/*.deb "$FILES/"
}

# This is the layout that `helm package` writes. Debian has no Helm.
make_chart() {
  cp --recursive --dereference "$HERE/chart" "$STAGE/chainring"
  cp "$HERE/../LICENSE" "$STAGE/chainring/"
  pack chainring "chainring-$VERSION.tgz"
}

# Debian's notices refer to the texts in /usr/share/common-licenses, which other systems do not have.
copy_licences() {
  local to=$1 package packages
  mapfile -t packages <"$BUILD/packaging/portable_packages.txt"
  mkdir "$to"
  for package in "${packages[@]}"; do cp "/usr/share/doc/$package/copyright" "$to/$package"; done
  cp --recursive /usr/share/common-licenses "$to/"
  dpkg-query --show --showformat='${Package} ${Version}\n' "${packages[@]}" >"$to/VERSIONS"
}

make_archive() {
  local name top
  name=chainring-$VERSION-linux-$(uname -m)
  top=$STAGE/$name
  DESTDIR=$STAGE/installed cmake --install "$BUILD" --prefix "$PREFIX" >/dev/null
  mv "$STAGE/installed$PREFIX" "$top"
  strip -o "$top/bin/chainring" "$BUILD/packaging/chainring_portable"
  # Unpacking a newer archive must not overwrite the configuration and its secrets.
  mv "$top/etc" "$top/share/chainring/"
  rm "$top/share/doc/chainring/copyright" # it describes the package's program, which contains fewer libraries
  copy_licences "$top/share/doc/chainring/licenses"
  install --mode=644 "$HERE/archive_readme.txt" "$top/README"
  pack "$name" "$name.tar.gz"
}

mkdir -p "$FILES" "$FOLDER"
make_package
make_chart
make_archive
(cd "$FILES" && sha256sum -- *) | tee "$STAGE/SHA256SUMS"
mv "$FILES"/* "$STAGE/SHA256SUMS" "$FOLDER/"
echo "The release is in $FOLDER." >&2
