pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto)

include(lua.cmake)

# Linked statically, since the dictionaries use parts of it that a shared library may change.
find_library(ZSTD_LIBRARY libzstd.a REQUIRED)

chainring_library(engine
  LINK chainring_base chainring_protocol chainring_lua
  PRIVATE PkgConfig::XXHASH OpenSSL::Crypto ${ZSTD_LIBRARY})
