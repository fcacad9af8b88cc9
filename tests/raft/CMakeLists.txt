add_library(raft_simulation STATIC)
chainring_compile_together(raft_simulation warm
  SOURCES simulation.cc simulation_checker.cc simulation_faults.cc simulation_server.cc)
target_link_libraries(raft_simulation PUBLIC chainring_raft sim_disk)

add_executable(raft_sim)
chainring_compile_together(raft_sim warm SOURCES raft_sim.cc)
target_link_libraries(raft_sim PRIVATE raft_simulation chainring_allocator)
chainring_link_hot_units_of(raft_sim chainring_raft)
add_test(NAME "raft simulation" COMMAND raft_sim --seeds 200)
set_tests_properties("raft simulation" PROPERTIES TIMEOUT 900 COST 8)
chainring_test_needs("raft simulation" TARGETS raft_sim)
add_test(NAME "raft simulation from 201" COMMAND raft_sim --seeds 1800 --first 201)
set_tests_properties("raft simulation from 201" PROPERTIES COST 70)
chainring_test_needs("raft simulation from 201" TARGETS raft_sim CLOCKLESS)

find_library(RAPIDCHECK rapidcheck REQUIRED)
add_library(raft_core_group STATIC)
chainring_compile_together(raft_core_group test SOURCES core_group.cc)
target_link_libraries(raft_core_group PUBLIC chainring_raft)

chainring_test(raft_test LINK raft_core_group raft_simulation sim_disk ${RAPIDCHECK}
  SLOW "LogStore: equals its twin*"
  SOURCES core_test.cc paper_test.cc quorum_test.cc replica_snapshot_test.cc replica_sync_test.cc replica_test.cc
          send_before_sync_test.cc simulation_checker_test.cc slow_group_test.cc transcript.cc transcript_test.cc
          full_disk_test.cc rollback_test.cc storage/log_twin_test.cc storage/reserved_log_test.cc
          storage/write_ahead_log_test.cc)
