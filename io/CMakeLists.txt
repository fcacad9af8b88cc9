pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)
pkg_check_modules(LIBEVENT REQUIRED IMPORTED_TARGET GLOBAL libevent_core)
find_package(spdlog REQUIRED)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS SSL Crypto)

chainring_library(io
  LINK chainring_base PkgConfig::LIBEVENT
  PRIVATE PkgConfig::URING spdlog::spdlog OpenSSL::SSL OpenSSL::Crypto)
# packaging/portable.cmake replaces the object of this file, which must therefore contain no other file.
set_source_files_properties(logger.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
