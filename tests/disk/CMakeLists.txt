find_package(Python3 REQUIRED COMPONENTS Interpreter)
foreach(name stop loss released export import replay streams)
  add_test(NAME "disk: ${name}" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties("disk: ${name}" PROPERTIES TIMEOUT 900 COST 15
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
  chainring_test_needs("disk: ${name}")
endforeach()
chainring_test_needs("disk: released" PACKAGES iproute2)
