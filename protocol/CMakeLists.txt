pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)

chainring_library(protocol
  LINK chainring_base
  PRIVATE PkgConfig::XXHASH)
chainring_embed(protocol kDifferencesText command/differences.txt)
chainring_embed(protocol kAbsentText command/absent.txt)
