add_library(histories STATIC)
chainring_compile_together(histories warm SOURCES history/engine_model.cc history/history.cc history/history_file.cc
  history/list_history.cc history/lock_history.cc history/long_value.cc history/queue_history.cc)
target_link_libraries(histories PUBLIC chainring_engine)
add_executable(judge_histories)
chainring_compile_together(judge_histories warm SOURCES history/judge_main.cc)
target_link_libraries(judge_histories PRIVATE histories)
add_library(sim_world STATIC)
chainring_compile_together(sim_world hot SOURCES world.cc)
target_link_libraries(sim_world PUBLIC chainring_base)
add_library(cluster_world STATIC)
chainring_compile_together(cluster_world warm_role SOURCES
  backups/backup_client.cc backups/backup_history.cc backups/backups.cc backups/restored_backup.cc
  backups/follower_client.cc backups/following.cc
  caches/cache_book.cc caches/cache_writer.cc caches/caches.cc caches/caching_client.cc
  clients/calls.cc clients/client.cc clients/container_calls.cc clients/listening_client.cc clients/memory_client.cc
  clients/node_client.cc clients/operator.cc clients/queue_client.cc clients/recovery_operator.cc
  clients/expiry_client.cc clients/router_client.cc clients/spanning_client.cc clients/waiting_client.cc
  clients/scripting_client.cc clients/sibling_client.cc cluster.cc hosts.cc invariants.cc lock_invariants.cc
  wait_judge.cc
  faults/fault_injector.cc faults/last_words.cc faults/parent.cc faults/recovery_duties.cc faults/restarts.cc
  faults/cut_off.cc faults/excuses.cc
  faults/outage.cc faults/restores.cc faults/rollouts.cc faults/sickness.cc faults/upgrades.cc
  greedy/crowd.cc greedy/heap_meter.cc greedy/loads.cc greedy/overload.cc
  power/ledger.cc power/ledger_client.cc power/load_checker.cc power/complete_logs.cc power/moving_keys.cc
  power/power_cuts.cc
  users/limited_client.cc users/pipelining_client.cc users/revocations.cc users/rights_history.cc
  users/users_operator.cc)
target_link_libraries(cluster_world PUBLIC histories chainring_node chainring_router chainring_coordinator
  raft_simulation sim_world sim_disk source_path)
add_executable(cluster_sim)
chainring_compile_together(cluster_sim warm_role SOURCES cluster_sim.cc)
target_link_libraries(cluster_sim PRIVATE cluster_world chainring_allocator)
chainring_link_hot_units_first(cluster_sim)
add_executable(large_sim)
chainring_compile_together(large_sim warm_role SOURCES large/counting_client.cc large/large_cluster.cc
  large/large_sim.cc large/leader_meter.cc)
target_link_libraries(large_sim PRIVATE cluster_world chainring_allocator)
add_test(NAME "large cluster simulation" COMMAND large_sim --nodes 100 --routers 4)
set_tests_properties("large cluster simulation" PROPERTIES COST 10)
chainring_test_needs("large cluster simulation" TARGETS large_sim CLOCKLESS)
# For `./dev bench hops`. The C++ library is linked statically, so that its copies are counted as well.
add_executable(write_hops EXCLUDE_FROM_ALL write_hops.cc)
target_link_libraries(write_hops PRIVATE cluster_world)
target_link_options(write_hops PRIVATE -Wl,--wrap=malloc,--wrap=memcpy,--wrap=memmove)
# Few seeds, side by side. `./dev test long seeds` runs many more. A seed that has found a fault stays, unless a
# directed test takes its place. For example, seed 106 has found a pipeline that ran out of order, and seed
# 182 a transaction that waited for a vote on a second link.
foreach(FIRST 1 51 101 151)
  add_test(NAME "cluster simulation from ${FIRST}" COMMAND cluster_sim --seeds 50 --first ${FIRST})
  set_tests_properties("cluster simulation from ${FIRST}" PROPERTIES COST 50)
  chainring_test_needs("cluster simulation from ${FIRST}" TARGETS cluster_sim CLOCKLESS)
endforeach()
add_test(NAME "cluster simulation: calm" COMMAND cluster_sim --seeds 60 --calm)
add_test(NAME "cluster simulation: failure" COMMAND cluster_sim --seeds 60 --failure)
add_test(NAME "cluster simulation: restart" COMMAND cluster_sim --seeds 30 --restart)
set_tests_properties("cluster simulation: calm" "cluster simulation: failure" "cluster simulation: restart"
  PROPERTIES COST 30)
chainring_test_needs("cluster simulation: calm" "cluster simulation: failure" "cluster simulation: restart"
  TARGETS cluster_sim CLOCKLESS)
add_test(NAME "cluster simulation: backups with logs" COMMAND cluster_sim --seeds 2 --logs --backups)
chainring_test_needs("cluster simulation: backups with logs" TARGETS cluster_sim CLOCKLESS)
add_test(NAME "cluster simulation: users" COMMAND cluster_sim --seeds 15 --users)
set_tests_properties("cluster simulation: users" PROPERTIES COST 30)
chainring_test_needs("cluster simulation: users" TARGETS cluster_sim CLOCKLESS)
add_test(NAME "cluster simulation: rolling" COMMAND cluster_sim --seeds 2 --rolling)
set_tests_properties("cluster simulation: rolling" PROPERTIES COST 10)
chainring_test_needs("cluster simulation: rolling" TARGETS cluster_sim CLOCKLESS)
add_test(NAME "cluster simulation: upgrade" COMMAND cluster_sim --seeds 2 --upgrade)
add_test(NAME "cluster simulation: upgrade from 3" COMMAND cluster_sim --seeds 2 --first 3 --upgrade)
set_tests_properties("cluster simulation: upgrade" "cluster simulation: upgrade from 3" PROPERTIES TIMEOUT 600 COST 20)
chainring_test_needs("cluster simulation: upgrade" TARGETS cluster_sim)
chainring_test_needs("cluster simulation: upgrade from 3" TARGETS cluster_sim CLOCKLESS)
add_test(NAME "cluster simulation: sick" COMMAND cluster_sim --seeds 24 --sick)
set_tests_properties("cluster simulation: sick" PROPERTIES COST 30)
chainring_test_needs("cluster simulation: sick" TARGETS cluster_sim CLOCKLESS)
foreach(RUN "restore --seeds 8" "restore --logs --router-inside --unsharded --first 9 --seeds 4")
  separate_arguments(OPTIONS UNIX_COMMAND "--${RUN}")
  add_test(NAME "cluster simulation: ${RUN}" COMMAND cluster_sim ${OPTIONS})
  set_tests_properties("cluster simulation: ${RUN}" PROPERTIES COST 10)
  chainring_test_needs("cluster simulation: ${RUN}" TARGETS cluster_sim CLOCKLESS)
endforeach()
# A seed takes seconds, so these stand for all: large packets, a slow zone, a lost zone, and starved machines.
foreach(SEED 1 5 8 9)
  add_test(NAME "cluster simulation: zones, seed ${SEED}" COMMAND cluster_sim --seed ${SEED} --zones)
  set_tests_properties("cluster simulation: zones, seed ${SEED}" PROPERTIES COST 5)
  chainring_test_needs("cluster simulation: zones, seed ${SEED}" TARGETS cluster_sim CLOCKLESS)
endforeach()
# Four consecutive seeds cut off a head twice, the router that the Sentinels name, and the leader.
foreach(RUN "cut-off --seeds 4" "cut-off --router-inside --first 5 --seeds 4"
    "cut-off --unsharded --router-inside --seeds 8" "cut-off --switches --first 9 --seeds 2" "calm --caches --seeds 8")
  separate_arguments(OPTIONS UNIX_COMMAND "--${RUN}")
  add_test(NAME "cluster simulation: ${RUN}" COMMAND cluster_sim ${OPTIONS})
  set_tests_properties("cluster simulation: ${RUN}" PROPERTIES COST 10)
  chainring_test_needs("cluster simulation: ${RUN}" TARGETS cluster_sim CLOCKLESS)
endforeach()
add_test(NAME "cluster simulation: greedy" COMMAND cluster_sim --seeds 16 --greedy)
set_tests_properties("cluster simulation: greedy" PROPERTIES COST 20)
chainring_test_needs("cluster simulation: greedy" TARGETS cluster_sim CLOCKLESS)
# Keys move under readers of one list, a pipeline of large GETs, and GETEX.
foreach(SEED 1 3 15)
  add_test(NAME "cluster simulation: keys move in overload ${SEED}" COMMAND cluster_sim --seed ${SEED} --greedy --moves)
  chainring_test_needs("cluster simulation: keys move in overload ${SEED}" TARGETS cluster_sim CLOCKLESS)
endforeach()
# A neighbour shares the only slot with readers of one list, slow readers, and GETEX.
foreach(SEED 1 12 15)
  add_test(NAME "cluster simulation: one slot in overload ${SEED}"
    COMMAND cluster_sim --seed ${SEED} --greedy --unsharded)
  chainring_test_needs("cluster simulation: one slot in overload ${SEED}" TARGETS cluster_sim CLOCKLESS)
endforeach()
# Transactions that only read must not become distributed ones while all keys move.
add_test(NAME "cluster simulation: switches in overload"
  COMMAND cluster_sim --seed 10 --greedy --switches --router-inside)
chainring_test_needs("cluster simulation: switches in overload" TARGETS cluster_sim CLOCKLESS)
# Sharding is switched on and off beside large writes, transactions and reads.
foreach(SEED 770364034 770364138 770364139)
  add_test(NAME "cluster simulation: switches in overload ${SEED}"
    COMMAND cluster_sim --seed ${SEED} --greedy --switches)
  chainring_test_needs("cluster simulation: switches in overload ${SEED}" TARGETS cluster_sim CLOCKLESS)
endforeach()
add_test(NAME "cluster simulation: power" COMMAND cluster_sim --seeds 2 --power --from-disk)
set_tests_properties("cluster simulation: power" PROPERTIES COST 30)
chainring_test_needs("cluster simulation: power" TARGETS cluster_sim CLOCKLESS)
# Each episode of power/episode.h once, with the number of nodes after the colon.
foreach(SCENE cut:3 cut:7 cut-in-start:5 cut-in-pass:3 cut-in-move:5 cut-in-shutdown:5 frozen-member:3 chain-lost:7
    bad-disk:3 spoilt-disk:5 left-behind:3 logs-behind:3 old-disks:3 switched-on:3 moving-keys:6)
  string(REPLACE ":" ";--nodes;" OPTIONS ${SCENE})
  string(REPLACE ":" " with " NAME "cluster simulation of the episode ${SCENE} nodes")
  add_test(NAME "${NAME}" COMMAND cluster_sim --seed 1 --power --episode ${OPTIONS})
  set_tests_properties("${NAME}" PROPERTIES COST 5)
  chainring_test_needs("${NAME}" TARGETS cluster_sim CLOCKLESS)
endforeach()
# With `appendfsync always`, the power is cut in barriers, passes, moves and switches.
foreach(SCENE cut:3 cut-in-barrier:3 cut-in-barrier:5 cut-in-pass:3 cut-in-pass:5 cut-in-move:3 cut-in-move:5
    cut-in-start:5 syncs-switched:3 syncs-switched:5 chain-lost:5 bad-disk:3 logs-behind:3 disks-hang:3 disks-hang:5)
  string(REPLACE ":" ";--nodes;" OPTIONS ${SCENE})
  string(REPLACE ":" " with " NAME "cluster simulation of appendfsync always in ${SCENE} nodes")
  add_test(NAME "${NAME}" COMMAND cluster_sim --seed 1 --power --always --episode ${OPTIONS})
  chainring_test_needs("${NAME}" TARGETS cluster_sim CLOCKLESS)
endforeach()
# Each other course in which nodes restart, with logs. The first seed and the number of seeds follow the colons.
foreach(COURSE faults:1:6 failure:1:5 restart:1:4 users:1:7 rolling:1:1 upgrade:2:1 sick:1:3 zones:8:2)
  string(REGEX REPLACE ":.*" "" NAME ${COURSE})
  string(PREPEND NAME "cluster simulation with restarts from disk: ")
  string(REGEX REPLACE "(.*):(.*):(.*)" "--\\1;--first;\\2;--seeds;\\3" OPTIONS ${COURSE})
  list(REMOVE_ITEM OPTIONS --faults)
  add_test(NAME "${NAME}" COMMAND cluster_sim --from-disk ${OPTIONS})
  set_tests_properties("${NAME}" PROPERTIES COST 10)
  chainring_test_needs("${NAME}" TARGETS cluster_sim CLOCKLESS)
endforeach()
# Each course with routers inside nodes, with the number of seeds after the colon.
foreach(COURSE faults:50 calm:10 failure:20 restart:6 users:6 rolling:2 upgrade:2 sick:12 zones:1 greedy:16 power:2)
  string(REGEX REPLACE "(.*):.*" "cluster simulation with routers inside: \\1" NAME ${COURSE})
  string(REPLACE ":" ";--seeds;" OPTIONS --${COURSE})
  list(REMOVE_ITEM OPTIONS --faults)
  add_test(NAME "${NAME}" COMMAND cluster_sim --router-inside ${OPTIONS})
  set_tests_properties("${NAME}" PROPERTIES COST 20)
  chainring_test_needs("${NAME}" TARGETS cluster_sim CLOCKLESS)
endforeach()
set_tests_properties("cluster simulation with routers inside: faults" PROPERTIES COST 120)
add_test(NAME "cluster simulation with routers inside" COMMAND cluster_sim --router-inside --seeds 4 --first 201)
set_tests_properties("cluster simulation with routers inside" PROPERTIES TIMEOUT 600 COST 10)
chainring_test_needs("cluster simulation with routers inside" TARGETS cluster_sim)
add_test(NAME "cluster simulation: a few seeds" COMMAND cluster_sim --seeds 6 --first 201)
set_tests_properties("cluster simulation: a few seeds" PROPERTIES TIMEOUT 600 COST 10)
chainring_test_needs("cluster simulation: a few seeds" TARGETS cluster_sim QUICK)
chainring_test(sim_tests LINK cluster_world EXTENDED
  SOURCES commands_test.cc deaths_test.cc eviction_test.cc expiry_hold_test.cc groups_test.cc history/history_test.cc
  ahead_test.cc joint_reads_test.cc lock_patterns_test.cc clock_step_test.cc later_release_test.cc loss_test.cc
  one_failure_test.cc syncs_test.cc
  history/history_file_test.cc leases_test.cc history/list_history_test.cc memory_test.cc steps_test.cc
  history/lock_history_test.cc history/queue_history_test.cc final_save_test.cc stop_test.cc world_test.cc
  moving_keys_test.cc deadline_test.cc pipeline_test.cc kept_copies_test.cc users/rights_history_test.cc
  clients/calls_test.cc handover_test.cc problems_test.cc move_waits_test.cc caches/cache_book_test.cc)
chainring_test(router_inside_test LINK cluster_world EXTENDED SOURCES router_inside_test.cc)
chainring_test(key_uses_test LINK cluster_world EXTENDED SOURCES key_uses_test.cc)
chainring_test(own_disk_test LINK cluster_world EXTENDED SOURCES own_disk_test.cc)
chainring_test(backup_test LINK cluster_world EXTENDED SOURCES backups/backup_test.cc backups/stream_test.cc)
chainring_test(extremes_test LINK cluster_world EXTENDED SOURCES extremes_test.cc)
# Clusters without sharding, and clusters that switch. `./dev test long seeds` runs every course in both ways.
foreach(RUN "unsharded --seeds 8" "unsharded --router-inside --first 9 --seeds 6" "unsharded --failure --seeds 3"
    "unsharded --power --episode cut-in-pass --nodes 3" "switches --seeds 6" "switches --unsharded --calm --seeds 2"
    "switches --unsharded --router-inside --logs" "switches --power --episode cut --nodes 3"
    "switches --unsharded --power --episode moving-keys --nodes 5" "unsharded --router-inside --always --seeds 3"
    "switches --power --always --episode cut --nodes 3" "follower --seeds 8" "follower --calm --seeds 2"
    "unsharded --power --always --seed 821149853"  # a learned slot has overrun the last log of a chain
    "zones --router-inside --seed 821149851"  # a node and the router inside it have counted as two accusers
    "users --unsharded --router-inside --seed 821149857"  # a client connects while a replaced node's router drains
    "follower --seed 821149900"  # a key expires while its head is paused, and another node has no lease yet
    "calm --seed 821149985"  # two clients send FLUSHALL at once
    "always --seed 821149923"  # a pass has added its copies to a large record, and overrun the last log
    "power --always --router-inside --seed 821149855"  # a crash wipes the disk of a node that was left behind
    "calm --unsharded --router-inside --seed 821149890"  # a client sends REDIRECT before its router has any link
    "users --unsharded --router-inside --seed 821149863"  # a node listens on the link that the head has dialled
    "follower --failure --seeds 2" "follower --switches --unsharded --seeds 2")
  separate_arguments(OPTIONS UNIX_COMMAND "--${RUN}")
  add_test(NAME "cluster simulation: ${RUN}" COMMAND cluster_sim ${OPTIONS})
  set_tests_properties("cluster simulation: ${RUN}" PROPERTIES COST 5)
  chainring_test_needs("cluster simulation: ${RUN}" TARGETS cluster_sim CLOCKLESS)
endforeach()
