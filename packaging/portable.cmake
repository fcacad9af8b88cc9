# chainring_portable, the program of the archive. It is a second link of the objects of `chainring`, with the static
# form of every library but the C library. That one stays shared, because it loads the host's modules to resolve names.
#
# The linker looks the static libraries up, and CMake does not. So a system that lacks one can build all other targets.
set(static_libraries boost_container boost_context boost_json crypto event_core hiredis ssl uring xxhash z)
list(TRANSFORM static_libraries REPLACE "(.+)" "-l:lib\\1.a")

# Our libraries are named as files, because their targets would bring the shared libraries along.
get_property(own_libraries GLOBAL PROPERTY CHAINRING_LIBRARIES)
list(TRANSFORM own_libraries REPLACE "(.+)" "$<TARGET_FILE:\\1>")

add_executable(chainring_portable EXCLUDE_FROM_ALL)
add_dependencies(chainring_portable chainring)
chainring_link_hot_units_first(chainring_portable io)
target_sources(chainring_portable PRIVATE $<TARGET_OBJECTS:chainring>)
target_link_libraries(chainring_portable PRIVATE
  -Wl,--start-group ${own_libraries} ${static_libraries} ${ZSTD_LIBRARY} ${JEMALLOC} -Wl,--end-group chainring_lua)
# tests/package/release_test.py reads in the map which libraries the linker took.
target_link_options(chainring_portable PRIVATE
  -static-libstdc++ -static-libgcc LINKER:-Map=${CMAKE_CURRENT_BINARY_DIR}/portable.map)

# Debian has no static spdlog or fmt. So the one file that uses them is compiled again with their header-only forms, and
# the linker then leaves the first object of that file out. The ordinary build avoids these forms, which compile slowly.
target_sources(chainring_portable PRIVATE ${PROJECT_SOURCE_DIR}/io/logger.cc)
target_include_directories(chainring_portable PRIVATE ${PROJECT_SOURCE_DIR})
target_compile_definitions(chainring_portable PRIVATE FMT_HEADER_ONLY SPDLOG_FMT_EXTERNAL)

# The Debian packages whose licences release.sh puts into the archive.
find_package(Boost REQUIRED)
string(REGEX MATCH "^[0-9]+" compiler_release ${CMAKE_CXX_COMPILER_VERSION})
set(packages ${linked_in} libboost${Boost_VERSION_MAJOR}.${Boost_VERSION_MINOR}-dev libc6-dev libevent-dev
  libfmt-dev libhiredis-dev libspdlog-dev libssl-dev libstdc++-${compiler_release}-dev liburing-dev linux-libc-dev
  zlib1g-dev)
list(JOIN packages "\n" packages)
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/portable_packages.txt "${packages}\n")
