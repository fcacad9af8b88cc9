find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(protocol_test
  LINK chainring_protocol ${RAPIDCHECK}
  EXCEPT command/write_commands_markdown.cc)

# write_commands_markdown > docs/commands.md, after a change of the command table.
add_executable(write_commands_markdown EXCLUDE_FROM_ALL command/write_commands_markdown.cc)
target_link_libraries(write_commands_markdown PRIVATE chainring_protocol)
