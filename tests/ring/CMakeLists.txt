find_library(RAPIDCHECK rapidcheck REQUIRED)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)

chainring_test(ring_test
  LINK chainring_ring ring_measures ${RAPIDCHECK} PkgConfig::xxhash
  SLOW "target_table: within bounds*" "target_table: does not depend on the order*" "target_table: is at rest*"
       "target_table: loads stay within*" "target_table: a long history*" "target_table: chains have min*"
  SOURCES witnesses_test.cc
    domains_test.cc golden_test.cc moves_test.cc placement_test.cc preference_test.cc quality_test.cc
    table_change_test.cc table_test.cc)
