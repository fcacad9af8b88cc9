find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(session_test
  LINK chainring_session fake_transport ${RAPIDCHECK})
set_source_files_properties(transcript_test.cc PROPERTIES COMPILE_DEFINITIONS
  "CHAINRING_TESTDATA=\"${CMAKE_CURRENT_SOURCE_DIR}/testdata\"")
