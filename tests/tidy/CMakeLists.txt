set(TIDY_RULES
  layering decisions cycles world width length split-class readme pragma own-header-first heavy leftovers unbuilt
  own-paths skipped complaints quoted-lines status-names subfolder-cycles test-folder links named-files readme-names
  named-rules)
foreach(rule ${TIDY_RULES})
  add_test(NAME "tidy: ${rule}"
    COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py --root ${PROJECT_SOURCE_DIR} ${rule})
  chainring_test_needs("tidy: ${rule}")
endforeach()

set(flags -std=c++23)
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
  list(APPEND flags --param=ggc-min-heapsize=819200)  # as in the build, g++ need not collect its garbage early
endif()
if(Catch2_VERSION VERSION_GREATER_EQUAL 3)
  list(APPEND flags -isystem${PROJECT_SOURCE_DIR}/tests/support/catch3)
endif()
# The results are kept beside the compiler cache, so that they serve all checkouts.
set(results ${CMAKE_CURRENT_BINARY_DIR})
if(CCACHE)
  execute_process(COMMAND ${CCACHE} --get-config cache_dir OUTPUT_VARIABLE results OUTPUT_STRIP_TRAILING_WHITESPACE)
endif()
add_test(NAME "tidy: headers compile alone"
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/headers.py --root ${PROJECT_SOURCE_DIR}
    --compiler ${CMAKE_CXX_COMPILER} --cache ${results}/chainring_headers_that_compile.txt -- ${flags})
add_test(NAME "tidy: the rules themselves"
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/self_test.py)
add_test(NAME "tidy: every rule is a test"
  COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py --expect-rules ${TIDY_RULES})
set_tests_properties("tidy: headers compile alone" PROPERTIES COST 150)
chainring_test_needs("tidy: headers compile alone" "tidy: the rules themselves" "tidy: every rule is a test")
chainring_test_needs("tidy: headers compile alone" CLOCKLESS)
