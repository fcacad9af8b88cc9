chainring_test(engine_test LINK chainring_engine
  SLOW "PieceCutter: short pieces give*" "a long command gives way*" "a list equals a deque*")
set_source_files_properties(transcript_test.cc rdb/rdb_file_test.cc rdb/rdb_value_test.cc rdb/restore_test.cc
  rdb/newer_servers_test.cc
  PROPERTIES COMPILE_DEFINITIONS "CHAINRING_ENGINE_TESTDATA=\"${CMAKE_CURRENT_SOURCE_DIR}/testdata\"")

# For other tests that run commands on a database.
add_library(engine_session STATIC session.cc)
target_link_libraries(engine_session PUBLIC chainring_engine)

if(CHAINRING_FUZZ)
  add_executable(ops_fuzz ops_fuzz.cc)
  target_link_libraries(ops_fuzz PRIVATE chainring_engine)
  target_link_options(ops_fuzz PRIVATE -fsanitize=fuzzer)
  set_target_properties(ops_fuzz PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests/fuzz)
endif()
