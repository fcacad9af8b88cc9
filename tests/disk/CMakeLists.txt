foreach(name stop deadline loss released export import restore replay sources streams serve_older
    power_cut bad_log log_format backup)
  add_test(NAME "disk: ${name}" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties("disk: ${name}" PROPERTIES TIMEOUT 900 COST 15
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
  chainring_test_needs("disk: ${name}")
endforeach()
set_tests_properties("disk: released" PROPERTIES COST 300)
set_tests_properties("disk: stop" "disk: loss" PROPERTIES COST 60)
if(CHAINRING_SANITIZE)
  # A node needs seconds to begin all slots, and an import has to keep up with the writer of the old server.
  set_property(TEST "disk: stop" APPEND PROPERTY ENVIRONMENT
    CHAINRING_TEST_LEASE_MS=5000 CHAINRING_REQUEST_TIMEOUT_MS=10000)
  set_property(TEST "disk: replay" APPEND PROPERTY ENVIRONMENT CHAINRING_TEST_WRITE_RATE=200)
endif()
foreach(name released power_cut bad_log log_format backup)
  chainring_test_needs("disk: ${name}" PACKAGES iproute2)
endforeach()
foreach(name backup deadline loss released replay sources streams serve_older power_cut bad_log log_format)
  chainring_test_needs("disk: ${name}" EXTENDED)
endforeach()
foreach(name stop loss released serve_older bad_log log_format)
  chainring_test_needs("disk: ${name}" WAITS)
endforeach()

chainring_main_cases("disk: stop" 10 stop_test.Stop.test_up_keeps_all_also_when_it_is_stopped_while_it_starts)
chainring_main_cases("disk: import" 5
  import_test.Import.test_the_move_from_a_living_redis_brings_all_types_databases_and_functions
  import_test.Import.test_the_logs_of_stopped_nodes_are_imported)
