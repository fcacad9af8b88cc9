find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(base_test
  LINK chainring_base ${RAPIDCHECK})
set_source_files_properties(metrics/metrics_test.cc settings/settings_test.cc PROPERTIES COMPILE_DEFINITIONS
  "CHAINRING_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\"")
