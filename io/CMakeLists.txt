pkg_check_modules(URING REQUIRED IMPORTED_TARGET liburing)
pkg_check_modules(LIBEVENT REQUIRED IMPORTED_TARGET GLOBAL libevent_core)
find_path(SPDLOG spdlog/spdlog.h REQUIRED)
find_package(OpenSSL 3.0 REQUIRED COMPONENTS SSL Crypto)

chainring_library(io
  LINK chainring_base PkgConfig::LIBEVENT
  PRIVATE PkgConfig::URING OpenSSL::SSL OpenSSL::Crypto)
# Debian has no static spdlog or fmt, so the one file that uses them takes their header-only forms.
target_include_directories(chainring_io SYSTEM PRIVATE ${SPDLOG})
set_source_files_properties(logger.cc PROPERTIES COMPILE_DEFINITIONS "FMT_HEADER_ONLY;SPDLOG_FMT_EXTERNAL")
