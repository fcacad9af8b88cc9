# Real processes in simulated pods. The scenes mostly wait, and take little CPU time.

# Further arguments select the tests of the file.
function(chainring_pods_test name cost file)
  add_test(NAME "pods: ${name}" COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${file} ${ARGN})
  set_tests_properties("pods: ${name}" PROPERTIES TIMEOUT 600 COST ${cost}
    ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONDONTWRITEBYTECODE=1;PYTHONPATH=\
${PROJECT_SOURCE_DIR}/tests/cluster:${PROJECT_SOURCE_DIR}/tests/torture")
  chainring_test_needs("pods: ${name}" EXTENDED PACKAGES iproute2 iptables)
endfunction()

chainring_pods_test("restart" 30 rollouts_test.py Restart)
chainring_pods_test("scaling" 10 rollouts_test.py Scaling)
chainring_pods_test("reinstall" 20 rollouts_test.py Reinstall)
chainring_pods_test("default_log" 15 rollouts_test.py DefaultLog)
chainring_pods_test("upgrade" 15 rollouts_test.py Upgrade)
chainring_pods_test("restore" 15 rollouts_test.py Restore)
chainring_pods_test("probes" 15 probes_test.py)
