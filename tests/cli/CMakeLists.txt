# The real program around roles that are stand-ins: what `up`, the role runner, `status` and `reshard` do needs no real
# cluster.
add_executable(chainring_double)
chainring_compile_together(chainring_double cold SOURCES ${PROJECT_SOURCE_DIR}/cli/main.cc fake_roles.cc fake_ring.cc)
target_link_libraries(chainring_double PRIVATE chainring_cli chainring_protocol)

chainring_test(cli_test
  LINK chainring_cli
  EXCEPT fake_roles.cc fake_ring.cc server/allocator/allocator_test.cc)
add_dependencies(cli_test chainring_double)
set_source_files_properties(program.cc PROPERTIES COMPILE_DEFINITIONS
  "CHAINRING_DOUBLE=\"$<TARGET_FILE:chainring_double>\"")

if(NOT CHAINRING_SANITIZE)
  chainring_test(allocator_test LINK chainring_allocator chainring_io SOURCES server/allocator/allocator_test.cc
    SLOW "the allocator: blocks keep their bytes*")
  add_test(NAME "allocator without overcommit" COMMAND ${PROJECT_SOURCE_DIR}/tests/torture/in_namespaces.sh
    sh -c "mount -t tmpfs tmpfs /proc/sys/vm && \"$0\" [any-overcommit]" $<TARGET_FILE:allocator_test>)
  chainring_test_needs("allocator without overcommit" EXTENDED TARGETS allocator_test)
endif()
