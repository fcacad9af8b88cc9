# The real program around roles that are stand-ins: what `up`, the role runner, `status` and `reshard` do needs no real
# cluster.
add_executable(chainring_double)
chainring_compile_together(chainring_double cold SOURCES ${PROJECT_SOURCE_DIR}/cli/main.cc fake_roles.cc fake_ring.cc)
target_link_libraries(chainring_double PRIVATE chainring_cli chainring_protocol)

chainring_test(cli_test LINK chainring_cli program EXCEPT fake_roles.cc fake_ring.cc)
