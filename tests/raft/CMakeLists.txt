add_library(raft_simulation STATIC simulation.cc simulation_checker.cc simulation_faults.cc simulation_server.cc)
target_link_libraries(raft_simulation PUBLIC chainring_raft sim_disk)

add_executable(raft_sim raft_sim.cc)
target_link_libraries(raft_sim PRIVATE raft_simulation)
add_test(NAME "raft simulation" COMMAND raft_sim --seeds 2000)
set_tests_properties("raft simulation" PROPERTIES TIMEOUT 900 COST 30)
chainring_test_needs("raft simulation" TARGETS raft_sim)

find_library(RAPIDCHECK rapidcheck REQUIRED)
add_library(raft_core_group STATIC core_group.cc)
target_link_libraries(raft_core_group PUBLIC chainring_raft)

chainring_test(raft_test LINK raft_core_group raft_simulation sim_disk ${RAPIDCHECK}
  SOURCES core_test.cc paper_test.cc quorum_test.cc replica_snapshot_test.cc replica_sync_test.cc replica_test.cc
          send_before_sync_test.cc simulation_checker_test.cc transcript.cc transcript_test.cc
          storage/log_twin_test.cc storage/write_ahead_log_test.cc)
set_source_files_properties(transcript_test.cc PROPERTIES COMPILE_DEFINITIONS
  "CHAINRING_RAFT_TESTDATA=\"${CMAKE_CURRENT_SOURCE_DIR}/testdata\"")
