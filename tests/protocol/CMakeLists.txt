find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(protocol_test
  LINK chainring_protocol ${RAPIDCHECK}
  EXCEPT command/write_commands_markdown.cc wire/write_frames.cc)

# write_commands_markdown > docs/commands.md, after a change of the command table.
add_executable(write_commands_markdown EXCLUDE_FROM_ALL command/write_commands_markdown.cc)
target_link_libraries(write_commands_markdown PRIVATE chainring_protocol)
# write_frames > tests/protocol/testdata/frames.txt, after a change of the messages and of kWireVersion.
add_executable(write_frames EXCLUDE_FROM_ALL wire/write_frames.cc)
target_link_libraries(write_frames PRIVATE chainring_protocol)
