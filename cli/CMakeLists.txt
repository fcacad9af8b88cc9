find_package(CLI11 REQUIRED)
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_path(TOMLPLUSPLUS toml++/toml.h REQUIRED)
find_package(ZLIB REQUIRED)
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
# Its -D_FILE_OFFSET_BITS=64 changes nothing on a 64-bit system, but g++ would ignore the precompiled headers for it.
set_property(TARGET PkgConfig::HIREDIS PROPERTY INTERFACE_COMPILE_OPTIONS "")

# Everything but the roles and main(), so that tests need not link them. Of the coordinator it uses only report/,
# and the limits on locks. Of the node it uses only the readers of its files.
chainring_library(cli
  LINK chainring_node chainring_coordinator chainring_session chainring_engine chainring_io chainring_protocol
    chainring_base
  PRIVATE CLI11::CLI11 Boost::json PkgConfig::HIREDIS ZLIB::ZLIB
  EXCEPT host/allocator.cc host/large_pages.cc host/no_allocator.cc main.cc role/roles.cc write_manual.cc)
chainring_embed(cli kPageHtml page/page.html page/page.css page/elements.js page/ring.js page/load.js page/page.js)

# The allocator of a program that links it. Sanitizers have their own.
add_library(chainring_allocator INTERFACE)
if(NOT CHAINRING_SANITIZE)
  find_library(JEMALLOC libjemalloc_pic.a REQUIRED)
  target_sources(chainring_allocator INTERFACE host/allocator.cc host/large_pages.cc)
  target_link_libraries(chainring_allocator INTERFACE chainring_io ${JEMALLOC} ${CMAKE_DL_LIBS})
else()
  target_sources(chainring_allocator INTERFACE host/no_allocator.cc)
endif()

add_executable(chainring)
target_link_libraries(chainring
  PRIVATE chainring_cli chainring_node chainring_router chainring_coordinator chainring_allocator)
chainring_link_hot_units_first(chainring io)
chainring_add_source(chainring cold main.cc)
chainring_add_source(chainring cold role/roles.cc)

# Writes the man page and the completion for bash while the program is built (packaging/CMakeLists.txt).
add_executable(chainring_manual write_manual.cc)
target_link_libraries(chainring_manual PRIVATE chainring_cli)
