chainring_test(engine_test LINK chainring_engine EXCEPT translation
  SLOW "PieceCutter: short pieces give*" "a long command gives way*" "a list equals a deque*"
       "No command of the engine touches*" "*are applied or refused*" "Every command of the engine survives*"
       "sample_keys: every key is about equally likely*" "copy_out: long elements go in short pieces*"
       "Table: equals a map through growth*" "a command on a long element can be undone*"
       "Every library function survives*" "Table: keys whose hashes begin alike*"
       "protected keys: locks outlast the values*" "*members take less memory than redis-server*")

# For other tests that run commands on a database.
add_library(engine_session STATIC)
chainring_compile_together(engine_session warm SOURCES session.cc)
target_link_libraries(engine_session PUBLIC chainring_engine)

chainring_test(translation_test LINK engine_session chainring_engine
  SOURCES translation/deadline_ops_test.cc translation/op_commands_test.cc)

if(CHAINRING_FUZZ)
  add_executable(ops_fuzz ops_fuzz.cc)
  target_link_libraries(ops_fuzz PRIVATE chainring_engine)
  target_link_options(ops_fuzz PRIVATE -fsanitize=fuzzer)
  set_target_properties(ops_fuzz PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/tests/fuzz)
endif()
