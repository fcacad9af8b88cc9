# What the tests of several folders share.
add_library(source_path STATIC source_path.cc)
target_include_directories(source_path PUBLIC ${PROJECT_SOURCE_DIR})
target_compile_definitions(source_path PRIVATE "CHAINRING_SOURCE_DIR=\"${PROJECT_SOURCE_DIR}\"")

add_library(sim_disk STATIC)
chainring_compile_together(sim_disk warm SOURCES sim_disk.cc)
target_link_libraries(sim_disk PUBLIC chainring_base)

chainring_test(support_test LINK chainring_base SOURCES abort_line_test.cc)

add_library(fake_transport STATIC)
chainring_compile_together(fake_transport warm SOURCES fake_transport.cc)
target_link_libraries(fake_transport PUBLIC chainring_base)

add_library(fixtures STATIC)
chainring_compile_together(fixtures test SOURCES fixtures.cc)
target_link_libraries(fixtures PUBLIC chainring_io Catch2::Catch2)

# It runs the program with stand-ins for the roles, which tests/cli builds.
add_library(program STATIC)
chainring_compile_together(program test SOURCES program.cc local_up.cc)
target_link_libraries(program PUBLIC fixtures)
add_dependencies(program chainring_double)
set_source_files_properties(program.cc PROPERTIES COMPILE_DEFINITIONS
  "CHAINRING_DOUBLE=\"$<TARGET_FILE:chainring_double>\"")
