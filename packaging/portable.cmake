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
target_sources(chainring_portable PRIVATE $<TARGET_OBJECTS:chainring> $<TARGET_OBJECTS:chainring_allocator>)
target_link_libraries(chainring_portable PRIVATE
  -Wl,--start-group ${own_libraries} ${static_libraries} ${ZSTD_LIBRARY} ${JEMALLOC} -Wl,--end-group chainring_lua)
# tests/package/release_test.py reads in the map which libraries the linker took.
target_link_options(chainring_portable PRIVATE LINKER:-Map=${CMAKE_CURRENT_BINARY_DIR}/portable.map)

# The Debian packages whose licences release.sh puts into the archive.
set(packages ${linked_in} libc6-dev libevent-dev libhiredis-dev libssl-dev liburing-dev linux-libc-dev zlib1g-dev)
list(JOIN packages "\n" packages)
file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/portable_packages.txt "${packages}\n")
