find_package(PkgConfig REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)

chainring_library(raft LINK chainring_base PRIVATE PkgConfig::XXHASH)
