pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)
find_package(spdlog REQUIRED)

chainring_library(io
  LINK chainring_base
  PRIVATE PkgConfig::URING spdlog::spdlog)
