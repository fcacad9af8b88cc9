# Users and their rights on real processes. `users` runs the modules that it names.
foreach(name users restarts)
  add_test(NAME "security: ${name}" COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${name}_test.py)
endforeach()
add_test(NAME "security: hosts" COMMAND ${PROJECT_SOURCE_DIR}/tests/torture/in_namespaces.sh
  ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/hosts_test.py)
set(tests "security: users" "security: restarts" "security: hosts")
set_tests_properties(${tests} PROPERTIES TIMEOUT 600 COST 15
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=\
${PROJECT_SOURCE_DIR}/tests/cluster:${PROJECT_SOURCE_DIR}/tests/clients:${PROJECT_SOURCE_DIR}/tests/torture")
chainring_test_needs(${tests})
chainring_test_needs("security: hosts" PACKAGES iproute2 iptables)
chainring_test_needs("security: restarts" "security: hosts" EXTENDED WAITS)
