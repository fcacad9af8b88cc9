#!/usr/bin/env bash
# Tries the README's two commands, `./dev up` and `./dev test`, on a minimal Debian that mmdebstrap installs in build/.
# The usual test suite does not run this script, because it compiles and tests everything a second time.
#
#   ./dev debian trixie                 both commands, on Debian 13
#   ./dev debian trixie test quick      any other command of ./dev, on Debian 13
#
# The installation and its build directory are kept for the next run. The script needs root or sudo.
set -euo pipefail

ROOT=$(cd -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")/../.." && pwd -P)
readonly ROOT

if [[ ! ${1:-} =~ ^[a-z]+$ ]]; then
  echo "usage: ./dev debian RELEASE [COMMAND OF ./dev], for example: ./dev debian trixie" >&2
  exit 2
fi
if [[ $(id -u) -ne 0 ]]; then exec sudo "$0" "$@"; fi

readonly RELEASE=$1
readonly SYSTEM=$ROOT/build/debian-$RELEASE
readonly CHECKOUT=/srv/chainring
shift

install_debian() {
  if [[ -d $SYSTEM ]]; then return; fi
  rm -rf "$SYSTEM.new"
  mkdir -p "$ROOT/build"
  mmdebstrap --quiet --variant=minbase --dpkgopt=force-unsafe-io --include=ca-certificates \
    --aptopt=<(apt-config dump | grep -E '^Acquire::(Check-|http|https)') "$RELEASE" "$SYSTEM.new"
  mv "$SYSTEM.new" "$SYSTEM"
}

# The new system reaches the package registries in the same way as this machine.
copy_network_settings() {
  cp /etc/hosts /etc/resolv.conf "$SYSTEM/etc/"
  cp -rL /usr/local/share/ca-certificates "$SYSTEM/usr/local/share/"
  in_debian update-ca-certificates >/dev/null
}

# ./dev installs the compiler with it.
copy_micromamba() {
  if ! command -v micromamba >/dev/null; then
    echo "./dev debian needs micromamba on the PATH of root, because Debian's compiler is too old" >&2
    exit 1
  fi
  cp "$(command -v micromamba)" "$SYSTEM/usr/bin/"
}

# The copy includes uncommitted changes. Unchanged files keep their times, so a second run compiles only what changed.
copy_checkout() {
  mkdir -p "$SYSTEM$CHECKOUT"
  rsync --archive --no-owner --no-group --delete --exclude=/build --exclude=node_modules "$ROOT/" "$SYSTEM$CHECKOUT/"
}

# Runs a command in the copy of the checkout. It uses pivot_root, because tests cannot create namespaces after chroot.
in_debian() {
  # shellcheck disable=SC2016  # the inner shell expands its arguments
  unshare --mount --pid --fork --kill-child sh -euc '
    mount --bind "$1" "$1"
    cd "$1"
    mount -t proc proc proc
    mount --rbind /sys sys
    mount --rbind /dev dev
    pivot_root . mnt
    umount --lazy /mnt
    cd "$2"
    shift 2
    # The shell stays process 1, and reaps orphaned processes.
    env -i HOME=/root LANG=C.UTF-8 PATH=/usr/sbin:/usr/bin NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt "$@"
    exit' sh "$SYSTEM" "$CHECKOUT" "$@"
}

# Starts `./dev up` in a network namespace of its own, where the default port is free, and waits until a write succeeds.
try_up() {
  in_debian ./dev build release chainring
  in_debian apt-get install -q -y --no-install-recommends iproute2 >/dev/null
  # shellcheck disable=SC2016
  in_debian unshare --net bash -euc '
    ip link set lo up
    ./dev up --dir "$(mktemp -d)" &
    until [[ $(redis-cli -p 7379 SET greeting hello 2>/dev/null) == OK ]]; do
      kill -0 $!
      if ((SECONDS > 120)); then echo "./dev up accepted no write within two minutes" >&2; exit 1; fi
      sleep 0.2
    done
    [[ $(redis-cli -p 7379 GET greeting) == hello ]]
    kill $!
    wait $!'
}

install_debian
copy_checkout
copy_micromamba
copy_network_settings
if [[ $# -gt 0 ]]; then
  in_debian ./dev "$@"
else
  try_up
  in_debian ./dev test
fi
