# What measurements rest on: that their client misses nothing that was lost and no pause.
chainring_test(load_test LINK load fake_transport SOURCES figures_test.cc load_test.cc topology_test.cc)

foreach(name rounds hits journal slices sweep tables)
  add_test(NAME "bench: ${name}" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
  set_tests_properties("bench: ${name}" PROPERTIES ENVIRONMENT "PYTHONPATH=${PROJECT_SOURCE_DIR}/bench")
  chainring_test_needs("bench: ${name}")
endforeach()

add_test(NAME "bench: generator" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/generator_test.py)
set_property(TEST "bench: generator" PROPERTY ENVIRONMENT PYTHONPATH=${PROJECT_SOURCE_DIR}/bench
  BATCHES_BINARY=$<TARGET_FILE:batches> CHAINRING_BINARY=$<TARGET_FILE:chainring>)
chainring_test_needs("bench: generator")
