find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(protocol_test
  LINK chainring_protocol ${RAPIDCHECK}
  SOURCES blocking_test.cc command_docs_test.cc command_table_test.cc frame_test.cc glob_test.cc lock_keys_test.cc
          messages_test.cc placement_rules_test.cc reply_scan_test.cc reply_writer_test.cc request_parser_test.cc
          slot_figures_test.cc slot_test.cc syntax_test.cc transaction_test.cc)
set_source_files_properties(command_docs_test.cc command_table_test.cc messages_test.cc PROPERTIES COMPILE_DEFINITIONS
  "CHAINRING_TESTDATA=\"${CMAKE_CURRENT_SOURCE_DIR}/testdata\";CHAINRING_DOCS=\"${PROJECT_SOURCE_DIR}/docs\"")

# write_commands_markdown > docs/commands.md, after a change of the command table.
add_executable(write_commands_markdown EXCLUDE_FROM_ALL write_commands_markdown.cc)
target_link_libraries(write_commands_markdown PRIVATE chainring_protocol)
# write_frames > tests/protocol/testdata/frames.txt, after a change of the messages and of kWireVersion.
add_executable(write_frames EXCLUDE_FROM_ALL write_frames.cc)
target_link_libraries(write_frames PRIVATE chainring_protocol)
