find_package(Boost 1.81 REQUIRED COMPONENTS json)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
# Its -D_FILE_OFFSET_BITS=64 changes nothing on a 64-bit system, but g++ would ignore the precompiled headers for it.
set_property(TARGET PkgConfig::HIREDIS PROPERTY INTERFACE_COMPILE_OPTIONS "")

chainring_library(client
  LINK chainring_config chainring_report chainring_console chainring_peer
  PRIVATE Boost::json PkgConfig::HIREDIS)
