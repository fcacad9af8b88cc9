find_package(Boost 1.81 REQUIRED COMPONENTS context)
find_package(PkgConfig REQUIRED)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
chainring_library(base PRIVATE Boost::context PkgConfig::XXHASH)
