# Real processes on hosts that are network namespaces, under faults: every kind of incident once, where ./dev torture
# goes on for hours. This seed has two nodes die before a change of the ring may leave chains of two.
set(environment "CHAINRING_BINARY=$<TARGET_FILE:chainring>;JUDGE_BINARY=$<TARGET_FILE:judge_histories>")
add_test(NAME "torture" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh --rounds 1 --seed 90337 --keys 5000)
# It runs alone because it judges how long clients wait and which nodes lose their places, while its own clients already
# keep all cores busy.
set_tests_properties("torture" PROPERTIES TIMEOUT 600 RUN_SERIAL ON ENVIRONMENT "${environment}")
add_library(synced_sizes MODULE synced_sizes.cc)
add_dependencies(judge_histories synced_sizes)
list(APPEND environment "SYNCED_SIZES_LIBRARY=$<TARGET_FILE:synced_sizes>")
add_test(NAME "torture: power cuts with appendfsync always" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh
  --power-cuts --always --kinds repair --rounds 2 --seed 1 --keys 5000)
set_tests_properties("torture: power cuts with appendfsync always" PROPERTIES TIMEOUT 600 ENVIRONMENT "${environment}")
chainring_test_needs("torture: power cuts with appendfsync always" EXTENDED PACKAGES iproute2 iptables strace)
add_test(NAME "torture: power cuts"
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh --power-cuts --kinds start --rounds 1 --seed 1 --keys 5000)
# It runs alone because it judges how many seconds of writes are lost.
set_tests_properties("torture: power cuts" PROPERTIES TIMEOUT 600 RUN_SERIAL ON ENVIRONMENT "${environment}")
# A full copy would take two minutes, so the keys survive only if the paused nodes keep their slots.
add_test(NAME "torture: two pauses and a death" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh
  --sick --kinds "two pauses" --ending die --rounds 1 --seed 1 --keys 2000 --seconds 40 --copy-seconds 120)
# It runs alone because its cluster has the default lease.
set_tests_properties("torture: two pauses and a death" PROPERTIES
  TIMEOUT 600 RUN_SERIAL ON ENVIRONMENT "${environment}")
add_test(NAME "torture: operator" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh
  --operator --actions "users,recover,functions,shutdown" --seed 1 --data-mb 4)
set_tests_properties("torture: operator" PROPERTIES TIMEOUT 600 COST 30 ENVIRONMENT "${environment}")
add_test(NAME "torture: greedy clients" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh
  --greedy --kinds "readers,burst" --mbit 2000 --rounds 1 --seed 1)
set_tests_properties("torture: greedy clients" PROPERTIES TIMEOUT 600 COST 15 ENVIRONMENT "${environment}")
chainring_test_needs("torture: greedy clients" EXTENDED PACKAGES iproute2)
add_test(NAME "torture: routers inside" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh --router-inside --rounds 1 --seed 1
  --keys 5000 --kinds "kill node,freeze node,drain node,lose node,cut host,cut link,reshard and kill,cut coordinators")
# It runs alone for the same reason as the test "torture".
set_tests_properties("torture: routers inside" PROPERTIES TIMEOUT 600 RUN_SERIAL ON ENVIRONMENT "${environment}")
chainring_test_needs("torture: routers inside" EXTENDED PACKAGES iproute2 iptables)
add_test(NAME "torture: greedy clients of a pair" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh
  --router-inside --greedy --kinds "readers,burst" --mbit 2000 --rounds 1 --seed 1)
# It runs alone because the leader takes a pair out of its chains if that is short of CPU time.
set_tests_properties("torture: greedy clients of a pair" PROPERTIES
  TIMEOUT 600 RUN_SERIAL ON ENVIRONMENT "${environment}")
chainring_test_needs("torture: greedy clients of a pair" EXTENDED PACKAGES iproute2)
add_test(NAME "torture: the checks" COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/self_test.py)
set_tests_properties("torture: the checks" PROPERTIES
  ENVIRONMENT "${environment};PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
# ./dev torture and ./dev bench failover install the packages of this test. They need strace for slow syncs.
chainring_test_needs("torture" EXTENDED PACKAGES iproute2 iptables strace)
chainring_test_needs("torture: two pauses and a death" EXTENDED PACKAGES iproute2 iptables)
chainring_test_needs("torture: power cuts" EXTENDED PACKAGES iproute2 iptables)
chainring_test_needs("torture: operator" EXTENDED WAITS PACKAGES iproute2)
chainring_test_needs("torture: the checks" EXTENDED)
add_test(NAME "torture: keys leave their home" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh --spread --switches
  --router-inside --rounds 1 --seed 1 --keys 5000 --kinds "kill node,kill coordinator")
# It runs alone for the same reason as the test "torture".
set_tests_properties("torture: keys leave their home" PROPERTIES TIMEOUT 600 RUN_SERIAL ON ENVIRONMENT "${environment}")
chainring_test_needs("torture: keys leave their home" EXTENDED PACKAGES iproute2 iptables)
add_test(NAME "torture: the life of a cluster" COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/in_namespaces.sh
  /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/life_test.py)  # that Python sees Debian's python3-cryptography
set_tests_properties("torture: the life of a cluster" PROPERTIES TIMEOUT 600 COST 120
  ENVIRONMENT "CHAINRING_BINARY=$<TARGET_FILE:chainring>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/cluster")
chainring_test_needs("torture: the life of a cluster" EXTENDED WAITS PACKAGES iproute2 iptables python3-cryptography)
