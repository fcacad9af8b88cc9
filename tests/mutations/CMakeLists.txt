# These tests only check that the mutations fit the code. ./dev mutate builds and tries them.
add_test(NAME "mutations: fit the code" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/self_test.py)
set_tests_properties("mutations: fit the code" PROPERTIES COST 15)
add_test(NAME "mutations: every guarantee and rule has one"
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/guarantees_test.py)
chainring_test_needs("mutations: fit the code" "mutations: every guarantee and rule has one")
chainring_test_needs("mutations: fit the code" CLOCKLESS)
