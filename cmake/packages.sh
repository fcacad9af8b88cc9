# The system's packages that ./dev needs, and their installation. ./dev sources this file.
# REQUIRES: the caller defines fail().
# shellcheck shell=bash disable=SC2034  # ./dev uses the lists

# The operating system and its version, such as "debian 13".
# shellcheck disable=SC1091
SYSTEM=$(if [[ -r /etc/os-release ]]; then . /etc/os-release && echo "${ID:-} ${VERSION_ID:-}"; fi)
readonly SYSTEM

# Chainring needs Boost 1.81 or later. Debian 12 has that version, but its default is an older one.
BOOST=$(if [[ $SYSTEM == "debian 12" ]]; then echo 1.81; fi)
readonly BOOST

# The Debian packages that the build needs ...
readonly BUILD_PACKAGES=(
  build-essential ninja-build ccache mold pkg-config git python3
  libevent-dev liburing-dev libxxhash-dev libhiredis-dev "libboost$BOOST-dev" "libboost-context$BOOST-dev"
  "libboost-json$BOOST-dev"
  libcli11-dev libtomlplusplus-dev libspdlog-dev libfmt-dev libjemalloc-dev libssl-dev
  liblua5.1-0-dev lua-bitop-dev libzstd-dev zlib1g-dev
  catch2 librapidcheck-dev redis-tools
)
# ... and what single verbs need beside it. Each test declares its own packages in CMake (cmake/tests.cmake).
readonly PACKAGE_PACKAGES=(dpkg-dev file)
readonly FORMAT_PACKAGES=(clang-format-22)
readonly LINT_PACKAGES=(clang-tidy-22)
readonly SCRIPT_LINT_PACKAGES=(flake8 mypy shellcheck)
readonly DEBIAN_PACKAGES=(mmdebstrap rsync)
readonly CONTAINER_PACKAGES=(
  buildah mmdebstrap umoci runc iproute2 iptables openssl python3-cryptography python3-redis python3-yaml prometheus
  debian-archive-keyring "${PACKAGE_PACKAGES[@]}"
)
readonly FUZZ_PACKAGES=(clang-22 libclang-rt-22-dev)

as_root() {
  if [[ $(id -u) -eq 0 ]]; then
    "$@"
  else
    sudo "$@"
  fi
}

is_recent_debian() {
  [[ $SYSTEM == "debian 12" || $SYSTEM == "debian 13" ]]
}

is_recent_ubuntu() {
  [[ $SYSTEM =~ ^ubuntu\ ([0-9]+)\. ]] && ((BASH_REMATCH[1] >= 24))
}

# Prints this system's name for a Debian package, or nothing if there is no package to install.
local_package_name() {
  case "$SYSTEM $1" in
    "ubuntu 24.04 catch2") echo catch2 ;;
    ubuntu*" catch2") echo libcatch2-dev ;;
    ubuntu*" linux-perf") echo linux-tools-generic ;;
    "ubuntu 24.04 ruby-redis-clustering") ;; # ruby-redis 4 includes the cluster client
    ubuntu*" chromium") ;;
    ubuntu*" chromium-driver")
      if ! command -v chromedriver >/dev/null; then
        echo "dev: Ubuntu has Chromium only as a snap. For the tests of the dashboard, put chromium and" \
          "chromedriver on the PATH yourself." >&2
      fi
      ;;
    *) echo "$1" ;;
  esac
}

# Prints the packages that are not installed.
missing_packages() {
  local package
  for package in "$@"; do
    package=$(local_package_name "$package")
    if [[ -z $package ]]; then continue; fi
    if [[ $(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null) != installed ]]; then
      echo "$package"
    fi
  done
}

explain_manual_installation() {
  if [[ $SYSTEM == ubuntu* ]]; then
    echo "dev: Ubuntu ${SYSTEM#* } is too old: the build needs Boost 1.81. Install it yourself, or use the" \
      "container (docs/operations/containers.md)."
  fi
  echo "dev: packages are installed automatically only on Debian 12 and 13, and on Ubuntu 24.04 and later. If the" \
    "next step fails, install your system's equivalents of these packages (docs/platforms.md): $*"
}

# Installs what is missing, removes nothing, and starts no service. On other systems, it only says what is needed.
ensure_packages() {
  local missing
  mapfile -t missing < <(missing_packages "$@")
  if [[ ${#missing[@]} -eq 0 ]]; then return; fi
  if ! is_recent_debian && ! is_recent_ubuntu; then
    explain_manual_installation "${missing[@]}" >&2
    return
  fi
  if [[ $(id -u) -ne 0 ]] && ! command -v sudo >/dev/null; then
    fail "run me as root once, or install: ${missing[*]}"
  fi
  echo "dev: installing ${missing[*]}" >&2
  if install_packages "${missing[@]}"; then return; fi
  if is_recent_ubuntu; then echo "dev: many of these packages need Ubuntu's component 'universe'" >&2; fi
  fail "the packages could not be installed; apt-get says why above"
}

# In a subshell, so that its traps take the policy away again on every way out. While /usr/sbin/policy-rc.d answers 101,
# packages do not start their services; one that is there already is somebody's wish and is left alone.
install_packages() (
  policy=/usr/sbin/policy-rc.d
  if [[ ! -e $policy ]]; then
    trap 'as_root rm -f "$policy"' EXIT
    trap 'exit 130' INT TERM HUP
    # shellcheck disable=SC2016  # the inner shell expands $1
    as_root sh -c 'printf "#!/bin/sh\nexit 101\n" >"$1" && chmod 755 "$1"' sh "$policy" || exit
  fi
  { as_root apt-get update -q &&
    as_root env DEBIAN_FRONTEND=noninteractive \
      apt-get install -q -y --no-install-recommends --no-remove "$@"; } >&2
)
