pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS Crypto)

chainring_library(protocol
  LINK chainring_base
  PRIVATE PkgConfig::XXHASH OpenSSL::Crypto)
chainring_embed(protocol kDifferencesText command/differences.txt)
chainring_embed(protocol kAbsentText command/absent.txt)
