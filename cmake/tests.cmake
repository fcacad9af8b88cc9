# How tests are declared. What a test needs becomes its labels, from which `./dev test NAME` learns what to install and
# to build (tests/dev/needs.py):
#
#   declared         the other labels are complete; a test without this label gets all targets and all packages
#   target:<name>    a CMake target
#   package:<name>   a Debian package that the build does not need
#   quick            `./dev test quick` runs the test
#   extended         `./dev test` leaves the test to `./dev test extended`, because it is slow or needs root or npm
#   clockless        an extended test that only computes; .ci/run gives it the CPU time that the others leave idle
#
# Tests run side by side, those with the greatest COST first. Give a long test its approximate seconds as its COST.
# `./dev test` gives ctest two places for each core. A test takes two of them, or one if it is tiny or mostly waits.

# The tests work with version 2 of Catch2 (Debian 12) and with version 3 (Debian 13).
if(Catch2_VERSION VERSION_LESS 3)
  set(CHAINRING_FAIL_WITHOUT_CASES --warn NoTests)
else()
  set(CHAINRING_FAIL_WITHOUT_CASES --warn UnmatchedTestSpec)
  include_directories(SYSTEM ${PROJECT_SOURCE_DIR}/tests/support/catch3)
endif()
chainring_precompile(test <filesystem> <fstream> <sstream> <catch2/catch.hpp>)
chainring_precompile_for_roles(test <filesystem> <fstream> <sstream> <catch2/catch.hpp>)

# There are dozens of test programs, and mold links each in a fraction of the usual time.
find_program(MOLD mold)
if(MOLD AND NOT CHAINRING_SANITIZE)
  add_link_options(-fuse-ld=mold)
endif()

# A test that runs in idle time makes no progress while the others keep all cores busy.
set(CHAINRING_IDLE_TEST_SECONDS_MAX 3600)

# chainring_test_needs(<test>... [TARGETS <targets>] [PACKAGES <packages>] [QUICK | EXTENDED | CLOCKLESS] [WAITS]):
# declares what tests of add_test() need. A target that the test's ENVIRONMENT names as $<TARGET_FILE:...> counts
# without being listed. CLOCKLESS implies EXTENDED. WAITS says that a test uses less than half a core. Calls add up.
function(chainring_test_needs)
  cmake_parse_arguments(arg "QUICK;EXTENDED;CLOCKLESS;WAITS" "" "TARGETS;PACKAGES" ${ARGN})
  list(TRANSFORM arg_TARGETS PREPEND target:)
  list(TRANSFORM arg_PACKAGES PREPEND package:)
  foreach(test ${arg_UNPARSED_ARGUMENTS})
    set_property(TEST ${test} APPEND PROPERTY LABELS declared ${arg_TARGETS} ${arg_PACKAGES})
    if(arg_QUICK)
      set_property(TEST ${test} APPEND PROPERTY LABELS quick)
    elseif(arg_EXTENDED)
      set_property(TEST ${test} APPEND PROPERTY LABELS extended)
    elseif(arg_CLOCKLESS)
      set_property(TEST ${test} APPEND PROPERTY LABELS extended clockless)
      set_property(TEST ${test} PROPERTY TIMEOUT ${CHAINRING_IDLE_TEST_SECONDS_MAX})
    endif()
    get_property(places TEST ${test} PROPERTY PROCESSORS)
    if(arg_WAITS)
      set_property(TEST ${test} PROPERTY PROCESSORS 1)
    elseif(NOT places)
      set_property(TEST ${test} PROPERTY PROCESSORS 2)
    endif()
    cmake_language(EVAL CODE "cmake_language(DEFER CALL chainring_label_targets_of_environment [[${test}]])")
  endforeach()
endfunction()

# Runs at the end of the folder's CMakeLists.txt, when the test's environment is complete.
function(chainring_label_targets_of_environment test)
  get_property(environment TEST ${test} PROPERTY ENVIRONMENT)
  get_property(modification TEST ${test} PROPERTY ENVIRONMENT_MODIFICATION)
  string(REGEX MATCHALL "TARGET_FILE:[^>]+" labels "${environment} ${modification}")
  list(TRANSFORM labels REPLACE TARGET_FILE: target:)
  set_property(TEST ${test} APPEND PROPERTY LABELS ${labels})
endfunction()

# chainring_main_cases(<test> <seconds> <modules, classes or methods>...): leaves a long Python test to the extended
# tier. In its place, `./dev test` runs these cases, as the test "<test>, main cases".
# REQUIRES: the test's needs and environment are declared.
function(chainring_main_cases test seconds)
  set(main "${test}, main cases")
  add_test(NAME ${main} COMMAND /usr/bin/python3 -B -m unittest -v ${ARGN}
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  foreach(property ENVIRONMENT LABELS PROCESSORS TIMEOUT)
    get_property(value TEST ${test} PROPERTY ${property})
    set_property(TEST ${main} PROPERTY ${property} ${value})
  endforeach()
  set_property(TEST ${main} PROPERTY COST ${seconds})
  chainring_test_needs(${main})
  chainring_test_needs(${test} EXTENDED)
endfunction()

# chainring_test(<name> LINK <libraries> [SOURCES <files> | EXCEPT <files>] [SLOW <patterns> | EXTENDED]): a Catch2
# program <name>, of all sources of the folder unless some are named. Each of its cases is a ctest test. The cases that
# match a SLOW pattern belong to the extended tier, and with EXTENDED all do. These cases must not depend on the
# clock. A pattern is a case's name without a comma, and may begin or end with *.
function(chainring_test name)
  cmake_parse_arguments(arg "EXTENDED" "" "LINK;SOURCES;EXCEPT;SLOW" ${ARGN})
  add_executable(${name})
  target_link_libraries(${name} PRIVATE ${arg_LINK} source_path Catch2::Catch2WithMain)
  foreach(library ${arg_LINK})  # the code under test should not run the tests' unoptimized copies of templates
    if(library STREQUAL cluster_world)
      chainring_link_hot_units_first(${name})
      chainring_link_hot_units_of(${name} sim_world cluster_world histories raft_simulation)
      target_link_libraries(${name} PRIVATE chainring_allocator)  # its large pages make a process cheap to start
    elseif(library MATCHES "^chainring_(node|router|engine|ring|coordinator)$")
      chainring_link_hot_units_of(${name} ${library} chainring_base)
    endif()
  endforeach()
  chainring_compile_together(${name} test SOURCES ${arg_SOURCES} EXCEPT ${arg_EXCEPT})
  if(arg_SLOW)
    list(JOIN arg_SLOW "," slow)
    chainring_add_cases(${name} "${name}:" SPEC "${slow}" PROPERTIES COST 10 TIER extended)
    list(JOIN arg_SLOW "\" ~\"" others)
    chainring_add_cases(${name} "${name}:" SPEC "~\"${others}\"" TIER quick)
  elseif(arg_EXTENDED)
    chainring_add_cases(${name} "${name}:" TIER extended)
  else()
    chainring_add_cases(${name} "${name}:" TIER quick)
  endif()
endfunction()

# chainring_add_cases(<program> <prefix> [SPEC <Catch2's test spec>] [TIER <label>] [PROPERTIES <of each test>]): makes
# a ctest test of each case. CMake learns the cases from the built program. So that NAME can select a case before that,
# this also adds a line to test_programs.tsv in the build folder: the prefix, the labels, and the program's sources.
# REQUIRES: the prefix does not end with a space, which the discovery would drop.
function(chainring_add_cases program prefix)
  cmake_parse_arguments(arg "" "SPEC;TIER" "PROPERTIES" ${ARGN})
  set(labels declared target:${program} ${arg_TIER})
  if(arg_TIER STREQUAL extended)
    list(APPEND labels clockless)
  endif()
  foreach(label ${labels})
    list(APPEND arg_PROPERTIES LABELS ${label})  # ctest adds them up; a list would not survive the discovery
  endforeach()
  set(seconds_max 600)
  if(CHAINRING_SANITIZE OR clockless IN_LIST labels)
    set(seconds_max ${CHAINRING_IDLE_TEST_SECONDS_MAX})
  endif()
  set(places 2)
  if(arg_TIER STREQUAL quick AND NOT CHAINRING_SANITIZE)  # ctest takes about as long to start such a case as it runs.
    set(places 1)
  endif()
  # A name that matches no case (CMake splits names at ';') must not pass for a test.
  catch_discover_tests(${program} TEST_PREFIX "${prefix}" TEST_SPEC ${arg_SPEC}
    EXTRA_ARGS ${CHAINRING_FAIL_WITHOUT_CASES} PROPERTIES TIMEOUT ${seconds_max} PROCESSORS ${places} ${arg_PROPERTIES})

  get_property(sources TARGET ${program} PROPERTY CHAINRING_SOURCES)
  list(TRANSFORM sources PREPEND ${CMAKE_CURRENT_SOURCE_DIR}/ REGEX "^[^/]")
  list(JOIN sources "\t" sources)
  list(JOIN labels " " labels)
  file(APPEND ${CHAINRING_TEST_PROGRAMS} "${prefix}\t${labels}\t${sources}\n")
endfunction()

set(CHAINRING_TEST_PROGRAMS ${PROJECT_BINARY_DIR}/test_programs.tsv)
file(WRITE ${CHAINRING_TEST_PROGRAMS} "")
