pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET GLOBAL libxxhash)

chainring_library(ring
  LINK chainring_base chainring_protocol
  PRIVATE PkgConfig::xxhash)
