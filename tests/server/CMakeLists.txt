chainring_test(server_test LINK chainring_cli program EXCEPT allocator)

if(NOT CHAINRING_SANITIZE)
  chainring_test(allocator_test LINK chainring_allocator chainring_io SOURCES allocator/allocator_test.cc
    SLOW "the allocator: blocks keep their bytes*")
  add_test(NAME "allocator without overcommit" COMMAND ${PROJECT_SOURCE_DIR}/tests/torture/in_namespaces.sh
    sh -c "mount -t tmpfs tmpfs /proc/sys/vm && \"$0\" [any-overcommit]" $<TARGET_FILE:allocator_test>)
  chainring_test_needs("allocator without overcommit" EXTENDED TARGETS allocator_test)
endif()
